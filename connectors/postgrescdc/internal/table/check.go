// SPDX-License-Identifier: Apache-2.0

package table

import (
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
	"github.com/connectd/connectd/internal/postgres"
)

// lsn is a position in the WAL.
type lsn = pglogrepl.LSN

// InvalidRelationError reports a relation message that cannot be true.
//
// For logical decoding the server reads its catalogs as of the decoded transaction. While a slot is
// being created, the server can miss a transaction that changes the catalogs. It then sees two versions
// of a column of an altered table and loses the last column, which has no name and type 0 or is missing,
// and rows lack its values. The slot does not recover.
type InvalidRelationError struct {
	relation *Relation
	slot     string
	rule     string
}

func (e *InvalidRelationError) Error() string {
	return fmt.Sprintf("invalid relation message for table %s: %s; the message has the columns %s. %s", e.relation.Name, e.rule, e.relation.text(), server.StaleCatalogAdvice(e.slot))
}

// invalid returns why no table can have this relation message; "" if one can.
func (r *Relation) invalid() string {
	for i, c := range r.Columns {
		switch {
		case c.Name == "":
			return fmt.Sprintf("column %d has no name", i+1)
		case c.Type == 0:
			return fmt.Sprintf("column %q has type 0", c.Name)
		case slices.ContainsFunc(r.Columns[:i], func(o RelationColumn) bool { return o.Name == c.Name }):
			return fmt.Sprintf("duplicate column %q", c.Name)
		}
	}
	return ""
}

// baseline is a point in the history of a server: every committed transaction with an ID below oldest
// committed before the LSN at. The zero value is none.
type baseline struct {
	oldest string
	at     lsn
}

// baselineSQL returns no LSN on a standby. The snapshot is older than the LSN.
const baselineSQL = `SELECT pg_catalog.txid_snapshot_xmin(pg_catalog.txid_current_snapshot()) & 4294967295,
 CASE WHEN pg_catalog.pg_is_in_recovery() THEN '0/0' ELSE pg_catalog.pg_current_wal_insert_lsn() END`

// readBaseline reads the current baseline; on a standby there is none.
func readBaseline(ctx context.Context, conn *pgconn.PgConn) (now baseline, err error) {
	rows, err := postgres.RowsOf(ctx, conn, baselineSQL)
	if err != nil {
		return baseline{}, fmt.Errorf("read oldest running transaction: %w", err)
	}
	now.oldest = rows[0].Text(0)
	return now, postgres.Wrap("read WAL insert position", now.at.Scan(rows[0].Text(1)))
}

// before returns the ID below which every transaction is visible to one that commits at the given LSN and
// writes to a table; nil if that is unknown. This holds because the locks of transactions that add, rename
// or change a column conflict with those of transactions that write rows.
func (s baseline) before(commit lsn) *string {
	if s.at == 0 || commit < s.at {
		return nil
	}
	return &s.oldest
}

// requiredColumnsSQL selects the columns that a relation message for table $1 on slot $2 must have exactly
// as they are in the catalog now: those last changed by a transaction before the slot's catalog_xmin or
// before $4. All transactions of the stream see these changes. It selects nothing for tables that were
// added to publication $3 later, or that have a column list.
const requiredColumnsSQL = `SELECT a.attname::text, a.atttypid::bigint, a.atttypmod
 FROM pg_catalog.pg_attribute a JOIN pg_catalog.pg_replication_slots s ON s.slot_name = $2
 JOIN pg_catalog.pg_publication p ON p.pubname = $3
 WHERE a.attrelid = $1 AND a.attnum > 0 AND NOT a.attisdropped AND a.attgenerated = ''
 AND (pg_catalog.age(a.xmin) > pg_catalog.age(s.catalog_xmin) OR pg_catalog.age(a.xmin) > pg_catalog.age($4::text::xid))
 AND CASE WHEN p.puballtables THEN pg_catalog.age(p.xmin) > pg_catalog.age(s.catalog_xmin)
 ELSE EXISTS (SELECT FROM pg_catalog.pg_publication_rel r WHERE r.prpubid = p.oid AND r.prrelid = $1
 AND pg_catalog.age(r.xmin) > pg_catalog.age(s.catalog_xmin) AND pg_catalog.to_jsonb(r) ->> 'prattrs' IS NULL) END
 ORDER BY a.attnum`

// requiredColumns reads the columns that a relation message must have.
func requiredColumns(ctx context.Context, conn *pgx.Conn, s *settings.Settings, id uint32, before *string) ([]RelationColumn, error) {
	rows, err := conn.Query(ctx, requiredColumnsSQL, id, s.Slot.Name, s.Publication.Name, before)
	if err != nil {
		return nil, err
	}
	return pgx.CollectRows(rows, func(row pgx.CollectableRow) (RelationColumn, error) {
		var c RelationColumn
		var oid int64
		err := row.Scan(&c.Name, &oid, &c.TypMod)
		c.Type = uint32(oid)
		return c, err
	})
}

// verify returns an InvalidRelationError if a relation message in a transaction that commits at the given
// LSN cannot be true.
func (rs *Relations) verify(ctx context.Context, conn *pgx.Conn, r *Relation, commit lsn) error {
	s := rs.Planner.s
	if rule := r.invalid(); rule != "" {
		return &InvalidRelationError{r, s.Slot.Name, rule}
	}
	must, err := requiredColumns(ctx, conn, s, r.Table(), rs.baseline.before(commit))
	if err != nil {
		return err
	}
	for _, c := range must {
		if !slices.ContainsFunc(r.Columns, func(o RelationColumn) bool { return o.Name == c.Name && o.Type == c.Type && o.TypMod == c.TypMod }) {
			return &InvalidRelationError{r, s.Slot.Name, fmt.Sprintf("column %q of type %d is missing, although it is older than the transaction", c.Name, c.Type)}
		}
	}
	return nil
}
