// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
	"testing"
	"time"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/offset"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/internal/postgres"
)

// shown returns the metrics of a snapshot by name.
func shown(f *Metrics, now time.Time) map[string]float64 {
	out := map[string]float64{}
	for _, g := range f.Report(now) {
		out[g.Name] = g.Value
	}
	return out
}

func TestRemainingTimeOfChunks(t *testing.T) {
	t.Parallel()
	tables := []server.CapturedTable{{Name: postgres.TableName{Schema: "s", Table: "a"}, Rows: 300}, {Name: postgres.TableName{Schema: "s", Table: "b"}, Rows: 100}, {Name: postgres.TableName{Schema: "s", Table: "new"}, Rows: -1}}
	left := &offset.Incremental{Tables: []offset.IncrementalTable{{Name: "s.a"}, {Name: "s.b"}, {Name: "s.new"}, {Name: "s.[x]", Pattern: true}}, Rows: 100}
	if n := left.Estimate(tables); n != 300 {
		t.Errorf("%d rows are left, want 300", n)
	}
	left.Rows = 1000 // more than the statistics know
	if n := left.Estimate(tables); n != 100 {
		t.Errorf("%d rows are left, want 100", n)
	}

	var f Metrics
	began := time.UnixMicro(1_000_000)
	f.BeginChunk(left, 300, began)
	f.WroteChunk(100, 5000, false)
	got := shown(&f, began.Add(10*time.Second))
	for name, want := range map[string]float64{"snapshot_running": 1, "snapshot_scanned_rows_total": 100, "snapshot_scanned_bytes_total": 5000, "snapshot_tables": 4, "snapshot_tables_remaining": 4, "snapshot_estimated_rows": 300, "snapshot_remaining_seconds": 20} {
		if got[name] != want {
			t.Errorf("%s is %v, want %v", name, got[name], want)
		}
	}
	f.BeginChunk(left, 200, began)
	f.WroteChunk(200, 5000, true)
	f.EndChunks()
	got = shown(&f, began.Add(20*time.Second))
	if _, still := got["snapshot_remaining_seconds"]; still || got["snapshot_running"] != 0 || got["snapshot_scanned_rows_total"] != 300 || got["snapshot_tables_remaining"] != 0 {
		t.Errorf("at the end the metrics are %v", got)
	}
	f.BeginChunk(left, 50, began)
	if got = shown(&f, began); got["snapshot_running"] != 1 || got["snapshot_scanned_rows_total"] != 0 {
		t.Errorf("the next snapshot begins with %v", got)
	}
}

func TestRemainingTimeOfASnapshot(t *testing.T) {
	var f Metrics
	began := time.UnixMicro(1_000_000)
	f.Begin([]server.CapturedTable{{Rows: 300}, {Rows: -1}, {Rows: 100}}, began)
	f.rows.Store(100)
	for _, got := range f.Report(began.Add(10 * time.Second)) {
		if got.Name == "snapshot_remaining_seconds" {
			if got.Value != 30 {
				t.Errorf("%v seconds remain", got.Value)
			}
			return
		}
	}
	t.Error("no estimate")
}
