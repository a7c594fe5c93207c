// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/event"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/offset"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/table"
	"github.com/connectd/connectd/connectors/postgrescdc/types"
	"github.com/connectd/connectd/internal/backoff"
	"github.com/connectd/connectd/internal/java/javaregex"
	"github.com/connectd/connectd/internal/postgres"
)

// Chunk is one chunk of an incremental snapshot, from its request until its rows are
// written: this is its snapshot window. Rows whose keys the stream touches within the window
// are omitted, because the streamed version is the same or newer.
//
// The chunk is read in its own database snapshot. Everything visible there was committed
// before the high watermark, so it has been streamed once the stream passes that. Conversely, changes
// streamed before the window must be visible in the snapshot. That is checked, because the server may
// send a transaction shortly before other sessions see it.
type Chunk struct {
	event.Window
	Pending *offset.Incremental
	Result  chan *ChunkRows

	Rows    *ChunkRows
	NextRow int // index of the next row to write
	skipped int // rows that were omitted
	// finished means that the offset has been moved past the chunk.
	finished bool
}

// NewChunk returns the next chunk of the remaining tables.
func NewChunk(left *offset.Incremental) *Chunk {
	w := &Chunk{Pending: left, Result: make(chan *ChunkRows, 1), Window: event.Window{Touched: map[string]bool{}}}
	if len(left.Tables) > 0 {
		w.Table = left.Tables[0].Name
	}
	return w
}

// PollInterval is how often an idle server is asked for its position while rows wait for it.
const PollInterval = 20 * time.Millisecond

// ChunkRows is the result of reading a chunk.
type ChunkRows struct {
	table uint32
	Plan  *table.Plan
	// published has the column list and row filter of the publication.
	published     table.Restriction
	rows          []byte
	keys          []string // of the rows, in their order
	last          []string
	Last          bool
	HighWatermark lsn
	Running       []uint32
	// Estimate is the number of rows left, including these, from the server's statistics.
	Estimate int64
	// Resolved has the tables that match the first unresolved pattern; nil if there is none.
	Resolved []offset.IncrementalTable
	Err      error
}

// UnknownTable is called for an expression of a signal that matches none of the captured tables.
type UnknownTable func(expression string, tables []server.CapturedTable)

// ChunkReader reads one chunk at a time, on its own connection, which stays open while there
// is something to read.
type ChunkReader struct {
	s       *settings.Settings
	unknown UnknownTable
	schemas *table.EnvelopeSchemas
	conn    *pgx.Conn
	// types are the types of the database when they were last loaded, nil before.
	types *types.Catalog
	width chunkWidth
}

// refreshTypes loads the types once, and again for tables with user-defined types, which
// may be new or changed.
func (r *ChunkReader) refreshTypes(ctx context.Context, t *table.CatalogTable) error {
	if r.types != nil && !slices.ContainsFunc(t.Columns, func(c types.Column) bool { return c.Type >= table.FirstUserType }) {
		return nil
	}
	catalog, err := table.LoadTypes(ctx, r.conn)
	if err == nil {
		r.types = catalog
	}
	return err
}

// NewChunkReader returns a reader that connects when it first reads.
func NewChunkReader(s *settings.Settings, unknown UnknownTable, sc *table.EnvelopeSchemas) *ChunkReader {
	return &ChunkReader{s: s, unknown: unknown, schemas: sc}
}

// Close closes the connection; the next Read opens another.
func (r *ChunkReader) Close() {
	if r.conn != nil {
		postgres.CloseConn(r.conn.PgConn())
		r.conn = nil
	}
}

// Read resolves the first unresolved pattern or, if there is none, reads the next chunk of
// the first table.
func (r *ChunkReader) Read(ctx context.Context, n *offset.Incremental) *ChunkRows {
	c := &ChunkRows{}
	if c.Err = r.open(ctx); c.Err != nil {
		return c
	}
	if at := n.UnresolvedPattern(); at >= 0 {
		c.Resolved, c.Err = r.resolve(ctx, n.Tables[at])
	} else {
		t := n.Tables[0]
		if t.New && n.After == nil {
			c.Err = r.awaitTransactions(ctx)
		}
		if c.Err == nil {
			c.Err = r.copyChunk(ctx, c, n)
		}
	}
	if c.Err != nil {
		r.Close()
	}
	return c
}

