// SPDX-License-Identifier: Apache-2.0

package table

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/connectors/postgrescdc/pgoutput"
	"github.com/connectd/connectd/internal/postgres"
)

// ErrInterrupted reports that ctx ended while a message was being handled. The message has had no effect
// yet and must be handled again.
var ErrInterrupted = errors.New("interrupted")

// Relations keeps the plans of all tables for which the stream has sent a relation message, by OID.
type Relations struct {
	Planner *Planner
	// Open returns the connection for catalog queries.
	Open  func(ctx context.Context) (*pgx.Conn, error)
	Plans map[uint32]*Plan
	// unselected has the messages of tables that the filters do not select, and outdated marks those whose plans name
	// another ancestor than they have now.
	unselected map[uint32]Relation
	outdated   map[uint32]bool
	// baseline is from the start of the task; none after the server was replaced by another.
	baseline baseline
	// Warnings may be nil. warned has the current messages of each table by kind.
	Warnings *connect.Warnings
	warned   map[string]map[string]string
	// KeysDiffer is called with the name of a table whose next records may not replace its earlier ones. It may be nil.
	KeysDiffer func(table string)
}

// NewRelations returns Relations without plans. open returns the connection for catalog queries.
func NewRelations(p *Planner, open func(ctx context.Context) (*pgx.Conn, error), warnings *connect.Warnings) *Relations {
	return &Relations{Planner: p, Open: open, Plans: map[uint32]*Plan{}, unselected: map[uint32]Relation{}, outdated: map[uint32]bool{}, Warnings: warnings}
}

// ErrCatalogUnavailable reports that a row could not be handled because the catalog could not be queried.
// The row has had no effect yet and must be handled again.
var ErrCatalogUnavailable = errors.New("cannot check the relation message against the catalog")

// awaitVisible checks every visibilityPoll whether a transaction has ended, for at most visibilityTimeout. A
// transaction that waits for this slot in synchronous replication does not end before that.
const (
	visibilityPoll    = 2 * time.Millisecond
	visibilityTimeout = 5 * time.Second
)

// FirstUserType is the first OID that PostgreSQL assigns to objects of users.
const FirstUserType = 16384

// SetBaseline records which transactions have ended by now.
func (rs *Relations) SetBaseline(ctx context.Context, conn *pgconn.PgConn) (err error) {
	rs.baseline, err = readBaseline(ctx, conn)
	return err
}

// ClearBaseline removes the baseline, because another server may lack transactions of the previous one.
func (rs *Relations) ClearBaseline() { rs.baseline = baseline{} }

// CanConfirm reports whether the relation message of a plan is unconfirmed and a transaction that commits
// at the given LSN can confirm it.
func (rs *Relations) CanConfirm(t *Plan, commit lsn) bool {
	return t.Unconfirmed && commit >= rs.baseline.at
}

// Observe handles a relation message. It always queries the catalog, because the server also repeats
// relation messages after changes that they do not contain, such as of nullability. The plan is replaced
// only if something differs.
//
// The server sends a transaction shortly before it becomes visible to others. If the catalog lacks a
// column of the relation, Observe waits until the current transaction, xid, is visible and queries the
// catalog again. commit is the commit LSN of xid, 0 if the relation message is from an earlier transaction.
func (rs *Relations) Observe(ctx context.Context, r Relation, xid uint32, commit lsn) error {
	ctx, done := server.WithGrace(ctx)
	defer done()
	conn, err := rs.Open(ctx)
	if err != nil {
		return err
	}
	known, err := rs.lookUp(ctx, conn, &r, xid, commit)
	if err != nil {
		return err
	}
	if known == nil {
		rs.Plans[r.ID] = &Plan{Relation: r}
		return nil
	}
	err = rs.reloadTypes(ctx, conn, &r)
	if err == nil && slices.ContainsFunc(known.key, func(k string) bool { return !r.has(k) }) {
		var x Restriction
		x, err = LoadRestriction(ctx, rs.Planner.s, conn.PgConn(), server.CapturedTable{ID: r.ID, Name: r.Name})
		known.Published = x.Columns
	}
	if err != nil {
		return fmt.Errorf("look up table %s: %w", r.Name, err)
	}
	next, err := rs.Planner.Plan(r, known)
	if err != nil {
		return fmt.Errorf("%w; the relation message has the columns %s", err, r.text())
	}
	old := rs.Plans[r.ID]
	if old == nil || !old.Equal(next) {
		rs.Plans[r.ID] = next
		if r.Parent == 0 || rs.warned[next.Name] == nil { // a member says less about its table than the table itself
			rs.Warn(next)
		}
		unsent := r.Identity == 'i' && !next.CustomKey && rs.warned[next.Name][WarnKeyUnsent] != ""
		if changed := rs.warnKeyChanged(old, next); (changed || unsent) && rs.KeysDiffer != nil {
			rs.KeysDiffer(next.Name)
		}
	}
	rs.Plans[r.ID].Unconfirmed = commit < rs.baseline.at && (commit != 0 || old != nil && old.Unconfirmed)
	return nil
}

