// SPDX-License-Identifier: Apache-2.0

package postgrescdc

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/coverage"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/deletes"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/event"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/offset"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/resources"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/snapshot"
	"github.com/connectd/connectd/internal/backoff"
	"github.com/connectd/connectd/internal/postgres"
)

// startPoint is the offset at which a task starts, and the snapshot that it takes first.
type startPoint struct {
	offset offset.Offset
	// snapshot is nil if no tables need to be read; exported is then empty.
	snapshot *snapshot.Reader
	exported string
	// older are the names of the tables whose topics had records before a start without an offset.
	older []string
}

// begin decides how to start, from the stored offset, the slot and snapshot.mode.
func (t *task) begin(ctx context.Context, repl *pgconn.PgConn, tables []server.CapturedTable, stored *offset.Offset) (*startPoint, error) {
	srv, err := server.Identify(ctx, repl)
	if err != nil {
		return nil, err
	}
	conn, err := t.openCatalog(ctx)
	if err != nil {
		return nil, err
	}
	for _, c := range tables {
		t.emitter.Relations.NoteNewest(c.ID, c.LastColumn)
	}
	if err = t.emitter.Relations.SetBaseline(ctx, conn.PgConn()); err != nil {
		return nil, err
	}
	if t.dryRun {
		return t.beginSnapshot(ctx, repl, srv, t.tablesToRead(tables, nil), nil)
	}
	if err := server.EnableFailover(ctx, t.s, repl, t.log, t.warnings); err != nil {
		return nil, err
	}
	if stored == nil {
		if t.wantsData(false) {
			return t.startOver(ctx, repl, srv, nil, "")
		}
		start, err := t.beginStream(ctx, repl, srv)
		if err != nil {
			return nil, err
		}
		if t.checker.insertsAtOnce {
			start.offset.Inserts = t.checker.latest.Load().Inserts()
		}
		return t.notifySkipped(start), nil
	}
	was := stored.Timeline
	if err = t.checkOffset(ctx, conn.PgConn(), repl, stored); err != nil {
		if err = t.confirmGap(ctx, err); !server.IsGap(err) || !t.wantsData(true) {
			return nil, err
		}
		if t.stream != nil && t.s.Slot.LostDeletes {
			return nil, err // some records of this task may not be committed yet
		}
		t.warnings.Add(warnGap, t.s.Slot.Name, "cannot continue from the stored offset; taking a new snapshot, which has the present rows but not each change in between: "+server.GapReason(err), 1)
		return t.startOver(ctx, repl, srv, stored, coverage.GapSlotLost)
	}
	t.logTimeline(was, stored)
	unfinished := stored.Snapshot != nil && !stored.Snapshot.Completed
	switch {
	case unfinished && t.wantsData(false):
		return t.beginUnfinished(ctx, repl, srv, tables, stored)
	case t.s.Snapshot.Mode == settings.SnapshotAlways:
		return t.startOver(ctx, repl, srv, stored, coverage.GapStartedOver)
	}
	stored.Incremental = stored.Incremental.Resume(nil)
	return t.notifySkipped(&startPoint{offset: *stored}), nil
}

// checkOffset returns why the stream cannot continue from the stored offset. A gap is not reported while somebody else uses
// the slot: a new snapshot, and the advice to take one, would harm that consumer.
func (t *task) checkOffset(ctx context.Context, conn, repl *pgconn.PgConn, stored *offset.Offset) error {
	err := cmp.Or(repairOffset(ctx, t.s, repl, stored), t.gap)
	if server.IsGap(err) {
		return cmp.Or(resources.CheckSlotFree(ctx, t.s, conn, t.identity), err)
	}
	return err
}

// startOver begins a snapshot of all tables. was is the previous offset, nil for none, and gap what the topics lack even
// afterwards, "" for nothing.
func (t *task) startOver(ctx context.Context, repl *pgconn.PgConn, srv server.Identity, was *offset.Offset, gap coverage.Gap) (*startPoint, error) {
	v := t.checker.latest.Load()
	var lacking *offset.Lacking
	var older []string
	if was == nil {
		var err error
		if older, err = t.olderRecords(ctx, v); err != nil {
			return nil, err
		}
		gaps, named := map[string]string{}, v.ByName()
		for _, name := range older {
			if c := named[name]; c != nil && v.Reads(c) {
				gaps[name] = coverage.GapStartedOver
			}
		}
		lacking = lacking.With(nil, gaps)
	} else {
		lacking = was.Lacking
		conn, err := t.openCatalog(ctx)
		if err == nil {
			v, err = t.checkAtStart(ctx, conn, coverage.Turn{First: true, AnyInserts: true})
		}
		if err != nil {
			return nil, err
		}
	}
	start, err := t.beginSnapshot(ctx, repl, srv, t.tablesToRead(v.Captured(), nil), nil)
	if err != nil {
		return nil, err
	}
	start.offset.Inserts, start.offset.Lacking, start.older = v.Inserts(), t.lackingAfterSnapshot(v, lacking, gap), older
	return start, nil
}

