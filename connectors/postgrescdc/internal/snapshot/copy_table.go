// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/table"
	"github.com/connectd/connectd/connectors/postgrescdc/types"
	"github.com/connectd/connectd/internal/postgres"
)

// A transaction keeps each lock until it ends, and the lock table of a server has room for
// a few thousand tables. So tables are locked one at a time: set a savepoint, lock the table, look it up in
// the catalog, COPY, and roll back to the savepoint, which releases the lock and keeps
// the exported snapshot.

// lookup queries the current catalog for the tables being read. All snapshot connections
// share it.
type lookup struct {
	mu   sync.Mutex
	conn *pgx.Conn
	// planner has the types of the database; it is replaced when a type is missing.
	planner *table.Planner
}

// open returns the connection, and reopens it if it is closed: hours may pass between two
// tables. The caller must hold mu.
func (l *lookup) open(ctx context.Context, s *settings.Settings) (*pgx.Conn, error) {
	if l.conn != nil && !l.conn.IsClosed() {
		return l.conn, nil
	}
	conn, err := server.OpenSQL(ctx, s, server.RoleCatalog)
	if err != nil {
		return nil, err
	}
	l.conn = conn
	return conn, postgres.Run(ctx, conn.PgConn(), "SET lock_timeout = '1s'") // see errWanted
}

func (l *lookup) close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.conn != nil {
		postgres.CloseConn(l.conn.PgConn())
	}
}

// turn locks the table of a job and plans it. It returns the statement that reads the rows, ""
// if the table no longer exists.
func (r *Reader) turn(ctx context.Context, conn *pgconn.PgConn, j *job) (string, error) {
	t := j.table
	gone, err := r.hold(ctx, conn, t)
	if gone && j.part == 0 {
		r.log.Info("table was dropped before its snapshot", "table", t.Name.String())
	}
	if gone || err != nil {
		return "", err
	}
	restrict, err := table.LoadRestriction(ctx, r.s, conn, t)
	if err != nil {
		return "", err
	}
	if err := r.planTable(ctx, j, restrict); err != nil {
		return "", err
	}
	if err := r.checkCustom(ctx, conn, t); err != nil {
		return "", err
	}
	return r.copyStatement(t, j.plan, append(restrict.Conditions(), j.conditions...)), nil
}

// release releases the lock of a table.
func release(ctx context.Context, conn *pgconn.PgConn) error {
	return postgres.Wrap("release table lock", postgres.Run(ctx, conn, "ROLLBACK TO SAVEPOINT turn; RELEASE SAVEPOINT turn"))
}

// planTable plans a locked table. COPY uses the current schema of a table even in an older
// snapshot, so the table is looked up on a connection outside of the snapshot.
func (r *Reader) planTable(ctx context.Context, j *job, restrict table.Restriction) error {
	l := &r.lookup
	l.mu.Lock()
	defer l.mu.Unlock()
	conn, err := l.open(ctx, r.s)
	if err != nil {
		return err
	}
	known, err := table.Load(ctx, conn, j.table.ID)
	if postgres.Code(err) == "55P03" {
		err = errWanted
	}
	if err != nil {
		return fmt.Errorf("look up table %s: %w", j.table.Name, err)
	}
	if l.planner == nil || slices.ContainsFunc(known.Columns, func(c types.Column) bool { return l.planner.Types.Type(c.Type) == nil }) {
		catalog, err := table.LoadTypes(ctx, conn)
		if err != nil {
			return err
		}
		l.planner = table.NewPlanner(r.s, r.schemas, catalog)
	}
	j.planner, known.Published = l.planner, restrict.Columns
	j.plan, err = j.planner.Plan(table.RelationOf(j.table, known, restrict), known)
	return err
}

// hold locks a table against schema changes, as COPY will. The savepoint keeps the
// transaction usable if the table does not exist.
func (r *Reader) hold(ctx context.Context, conn *pgconn.PgConn, t server.CapturedTable) (gone bool, err error) {
	err = postgres.Run(ctx, conn, "SAVEPOINT turn; LOCK TABLE "+t.Source()+" IN ACCESS SHARE MODE")
	missing := postgres.Code(err) == "42P01" || postgres.Code(err) == "3F000"
	if err != nil && !missing {
		return false, fmt.Errorf("lock table %s: %w", t.Name, err)
	}
	if gone, err = r.moved(ctx, t); err == nil && !gone && missing {
		err = errRenamed
	}
	if gone && err == nil {
		return true, release(ctx, conn)
	}
	if err == nil {
		err = r.rewritten(ctx, conn, t)
	}
	return false, postgres.Wrap("lock table "+t.Name.String(), err)
}

// moved reports whether a table was dropped. It returns an error if the table was renamed: then
// another table is locked, or none.
func (r *Reader) moved(ctx context.Context, t server.CapturedTable) (gone bool, err error) {
	l := &r.lookup
	l.mu.Lock()
	defer l.mu.Unlock()
	conn, err := l.open(ctx, r.s)
	if err != nil {
		return false, err
	}
	rows, err := postgres.RowsOf(ctx, conn.PgConn(), fmt.Sprintf("SELECT n.nspname, c.relname FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace WHERE c.oid = %d", t.ID))
	if err != nil || len(rows) == 0 {
		return err == nil, err
	}
	if t.Name != (postgres.TableName{Schema: rows[0].Text(0), Table: rows[0].Text(1)}) {
		return false, errRenamed
	}
	return false, nil
}

