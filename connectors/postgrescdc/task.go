// SPDX-License-Identifier: Apache-2.0

package postgrescdc

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/coverage"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/event"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/offset"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/preflight"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/resources"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/signals"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/snapshot"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/stream"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/table"
	"github.com/connectd/connectd/internal/backoff"
	"github.com/connectd/connectd/internal/postgres"
)

// lsn is a position in the WAL.
type lsn = pglogrepl.LSN

// task is the only task of a connector. Poll and what it calls run in one goroutine; Position,
// Commit, Signal and Metrics may be called concurrently. The stream.Reader owns the replication
// connection, Poll the connection to the catalog.
type task struct {
	s   *settings.Settings
	log *slog.Logger
	// warnings may be nil.
	warnings *connect.Warnings
	emitter  *event.Emitter
	decoder  *event.Decoder
	queue    *stream.Queue
	stream   *stream.Reader
	metrics  taskMetrics
	// snapshot is nil if there is no initial snapshot, or once it is complete.
	snapshot *snapshot.Reader

	// running is the context of the goroutines.
	running context.Context
	cancel  context.CancelFunc
	wg      sync.WaitGroup
	catalog *pgx.Conn
	// chunks reads the chunks of chunkRequests, and then wakes Poll through chunkReady.
	chunks        *snapshot.ChunkReader
	chunkRequests chan *snapshot.Chunk
	chunkReady    chan struct{}
	// chunkPause is the earliest time of the next chunk.
	chunkPause time.Time
	// window is the chunk that is being read or written; nil for none.
	window   *snapshot.Chunk
	repeated repeatedChunk
	blocking blockingSnapshots
	// deletes has the deletes that were never streamed; keys converts their keys. rowsCommitted
	// means that every row of the preceding snapshot is committed.
	deletes       missingDeletes
	keys          connect.Converter
	rowsCommitted atomic.Bool
	signals       signals.Queue
	identity      string // connect.SourceTaskContext.Identity
	// owner is connect.SourceTaskContext.Confirm; it may be nil.
	owner func(context.Context) error
	// setup has the findings of preflight that are up as warnings.
	setup setupWarnings
	// worker holds the client properties of the worker's own cluster.
	worker map[string]string
	// earlierTopics is connect.SourceTaskContext.EarlierTopics; it may be nil.
	earlierTopics func() []string
	// atLeastOnce means that records are written without transactions. committedEnd is then the End of the latest
	// committed offset, and announcedEnd that of the latest snapshot whose start was returned as a position.
	atLeastOnce  bool
	committedEnd atomic.Uint64
	announcedEnd lsn
	// retrySnapshotAt is when an interrupted snapshot is retried; zero if it is not.
	retrySnapshotAt time.Time
	// catalogPauses are the pauses between failed queries of the catalog.
	catalogPauses backoff.Retries

	// queued is the part of the queue that is being handled, from nextItem on.
	queued   *stream.Chunk
	nextItem int
	// failed is the error of a message that cannot be handled; no later message is.
	failed error
	// reported is the LSN of the latest position that was returned, and progressAt the time at
	// which the latest one without a record was.
	reported      lsn
	progressAt    time.Time
	lastHeartbeat time.Time
	// reportedTables are the finished tables in the latest position of a snapshot.
	reportedTables *offset.FinishedTables
	// urgent means that the offset has a change that should be committed soon.
	urgent bool
	// abortNotified is the snapshot whose interruption a notification has reported.
	abortNotified *snapshot.Reader
	// session is that of the periodic checks. checker, tracking and report keep track of the coverage of tables, and admitNow
	// means that rows have become due since Poll last started snapshots.
	session  server.WatchSession
	checker  checker
	tracking tracking
	report   coverageReport
	admitNow bool
	// chunkFailures and snapshotFailures count errors of incremental and initial snapshots.
	chunkFailures, snapshotFailures failures
	// slotInterval is how often the slot is checked; 0 for the default.
	slotInterval time.Duration
	// gap is set while a new snapshot is being prepared because of it.
	gap error
	// retriedGap means that the new snapshot after a gap has failed once: the next start retries it.
	retriedGap bool
	// unwatched means that the connection limit of the user is too low for monitoring the slot.
	unwatched bool
	// dryRun means that the task creates nothing on the server but a temporary slot.
	dryRun bool
}