// wantsData reports whether a snapshot is taken if there is no offset or, with lost, if the
// stream cannot resume from the offset.
func (t *task) wantsData(lost bool) bool {
	sn := &t.s.Snapshot
	if lost && t.s.Slot.LostPolicy == settings.PolicyResnapshot {
		return true
	}
	switch sn.Mode {
	case settings.SnapshotNoData:
		return false
	case settings.SnapshotWhenNeeded:
		return true
	case settings.SnapshotConfigured:
		return lost && sn.DataOnLost || !lost && sn.Data
	}
	return !lost
}

// repairOffset checks a stored offset, and advances it to the slot if offset.mismatch.strategy allows that.
func repairOffset(ctx context.Context, s *settings.Settings, repl *pgconn.PgConn, p *offset.Offset) error {
	err := offset.CheckServer(ctx, s, repl, p)
	if err == nil || s.Slot.Mismatch != settings.TrustGreater {
		return err
	}
	slot, look := server.FindSlot(ctx, repl, s.Slot.Name)
	if look != nil || slot == nil || slot.Lost() || p.End >= lsn(slot.Confirmed) {
		return err
	}
	*p = p.Advance(lsn(slot.Confirmed))
	return offset.CheckServer(ctx, s, repl, p)
}

// beginStream starts at the slot, which is created if there is none.
func (t *task) beginStream(ctx context.Context, repl *pgconn.PgConn, srv server.Identity) (*startPoint, error) {
	p := offset.Offset{System: srv.System, Timeline: srv.StreamTimeline()}
	slot, err := server.AwaitSlot(ctx, t.s, repl, t.warnings)
	if err != nil {
		return nil, err
	}
	if slot == nil {
		made, err := t.createSlot(ctx, repl)
		if err != nil {
			return nil, err
		}
		p.End, p.LSN = made.ConsistentPoint, made.ConsistentPoint
		return &startPoint{offset: p}, nil
	}
	if err := server.CheckSlotOffset(t.s, slot, lsn(slot.Confirmed)); err != nil {
		return nil, err
	}
	p.End, p.LSN = lsn(slot.Confirmed), lsn(slot.Confirmed)
	return &startPoint{offset: p}, nil
}

// beginSnapshot exports a snapshot and starts the stream at its LSN. If the slot exists, a temporary slot
// exports the snapshot: its consistent point is after that of the slot, and the stream starts there.
// unfinished is the offset of an interrupted snapshot, at which the stream then starts instead.
func (t *task) beginSnapshot(ctx context.Context, repl *pgconn.PgConn, srv server.Identity, wanted []server.CapturedTable, unfinished *offset.Offset) (*startPoint, error) {
	if !backoff.Wait(ctx, t.s.Snapshot.Delay) {
		return nil, ctx.Err()
	}
	makeSlot := t.createTemporarySlot
	if !t.dryRun {
		slot, err := t.usableSlot(ctx, repl)
		if err != nil {
			return nil, err
		}
		if slot == nil {
			makeSlot = t.createSlot
		}
	}
	made, err := makeSlot(ctx, repl)
	if err != nil {
		return nil, err
	}
	p := offset.Offset{End: made.ConsistentPoint, LSN: made.ConsistentPoint, System: srv.System, Timeline: srv.StreamTimeline(), Snapshot: &offset.Snapshot{}}
	if unfinished != nil {
		p = *unfinished
	} else if t.s.Slot.LostDeletes {
		if p.Stale, err = deletes.MarkTopics(ctx, t.s, t.worker, wanted); err != nil {
			return nil, fmt.Errorf("read the topics of the tables for %s: %w", settings.KeyLostDeletes, err)
		}
	}
	if p.Micros, p.TxID, err = t.serverTime(ctx); err != nil {
		return nil, err
	}
	t.emitter.Notify(&p, event.SnapshotNotification(event.NotificationStarted))
	t.metrics.snapshot.Begin(wanted, t.now())
	reader := snapshot.NewReader(t.s, t.log, t.emitter.EnvelopeSchemas(), made, wanted, &t.metrics.snapshot)
	if t.atLeastOnce {
		reader.ChangesFrom = p.End
	}
	return &startPoint{offset: p, snapshot: reader, exported: made.Snapshot}, nil
}