// rewritten returns an error if a table was rewritten or truncated after the snapshot was exported:
// its new file appears empty there.
func (r *Reader) rewritten(ctx context.Context, conn *pgconn.PgConn, t server.CapturedTable) error {
	changed, err := postgres.Scalar(ctx, conn, fmt.Sprintf(`SELECT coalesce(bool_or(relfilenode <> pg_catalog.pg_relation_filenode(oid)), false) FROM pg_catalog.pg_class
 WHERE oid = ANY (%s)`, server.OIDArray(t.Read())))
	if err != nil || changed == "f" {
		return err
	}
	if keeps, err := keepsOlderRows(ctx, conn, t); err != nil || keeps {
		return err
	}
	return errRewritten
}

// These errors end the snapshot; a new one reads the tables that are not finished.
var (
	errRewritten = errors.New("it was rewritten or truncated after the snapshot was exported, and would appear empty; taking a new snapshot")
	// The lookup waits for a session that waits for the snapshot's lock. The server cannot see that deadlock.
	errWanted  = errors.New("another session waits to alter it; taking a new snapshot")
	errRenamed = errors.New("it was renamed after the snapshot was exported; taking a new snapshot")
)

// IsSuperseded reports whether a snapshot ended because a table was changed before it was read. A
// new snapshot can read it.
func IsSuperseded(err error) bool {
	return IsTableChange(err) || errors.Is(err, errRewritten) || errors.Is(err, errRenamed) || errors.Is(err, errWanted)
}

// WarnInterrupted is the kind of the warning that a snapshot was interrupted.
const WarnInterrupted = "snapshot_interrupted"

// InterruptedText returns the text of the WarnInterrupted warning.
func InterruptedText(err error) string {
	text := "snapshot interrupted; resuming with a new snapshot of the tables that are not finished: " + err.Error()
	if postgres.Code(err) == postgres.OutOfMemory {
		text += "; the server's lock table is full: raise max_locks_per_transaction"
	}
	return text
}

// divide creates the jobs of all tables, in the order in which they are read.
func (r *Reader) divide(ctx context.Context, conn *pgconn.PgConn) error {
	for number, t := range r.inOrder() {
		if r.s.Snapshot.Threads > 1 {
			if err := t.MeasurePages(ctx, conn); err != nil {
				return err
			}
		}
		parts := r.parts(t, postgres.Major(conn))
		for part, conditions := range parts {
			r.jobs = append(r.jobs, &job{
				table: t, number: number, part: part, parts: len(parts), conditions: conditions, blocks: make(chan []byte, blocksAhead),
			})
		}
	}
	return nil
}

// parts divides a table by physical location, so that several connections can read it.
// Within one snapshot rows do not move. The last part has no end, since the table may
// have grown meanwhile.
func (r *Reader) parts(t server.CapturedTable, major int) [][]string {
	threads := r.s.Snapshot.Threads
	statement, _ := r.custom(t)
	if threads <= 1 || major < 14 || t.HasParts() || statement != "" || r.s.Snapshot.WholeTables {
		return [][]string{nil}
	}
	size := max(partPages, t.Pages/int64(threads*max(1, r.s.Snapshot.ThreadParts))+1)
	var out [][]string
	for from := int64(0); ; from += size {
		var c []string
		if from > 0 {
			c = append(c, fmt.Sprintf("ctid >= '(%d,0)'::tid", from))
		}
		if from+size >= t.Pages {
			return append(out, c)
		}
		out = append(out, append(c, fmt.Sprintf("ctid < '(%d,0)'::tid", from+size)))
	}
}

// copyStatement returns the COPY statement for the columns of the plan, with NULL for columns
// that the record does not need.
func (r *Reader) copyStatement(t server.CapturedTable, plan *table.Plan, conditions []string) string {
	columns := make([]string, len(plan.Columns))
	for i := range plan.Columns {
		c := &plan.Columns[i]
		columns[i] = "NULL"
		if c.Field >= 0 || c.Key >= 0 {
			columns[i] = postgres.QuoteIdent(plan.Described[i].Name)
		}
	}
	return "COPY (SELECT " + strings.Join(columns, ", ") + " FROM " + r.from(t, conditions) + ") TO STDOUT"
}

// keepsOlderRows reports whether the rows of a table that was rewritten after the snapshot was exported
// are still visible in it. VACUUM FULL, CLUSTER and REPACK keep the transaction IDs of rows. ALTER
// TABLE, and REPACK (CONCURRENTLY) of version 19, write new rows, so that an older snapshot silently
// sees an empty table. One visible row is proof; an empty table counts as rewritten.
func keepsOlderRows(ctx context.Context, conn *pgconn.PgConn, t server.CapturedTable) (bool, error) {
	if t.HasParts() { // a row of one partition proves nothing about the others
		return false, nil
	}
	found, err := postgres.Scalar(ctx, conn, "SELECT EXISTS (SELECT FROM "+t.Source()+" WHERE ctid < '(1000,0)')")
	return found == "t", postgres.Wrap("check for rows older than the table rewrite", err)
}