// Start checks that the stream can resume from the committed offset, and starts reading
// after it.
func (t *task) Start(ctx context.Context, c connect.SourceTaskContext) error {
	s, errs := settings.Parse(c.Config)
	if err := errs.OrNil(); err != nil {
		return err
	}
	s.Format.NullSettings = settings.NullSettings(c.Config.Raw(), c.Converters)
	s.Shape = s.ShapeOf(c.Config, c.Converters, c.Identity)
	t.s, t.log, t.worker, t.warnings = s, c.Log, c.Kafka, c.Warnings
	t.keys, t.atLeastOnce, t.identity, t.owner = c.KeyConverter, c.AtLeastOnce, c.Identity, c.Confirm
	t.earlierTopics = c.EarlierTopics
	if t.dryRun = c.DryRun; t.dryRun {
		s.ForDryRun()
		t.worker = nil
	}
	t.session.Settings, t.checker.publisher = s, coverage.Publisher{Settings: s, Log: t.log}
	t.checker.surveyed, t.checker.now = make(chan struct{}, 1), make(chan struct{}, 1)
	t.report.s, t.report.warnings = s, t.warnings
	t.catalogPauses = backoff.Retries{Policy: server.Reconnecting(s)}
	t.queue = stream.NewQueue(int(s.Runtime.QueueBytes))
	stored, err := storedOffset(ctx, c, s.Topics.Prefix)
	if err != nil {
		return err
	}
	if err := t.prepare(ctx, c, stored); err != nil {
		if postgres.IsRetriable(err) {
			return connect.Retriable(err)
		}
		return err
	}
	return nil
}

// storedOffset is the committed offset, nil if there is none.
func storedOffset(ctx context.Context, c connect.SourceTaskContext, prefix string) (*offset.Offset, error) {
	found, err := c.Offsets(ctx, []connect.Value{offset.Partition(prefix)})
	if err != nil {
		return nil, fmt.Errorf("read committed offset: %w", err)
	}
	if len(found) == 0 || found[0].IsNull() {
		return nil, nil
	}
	p, err := offset.Parse(found[0])
	if err != nil {
		return nil, err
	}
	return &p, nil
}

// prepare checks the server, prepares the publication and the slot, and starts the
// reader.
func (t *task) prepare(ctx context.Context, c connect.SourceTaskContext, stored *offset.Offset) error {
	conn, err := t.openCatalog(ctx)
	if err != nil {
		return err
	}
	types, err := table.LoadTypes(ctx, conn)
	if err != nil {
		return err
	}
	t.emitter = event.NewEmitter(t.s, c, types, t.openCatalog)
	t.emitter.Relations.KeysDiffer = t.keysDiffer
	t.decoder = event.NewDecoder(t.emitter)
	tables, err := server.CapturedTables(ctx, t.s, conn.PgConn())
	if err == nil {
		err = t.guard(tables)
	}
	if err == nil && stored == nil && !t.dryRun {
		err = resources.CheckSlotFree(ctx, t.s, conn.PgConn(), t.identity)
	}
	if err == nil {
		err = t.preflight(ctx, conn, tables, stored)
	}
	if err != nil {
		return err
	}
	t.session.Brief, t.emitter.Witness = t.unwatched, witness{t}
	unlock, err := server.LockPublications(ctx, conn.PgConn())
	if err != nil {
		return err
	}
	defer unlock()
	repl, err := server.DialReplication(ctx, t.s) // first, so that a connector that cannot stream publishes nothing
	if err != nil {
		return err
	}
	var v *coverage.Survey
	if v, t.gap, err = t.checkAfter(ctx, conn, stored); err != nil {
		postgres.CloseConn(repl)
		return err
	}
	start, err := t.beginAt(ctx, conn, repl, v.Captured(), stored)
	if err == nil {
		err = t.startTracking(start)
	}
	t.gap = nil
	if err != nil || start.exported == "" {
		postgres.CloseConn(repl)
	}
	if err != nil {
		return err
	}
	if stored != nil { // also with a new snapshot, so that no signal is handled twice
		start.offset.Channels = stored.Channels
	}
	t.launch(ctx, repl, start)
	return nil
}