func (r *ChunkReader) open(ctx context.Context) error {
	if r.conn != nil {
		return nil
	}
	var err error
	r.conn, err = server.OpenSQL(ctx, r.s, server.RoleChunk)
	return err
}

// resolve returns the captured tables that match a pattern.
func (r *ChunkReader) resolve(ctx context.Context, t offset.IncrementalTable) ([]offset.IncrementalTable, error) {
	tables, err := server.CapturedTables(ctx, r.s, r.conn.PgConn())
	if err != nil {
		return nil, err
	}
	var m javaregex.Matcher
	out, filters := []offset.IncrementalTable{}, offset.Filters(&m, t.Conditions, tables)
	for _, c := range offset.Named(&m, t.Name, tables) {
		if name := c.Name.String(); !r.s.Filter.Signals(c.Name.Schema, c.Name.Table) {
			out = append(out, offset.IncrementalTable{Name: name, Filter: cmp.Or(filters[name], t.Filter)})
		}
	}
	if err := m.Err(); err != nil {
		return nil, err
	}
	if len(out) == 0 {
		r.unknown(t.Name, tables)
	}
	return out, nil
}

// awaitTransactions waits until all running transactions have ended: what they wrote to
// the table before it was published is not streamed, so the chunks must see it.
func (r *ChunkReader) awaitTransactions(ctx context.Context) error {
	rows, err := postgres.RowsOf(ctx, r.conn.PgConn(), "SELECT txid_current()")
	if err != nil {
		return err
	}
	for last := rows[0].Number(0); ; {
		rows, err := postgres.RowsOf(ctx, r.conn.PgConn(), "SELECT txid_snapshot_xmin(txid_current_snapshot())")
		if err != nil || rows[0].Number(0) > last {
			return err
		}
		if !backoff.Wait(ctx, PollInterval) {
			return ctx.Err()
		}
	}
}

// Reasons why a chunk cannot be read.
var (
	ErrNoKey    = errors.New("it has no published primary key, which reading in chunks needs; a blocking snapshot can read it")
	ErrReplaced = errors.New("it was dropped and recreated")
)

// copyChunk reads a chunk of the first table in its own transaction. The table is locked
// before the transaction takes its snapshot: a table that is rewritten after the snapshot would
// appear empty.
func (r *ChunkReader) copyChunk(ctx context.Context, c *ChunkRows, n *offset.Incremental) error {
	conn, t := r.conn.PgConn(), n.Tables[0]
	tables, err := server.CapturedTables(ctx, r.s, conn)
	if err != nil {
		return err
	}
	c.Estimate = n.Estimate(tables)
	at := slices.IndexFunc(tables, t.Is)
	if at < 0 {
		c.Last = true
		return nil
	}
	if tables[at], err = tables[at].OnlyMember(ctx, conn, t.Member); err != nil {
		return err
	}
	err = postgres.Run(ctx, conn, "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; LOCK TABLE "+tables[at].Source()+" IN ACCESS SHARE MODE")
	if err != nil {
		return err
	}
	if err := r.readWatermark(ctx, c); err != nil {
		return err
	}
	if err := r.planTable(ctx, c, tables[at]); err != nil {
		return err
	}
	if err := checkFilter(ctx, conn, tables[at], t.Filter); err != nil {
		return err
	}
	var rows bytes.Buffer
	size := r.width.next(r.s.Snapshot, n)
	if _, err := conn.CopyTo(ctx, &rows, r.statement(c.Plan, tables[at], n, size, append(c.published.Conditions(), tables[at].Conditions()...))); err != nil {
		return fmt.Errorf("copy from table %s: %w", t.Name, server.ExplainRowSecurity(ctx, r.s, c.Plan.Relation.Name, err))
	}
	c.rows = rows.Bytes()
	c.index(size)
	r.width = chunkWidth{table: t.Name, rows: len(c.keys), bytes: len(c.rows)}
	// Nothing that a filter did outlasts the chunk. The stream only reaches WAL that is flushed, and reading may have pruned
	// pages. An idle server flushes that after 15 seconds, or soon after a transaction with an ID has committed.
	return postgres.Run(ctx, conn, "ROLLBACK; SELECT pg_catalog.txid_current() WHERE pg_catalog.pg_current_wal_flush_lsn() < '"+c.HighWatermark.String()+"'")
}