// snapshotFailed handles an interrupted snapshot: if the error is temporary, a new snapshot reads the tables
// that are not finished.
func (t *task) snapshotFailed(ctx context.Context, err error) error {
	if err == nil {
		return nil
	}
	notified := t.notifyAborted()
	if t.retrySnapshotAt.IsZero() && snapshot.IsTableChange(err) && t.snapshotFailures.persists(err) ||
		!postgres.IsRetriable(err) && !snapshot.IsSuperseded(err) || t.catalogPauses.Exhausted(t.s.Runtime.MaxRetries) {
		if notified {
			return nil // the failure stays in the queue, and the next call returns it
		}
		return err
	}
	if t.retrySnapshotAt.IsZero() {
		pause := t.catalogPauses.Next()
		t.retrySnapshotAt = t.now().Add(pause)
		t.log.Info("snapshot interrupted; resuming with a new snapshot", "error", err, "pause", pause)
		t.warnings.Add(snapshot.WarnInterrupted, "initial", snapshot.InterruptedText(err), 1)
	}
	if t.now().Before(t.retrySnapshotAt) {
		return nil // the failure stays in the queue
	}
	t.retrySnapshotAt = time.Time{}
	t.cancel()
	t.wg.Wait()
	t.queue.ClearError()
	if failed := t.resumeSnapshot(ctx); failed != nil {
		if ctx.Err() != nil { // only this call of Poll has ended, while the slot waited for a transaction
			failed, t.retrySnapshotAt = err, t.now()
		}
		t.queue.Fail(failed) // the next call handles it
		return nil
	}
	t.catalogPauses.Reset()
	return nil
}

func (t *task) resumeSnapshot(ctx context.Context) error {
	ctx, done := server.WithGrace(ctx)
	defer done()
	if err := t.confirm(ctx); err != nil {
		return err
	}
	conn, err := t.openCatalog(ctx)
	if err != nil {
		return err
	}
	unlock, err := server.LockPublications(ctx, conn.PgConn())
	if err != nil {
		return err
	}
	defer unlock()
	v, err := t.checkAtStart(ctx, conn, coverage.Turn{Inserts: t.emitter.Offset.Inserts})
	if err != nil {
		return err
	}
	repl, err := server.DialReplication(ctx, t.s)
	if err != nil {
		return err
	}
	unfinished := t.emitter.Offset
	end := unfinished.End
	start, err := t.begin(ctx, repl, v.Captured(), &unfinished)
	if err == nil {
		err = t.startTracking(start)
	}
	if err == nil && start.offset.End < end {
		postgres.CloseConn(repl)
		return errEarlierOffset // pending acknowledgments would advance the new slot too far
	}
	if err != nil || start.exported == "" {
		postgres.CloseConn(repl)
	}
	if err == nil {
		t.launch(ctx, repl, start)
	}
	return err
}

// usableSlot returns the slot, nil if it does not exist. It drops a lost slot, which cannot be
// read any more.
func (t *task) usableSlot(ctx context.Context, repl *pgconn.PgConn) (*server.SlotState, error) {
	slot, err := server.AwaitSlot(ctx, t.s, repl, t.warnings)
	if err != nil || slot == nil {
		return nil, err
	}
	if err := server.CheckSlotUsable(t.s, slot); err != nil {
		return nil, err
	}
	if !slot.Lost() {
		return slot, nil
	}
	t.log.Info("replication slot is lost; dropping and recreating it", "slot", t.s.Slot.Name)
	return nil, server.DropSlot(ctx, repl, t.s.Slot.Name)
}

// serverTime returns the server's time, in microseconds since the epoch, and the next transaction ID.
func (t *task) serverTime(ctx context.Context) (micros, txID int64, err error) {
	conn, err := t.openCatalog(ctx)
	if err != nil {
		return 0, 0, err
	}
	rows, err := postgres.RowsOf(ctx, conn.PgConn(), "SELECT (extract(epoch FROM clock_timestamp()) * 1000000)::bigint, txid_snapshot_xmax(txid_current_snapshot()) & 4294967295")
	if err != nil {
		return 0, 0, fmt.Errorf("read the server's time: %w", err)
	}
	return rows[0].Number(0), rows[0].Number(1), nil
}

// tablesToRead returns the tables that a snapshot reads.
func (t *task) tablesToRead(tables []server.CapturedTable, progress *offset.Snapshot) []server.CapturedTable {
	finished := progress.IsFinished()
	return slices.DeleteFunc(slices.Clone(tables), func(c server.CapturedTable) bool {
		return finished(c) || !t.s.Filter.Snapshot(c.Name.Schema, c.Name.Table) || t.s.Filter.Signals(c.Name.Schema, c.Name.Table)
	})
}
