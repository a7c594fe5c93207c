// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/offset"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/table"
	"github.com/connectd/connectd/internal/postgres"
)

// lsn is a position in the WAL.
type lsn = pglogrepl.LSN

// Reader reads tables in one exported snapshot. Run copies them in its own goroutine, in parts and on
// several connections if snapshot.max.threads says so. Fill, called by Poll, turns the rows
// into records, in the order of tables and parts.
type Reader struct {
	s        *settings.Settings
	log      *slog.Logger
	schemas  *table.EnvelopeSchemas
	exported string
	Tables   []server.CapturedTable
	metrics  *Metrics
	// LSN is the position of the snapshot in the stream.
	LSN lsn
	// ChangesFrom is the LSN from which the stream has the changes of the tables that this reader starts. It is
	// LSN, or earlier if rows of an interrupted snapshot may exist without an offset that contains them.
	ChangesFrom lsn
	// request is nil unless a signal has asked for the snapshot.
	request *offset.BlockingRequest
	// filters are those of the request, by name of table.
	filters map[string]string
	Ready   chan struct{}

	// jobs is written by Run before listed is closed, and only read afterwards.
	jobs   []*job
	listed chan struct{}
	lookup lookup
	// slots holds one token for each job that was started and whose rows are not all written.
	slots chan struct{}

	// The fields below belong to Poll.
	rows     copyRows
	notified scanNotifications
}

// job is a table, or a part of one.
type job struct {
	table server.CapturedTable
	// number is the index of the table, and part the index of this part of it.
	number, part, parts int
	// conditions select the rows of the part.
	conditions []string
	// blocks receives the rows, in blocks of whole rows; it is closed at the end.
	blocks chan []byte

	// The fields below are written before the first block is sent or blocks is closed. plan is nil
	// if the table was dropped before it was read.
	plan    *table.Plan
	planner *table.Planner
}

const (
	// blockSize is the size, in bytes, at which a block of rows is sent.
	blockSize = 256 << 10
	// blocksAhead is how many blocks of one job may be queued.
	blocksAhead = 4
	// partPages is the minimum size of a part of a table, in pages.
	partPages = 512
)

// NewReader returns a reader of tables in the snapshot that a new slot has exported.
func NewReader(s *settings.Settings, log *slog.Logger, sc *table.EnvelopeSchemas, at server.CreatedSlot, tables []server.CapturedTable, f *Metrics) *Reader {
	return &Reader{
		s: s, log: log, schemas: sc, exported: at.Snapshot, LSN: at.ConsistentPoint, ChangesFrom: at.ConsistentPoint, Tables: tables, metrics: f,
		Ready: make(chan struct{}, 1), listed: make(chan struct{}), slots: make(chan struct{}, 2*max(1, s.Snapshot.Threads)),
	}
}

// Run reads all tables. repl holds the exported snapshot; it is closed as soon as all
// connections have imported it.
func (r *Reader) Run(ctx context.Context, repl *pgconn.PgConn) error {
	conns, err := r.importSnapshot(ctx)
	postgres.CloseConn(repl)
	defer func() {
		for _, c := range conns {
			postgres.CloseConn(c.PgConn())
		}
	}()
	if err != nil {
		return err
	}
	defer r.lookup.close()
	if err := r.divide(ctx, conns[0].PgConn()); err != nil {
		return err
	}
	r.log.Info("snapshot started", "tables", len(r.Tables), "parts", len(r.jobs), "connections", len(conns), "lsn", r.LSN.String())
	close(r.listed)
	wake(r.Ready)
	return r.work(ctx, conns)
}

// importSnapshot opens the connections and imports the exported snapshot in each.
func (r *Reader) importSnapshot(ctx context.Context) ([]*pgx.Conn, error) {
	var conns []*pgx.Conn
	for range max(1, r.s.Snapshot.Threads) {
		c, err := server.OpenSQL(ctx, r.s, server.RoleSnapshot)
		if err != nil {
			return conns, err
		}
		conns = append(conns, c)
		for _, sql := range []string{"SET statement_timeout = 0", "SET idle_in_transaction_session_timeout = 0",
			"BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY", "SET TRANSACTION SNAPSHOT " + postgres.QuoteLiteral(r.exported)} {
			if err := postgres.Run(ctx, c.PgConn(), sql); err != nil {
				return conns, fmt.Errorf("import exported snapshot: %s: %w", sql, err)
			}
		}
	}
	return conns, r.lock(ctx, conns[0].PgConn())
}

