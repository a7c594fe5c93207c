// SPDX-License-Identifier: Apache-2.0

package postgrescdc

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/event"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/offset"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/snapshot"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/stream"
	"github.com/connectd/connectd/internal/postgres"
)

// chunkRetry is the pause before a chunk that could not be read is retried.
const chunkRetry = time.Second

// advance does the next step of an incremental snapshot between two transactions: it requests
// a chunk, or writes one once the stream has passed its high watermark.
// it is the next item of the stream, nil if not known. advance reports whether the batch
// should end here.
func (t *task) advance(b *connect.Batch, it *stream.Item) bool {
	e := t.emitter
	if !e.BetweenTransactions() {
		return false
	}
	w := t.window
	if w == nil {
		t.openWindow()
		return false
	}
	if w.Rows == nil {
		select {
		case w.Rows = <-w.Result:
		default:
			return false
		}
		if !t.usable(w) {
			t.closeWindow()
			return false
		}
	}
	if w.Pending != e.Offset.Incremental || w.Stale {
		t.closeWindow()
		return false
	}
	if e.Offset.End < w.Rows.HighWatermark && !t.begins(it, w.Rows.HighWatermark) {
		if it == nil {
			t.stream.RequestKeepalive()
		}
		return false
	}
	if w.NextRow == 0 && w.LacksValues() && t.repeats(w) {
		t.closeWindow()
		return false
	}
	return t.write(w, b)
}

// maxRepeats is how often a chunk is read again, at most, because its rows keep changing without their
// TOASTed values.
const maxRepeats = 100

// warnValuesUnavailable is the kind of the warning that this was not enough.
const warnValuesUnavailable = "snapshot_values_unavailable"

// repeats reports whether a chunk should be read again for values that the stream did not send.
func (t *task) repeats(w *snapshot.Chunk) bool {
	if t.repeated.left != w.Pending {
		t.repeated = repeatedChunk{left: w.Pending}
	}
	if t.repeated.times++; t.repeated.times <= maxRepeats {
		return true
	}
	name := w.Pending.Tables[0].Name
	t.warnings.Add(warnValuesUnavailable, name, "rows of "+name+" kept changing without their TOASTed values during an incremental snapshot, "+
		"so their records have unavailable.value.placeholder instead; set REPLICA IDENTITY FULL, or take a blocking snapshot", 1)
	return false
}

// repeatedChunk counts how often the chunk at the start of left was read again.
type repeatedChunk struct {
	left  *offset.Incremental
	times int
}

// begins reports whether an item begins a transaction after the watermark: then all transactions
// before the watermark have been streamed.
func (t *task) begins(it *stream.Item, watermark lsn) bool {
	if it == nil || it.Kind != stream.ItemData || it.Len < 9 {
		return false
	}
	data := t.queued.Bytes(it)
	return data[0] == 'B' && lsn(binary.BigEndian.Uint64(data[1:])) >= watermark
}

// openWindow requests the next chunk, if any is left and may be read.
func (t *task) openWindow() {
	e := t.emitter
	if e.Offset.Incremental == nil {
		t.metrics.snapshot.EndChunks()
	}
	if n := e.Offset.Incremental; !n.Active() || t.now().Before(t.chunkPause) {
		return
	}
	w := snapshot.NewChunk(e.Offset.Incremental)
	t.window, e.Window = w, &w.Window
	t.chunkRequests <- w // never blocks: one window is open at a time
}

func (t *task) closeWindow() { t.window, t.emitter.Window = nil, nil }

// readChunks reads the requested chunks until ctx is done.
func (t *task) readChunks(ctx context.Context) {
	defer t.chunks.Close()
	for {
		select {
		case w := <-t.chunkRequests:
			w.Result <- t.chunks.Read(ctx, w.Pending)
			wake(t.chunkReady)
		case <-ctx.Done():
			return
		}
	}
}

// usable reports whether the rows of a chunk can be written. It handles errors and resolved patterns,
// and rejects chunks that do not see every streamed transaction.
func (t *task) usable(w *snapshot.Chunk) bool {
	e, c := t.emitter, w.Rows
	switch {
	case errors.Is(c.Err, context.Canceled):
		return false
	case c.Err != nil:
		t.chunkFailed(w, c.Err)
		return false
	case c.Resolved != nil:
		if t.leave(w, w.Pending.ResolvePattern(c.Resolved)) {
			e.NotifyResolved(w.Pending, c.Resolved)
		}
		return false
	}
	t.chunkFailures = failures{}
	t.warnings.Clear(snapshot.WarnInterrupted, "incremental")
	early := slices.ContainsFunc(c.Running, e.IsRecent)
	if early { // the stream has delivered transactions that the chunk does not see
		t.chunkPause = t.now().Add(snapshot.PollInterval)
		return false
	}
	t.metrics.snapshot.BeginChunk(w.Pending, c.Estimate, t.now())
	return true
}

