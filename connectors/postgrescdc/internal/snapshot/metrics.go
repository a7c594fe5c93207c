// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
	"sync/atomic"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/offset"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
)

// Metrics has the progress of a snapshot.
type Metrics struct {
	// began is the start of the snapshot, in microseconds since the epoch; 0 for none.
	began                   atomic.Int64
	Done                    atomic.Bool
	rows, bytes             atomic.Int64
	estimated               atomic.Int64 // rows of all tables, by the server's statistics
	tables, tablesRemaining atomic.Int64
	// finished is the number of finished tables while chunks are read. Both fields belong to Poll.
	finished int64
	chunking bool
}

// Report returns the metrics, nil if there has been no snapshot.
func (f *Metrics) Report(now time.Time) []connect.Metric {
	began := f.began.Load()
	if began == 0 {
		return nil
	}
	rows, total := f.rows.Load(), f.estimated.Load()
	out := []connect.Metric{
		{Name: "snapshot_running", Help: "1 while a snapshot is running, otherwise 0.", Value: map[bool]float64{true: 0, false: 1}[f.Done.Load()]},
		{Name: "snapshot_scanned_rows_total", Help: "Rows read by the current or latest snapshot.", Value: float64(rows)},
		{Name: "snapshot_scanned_bytes_total", Help: "Bytes read by the current or latest snapshot.", Value: float64(f.bytes.Load())},
		{Name: "snapshot_tables", Help: "Tables in the snapshot.", Value: float64(f.tables.Load())},
		{Name: "snapshot_tables_remaining", Help: "Tables that the snapshot has not finished reading.", Value: float64(f.tablesRemaining.Load())},
	}
	if total > 0 {
		out = append(out, connect.Metric{Name: "snapshot_estimated_rows", Help: "Rows in all tables of the snapshot, from the server's statistics.", Value: float64(total)})
	}
	if total > rows && rows > 0 && !f.Done.Load() {
		took := float64(now.UnixMicro()-began) / 1e6
		out = append(out, connect.Metric{Name: "snapshot_remaining_seconds", Help: "Estimated time until the snapshot completes, from the row counts in the server's statistics.",
			Value: took / float64(rows) * float64(total-rows)})
	}
	return out
}

// Begin resets the metrics for a snapshot of these tables.
func (f *Metrics) Begin(tables []server.CapturedTable, now time.Time) {
	total := int64(0)
	for _, t := range tables {
		total += max(t.Rows, 0)
	}
	f.rows.Store(0)
	f.bytes.Store(0)
	f.Done.Store(false)
	f.estimated.Store(total)
	f.tables.Store(int64(len(tables)))
	f.tablesRemaining.Store(int64(len(tables)))
	f.began.Store(now.UnixMicro())
}

// BeginChunk is called before the rows of a chunk are written. estimate is the number of rows left,
// including those of the chunk. The first chunk starts a snapshot, unless one is running.
func (f *Metrics) BeginChunk(left *offset.Incremental, estimate int64, now time.Time) {
	if f.began.Load() == 0 || f.Done.Load() {
		f.Begin(nil, now)
		f.finished = 0
	}
	f.chunking = true
	f.estimated.Store(f.rows.Load() + estimate)
	f.tablesRemaining.Store(int64(len(left.Tables)))
	f.tables.Store(f.finished + int64(len(left.Tables)))
}

// WroteChunk counts rows of a chunk; end says that they were the last of their table.
func (f *Metrics) WroteChunk(rows, bytes int, end bool) {
	f.rows.Add(int64(rows))
	f.bytes.Add(int64(bytes))
	if end {
		f.finished++
		f.tablesRemaining.Add(-1)
	}
}

// EndChunks is called when no tables are left to be read in chunks.
func (f *Metrics) EndChunks() {
	if f.chunking {
		f.chunking = false
		f.tablesRemaining.Store(0)
		f.Done.Store(true)
	}
}

// Abort is called when a snapshot has been given up.
func (f *Metrics) Abort() {
	f.tablesRemaining.Store(0)
	f.Done.Store(true)
}

// endCopy is called when all tables of the exported snapshot are read. The tables in left are
// read in chunks.
func (f *Metrics) endCopy(left *offset.Incremental) {
	f.finished = f.tables.Load()
	f.tablesRemaining.Store(0)
	if !left.HasInterrupted() {
		f.Done.Store(true)
		return
	}
	f.tablesRemaining.Store(int64(len(left.Tables)))
	f.tables.Store(f.finished + int64(len(left.Tables)))
}