// lookUp returns the table whose topic gets the rows of a relation, nil if they are not captured. The relation of a
// member is changed to that of its table.
func (rs *Relations) lookUp(ctx context.Context, conn *pgx.Conn, r *Relation, xid uint32, commit lsn) (known *CatalogTable, err error) {
	if r.Parent == 0 {
		delete(rs.unselected, r.ID)
	}
	if !rs.Planner.s.Filter.Table(r.Name.Schema, r.Name.Table) {
		rs.unselected[r.ID] = *r
		if *r, err = rs.asMember(ctx, conn, *r, xid); err != nil || r.Parent == 0 {
			return nil, err
		}
	}
	if err := rs.verify(ctx, conn, r, commit); err != nil {
		return nil, err
	}
	if known, err = Load(ctx, conn, r.Table()); err == nil && known.lacks(r) {
		if err = awaitVisible(ctx, conn, xid); err == nil {
			known, err = Load(ctx, conn, r.Table())
		}
	}
	if err == nil && len(known.Columns) == 0 {
		var transient bool
		if transient, err = isSqueezeCopy(ctx, conn, r); transient {
			known = nil
		}
	}
	return known, postgres.Wrap("look up table "+r.Name.String(), err)
}

// NoteNewest records the number of a table's newest column, unless the table is known already.
func (rs *Relations) NoteNewest(table uint32, newest int) {
	rs.Planner.schemas.newest.note(table, newest)
}

// Confirm verifies a relation message again once a transaction uses it that committed after the task
// started. For earlier transactions the state of the catalog is unknown.
func (rs *Relations) Confirm(ctx context.Context, t *Plan, commit lsn) error {
	ctx, done := server.WithGrace(ctx)
	defer done()
	conn, err := rs.Open(ctx)
	if err == nil {
		err = rs.verify(ctx, conn, &t.Relation, commit)
	}
	var wrong *InvalidRelationError
	switch {
	case err == nil:
		t.Unconfirmed = false
		return nil
	case errors.As(err, &wrong):
		return err
	}
	return fmt.Errorf("%w: %w", ErrCatalogUnavailable, err)
}

// reloadTypes reads the types again if the table uses types created by users, which may be new or have
// changed.
func (rs *Relations) reloadTypes(ctx context.Context, conn *pgx.Conn, r *Relation) error {
	if !slices.ContainsFunc(r.Columns, func(c RelationColumn) bool { return c.Type >= FirstUserType }) {
		return nil
	}
	c, err := LoadTypes(ctx, conn)
	if err == nil {
		rs.Planner.Types = c
	}
	return err
}

// AllowNull replaces the plan of a table by one that allows null in a column.
func (rs *Relations) AllowNull(t *Plan, column int) (*Plan, error) {
	next, err := rs.Planner.AllowNull(t, column)
	if err == nil {
		next.Unconfirmed = t.Unconfirmed
		rs.Plans[t.Relation.ID] = next
	}
	return next, err
}

// AllowNulls replaces the plan of a table by one that allows the nulls of a complete old row.
func (rs *Relations) AllowNulls(t *Plan, tuple []pgoutput.Column) (*Plan, error) {
	next, err := rs.Planner.AllowNulls(t, tuple)
	if next != t {
		next.Unconfirmed = t.Unconfirmed
		rs.Plans[t.Relation.ID] = next
	}
	return next, err
}

// Refresh builds the plan of a table again from the current catalog, because a value does not match it. If
// the catalog cannot be queried, the plan stays and the value is used as it is. If ctx ends, the error is
// ErrInterrupted.
func (rs *Relations) Refresh(ctx context.Context, t *Plan) (*Plan, error) {
	err := rs.Observe(ctx, t.Relation, 0, 0)
	switch {
	case err == nil:
		return rs.Plans[t.Relation.ID], nil
	case ctx.Err() != nil:
		return nil, fmt.Errorf("%w: %w", ErrInterrupted, err)
	}
	rs.Warnings.Note("schema_not_reloaded", t.Name, "cannot reload the schema of "+t.Name+" from the catalog; its records may have an enum label that their schema lacks: "+err.Error())
	return t, nil
}

// newestColumns has the number of the newest column that each table had when the task first saw it, by OID. If a later
// column is NOT NULL without a default, its schema gets the zero value of the type as the default, so that registries
// accept it.
type newestColumns struct{ numbers sync.Map }

// note records the number of a table's newest column, unless the table is known already, and returns the recorded one.
func (n *newestColumns) note(table uint32, newest int) int {
	first, _ := n.numbers.LoadOrStore(table, newest)
	return first.(int)
}

// isLate reports whether a column was added after the task first saw its table.
func (n *newestColumns) isLate(table uint32, known *CatalogTable, column int) bool {
	return len(known.Columns) > 0 && column > n.note(table, known.Columns[len(known.Columns)-1].Number)
}