// chunkFailed retries a chunk, or skips its table. Rows that are due, or that a signal has requested without a filter,
// stay due.
func (t *task) chunkFailed(w *snapshot.Chunk, err error) {
	e, first, pattern := t.emitter, w.Pending.Tables[0], w.Pending.UnresolvedPattern()
	changed := snapshot.IsTableChange(err) || errors.Is(err, snapshot.ErrReplaced)
	if postgres.IsRetriable(err) || changed && !t.chunkFailures.persists(err) {
		t.warnings.Set(snapshot.WarnInterrupted, "incremental", "a chunk of an incremental snapshot cannot be read; retrying: "+postgres.RedactValues(err).Error())
		t.chunkPause = t.now().Add(chunkRetry)
		return
	}
	t.chunkFailures = failures{}
	t.warnings.Clear(snapshot.WarnInterrupted, "incremental")
	switch {
	case pattern >= 0:
		if t.leave(w, w.Pending.ResolvePattern(nil)) {
			t.gaveUp(w.Pending.Tables[pattern].Name, err)
			snapshot.NotifyTableFailed(e, w.Pending, pattern, err)
		}
	case first.Interrupted:
		t.queue.Fail(fmt.Errorf("resume snapshot: %w; a restart reads the table from its beginning", err))
		t.chunkPause = t.now().Add(chunkRetry)
	case t.leave(w, w.Pending.AfterRows(nil, 0, true)):
		if first.New || first.Filter == "" && !errors.Is(err, snapshot.ErrNoKey) {
			t.readLater(err, first.Due())
		} else {
			t.gaveUp(first.Name, err)
		}
		snapshot.NotifyTableFailed(e, w.Pending, 0, err)
	}
}

// failures distinguishes an error that came from a concurrent change of a table from one that every attempt has, such as a
// filter that names no column.
type failures struct {
	text  string
	times int
}

// maxSameFailures is how often in a row a snapshot may fail with the same error.
const maxSameFailures = 3

// persists counts an error and reports whether it has come too often.
func (f *failures) persists(err error) bool {
	if f.text != err.Error() {
		*f = failures{text: err.Error()}
	}
	f.times++
	return f.times >= maxSameFailures
}

// warnUnknownTable is the kind of the warning that a signal names no table.
const warnUnknownTable = "signal_matches_no_table"

// unknownTable is a snapshot.UnknownTable.
func (t *task) unknownTable(expression string, tables []server.CapturedTable) {
	text := "a signal names a table that does not exist or is not captured: " + expression
	if near := offset.NearestTable(expression, tables); near != "" {
		text += "; did you mean " + near + "?"
	}
	t.warnings.Note(warnUnknownTable, expression, text)
}

// leave replaces the remaining tables in the offset, unless a signal has changed them in the meantime, and
// reports whether it did.
func (t *task) leave(w *snapshot.Chunk, left *offset.Incremental) bool {
	e := t.emitter
	if e.Offset.Incremental != w.Pending {
		return false
	}
	e.Offset.Incremental = left
	return true
}

// write writes the rows of a chunk. If its last row was omitted, a position without a record stores that the
// chunk is done, and the batch ends there.
func (t *task) write(w *snapshot.Chunk, b *connect.Batch) bool {
	e := t.emitter
	first := w.Pending.Tables[0]
	if w.Rows.Plan == nil && first.New { // it may get its name back before the next survey
		t.readLater(nil, first.Due())
	} else if w.Rows.Plan == nil && !first.Interrupted {
		t.unknownTable(first.Name, nil)
	}
	before, bytes := w.NextRow, b.Bytes()
	whole := w.Write(e, b)
	t.metrics.snapshot.WroteChunk(w.NextRow-before, b.Bytes()-bytes, whole && w.Rows.Last)
	if !whole {
		return true
	}
	t.closeWindow()
	if w.Rows.Last && w.Rows.Plan != nil {
		t.tablesRead(first.Filter == "" && first.Member == 0, first.Name)
	}
	if e.Offset.Incremental == nil {
		t.log.Info("incremental snapshot completed", "table", w.Pending.Tables[0].Name)
	}
	n := len(b.Records)
	if n > 0 && event.OffsetOf(b, n-1).Incremental == e.Offset.Incremental {
		return false
	}
	if e.Offset.Pending != nil { // the records of notifications carry the offset
		return true
	}
	b.Progress = append(b.Progress, e.Position())
	t.reported, t.progressAt = e.Offset.End, t.now()
	return true
}
