// SPDX-License-Identifier: Apache-2.0

package postgrescdc

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/event"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/snapshot"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/stream"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/table"
	"github.com/connectd/connectd/internal/backoff"
	"github.com/connectd/connectd/internal/postgres"
)

// ahead returns the LSN of the next queued change or commit; zero if none is queued.
func (t *task) ahead() lsn {
	if t.queued == nil {
		return 0
	}
	for i := t.nextItem; i < len(t.queued.Items); i++ {
		it := &t.queued.Items[i]
		if it.Kind == stream.ItemRestart {
			return 0
		}
		// Relation and type messages have no LSN.
		if it.Kind == stream.ItemData && it.At != 0 {
			return it.At
		}
	}
	return 0
}

// Poll fills a batch with the changes that are available. It waits only if there are none.
func (t *task) Poll(ctx context.Context, b *connect.Batch) error {
	err := t.poll(ctx, b)
	return cmp.Or(t.s.Filter.Err(), err) // the batch may lack what an expression should have matched
}

func (t *task) poll(ctx context.Context, b *connect.Batch) error {
	e := t.emitter
	e.Use(b)
	defer e.ReportWarnings()
	for {
		if err := t.fill(ctx, b); err != nil {
			if ctx.Err() != nil {
				return nil
			}
			return err
		}
		n := len(b.Records)
		t.sendHeartbeat()
		b.Heartbeat = n == 0 && len(b.Records) > 0
		t.sendNotifications()
		t.progress(b)
		t.report.offset(&e.Offset, t.tracking.ledger)
		if err := e.ReselectColumns(ctx); err != nil {
			return err
		}
		e.SetNextLSN(t.ahead())
		if !b.Empty() || ctx.Err() != nil || t.s.Filter.Err() != nil {
			return nil
		}
		if err := t.wait(ctx); err != nil {
			return err
		}
	}
}

// fill handles what is queued until the batch is full.
func (t *task) fill(ctx context.Context, b *connect.Batch) error {
	if t.failed != nil {
		return t.failed
	}
	if t.snapshot != nil {
		if !t.snapshotStored(b) {
			return t.snapshotFailed(ctx, t.queue.Failure())
		}
		if !t.snapshot.Fill(ctx, t.emitter, b) {
			return t.snapshotFailed(ctx, t.queue.Failure())
		}
		t.snapshot = nil
		t.warnings.Clear(snapshot.WarnInterrupted, "initial")
	}
	t.takeSignals()
	t.reconcile(ctx)
	for !b.Full() && ctx.Err() == nil {
		if t.between(ctx, b, nil) {
			return nil
		}
		if t.queued == nil {
			c, err := t.queue.TryTake()
			if c == nil {
				if len(b.Records) > 0 {
					return nil // the next call returns the error
				}
				if err != nil {
					err = t.resumeAfterGap(ctx, err)
				}
				return err
			}
			t.queued, t.nextItem = c, 0
			t.emitter.ReadClock()
		}
		ended, err := t.work(ctx, b)
		if err != nil || ended {
			return err
		}
	}
	return nil
}

// work handles items of the queued chunk. It reports whether the batch should end here, for example
// because a transaction has ended and the next one may not fit.
func (t *task) work(ctx context.Context, b *connect.Batch) (bool, error) {
	e := t.emitter
	for t.nextItem < len(t.queued.Items) {
		it := &t.queued.Items[t.nextItem]
		if (t.window != nil || e.Offset.Blocking != nil || e.Offset.Stale != nil) && t.between(ctx, b, it) {
			return true, nil
		}
		t.nextItem++
		switch it.Kind {
		case stream.ItemKeepalive:
			e.Keepalive(it.At)
		case stream.ItemRestart:
			r := stream.ParseRestart(t.queued.Bytes(it))
			e.Restart(r.Timeline, r.Inserts)
			t.admitNow, t.tracking.sessionFrom = t.admitNow || t.awaitsSession(), it.At
			t.reconcile(ctx)
		default:
			data := t.queued.Bytes(it)
			if err := t.decoder.Handle(ctx, it.At, data); err != nil {
				if !t.again(ctx, data, err) {
					t.failed = err // Poll drops the error if ctx is done, so the next call returns it
					return false, err
				}
				t.nextItem--
				return true, nil
			}
			if t.catalogPauses.Count > 0 {
				t.catalogPauses.Reset()
				t.warnings.Clear(warnLookup, t.s.Server.Database)
			}
		}
		if b.Full() || e.ReselectFull() || !e.InTransaction() && crowded(b) {
			return true, nil
		}
	}
	t.queue.Release(t.queued)
	t.queued = nil
	return false, nil
}

// warnLookup is the kind of the warning that the stream waits for the catalog.
const warnLookup = "catalog_unavailable"

