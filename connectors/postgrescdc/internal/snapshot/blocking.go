// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
	"context"
	"log/slog"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/event"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/offset"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/table"
	"github.com/connectd/connectd/internal/java/javaregex"
	"github.com/connectd/connectd/internal/postgres"
)

// BlockingRun is one attempt to read the tables of a request. Its goroutine exports a snapshot and reads
// the tables in it. Poll continues with the stream up to the LSN of the snapshot, and then writes the
// rows. So no change is lost, and every change after the rows is newer than they are.
type BlockingRun struct {
	s       *settings.Settings
	log     *slog.Logger
	schemas *table.EnvelopeSchemas
	metrics *Metrics
	Request offset.BlockingRequest
	// Warnings may be nil.
	Warnings *connect.Warnings
	// Unknown must be set before Run.
	Unknown UnknownTable
	// Exported receives the reader once the snapshot is exported, and Done the result of the run.
	Exported chan *Reader
	Done     chan error
	// ready wakes Poll for both.
	ready chan struct{}
	// Cancel is closed when Poll cancels the run.
	Cancel chan struct{}

	// The fields below belong to Poll: the reader received from Exported, and whether the stream has
	// reached the LSN of the snapshot.
	Reader  *Reader
	Reached bool
}

// NewBlockingRun returns a run for a request. It signals progress on ready.
func NewBlockingRun(s *settings.Settings, log *slog.Logger, sc *table.EnvelopeSchemas, m *Metrics, request offset.BlockingRequest, ready chan struct{}) *BlockingRun {
	return &BlockingRun{
		s: s, log: log, schemas: sc, metrics: m, Request: request,
		Exported: make(chan *Reader, 1), Done: make(chan error, 1), Cancel: make(chan struct{}), ready: ready,
	}
}

// export exports a snapshot and reads the tables in it.
func (r *BlockingRun) export(ctx context.Context) error {
	tables, filters, err := r.findTables(ctx)
	if err != nil {
		return err
	}
	repl, err := server.DialReplication(ctx, r.s)
	if err != nil {
		return err
	}
	made, err := server.CreateSlot(ctx, r.s, repl, r.Warnings, server.TemporarySlotName(r.s.Slot.Name), true)
	if err != nil {
		postgres.CloseConn(repl)
		return err
	}
	reader := NewReader(r.s, r.log, r.schemas, made, tables, r.metrics)
	reader.request, reader.filters = &r.Request, filters
	r.Exported <- reader
	wake(r.ready)
	return reader.Run(ctx, repl)
}

// findTables returns the captured tables that the request names, and their filters.
func (r *BlockingRun) findTables(ctx context.Context) ([]server.CapturedTable, map[string]string, error) {
	conn, err := server.OpenSQL(ctx, r.s, server.RoleCatalog)
	if err != nil {
		return nil, nil, err
	}
	defer postgres.CloseConn(conn.PgConn())
	tables, err := server.CapturedTables(ctx, r.s, conn.PgConn())
	if err != nil {
		return nil, nil, err
	}
	tables = slices.DeleteFunc(tables, func(t server.CapturedTable) bool {
		return r.s.Filter.Signals(t.Name.Schema, t.Name.Table)
	})
	if r.Request.Due != nil {
		tables, err = r.dueTables(ctx, conn.PgConn(), tables)
		return tables, nil, err
	}
	var m javaregex.Matcher
	chosen, without := r.Request.Choose(&m, tables)
	filters := offset.Filters(&m, r.Request.Conditions, tables)
	if err := m.Err(); err != nil {
		return nil, nil, err
	}
	for _, e := range without {
		r.Unknown(e, tables)
	}
	return chosen, filters, nil
}

// dueTables returns those of the rows that are due whose tables still exist.
func (r *BlockingRun) dueTables(ctx context.Context, conn *pgconn.PgConn, tables []server.CapturedTable) (out []server.CapturedTable, err error) {
	for _, d := range r.Request.Unfinished() {
		at := slices.IndexFunc(tables, func(t server.CapturedTable) bool { return t.ID == d.Table && t.Name.String() == d.Name })
		if at < 0 {
			continue
		}
		t, err := tables[at].OnlyMember(ctx, conn, d.Member)
		if err != nil {
			return nil, err
		}
		out = append(out, t)
	}
	return out, nil
}

// Filtered reports whether a signal has a filter for a table.
func (r *Reader) Filtered(table string) bool { return r.filters[table] != "" }

// mark records in the offset that a table has been started or finished.
func (r *Reader) mark(e *event.Emitter, table server.CapturedTable, done bool) {
	switch {
	case r.request == nil:
		e.Offset.Snapshot = e.Offset.Snapshot.With(table, r.ChangesFrom, done)
	case done:
		e.Offset.Blocking = e.Offset.Blocking.AfterTable(table)
	default:
		e.Offset.Blocking = e.Offset.Blocking.InTable(table.Name.String())
	}
}

// custom returns the custom statement or condition of a table, "" for none.
func (r *Reader) custom(t server.CapturedTable) (statement, condition string) {
	if r.request != nil && r.request.Due == nil {
		filter := r.filters[t.Name.String()]
		if offset.IsStatement(filter) {
			return filter, ""
		}
		return "", filter
	}
	statement, _ = r.s.Statement(t.Name.Schema, t.Name.Table)
	return statement, ""
}

// from returns the FROM and WHERE clauses by which a table is read.
func (r *Reader) from(t server.CapturedTable, conditions []string) string {
	statement, condition := r.custom(t)
	from := t.Source()
	if statement != "" {
		from = bracketed(statement) + " custom"
	} else {
		conditions = append(slices.Clone(conditions), t.Conditions()...)
	}
	if condition != "" {
		conditions = append(slices.Clone(conditions), bracketed(condition))
	}
	if len(conditions) == 0 {
		return from
	}
	return from + " WHERE " + strings.Join(conditions, " AND ")
}

// Run reads the tables. It ends early if Poll cancels the run.
func (r *BlockingRun) Run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	watched := make(chan struct{})
	go func() {
		defer close(watched)
		select {
		case <-r.Cancel:
			cancel()
		case <-ctx.Done():
		}
	}()
	err := r.export(ctx)
	cancel()
	<-watched
	return err
}

// Unfinished returns the names of the tables that a failed run has not read; now is its request with the progress made.
// If it has failed before it knew its tables, these are the expressions of the signal.
func (r *BlockingRun) Unfinished(now *offset.BlockingRequest) (names []string) {
	if r.Reader == nil {
		return now.Tables
	}
	finished := now.Finished.LSNs()
	for _, t := range r.Reader.Tables {
		if _, read := finished[t.ID]; !read {
			names = append(names, t.Name.String())
		}
	}
	return names
}
