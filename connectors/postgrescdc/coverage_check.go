// SPDX-License-Identifier: Apache-2.0

package postgrescdc

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/coverage"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/offset"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
)

// checker checks tables and publications periodically. It has a goroutine of its own, so that the application is
// protected while the task is paused, reads a snapshot or waits for Kafka. Poll takes its surveys.
type checker struct {
	publisher coverage.Publisher
	// latest is the latest survey. surveyed wakes Poll for it, and now asks for the next one.
	latest        atomic.Pointer[coverage.Survey]
	surveyed, now chan struct{}
	// inserts is offset.Offset.Inserts of the committed offset, and hasLedger whether that has a ledger.
	inserts   atomic.Uint32
	hasLedger atomic.Bool
	// streams means that the committed offset is after the initial snapshot, which has created the topics.
	streams atomic.Bool

	// insertsAtOnce means that a first start reads the insert-only publication from its beginning.
	insertsAtOnce bool

	// mu is held during a check, and guards what follows.
	mu sync.Mutex
	// offered is the insert-only publication that the stream is about to read, once all transactions before
	// offeredAfter have ended.
	offered      uint32
	offeredAfter int64
}

// committed takes note of a committed offset.
func (c *checker) committed(p *offset.Offset) {
	inserts, had := c.inserts.Swap(p.Inserts), c.hasLedger.Swap(true)
	streams := p.Snapshot == nil || p.Snapshot.Completed
	if streamed := c.streams.Swap(streams); inserts != p.Inserts || !had || streams && !streamed {
		wake(c.now)
	}
}

// checkPeriodically checks until ctx is done.
func (t *task) checkPeriodically(ctx context.Context) {
	t.checker.mu.Lock()
	t.offerInserts(t.checker.latest.Load())
	t.checker.mu.Unlock()
	ticker := time.NewTicker(t.s.Publication.Interval)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
		case <-t.checker.now:
		case <-ctx.Done():
			return
		}
		t.checkTables(ctx)
	}
}

// warnCheckFailed is the kind of the warning that tables and publications cannot be checked.
const warnCheckFailed = "tables_not_checked"

// checkTables takes the next survey. It may be called from any goroutine.
func (t *task) checkTables(ctx context.Context) {
	c := &t.checker
	c.mu.Lock()
	defer c.mu.Unlock()
	turn := coverage.Turn{Inserts: c.inserts.Load(), Hold: !c.hasLedger.Load(), Streaming: t.stream.Live.Load() != nil}
	var v *coverage.Survey
	err := t.session.Do(ctx, func(conn *pgx.Conn) (err error) {
		v, err = c.publisher.Check(ctx, conn, turn)
		return err
	})
	if ctx.Err() != nil {
		return
	}
	t.warnings.Check(warnCheckFailed, t.s.Publication.Name, "new, replaced and unpublished tables are not noticed until this check succeeds", err)
	if err != nil {
		return
	}
	t.surveyTopics(ctx, v)
	c.latest.Store(v)
	t.offerInserts(v)
	t.report.survey(v)
	wake(c.surveyed)
}

// offerInserts lets the stream read the insert-only publication as soon as it can. Before version 18, the server fails
// on changes of transactions that began before a publication that the stream names was created.
func (t *task) offerInserts(v *coverage.Survey) {
	c := &t.checker
	if v.Inserts() == 0 || v.Inserts() == c.inserts.Load() {
		c.offered = 0
		return
	}
	if c.offered != v.Inserts() {
		c.offered, c.offeredAfter = v.Inserts(), v.Next
	}
	if v.Oldest >= c.offeredAfter {
		t.stream.OfferInserts(c.offered, v.LSN)
	}
}

// checkAtStart prepares the publications before the stream or a snapshot starts. It changes nothing in a dry run.
func (t *task) checkAtStart(ctx context.Context, conn *pgx.Conn, turn coverage.Turn) (v *coverage.Survey, err error) {
	if turn.Start = true; t.dryRun {
		v, err = coverage.Take(ctx, t.s, conn)
	} else {
		v, err = t.checker.publisher.Check(ctx, conn, turn)
	}
	if err != nil {
		return nil, err
	}
	t.surveyTopics(ctx, v)
	t.checker.latest.Store(v)
	return v, nil
}

// checkAfter is checkAtStart for a task that continues from an offset, nil for none. gap is not nil if the publication is
// younger than the offset and a new snapshot is allowed; otherwise the stream shows whether changes were missed.
func (t *task) checkAfter(ctx context.Context, conn *pgx.Conn, stored *offset.Offset) (v *coverage.Survey, gap, err error) {
	t.checker.streams.Store(stored != nil && (stored.Snapshot == nil || stored.Snapshot.Completed))
	t.checker.hasLedger.Store(stored == nil || stored.Ledger != "") // without an offset, the next task reads all tables
	if stored == nil {
		if t.checker.insertsAtOnce, err = t.canReadInserts(ctx, conn); err == nil {
			v, err = t.checkAtStart(ctx, conn, coverage.Turn{First: true, AnyInserts: t.checker.insertsAtOnce})
		}
		return v, nil, err
	}
	if v, err = t.checkAtStart(ctx, conn, coverage.Turn{Inserts: stored.Inserts, Hold: stored.Ledger == ""}); err != nil || stored.Ledger == "" {
		return v, nil, err
	}
	ledger, err := coverage.ParseLedger(stored.Ledger)
	if err == nil && ledger.Recreated(v) && t.wantsData(true) {
		gap = server.PublicationGap(t.s.Publication.Name)
	}
	return v, gap, err
}

// canReadInserts reports whether a start without an offset can read the insert-only publication at once: it does not begin
// with WAL from before that is created.
func (t *task) canReadInserts(ctx context.Context, conn *pgx.Conn) (bool, error) {
	slot, err := server.FindSlot(ctx, conn.PgConn(), t.s.Slot.Name)
	if err != nil || slot == nil || t.wantsData(false) {
		return true, err
	}
	existing, err := server.FindPublication(ctx, conn, t.s.Publication.Inserts)
	return existing != nil, err
}
