// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
	"github.com/connectd/connectd/internal/postgres"
)

// A captured table has a topic. Its members are the partitions and inheritance children, such as the chunks of a
// TimescaleDB hypertable, whose rows go to that topic: those that the filters do not select themselves, and under
// publish_via_partition_root all partitions.

// CapturedTable is a table as described by the catalog. Outside of a Catalog, it is one that has a topic.
type CapturedTable struct {
	ID   uint32
	Name postgres.TableName
	// Namespace is the OID of the schema.
	Namespace uint32
	// Kind is r for a table, p for a partitioned table and f for a foreign table; Leaf is set for a partition.
	Kind byte
	Leaf bool
	// Unlogged is set if the table can be read but writes no changes to the WAL.
	Unlogged bool
	// Pages and Rows are estimates of the server.
	Pages, Rows int64
	// Identity is the replica identity: d, n, f or i.
	Identity byte
	// LastColumn is the highest attribute number.
	LastColumn int
	// Selected reports that the filters select the table.
	Selected bool
	// Members are the OIDs of the members that hold rows, Apart those of descendants whose rows have other topics.
	Members, Apart []uint32

	parents []uint32
	// member is the one member to read instead of the table, if the user may read it by its own name.
	member *postgres.TableName
	narrow bool
}

// Source returns the FROM item for the rows of the table's topic, to which Conditions apply.
func (t CapturedTable) Source() string {
	switch {
	case t.member != nil:
		return "ONLY " + t.member.SQL()
	case t.HasParts():
		return t.Name.SQL()
	}
	return "ONLY " + t.Name.SQL()
}

// HasParts reports whether rows of other tables are read with the table.
func (t CapturedTable) HasParts() bool { return t.Kind == 'p' || len(t.Members) > 0 }

// Read returns the OIDs of the tables whose rows are read with the table.
func (t CapturedTable) Read() []uint32 {
	switch {
	case t.narrow:
		return t.Members
	case t.Kind == 'p' && len(t.Members) == 0:
		return t.Apart
	}
	return append([]uint32{t.ID}, t.Members...)
}

// Conditions returns the SQL conditions that leave out the rows of other topics. As in Debezium, a partitioned table is
// read completely if all its partitions have topics of their own.
func (t CapturedTable) Conditions() []string {
	switch {
	case t.member != nil:
		return nil
	case t.narrow:
		return []string{"tableoid = ANY (" + OIDArray(t.Members) + ")"}
	case len(t.Members) > 0 && len(t.Apart) > 0:
		return []string{"tableoid <> ALL (" + OIDArray(t.Apart) + ")"}
	}
	return nil
}

// OnlyMember returns the table with the rows of one member only; 0 leaves it as it is. The member is read by its own
// name if the user may do so, which spares a scan of the others.
func (t CapturedTable) OnlyMember(ctx context.Context, conn *pgconn.PgConn, id uint32) (CapturedTable, error) {
	if id == 0 {
		return t, nil
	}
	t.Members, t.narrow = []uint32{id}, true
	rows, err := postgres.RowsOf(ctx, conn, fmt.Sprintf(`SELECT n.nspname, c.relname FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
 WHERE c.oid = %d AND pg_catalog.has_schema_privilege(n.oid, 'USAGE') AND pg_catalog.has_table_privilege(c.oid, 'SELECT')`, id))
	if len(rows) == 1 {
		t.member = &postgres.TableName{Schema: rows[0].Text(0), Table: rows[0].Text(1)}
	}
	return t, postgres.Wrap("look up a part of table "+t.Name.String(), err)
}

// OIDArray returns an SQL constant of type oid[].
func OIDArray(ids []uint32) string {
	texts := make([]string, len(ids))
	for i, id := range ids {
		texts[i] = strconv.FormatUint(uint64(id), 10)
	}
	return "'{" + strings.Join(texts, ",") + "}'::oid[]"
}

// Catalog has the tables of a database.
type Catalog struct {
	// All are all tables that filters could select, sorted by name. Unlogged tables are missing on a standby, which
	// cannot read them.
	All  []*CapturedTable
	ByID map[uint32]*CapturedTable
	// ViaRoot is publish_via_partition_root of the publication, or the setting while there is none. Snapshots must
	// name rows as the stream does.
	ViaRoot bool
}

// tablesSQL takes no lock on any table.
const tablesSQL = `SELECT c.oid, n.nspname, c.relname, c.relkind, c.relispartition, c.relreplident, c.relpages, c.reltuples::bigint, c.relpersistence = 'u', c.relnatts,
 (SELECT pg_catalog.string_agg(i.inhparent::text, ' ' ORDER BY i.inhseqno) FROM pg_catalog.pg_inherits i WHERE i.inhrelid = c.oid),
 (SELECT coalesce((pg_catalog.to_jsonb(p) ->> 'pubviaroot')::bool, false) FROM pg_catalog.pg_publication p WHERE p.pubname = %s), n.oid
 FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
 WHERE c.relkind IN ('r', 'p', 'f') AND (c.relpersistence = 'p' OR c.relpersistence = 'u' AND NOT pg_catalog.pg_is_in_recovery())
 AND n.nspname <> ALL ('{pg_catalog,information_schema}') %s ORDER BY n.nspname COLLATE "C", c.relname COLLATE "C"`

