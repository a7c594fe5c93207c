// SPDX-License-Identifier: Apache-2.0

package offset

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/internal/java/javaregex"
)

// Blocking has the pending requests for blocking snapshots; the first one is running. It is part of the
// offset and never modified; nil means none.
type Blocking struct {
	Requests []BlockingRequest `json:"requests"`
}

// BlockingRequest is the request of one signal.
type BlockingRequest struct {
	ID string `json:"id,omitempty"`
	// Tables are names of tables or regular expressions for them.
	Tables     []string    `json:"tables"`
	Conditions []Condition `json:"conditions,omitempty"`
	// Finished are the tables that have been read. Older offsets have their names in Done instead.
	Finished *FinishedTables `json:"finished,omitempty"`
	Done     []string        `json:"done,omitempty"`
	// Begun is the name of the table that has been read in part.
	Begun string `json:"begun,omitempty"`
	// Due are the rows to read if no signal has requested them. Tables then has their names.
	Due []Due `json:"due,omitempty"`
}

// text returns the member of the offset.
func (n *Blocking) text() string {
	b, _ := json.Marshal(n) // never fails for these types
	return string(b)
}

func parseBlocking(text string) (*Blocking, error) {
	n := &Blocking{}
	if err := json.Unmarshal([]byte(text), n); err != nil {
		return nil, err
	}
	if len(n.Requests) == 0 {
		return nil, nil
	}
	return n, nil
}

// add appends the request of a signal.
func (n *Blocking) add(id string, d *signalData) *Blocking {
	next := &Blocking{}
	if n != nil {
		next.Requests = slices.Clone(n.Requests)
	}
	conditions := d.Conditions
	if d.Condition != "" {
		conditions = append(slices.Clone(conditions), Condition{Collection: ".*", Filter: d.Condition})
	}
	next.Requests = append(next.Requests, BlockingRequest{ID: id, Tables: d.Collections, Conditions: conditions})
	return next
}

// stop removes the requests that include one of the signal's tables; all requests if it names none.
func (n *Blocking) stop(d *signalData) *Blocking {
	if n == nil || len(d.Collections) == 0 {
		return nil
	}
	next := &Blocking{Requests: slices.DeleteFunc(slices.Clone(n.Requests), func(r BlockingRequest) bool {
		return slices.ContainsFunc(r.Tables, func(t string) bool {
			return slices.ContainsFunc(d.Collections, func(c string) bool {
				return strings.EqualFold(unquoted(c), unquoted(t)) || exactly(&d.matcher, "(?i)"+c)(unquoted(t))
			})
		})
	})}
	if len(next.Requests) == 0 {
		return nil
	}
	return next
}

// AfterTable returns the pending requests after a table of the first one has been read.
func (n *Blocking) AfterTable(table server.CapturedTable) *Blocking {
	next := &Blocking{Requests: slices.Clone(n.Requests)}
	first := &next.Requests[0]
	first.Finished, first.Begun = first.Finished.with(table.ID, 0), ""
	return next
}

// AfterRequest returns the pending requests after the first one is complete.
func (n *Blocking) AfterRequest() *Blocking {
	if len(n.Requests) < 2 {
		return nil
	}
	return &Blocking{Requests: n.Requests[1:]}
}

// Equal reports whether q and o are the same request, regardless of progress.
func (q *BlockingRequest) Equal(o *BlockingRequest) bool {
	return q.ID == o.ID && slices.Equal(q.Tables, o.Tables) && slices.Equal(q.Conditions, o.Conditions) && slices.Equal(q.Due, o.Due)
}

// Choose returns the captured tables that are still to be read, and the expressions that match no table.
func (q *BlockingRequest) Choose(m *javaregex.Matcher, tables []server.CapturedTable) (chosen []server.CapturedTable, without []string) {
	meant := map[uint32]bool{}
	for _, e := range q.Tables {
		named := namedInAnyCase(m, e, tables)
		if len(named) == 0 {
			without = append(without, e)
		}
		for _, t := range named {
			meant[t.ID] = true
		}
	}
	finished := q.Finished.LSNs()
	for _, t := range tables {
		if _, read := finished[t.ID]; meant[t.ID] && !read && !slices.Contains(q.Done, t.Name.String()) {
			chosen = append(chosen, t)
		}
	}
	return chosen, without
}
