// SPDX-License-Identifier: Apache-2.0

package table

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/connectors/postgrescdc/types"
	"github.com/connectd/connectd/internal/postgres"
)

// The stream names a partition or an inheritance child by its own name. If the filters select only an ancestor, its
// changes become those of that table, with the columns, the key and the masks of that table.

// asMember returns the relation message of a table that is not selected as one of its nearest selected ancestor. If it has
// none, the message is returned as it is. xid is the transaction of the message.
func (rs *Relations) asMember(ctx context.Context, conn *pgx.Conn, r Relation, xid uint32) (Relation, error) {
	s := rs.Planner.s
	parent, exists, err := server.ParentOf(ctx, s, conn.PgConn(), r.ID)
	if err == nil && !exists {
		if err = awaitVisible(ctx, conn, xid); err == nil {
			parent, _, err = server.ParentOf(ctx, s, conn.PgConn(), r.ID)
		}
	}
	if parent == nil {
		return r, err
	}
	if rule := r.invalid(); rule != "" {
		return r, &InvalidRelationError{&r, s.Slot.Name, rule}
	}
	own, err := types.LoadColumns(ctx, query(conn), r.ID)
	if err != nil {
		return r, err
	}
	shared, err := types.LoadColumns(ctx, query(conn), parent.ID)
	return r.project(parent, own, shared), err
}

// project returns the message of a member without the columns that only the member has, in the order of the parent.
// Columns that were dropped or renamed since the message come last.
func (r *Relation) project(parent *server.CapturedTable, own, shared []types.Column) Relation {
	index := func(columns []types.Column, i int) int {
		return slices.IndexFunc(columns, func(c types.Column) bool { return c.Name == r.Columns[i].Name })
	}
	out := Relation{ID: r.ID, Parent: parent.ID, Name: parent.Name, Identity: r.Identity, Projection: []int{}}
	for i := range r.Columns {
		if index(shared, i) >= 0 || index(own, i) < 0 {
			out.Projection = append(out.Projection, i)
		}
	}
	slices.SortStableFunc(out.Projection, func(a, b int) int { return cmp.Compare(uint(index(shared, a)), uint(index(shared, b))) })
	for _, i := range out.Projection {
		out.Columns = append(out.Columns, r.Columns[i])
	}
	if len(out.Columns) == len(r.Columns) && slices.IsSorted(out.Projection) {
		out.Projection = nil
	}
	return out
}

// CheckOwners finds the plans that are out of date because an ancestor was renamed, for which the server repeats no
// relation message. owner returns the name of the captured table that has the rows of a table now, "" for none.
func (rs *Relations) CheckOwners(owner func(id uint32) string) {
	for id := range rs.unselected {
		if t := rs.Plans[id]; t != nil && t.Name != owner(id) {
			rs.outdated[id] = true
		}
	}
}

// Update calls observe with the latest message of a table if its plan is out of date.
func (rs *Relations) Update(id uint32, observe func(Relation) error) error {
	if len(rs.outdated) == 0 || !rs.outdated[id] {
		return nil
	}
	if r, ok := rs.unselected[id]; ok {
		if err := observe(r); err != nil {
			return fmt.Errorf("%w: %w", ErrCatalogUnavailable, err)
		}
	}
	delete(rs.outdated, id)
	return nil
}

// squeezeTable matches the name of the copy that pg_squeeze 1.9 makes of a table, with the OID of that table.
var squeezeTable = regexp.MustCompile(`^tmp_(\d{1,10})$`)

// isSqueezeCopy reports whether a relation, which no longer exists, was such a copy. It lives in the schema of the
// table, for one transaction, and masks and excluded columns would not apply to its rows.
func isSqueezeCopy(ctx context.Context, conn *pgx.Conn, r *Relation) (bool, error) {
	m := squeezeTable.FindStringSubmatch(r.Name.Table)
	if m == nil {
		return false, nil
	}
	found, err := postgres.Scalar(ctx, conn.PgConn(), "SELECT EXISTS (SELECT FROM pg_catalog.pg_class WHERE oid::bigint = "+m[1]+" AND oid >= 16384 AND relkind = 'r')")
	return found == "t", err
}