// readWatermark sets the high watermark of the transaction's snapshot and the transactions running in it.
func (r *ChunkReader) readWatermark(ctx context.Context, c *ChunkRows) error {
	conn := r.conn.PgConn()
	rows, err := postgres.RowsOf(ctx, conn, "SELECT txid_current_snapshot(), pg_current_wal_insert_lsn()")
	if err != nil {
		return fmt.Errorf("read snapshot LSN: %w", err)
	}
	if c.Running, err = runningIn(rows[0].Text(0)); err != nil {
		return err
	}
	return c.HighWatermark.Scan(rows[0].Text(1))
}

// runningIn parses a txid_snapshot and returns the transactions that were running.
func runningIn(snapshot string) ([]uint32, error) {
	parts := strings.Split(snapshot, ":")
	if len(parts) != 3 {
		return nil, fmt.Errorf("read snapshot %q: it must have three parts", snapshot)
	}
	var out []uint32
	for _, x := range strings.Split(parts[2], ",") {
		if x == "" {
			continue
		}
		n, err := strconv.ParseUint(x, 10, 64)
		if err != nil {
			return nil, fmt.Errorf("read snapshot %q: %w", snapshot, err)
		}
		out = append(out, uint32(n))
	}
	return out, nil
}

// planTable plans the table with its current schema.
func (r *ChunkReader) planTable(ctx context.Context, c *ChunkRows, t server.CapturedTable) error {
	known, err := table.Load(ctx, r.conn, t.ID)
	if err != nil {
		return fmt.Errorf("look up table %s: %w", t.Name, err)
	}
	if len(known.Columns) == 0 {
		return fmt.Errorf("look up table %s: %w", t.Name, ErrReplaced)
	}
	if !known.Primary {
		return fmt.Errorf("read table %s: %w", t.Name, ErrNoKey)
	}
	if err := r.refreshTypes(ctx, known); err != nil {
		return err
	}
	if c.published, err = table.LoadRestriction(ctx, r.s, r.conn.PgConn(), t); err != nil {
		return err
	}
	p := table.NewPlanner(r.s, r.schemas, r.types)
	c.table, known.Published = t.ID, c.published.Columns
	if c.Plan, err = p.Plan(table.RelationOf(t, known, c.published), known); err != nil {
		return err
	}
	if c.Plan.ChunkKey == nil {
		return fmt.Errorf("read table %s: %w", t.Name, ErrNoKey)
	}
	return nil
}

// statement returns the COPY statement for the rows after the last key, ordered by primary key.
func (r *ChunkReader) statement(plan *table.Plan, t server.CapturedTable, n *offset.Incremental, size int, conditions []string) string {
	columns := make([]string, len(plan.Columns))
	for i := range plan.Columns {
		columns[i] = postgres.QuoteIdent(plan.Described[i].Name)
	}
	keys := make([]string, len(plan.ChunkKey))
	for i, k := range plan.ChunkKey {
		keys[i] = columns[k]
	}
	if len(n.After) == len(keys) {
		values := make([]string, len(keys))
		for i, v := range n.After {
			values[i] = postgres.QuoteLiteral(v)
		}
		conditions = append(conditions, "("+strings.Join(keys, ", ")+") > ("+strings.Join(values, ", ")+")")
	}
	if filter := n.Tables[0].Filter; filter != "" {
		conditions = append(conditions, bracketed(filter))
	}
	sql := "COPY (SELECT " + strings.Join(columns, ", ") + " FROM " + t.Source()
	if len(conditions) > 0 {
		sql += " WHERE " + strings.Join(conditions, " AND ")
	}
	return sql + " ORDER BY " + strings.Join(keys, ", ") + " LIMIT " + strconv.Itoa(size) + ") TO STDOUT"
}

