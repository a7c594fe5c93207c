// SPDX-License-Identifier: Apache-2.0

package postgrescdc

import (
	"context"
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

// blockingSnapshots connects Poll with the goroutine that reads blocking snapshots.
type blockingSnapshots struct {
	// requests has the next run, and ready wakes Poll.
	requests chan *snapshot.BlockingRun
	ready    chan struct{}
	// run is the current run, nil for none. The next one starts at retryAt at the earliest.
	run      *snapshot.BlockingRun
	retryAt  time.Time
	failures failures
}

// between writes missing deletes and snapshot rows between two transactions. it is the next item of
// the stream, nil if not known. between reports whether the batch should end here.
func (t *task) between(ctx context.Context, b *connect.Batch, it *stream.Item) bool {
	if t.writeMissingDeletes(b) || t.block(ctx, b, it) {
		return true
	}
	return (it == nil || t.window != nil) && t.advance(b, it)
}

// block does the next step of a blocking snapshot. The stream pauses until the LSN of the snapshot is
// known, because it must not pass that.
func (t *task) block(ctx context.Context, b *connect.Batch, it *stream.Item) bool {
	if t.blocking.run == nil && !t.beginBlocking() {
		return false
	}
	r := t.blocking.run
	n := t.emitter.Offset.Blocking
	if n == nil || !n.Requests[0].Equal(&r.Request) {
		t.log.Info("blocking snapshot canceled", "id", r.Request.ID)
		close(r.Cancel)
		t.blocking.run = nil
		t.metrics.snapshot.Abort()
		t.warnings.Clear(snapshot.WarnInterrupted, "blocking")
		if r.Reached {
			t.emitter.Notify(&t.emitter.Offset, event.SnapshotNotification(event.NotificationAborted))
		}
		return false
	}
	if r.Reader == nil && !t.takeReader(r) {
		return t.blocking.run != nil
	}
	if !t.reached(r, it) {
		return false
	}
	if r.Reader.Fill(ctx, t.emitter, b) {
		t.blocking.run = nil
		t.blockingRead(r)
		return true
	}
	select {
	case err := <-r.Done:
		if err != nil {
			t.blockingFailed(r, err)
		}
	default:
	}
	return true
}

// blockingRead is called when a run has written all rows.
func (t *task) blockingRead(r *snapshot.BlockingRun) {
	t.blocking.failures = failures{}
	t.warnings.Clear(snapshot.WarnInterrupted, "blocking")
	names := map[bool][]string{}
	for _, c := range r.Reader.Tables {
		whole := r.Request.Due == nil && !r.Reader.Filtered(c.Name.String())
		names[whole] = append(names[whole], c.Name.String())
	}
	t.tablesRead(true, names[true]...)
	t.tablesRead(false, names[false]...)
}

// beginBlocking starts a run for the first pending request, and reports whether it did. It does so
// only between two transactions: a transaction that is being streamed was committed before the
// snapshot.
func (t *task) beginBlocking() bool {
	e := t.emitter
	n := e.Offset.Blocking
	if n == nil || t.now().Before(t.blocking.retryAt) || !e.BetweenTransactions() {
		return false
	}
	r := snapshot.NewBlockingRun(t.s, t.log, e.EnvelopeSchemas(), &t.metrics.snapshot, n.Requests[0], t.blocking.ready)
	r.Warnings = t.warnings
	r.Unknown = t.unknownTable
	select {
	case t.blocking.requests <- r:
		t.blocking.run = r
		return true
	default: // a canceled run has not ended yet
		return false
	}
}

// reached reports whether the rows of a run can be written: the stream has delivered exactly the
// changes that are visible in the snapshot.
func (t *task) reached(r *snapshot.BlockingRun, it *stream.Item) bool {
	if r.Reached {
		return true
	}
	e, point := t.emitter, r.Reader.LSN
	if !e.BetweenTransactions() {
		return false
	}
	if e.Offset.End < point && !t.begins(it, point) {
		if it == nil {
			t.stream.RequestKeepalive()
		}
		return false
	}
	r.Reached = true
	e.Notify(&e.Offset, event.SnapshotNotification(event.NotificationStarted))
	t.log.Info("stream reached the LSN of the blocking snapshot", "id", r.Request.ID, "lsn", point.String())
	return true
}

// takeReader receives the reader once the snapshot is exported.
func (t *task) takeReader(r *snapshot.BlockingRun) bool {
	select {
	case r.Reader = <-r.Exported:
		t.metrics.snapshot.Begin(r.Reader.Tables, t.now())
		t.readLater(nil, slices.DeleteFunc(r.Request.Unfinished(), func(d offset.Due) bool {
			return slices.ContainsFunc(r.Reader.Tables, func(c server.CapturedTable) bool { return c.ID == d.Table })
		})...)
		return true
	default:
	}
	select {
	case err := <-r.Done:
		if err != nil {
			t.blockingFailed(r, err)
		}
	default:
	}
	return false
}

// blockingFailed handles an interrupted snapshot. If the error is temporary, a new snapshot reads the
// tables that are not finished; otherwise the request is dropped, as in
// Debezium 3.7.
func (t *task) blockingFailed(r *snapshot.BlockingRun, err error) {
	e := t.emitter
	t.blocking.run = nil
	if r.Reached {
		e.Notify(&e.Offset, event.SnapshotNotification(event.NotificationAborted))
	}
	repeatBegun(&e.Offset)
	if postgres.IsRetriable(err) || snapshot.IsSuperseded(err) && !(snapshot.IsTableChange(err) && t.blocking.failures.persists(err)) {
		t.warnings.Set(snapshot.WarnInterrupted, "blocking", snapshot.InterruptedText(err))
		t.blocking.retryAt = t.now().Add(chunkRetry)
		return
	}
	t.blocking.failures = failures{}
	t.metrics.snapshot.Abort()
	t.warnings.Clear(snapshot.WarnInterrupted, "blocking")
	if request := &e.Offset.Blocking.Requests[0]; request.Due != nil {
		t.readLater(err, request.Unfinished()...)
	} else {
		for _, name := range r.Unfinished(request) {
			t.gaveUp(name, err)
		}
	}
	if !r.Reached {
		e.Notify(&e.Offset, event.SnapshotNotification(event.NotificationStarted), event.SnapshotNotification(event.NotificationAborted))
	}
	e.Offset.Blocking = e.Offset.Blocking.AfterRequest()
	t.urgent = true
}

// read runs the requested snapshots until ctx is done.
func (l *blockingSnapshots) read(ctx context.Context) {
	for {
		select {
		case r := <-l.requests:
			r.Done <- r.Run(ctx)
			wake(l.ready)
		case <-ctx.Done():
			return
		}
	}
}

// waits returns how long Poll may wait, at most until, before a blocking snapshot needs it.
func (l *blockingSnapshots) waits(n *offset.Blocking, now time.Time, until time.Duration) time.Duration {
	switch {
	case l.run != nil && l.run.Reader != nil && !l.run.Reached:
		return min(until, snapshot.PollInterval) // to ask an idle server for its position
	case l.run == nil && n != nil:
		return min(until, max(l.retryAt.Sub(now), snapshot.PollInterval))
	}
	return until
}

// rows wakes Poll when there are rows of a run; nil if there is none.
func (l *blockingSnapshots) rows() <-chan struct{} {
	if l.run == nil || l.run.Reader == nil {
		return nil
	}
	return l.run.Reader.Ready
}