// again reports whether a message should be handled again. A relation message, and the first row
// after it, query the catalog, which fails when ctx is done or the server is
// unavailable.
func (t *task) again(ctx context.Context, data []byte, err error) bool {
	if errors.Is(err, table.ErrInterrupted) {
		return true
	}
	if len(data) == 0 || data[0] != 'R' && !errors.Is(err, table.ErrCatalogUnavailable) {
		return false
	}
	if ctx.Err() != nil {
		return true
	}
	if !postgres.IsRetriable(err) || t.catalogPauses.Exhausted(t.s.Runtime.MaxRetries) {
		return false
	}
	if t.catalog != nil {
		postgres.CloseConn(t.catalog.PgConn())
		t.catalog = nil
	}
	t.warnings.Check(warnLookup, t.s.Server.Database, "table lookup failed; retrying, and no changes are written until it succeeds", err)
	backoff.Wait(ctx, t.catalogPauses.Next())
	return true
}

// crowded reports whether a batch is more than half full.
func crowded(b *connect.Batch) bool {
	return len(b.Records) > b.MaxRecords/2 || b.Bytes() > b.MaxBytes/2
}

// maxUncommittedWAL is how many bytes of WAL the stream may pass without records before an offset
// is committed, so that the server can remove WAL of other tables and databases.
const maxUncommittedWAL = 64 << 20

// progress adds the offset as a position if it is later than that of the last record. Without records it
// does so at most once per status interval, unless a transaction that had records has just
// ended.
func (t *task) progress(b *connect.Batch) {
	e := t.emitter
	n := len(b.Records)
	if !e.InTransaction() {
		b.EndsTransaction = n > 0 || e.Emitted()
	}
	if t.snapshot != nil {
		t.snapshotProgress(b)
		return
	}
	if !e.BetweenTransactions() {
		return
	}
	last := t.reported
	if n > 0 {
		last = event.OffsetOf(b, n-1).End
	}
	if t.urgent || e.Offset.End > last && (n > 0 || e.Emitted() || e.Offset.End-last >= maxUncommittedWAL || t.now().Sub(t.progressAt) >= t.s.Slot.StatusInterval) {
		b.Progress = append(b.Progress, e.Position())
		b.Urgent = t.urgent || t.s.Slot.Flush && e.Offset.End >= lsn(t.stream.Acknowledged.Load())+maxUncommittedWAL
		t.progressAt, t.urgent = t.now(), false
		last = e.Offset.End
	}
	e.ClearEmitted()
	t.reported = last
}

// emptyTablesEvery is how often the offset is stored for snapshot tables without rows, of which
// there may be thousands.
const emptyTablesEvery = time.Second

// snapshotProgress adds the offset as a position if tables were finished since the latest one that was
// returned. Tables without rows have no record whose offset would contain them.
func (t *task) snapshotProgress(b *connect.Batch) {
	e := t.emitter
	if n := len(b.Records); n > 0 {
		t.reportedTables = event.OffsetOf(b, n-1).Snapshot.FinishedTables()
	}
	if t.reportedTables == e.Offset.Snapshot.FinishedTables() || t.now().Sub(t.progressAt) < emptyTablesEvery {
		return
	}
	b.Progress = append(b.Progress, e.Position())
	t.progressAt, t.reportedTables = t.now(), e.Offset.Snapshot.FinishedTables()
}

func (t *task) now() time.Time { return t.emitter.Now() }

// sendHeartbeat writes a heartbeat if one is due.
func (t *task) sendHeartbeat() {
	every := t.s.Topics.HeartbeatInterval
	if every <= 0 || t.snapshot != nil || t.now().Sub(t.lastHeartbeat) < every {
		return
	}
	t.lastHeartbeat = t.now()
	t.emitter.Heartbeat()
}

// wait returns when there may be something to do.
func (t *task) wait(ctx context.Context) error {
	until := t.s.Slot.StatusInterval
	if every := t.s.Topics.HeartbeatInterval; every > 0 && t.snapshot == nil {
		until = min(until, time.Until(t.lastHeartbeat.Add(every)))
	}
	if !t.retrySnapshotAt.IsZero() {
		until = min(until, time.Until(t.retrySnapshotAt))
	}
	if t.window != nil || t.snapshot != nil && !t.startCommitted() || t.emitter.Offset.Stale != nil || t.emitter.Offset.Incremental.Active() || t.admitNow && t.snapshot == nil {
		until = min(until, snapshot.PollInterval)
	}
	until = t.blocking.waits(t.emitter.Offset.Blocking, t.now(), until)
	timer := time.NewTimer(max(until, time.Millisecond))
	defer timer.Stop()
	var rows <-chan struct{}
	if t.snapshot != nil {
		rows = t.snapshot.Ready
	}
	select {
	case <-t.queue.Ready:
	case <-t.chunkReady:
	case <-t.checker.surveyed:
	case <-t.blocking.ready:
	case <-t.signals.Ready:
	case <-t.blocking.rows():
	case <-rows:
	case <-timer.C:
	case <-ctx.Done():
	}
	return nil
}
