// SPDX-License-Identifier: Apache-2.0

package offset

import (
	"maps"
	"testing"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/internal/postgres"
)

func TestResumeInterruptedSnapshot(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, before, want string
		interrupted        []string
	}{
		{"nothing", ``, ``, nil},
		{"the first", ``, `{"tables":[{"name":"s.a","begun":true},{"name":"s.b","begun":true}]}`, []string{"a", "b"}},
		{"more", `{"tables":[{"name":"s.a","begun":true}],"after":["1"],"rows":1}`, `{"tables":[{"name":"s.a","begun":true},{"name":"s.b","begun":true}],"after":["1"],"rows":1}`, []string{"a", "b"}},
		{"no table is left", `{"tables":[{"name":"s.a","begun":true}],"after":["1"],"rows":1}`, ``, nil},
		{"the first is no longer captured", `{"tables":[{"name":"s.a","begun":true},{"name":"s.x"}],"after":["1"],"rows":1,"paused":true}`, `{"tables":[{"name":"s.x"}],"paused":true}`, nil},
		{"before a signal", `{"tables":[{"name":"s.x","pattern":true}]}`, `{"tables":[{"name":"s.a","begun":true},{"name":"s.x","pattern":true}]}`, []string{"a"}},
		{"the same table of a signal", `{"tables":[{"name":"s.x"},{"name":"s.a"}],"after":["1"]}`, `{"tables":[{"name":"s.x"},{"name":"s.a","begun":true},{"name":"s.a"}],"after":["1"]}`, []string{"a"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			var n *Incremental
			if c.before != "" {
				var err error
				if n, err = parseIncremental(c.before); err != nil {
					t.Fatal(err)
				}
			}
			var interrupted []server.CapturedTable
			for _, name := range c.interrupted {
				interrupted = append(interrupted, server.CapturedTable{Name: postgres.TableName{Schema: "s", Table: name}})
			}
			got := ""
			if next := n.Resume(interrupted); next != nil {
				got = next.text()
			}
			if got != c.want {
				t.Errorf("got %s, want %s", got, c.want)
			}
		})
	}
}

// TestAfterChunk: the snapshot is complete with its last table, and tables keep their snapshot LSN
// until the stream has passed it.
func TestAfterChunk(t *testing.T) {
	t.Parallel()
	left := &Incremental{Tables: []IncrementalTable{{Name: "s.a", Interrupted: true}, {Name: "s.b", Interrupted: true}, {Name: "s.x"}}}
	marks := map[string]TableMark{"s.a": {At: 10}, "s.b": {At: 10}, "s.c": {At: 30, done: true}}
	for _, end := range []lsn{20, 40} {
		p := Offset{End: end, Requests: Requests{Incremental: left}, Snapshot: &Snapshot{Tables: maps.Clone(marks)}}
		p.AfterChunk(p.Incremental, []string{"7"}, 7, false)
		if p.Snapshot.Tables["s.a"].done || p.Snapshot.Completed || p.Incremental.After[0] != "7" {
			t.Errorf("within a table: %+v", p.Snapshot)
		}
		p.AfterChunk(p.Incremental, nil, 3, true)
		if m := p.Snapshot.Tables["s.a"]; !m.done || m.At != 10 || p.Snapshot.Completed {
			t.Errorf("after the first table: %+v", p.Snapshot)
		}
		p.AfterChunk(p.Incremental, nil, 0, true)
		if !p.Snapshot.Completed || (len(p.Snapshot.Tables) > 0) != (end < 30) || p.Incremental.Tables[0].Name != "s.x" {
			t.Errorf("at %d after the last table: %+v", end, p.Snapshot)
		}
	}
}
