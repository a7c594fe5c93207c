// SPDX-License-Identifier: Apache-2.0

package operate

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/connectd/connectd/internal/cli/client"
	"github.com/connectd/connectd/internal/engine/browse"
)

// growingTopic is a worker whose topic is missing at the first read, empty at the second, and then gains a record
// with each read.
func growingTopic(t *testing.T) *session {
	var reads atomic.Int32
	worker := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		n := reads.Add(1)
		if n == 1 {
			w.WriteHeader(http.StatusNotFound)
			_, _ = io.WriteString(w, `{"error_code":404,"message":"Topic orders does not exist"}`)
			return
		}
		_ = json.NewEncoder(w).Encode(browse.Result{Records: make([]browse.Record, n-2), Complete: true})
	}))
	t.Cleanup(worker.Close)
	return &session{Client: client.New(worker.URL), out: io.Discard, format: "table"}
}

func TestReadWaitsForTheTopicAndItsRecords(t *testing.T) {
	q := &recordQuery{limit: 20, wait: 2}
	if found, err := growingTopic(t).await(t.Context(), "orders", q, waitLimit); err != nil || len(found) != 2 {
		t.Errorf("found %d records, %v", len(found), err)
	}
	s := growingTopic(t)
	for _, want := range []string{"orders does not exist", "orders has 0 of 2 records"} {
		if _, err := s.await(t.Context(), "orders", q, -1); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("after the time limit: %v, want %q", err, want)
		}
	}
	if _, err := growingTopic(t).await(t.Context(), "orders", &recordQuery{limit: 20}, waitLimit); !client.NotFound(err) {
		t.Errorf("without --wait: %v", err)
	}
}

func TestReadRefusesFlagsThatCannotWork(t *testing.T) {
	for want, q := range map[string]recordQuery{
		"must be from 0 to 20":    {limit: 20, wait: 21, columns: recordColumns},
		"combined with --wait":    {limit: 20, wait: 1, follow: true, columns: recordColumns},
		"is written as value.op":  {limit: 20, columns: []string{"op"}},
		"takes at least one of t": {limit: 20},
	} {
		if err := q.check("table"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v, want %q", q, err, want)
		}
	}
}

func TestColumnsSelectFields(t *testing.T) {
	columns := []string{"position", "key.id", "value.before", "value.after", "value.after.id", "value.after.id.x"}
	key := browse.Text{Format: "json", Text: `{"id":9007199254740993}`}
	for _, c := range []struct {
		value browse.Text
		want  []string
	}{
		{browse.Text{Format: "avro", Text: `{"before":null,"after":{"n":1,"id":"a"}}`}, []string{"null", `{"n":1,"id":"a"}`, `"a"`, "-"}},
		{browse.Text{Format: "null"}, []string{"-", "-", "-", "-"}},
		{browse.Text{Format: "json", Text: `{"b`, Truncated: true}, []string{`{"b…`, `{"b…`, `{"b…`, `{"b…`}},
	} {
		want := append([]string{"1:7", "9007199254740993"}, c.want...)
		if got := cells(browse.Record{Partition: 1, Offset: 7, Key: key, Value: c.value}, columns); !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