// lock locks all tables against schema changes until the snapshot ends, if snapshot.locking.mode
// says so. Otherwise each table is locked while it is read.
func (r *Reader) lock(ctx context.Context, conn *pgconn.PgConn) error {
	if !r.s.Snapshot.Lock || len(r.Tables) == 0 {
		return nil
	}
	sql := fmt.Sprintf("SET LOCAL lock_timeout = %d; LOCK TABLE %s IN ACCESS SHARE MODE", r.s.Snapshot.LockTimeout.Milliseconds(), server.TableList(r.Tables))
	err := postgres.Run(ctx, conn, sql)
	if postgres.Code(err) == postgres.OutOfMemory {
		err = fmt.Errorf("%w; the server's lock table cannot hold a lock for each of %d tables: raise max_locks_per_transaction, or set snapshot.locking.mode=none, which locks one after the other", err, len(r.Tables))
	}
	return postgres.Wrap("lock tables for the snapshot", err)
}

// inOrder returns the tables in the order in which they are read: by size if
// snapshot.tables.order.by.row.count is set, then by their expressions in table.include.list, then by name.
func (r *Reader) inOrder() []server.CapturedTable {
	out := slices.Clone(r.Tables)
	slices.SortStableFunc(out, func(a, b server.CapturedTable) int { return r.s.Filter.Rank(a.Name) - r.s.Filter.Rank(b.Name) })
	by := 0
	switch r.s.Snapshot.Order {
	case "ascending":
		by = 1
	case "descending":
		by = -1
	}
	slices.SortStableFunc(out, func(a, b server.CapturedTable) int { return by * int(a.Rows-b.Rows) })
	return out
}

// work distributes the jobs, in order, to the connections.
func (r *Reader) work(ctx context.Context, conns []*pgx.Conn) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	next := make(chan *job)
	errs := make([]error, len(conns))
	var wg sync.WaitGroup
	for i, c := range conns {
		wg.Add(1)
		go func() {
			defer wg.Done()
			if errs[i] = connect.Guard(func() error { return r.copyJobs(ctx, c.PgConn(), next) }); errs[i] != nil {
				cancel()
			}
		}()
	}
	r.hand(ctx, next)
	close(next)
	wg.Wait()
	for _, err := range errs {
		if err != nil && !errors.Is(err, context.Canceled) {
			return err
		}
	}
	return errors.Join(errs...)
}

func (r *Reader) hand(ctx context.Context, next chan<- *job) {
	for _, j := range r.jobs {
		select {
		case r.slots <- struct{}{}:
		case <-ctx.Done():
			return
		}
		select {
		case next <- j:
		case <-ctx.Done():
			return
		}
	}
}

// copyJobs runs jobs on one connection.
func (r *Reader) copyJobs(ctx context.Context, conn *pgconn.PgConn, next <-chan *job) error {
	for j := range next {
		if err := r.copyJob(ctx, conn, j); err != nil {
			if ctx.Err() != nil {
				return ctx.Err()
			}
			return err
		}
	}
	return nil
}

// copyJob reads a table, or a part of one.
func (r *Reader) copyJob(ctx context.Context, conn *pgconn.PgConn, j *job) error {
	started := time.Now()
	sql, err := r.turn(ctx, conn, j)
	if err != nil {
		return err
	}
	w := &blockWriter{ctx: ctx, job: j, ready: r.Ready}
	if sql != "" {
		if _, err := conn.CopyTo(ctx, w, sql); err != nil {
			return fmt.Errorf("copy table %s: %w", j.table.Name, server.ExplainRowSecurity(ctx, r.s, j.table.Name, err))
		}
		if err := w.flush(); err != nil {
			return err
		}
		if err := release(ctx, conn); err != nil {
			return err
		}
	}
	close(j.blocks)
	wake(r.Ready)
	r.log.Debug("read part of a table", "table", j.table.Name, "bytes", w.total, "duration", time.Since(started))
	return nil
}

// blockWriter collects rows into blocks: the server sends one row per message.
type blockWriter struct {
	ctx   context.Context
	job   *job
	ready chan struct{}
	block []byte
	total int64
}

func (w *blockWriter) Write(b []byte) (int, error) {
	if w.block == nil {
		w.block = make([]byte, 0, max(blockSize+blockSize/4, len(b)))
	}
	w.block = append(w.block, b...)
	w.total += int64(len(b))
	if len(w.block) < blockSize {
		return len(b), nil
	}
	return len(b), w.flush()
}

func (w *blockWriter) flush() error {
	if len(w.block) == 0 {
		return nil
	}
	select {
	case w.job.blocks <- w.block:
	case <-w.ctx.Done():
		return w.ctx.Err()
	}
	w.block = nil
	wake(w.ready)
	return nil
}

// wake wakes the goroutine that waits for c, now or later.
func wake(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