// beginAt calls begin after checking that repl and conn reach the same server.
func (t *task) beginAt(ctx context.Context, conn *pgx.Conn, repl *pgconn.PgConn, tables []server.CapturedTable, stored *offset.Offset) (*startPoint, error) {
	other, err := preflight.SameServer(ctx, conn.PgConn(), repl)
	if err != nil {
		return &startPoint{}, err
	}
	if other != nil {
		return &startPoint{}, &preflight.StartError{Findings: []preflight.Finding{*other}}
	}
	return t.begin(ctx, repl, tables, stored)
}

// openCatalog returns the connection for catalog queries, and opens another if it is closed.
func (t *task) openCatalog(ctx context.Context) (*pgx.Conn, error) {
	if t.catalog != nil && !t.catalog.IsClosed() {
		return t.catalog, nil
	}
	conn, err := server.OpenSQL(ctx, t.s, server.RoleCatalog)
	if err != nil {
		return nil, err
	}
	t.catalog = conn
	return t.catalog, nil
}

// launch starts the goroutines of the task. One reads the snapshot, if there is one, and then the
// stream. It owns repl if the snapshot was exported there.
func (t *task) launch(ctx context.Context, repl *pgconn.PgConn, start *startPoint) {
	e := t.emitter
	if start.offset.Channels == nil {
		start.offset.Channels = e.Offset.Channels
	}
	if !t.s.Notifications.On() {
		start.offset.Pending = nil
	}
	start.offset.SetSchemaTopic(t.s.Topics.SchemaChanges != "", t.s.Format.Transactions)
	e.Start(start.offset)
	t.reported = start.offset.End
	if t.stream == nil { // Metrics and Commit use it concurrently, so it is never replaced
		t.stream = &stream.Reader{Settings: t.s, Log: t.log, Warnings: t.warnings, Queue: t.queue, Progress: &t.metrics.stream, Identity: t.identity, Confirm: t.confirm}
	}
	t.stream.Next, t.stream.Check, t.stream.CheckStarted = start.offset.End, t.checkSession(start.offset), t.checkSlotInUse
	t.stream.Acknowledge(start.offset.End)
	t.stream.Inserts, t.admitNow = start.offset.Inserts, true
	t.checker.inserts.Store(start.offset.Inserts)
	t.report.offset(&e.Offset, t.tracking.ledger)
	t.report.survey(t.tracking.survey)
	t.snapshot = start.snapshot
	// The goroutines run until Stop, longer than the ctx of Start.
	running, cancel := context.WithCancel(context.WithoutCancel(ctx))
	t.running, t.cancel = running, cancel
	t.chunks = snapshot.NewChunkReader(t.s, t.unknownTable, e.EnvelopeSchemas())
	t.chunkRequests, t.chunkReady = make(chan *snapshot.Chunk, 1), make(chan struct{}, 1)
	t.lastHeartbeat = e.Now()
	t.blocking = blockingSnapshots{requests: make(chan *snapshot.BlockingRun, 1), ready: make(chan struct{}, 1)}
	if k := e.Offset.Stale; k != nil && (k.Repairs == nil || k.Written) {
		t.searchDeletes(running, k)
	}
	t.wg.Go(func() { t.blocking.read(running) })
	t.wg.Go(func() { t.watch(running) })
	if t.s.Streams() && !t.dryRun {
		t.wg.Go(func() { t.checkPeriodically(running) })
	}
	t.wg.Go(func() { t.readChunks(running) })
	t.wg.Go(func() { t.read(running, repl, start) })
	t.watchChannels(running)
}