// index extracts the keys of the rows. Fewer than size rows mean that the table has no more.
func (c *ChunkRows) index(size int) {
	var w copyRows
	rest := c.rows
	for {
		i := bytes.IndexByte(rest, '\n')
		if i < 0 {
			break
		}
		w.held, rest = rest[:i], rest[i+1:]
		w.split()
		c.keys = append(c.keys, string(event.AppendKey(nil, c.Plan.ChunkKey, w.tuple)))
		if bytes.IndexByte(rest, '\n') < 0 {
			for _, k := range c.Plan.ChunkKey {
				c.last = append(c.last, string(w.tuple[k].Data))
			}
		}
	}
	c.Last = len(c.keys) < size
}

// LacksValues reports whether a row would be omitted in favor of a streamed one without its TOASTed
// values: then no record would have these values.
func (w *Chunk) LacksValues() bool {
	return slices.ContainsFunc(w.Rows.keys, func(key string) bool { return w.Touched[key] })
}

// Write writes rows of the chunk until the batch is full. It reports whether all are written.
func (w *Chunk) Write(e *event.Emitter, b *connect.Batch) bool {
	c := w.Rows
	var rows copyRows
	if w.NextRow == 0 && len(c.keys) > 0 {
		e.Relations.Warn(c.Plan)
	}
	for ; w.NextRow < len(c.keys); w.NextRow++ {
		if b.Full() {
			return false
		}
		i := bytes.IndexByte(c.rows, '\n')
		rows.held, c.rows = c.rows[:i], c.rows[i+1:]
		if _, newer := w.Touched[c.keys[w.NextRow]]; newer {
			w.skipped++
			continue
		}
		if w.NextRow == len(c.keys)-1 {
			w.finish(e)
		}
		rows.split()
		o := event.SourceInfo{Snapshot: event.SnapshotIncremental, Micros: e.Now().UnixMicro(), LastCommit: e.Offset.LastCommit, Streamed: cmp.Or(e.Offset.LastCommit, e.Offset.End)}
		c.Plan = e.ReadRow(e.Relations.Planner, c.Plan, rows.tuple, rows.held, &o)
	}
	w.finish(e)
	return true
}

// advanceOffset moves an offset past the chunk, once.
func (w *Chunk) advanceOffset(p *offset.Offset) {
	if w.finished {
		return
	}
	w.finished = true
	p.AfterChunk(w.Pending, w.Rows.last, len(w.Rows.keys), w.Rows.Last)
}

// IsTableChange reports whether err means that a table was altered or dropped between planning
// and COPY, which uses the newest schema.
func IsTableChange(err error) bool {
	var answer *pgconn.PgError
	return errors.As(err, &answer) && (answer.Code == "42703" || answer.Code == "42P01" || answer.Code == "3F000")
}

const (
	// resumedFactor is how many times larger than the default the chunks of a resumed table may
	// be. Each chunk has a fixed cost of 10 to 15 ms, which larger ones pay less often.
	resumedFactor = 8
	// resumedBytes is the approximate size limit of chunks that are larger than the default.
	resumedBytes = 4 << 20
)

// chunkWidth has the size of the last chunk, from which the width of the table's rows follows.
type chunkWidth struct {
	table       string
	rows, bytes int
}

// next returns the number of rows for the next chunk of the first table. Unless the chunk size is
// configured, a table of an interrupted initial snapshot is read in larger chunks if its rows are
// narrow, because everything else may wait for it.
func (w chunkWidth) next(s settings.SnapshotSettings, n *offset.Incremental) int {
	if s.ChunkSizeSet || !n.Tables[0].Interrupted || w.table != n.Tables[0].Name || w.bytes == 0 {
		return s.ChunkSize
	}
	return min(max(w.rows*resumedBytes/w.bytes, s.ChunkSize), resumedFactor*s.ChunkSize)
}
