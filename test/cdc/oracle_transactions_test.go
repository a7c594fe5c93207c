// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/connectd/connectd/test/harness"
)

// metadata reports whether the events contain transaction metadata.
func (c *captured) metadata() bool {
	return len(c.stream) > 0 && c.stream[0].tx != nil
}

// transactionRecord is a record of the transaction topic.
type transactionRecord struct {
	Status      string
	ID          string
	Count       int `json:"event_count"`
	Collections []struct {
		Name  string `json:"data_collection"`
		Count int    `json:"event_count"`
	} `json:"data_collections"`
}

// transactionCounts are the events of a transaction.
type transactionCounts struct {
	total   map[string]map[int]bool
	byTable map[string]int
}

// number returns the transaction id. The rest of the field id is the LSN of the event.
func number(id string) string {
	n, _, _ := strings.Cut(id, ":")
	return n
}

// checkTransactions compares the transaction topic with the events, which requires topics with a
// single partition. Each transaction must begin and end once, and the numbers of its events must be
// complete, in total and per table.
func checkTransactions(t *testing.T, records []harness.Record, found []*captured) {
	t.Helper()
	n := countEvents(t, found)
	ended, open := map[string]bool{}, ""
	for i, r := range records {
		var v transactionRecord
		if err := json.Unmarshal([]byte(r.Value), &v); err != nil {
			t.Fatalf("%v: %s", err, r.Value)
		}
		id := number(v.ID)
		switch {
		case v.Status == "BEGIN" && (open != "" || ended[id]), v.Status == "END" && open != id:
			t.Errorf("record %d of the transaction topic is %s for %s while %q is open", i, v.Status, v.ID, open)
		case v.Status == "BEGIN":
			open = id
			continue
		}
		open, ended[id] = "", true
		n.compare(t, id, &v)
	}
	for id := range n.total {
		if !ended[id] {
			t.Errorf("transaction %s has no end", id)
		}
	}
	if len(ended) == 0 || open != "" {
		t.Errorf("%d transactions have ended, %q is still open", len(ended), open)
	}
}

func countEvents(t *testing.T, found []*captured) transactionCounts {
	t.Helper()
	n := transactionCounts{map[string]map[int]bool{}, map[string]int{}}
	for _, c := range found {
		for i := range c.stream {
			e := &c.stream[i]
			if strings.HasPrefix(e.after["content"], `"out`) {
				continue // a non-transactional message
			}
			id := fmt.Sprint(e.transaction)
			if e.tx == nil || number(e.tx.ID) != id {
				t.Errorf("%s: %s has transaction metadata %+v", c.table, e, e.tx)
				continue
			}
			if n.total[id] == nil {
				n.total[id] = map[int]bool{}
			}
			if n.total[id][e.tx.Total] {
				t.Errorf("%s: duplicate number %d in transaction %s: %s", c.table, e.tx.Total, id, e)
			}
			n.total[id][e.tx.Total] = true
			name := id + " public." + c.table
			if n.byTable[name]++; n.byTable[name] != e.tx.Collection {
				t.Errorf("%s: %s has number %d for its table in transaction %s, want %d", c.table, e, e.tx.Collection, id, n.byTable[name])
			}
		}
	}
	return n
}

// compare compares the end record of a transaction with its events.
func (n *transactionCounts) compare(t *testing.T, id string, end *transactionRecord) {
	t.Helper()
	events := n.total[id]
	if end.Count != len(events) {
		t.Errorf("transaction %s has %d events, got %d", id, end.Count, len(events))
	}
	for i := range events {
		if i < 1 || i > len(events) {
			t.Errorf("transaction %s with %d events has an event with number %d", id, len(events), i)
		}
	}
	for _, c := range end.Collections {
		if there := n.byTable[id+" "+c.Name]; strings.HasPrefix(c.Name, "public.") && there != c.Count {
			t.Errorf("transaction %s has %d events for %s, got %d", id, c.Count, c.Name, there)
		}
	}
}