// watch monitors the slot until ctx is done.
func (t *task) watch(ctx context.Context) {
	if t.unwatched || t.dryRun { // a dry run has no permanent slot
		return
	}
	every := t.slotInterval
	if every == 0 {
		every = server.WatchInterval
	}
	w := server.SlotWatch{Settings: t.s, Inspect: t.checkSetup, Latest: &t.metrics.slot, Interval: every, Promoted: t.stream.Promoted, Warnings: t.warnings, Session: &t.session}
	w.Run(ctx)
}

// read reads the snapshot and then the stream, until ctx is done.
func (t *task) read(ctx context.Context, repl *pgconn.PgConn, start *startPoint) {
	if start.snapshot != nil {
		err := start.snapshot.Run(ctx, repl)
		if ctx.Err() != nil {
			return
		}
		if err != nil {
			t.queue.Fail(fmt.Errorf("read snapshot: %w", err))
			return
		}
		if !backoff.Wait(ctx, t.s.Snapshot.StreamDelay) {
			return
		}
	}
	if t.s.Streams() {
		t.wg.Go(func() { t.runHeartbeatQuery(ctx) })
		t.stream.Run(ctx)
	}
}

// checkSession returns the check of each new replication connection: the slot must not be ahead of
// the acknowledged position, and the server must be the same as in the first session.
func (t *task) checkSession(first offset.Offset) func(ctx context.Context, conn *pgconn.PgConn) error {
	known := first.Timeline // the latest known timeline
	return func(ctx context.Context, conn *pgconn.PgConn) error {
		p := first
		p.End = max(p.End, t.stream.Next)
		if err := offset.CheckServer(ctx, t.s, conn, &p); err != nil {
			return err
		}
		t.logTimeline(known, &p)
		if p.Timeline != 0 {
			known = p.Timeline
		}
		first.Timeline, t.stream.Timeline = p.Timeline, p.Timeline
		t.stream.Standby.Store(p.Timeline == 0)
		return nil
	}
}

// logTimeline logs that an offset is now on another timeline.
func (t *task) logTimeline(was int64, p *offset.Offset) {
	if was != 0 && p.Timeline != 0 && was != p.Timeline {
		t.log.Info("server was promoted or restored to another timeline, which contains everything up to the position", "from", was, "to", p.Timeline, "position", p.End.String())
	}
}

// Position is the offset of a record.
func (t *task) Position(b *connect.Batch, i int) connect.Position {
	return event.PositionOf(b, i)
}

// Commit acknowledges the end of the latest transaction that is completely committed, so that
// the server can release its WAL. Under lsn.flush.mode=manual nothing is acknowledged.
func (t *task) Commit(_ context.Context, ps []connect.Position) error {
	for _, pos := range ps {
		p, err := offset.ParseProgress(pos.Offset)
		if err != nil {
			return err
		}
		t.checker.committed(&p)
		t.committedEnd.Store(uint64(p.End))
		if p.Stale != nil && p.Stale.Written {
			t.rowsCommitted.Store(true)
		}
		t.signals.Committed(p.Channels)
		if t.s.Slot.Flush {
			t.stream.Acknowledge(p.End)
		}
	}
	return nil
}

// Stop ends the reader and closes all connections.
func (t *task) Stop(ctx context.Context) error {
	t.signals.Close()
	if t.cancel != nil {
		t.cancel()
	}
	t.wg.Wait()
	t.session.Close()
	t.logAborted()
	if t.catalog != nil {
		postgres.CloseConn(t.catalog.PgConn())
		t.catalog = nil
	}
	if t.emitter != nil {
		t.emitter.Close()
	}
	if t.s == nil || !t.s.Slot.DropOnStop || t.stream == nil {
		return nil
	}
	return t.dropOwnSlot(ctx)
}

// dropOwnSlot drops the slot, unless it belongs to a successor by now.
func (t *task) dropOwnSlot(ctx context.Context) error {
	if err := t.confirm(ctx); err != nil {
		return err
	}
	conn, err := server.DialReplication(ctx, t.s)
	if err != nil {
		return err
	}
	defer postgres.CloseConn(conn)
	return server.DropSlot(ctx, conn, t.s.Slot.Name)
}