// ReadCatalog lists the tables of the database.
func ReadCatalog(ctx context.Context, s *settings.Settings, conn *pgconn.PgConn) (*Catalog, error) {
	return readCatalog(ctx, s, conn, "")
}

func readCatalog(ctx context.Context, s *settings.Settings, conn *pgconn.PgConn, condition string) (*Catalog, error) {
	rows, err := postgres.RowsOf(ctx, conn, fmt.Sprintf(tablesSQL, postgres.QuoteLiteral(s.Publication.Name), condition))
	if err != nil {
		return nil, fmt.Errorf("list tables: %w", err)
	}
	c := &Catalog{ByID: make(map[uint32]*CapturedTable, len(rows)), ViaRoot: s.Publication.ViaRoot}
	for _, r := range rows {
		t := &CapturedTable{
			ID: uint32(r.Number(0)), Name: postgres.TableName{Schema: r.Text(1), Table: r.Text(2)}, Kind: r[3][0], Leaf: r.Flag(4),
			Identity: r[5][0], Pages: r.Number(6), Rows: r.Number(7), Unlogged: r.Flag(8), LastColumn: int(r.Number(9)),
			Namespace: uint32(r.Number(12)),
		}
		t.Selected = t.Kind != 'f' && s.Filter.Table(t.Name.Schema, t.Name.Table)
		for _, parent := range strings.Fields(r.Text(10)) {
			id, _ := strconv.ParseUint(parent, 10, 32) // the server sends valid numbers
			t.parents = append(t.parents, uint32(id))
		}
		if r[11] != nil {
			c.ViaRoot = r.Flag(11)
		}
		c.All, c.ByID[t.ID] = append(c.All, t), t
	}
	for _, t := range c.All {
		c.assign(t)
	}
	return c, s.Filter.Err()
}

// assign enters a table as a member, or as a descendant with another topic, of its ancestors.
func (c *Catalog) assign(t *CapturedTable) {
	if t.Kind == 'p' {
		return
	}
	owner := c.Owner(t)
	for _, a := range c.Ancestors(t) {
		if a == owner {
			a.Members = append(a.Members, t.ID)
		} else {
			a.Apart = append(a.Apart, t.ID)
		}
	}
}

// Ancestors returns the tables that t is a partition of or inherits from, the nearest first.
func (c *Catalog) Ancestors(t *CapturedTable) []*CapturedTable {
	var out []*CapturedTable
	for next := slices.Clip(t.parents); len(next) > 0; next = next[1:] {
		if a := c.ByID[next[0]]; a != nil && !slices.Contains(out, a) {
			out, next = append(out, a), append(next, a.parents...)
		}
	}
	return out
}

// Owner returns the table whose topic gets the rows of t; nil if they are not captured.
func (c *Catalog) Owner(t *CapturedTable) *CapturedTable {
	candidates := append([]*CapturedTable{t}, c.Ancestors(t)...)
	if c.ViaRoot && t.Leaf {
		slices.Reverse(candidates)
	}
	if i := slices.IndexFunc(candidates, func(a *CapturedTable) bool { return a.Selected }); i >= 0 {
		return candidates[i]
	}
	return nil
}

// Captured returns the tables that have a topic, sorted by name.
func (c *Catalog) Captured() []CapturedTable {
	var out []CapturedTable
	for _, t := range c.All {
		if t.Selected && c.Owner(t) == t {
			out = append(out, *t)
		}
	}
	return out
}

// CapturedTables returns the tables that have a topic, sorted by name.
func CapturedTables(ctx context.Context, s *settings.Settings, conn *pgconn.PgConn) ([]CapturedTable, error) {
	c, err := ReadCatalog(ctx, s, conn)
	if err != nil {
		return nil, err
	}
	return c.Captured(), nil
}

// ParentOf returns the nearest selected ancestor of a table, nil if it has none, and whether the table exists.
func ParentOf(ctx context.Context, s *settings.Settings, conn *pgconn.PgConn, id uint32) (parent *CapturedTable, exists bool, err error) {
	c, err := readCatalog(ctx, s, conn, fmt.Sprintf(`AND c.oid = ANY (ARRAY(WITH RECURSIVE up(id) AS (SELECT %d::oid
 UNION SELECT i.inhparent FROM pg_catalog.pg_inherits i JOIN up ON i.inhrelid = up.id) SELECT id FROM up))`, id))
	if err != nil || c.ByID[id] == nil {
		return nil, false, err
	}
	for _, a := range c.Ancestors(c.ByID[id]) {
		if a.Selected {
			return a, true, nil
		}
	}
	return nil, true, nil
}

// MeasurePages replaces the estimate of a table's pages, which only VACUUM and ANALYZE update, by its size.
func (t *CapturedTable) MeasurePages(ctx context.Context, conn *pgconn.PgConn) error {
	rows, err := postgres.RowsOf(ctx, conn, fmt.Sprintf("SELECT pg_catalog.pg_relation_size(%d) / pg_catalog.current_setting('block_size')::int", t.ID))
	if err == nil {
		t.Pages = rows[0].Number(0)
	}
	return postgres.Wrap("measure table "+t.Name.String(), err)
}

// TableList returns quoted table names, separated by commas.
func TableList(tables []CapturedTable) string {
	names := make([]string, len(tables))
	for i, t := range tables {
		names[i] = t.Name.SQL()
	}
	return strings.Join(names, ", ")
}
