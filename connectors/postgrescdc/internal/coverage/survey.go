// SPDX-License-Identifier: Apache-2.0

package coverage

import (
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
	"github.com/connectd/connectd/internal/postgres"
)

// Survey is the state of tables and publications at one moment. It is not modified once it has been returned.
type Survey struct {
	s       *settings.Settings
	catalog *server.Catalog
	// Tables are the captured tables, sorted by name.
	Tables []*Table
	byID   map[uint32]*Table
	// relations has the captured tables, their members and whatever else the main publication has.
	relations map[uint32]*relation
	// main is the publication that publication.name names, inserts the one for tables without a replica identity.
	// Either is nil if it does not exist.
	main, inserts *publication
	// refusals are the reasons why tables could not be published or withdrawn, by OID.
	refusals map[uint32]string
	// mayCreate reports that the user may create publications.
	mayCreate bool
	// Topics has a digest of the ID of each table's topic, by OID, if that exists; nil if they are unknown.
	Topics map[uint32]uint32
	Moment
}

// Moment is when a survey was taken.
type Moment struct {
	// Oldest is the oldest transaction that was running, Next the first that had not started.
	Oldest, Next int64
	// LSN is the end of the WAL afterwards.
	LSN     pglogrepl.LSN
	Standby bool
	major   int
}

// Table is a captured table.
type Table struct {
	*relation
	// holders are the tables that hold its rows: itself, unless it is partitioned, and its members.
	holders []*relation
	// keyShape and valueShape are the results of settings.Settings.TableShape.
	keyShape, valueShape uint32
}

// relation is a table with what matters for publishing and reading it.
type relation struct {
	*server.CapturedTable
	details
}

type details struct {
	OID uint32
	// Primary reports a primary key, Immediate one that is not deferrable.
	Primary, Immediate bool
	// Identified reports a replica identity. Stored and Virtual report generated columns in it, from version 18 on.
	Identified, Stored, Virtual bool
	// Generated reports any generated column.
	Generated bool
	// Candidate is a unique index that could be the replica identity, "" for none.
	Candidate       string
	Owned, Readable bool
	// Renamed is false if the table has certainly had its name since it was created.
	Renamed bool
	// Link changes whenever the table is attached to a parent, and is 0 without one. Attached is false if it was
	// certainly created as a child.
	Link     uint32
	Attached bool
	// Columns are the names of the columns, sorted, and KeyTypes the columns of the primary key, as "name type".
	Columns, KeyTypes []string
}

// detailsSQL takes no lock on any table. The row of a system column, b, is written once, by the command that creates the
// table. The row type is updated by a rename. CREATE TABLE writes the link to a parent one command after the table, and
// one more after defaults; rows can only be inserted in between if the distance is greater.
const detailsSQL = `SELECT c.oid, k.indisprimary IS NOT NULL AS primary, coalesce(k.indimmediate, false) AS immediate,
 CASE c.relreplident WHEN 'f' THEN true WHEN 'd' THEN coalesce(k.indimmediate, false)
  WHEN 'i' THEN EXISTS (SELECT FROM pg_catalog.pg_index i WHERE i.indrelid = c.oid AND i.indisreplident AND i.indisvalid) ELSE false END AS identified,
 %s AS generated,
 CASE WHEN k.indimmediate THEN '' ELSE coalesce((SELECT min(x.relname::text) FROM pg_catalog.pg_index i JOIN pg_catalog.pg_class x ON x.oid = i.indexrelid
  WHERE i.indrelid = c.oid AND i.indisunique AND i.indimmediate AND i.indisvalid AND i.indpred IS NULL AND i.indexprs IS NULL
  AND NOT EXISTS (SELECT FROM pg_catalog.pg_attribute a WHERE a.attrelid = c.oid AND a.attnum = ANY (i.indkey::int2[]) AND NOT a.attnotnull)), '') END AS candidate,
 pg_catalog.pg_has_role(c.relowner, 'USAGE') AS owned,
 coalesce(pg_catalog.has_schema_privilege(c.relnamespace, 'USAGE') AND pg_catalog.has_any_column_privilege(c.oid, 'SELECT'), false) AS readable,
 NOT (y.xmin = b.xmin AND y.cmin::text::bigint <= b.cmin::text::bigint) AS renamed,
 coalesce(h.xmin::text::oid, 0) AS link,
 coalesce(NOT (h.xmin = b.xmin AND h.cmin::text::bigint <= b.cmin::text::bigint + 1
  + EXISTS (SELECT FROM pg_catalog.pg_attrdef d WHERE d.adrelid = c.oid AND d.xmin = b.xmin AND d.cmin::text::bigint < h.cmin::text::bigint)::int), false) AS attached,
 ARRAY(SELECT a.attname::text FROM pg_catalog.pg_attribute a WHERE a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped ORDER BY a.attname) AS columns,
 ARRAY(SELECT a.attname || ' ' || ty.typname FROM pg_catalog.pg_attribute a JOIN pg_catalog.pg_type ty ON ty.oid = a.atttypid
  WHERE a.attrelid = c.oid AND a.attnum = ANY (k.indkey::int2[]) ORDER BY a.attnum) AS keytypes
 FROM pg_catalog.pg_class c JOIN pg_catalog.pg_type y ON y.oid = c.reltype JOIN pg_catalog.pg_attribute b ON b.attrelid = c.oid AND b.attnum = -1
 LEFT JOIN pg_catalog.pg_index k ON k.indrelid = c.oid AND k.indisprimary AND (k.indisvalid OR c.relkind = 'p')
 LEFT JOIN LATERAL (SELECT xmin, cmin FROM pg_catalog.pg_inherits WHERE inhrelid = c.oid ORDER BY inhseqno DESC LIMIT 1) h ON true
 WHERE c.oid = ANY ($1)`

const momentSQL = `SELECT pg_catalog.txid_snapshot_xmin(s), pg_catalog.txid_snapshot_xmax(s), pg_catalog.pg_is_in_recovery()::int,
 CASE WHEN pg_catalog.pg_is_in_recovery() THEN pg_catalog.pg_last_wal_replay_lsn() ELSE pg_catalog.pg_current_wal_insert_lsn() END,
 pg_catalog.has_database_privilege(pg_catalog.current_database(), 'CREATE')::int FROM pg_catalog.txid_current_snapshot() s`

// Take surveys the database in one transaction. It changes nothing, and waits for no lock on a table.
func Take(ctx context.Context, s *settings.Settings, conn *pgx.Conn) (*Survey, error) {
	v := &Survey{s: s, byID: map[uint32]*Table{}, relations: map[uint32]*relation{}}
	err := pgx.BeginTxFunc(ctx, conn, pgx.TxOptions{IsoLevel: pgx.RepeatableRead, AccessMode: pgx.ReadOnly}, func(pgx.Tx) error {
		sql := momentSQL
		if v.major = postgres.Major(conn.PgConn()); v.major >= 11 {
			sql += "; SET LOCAL jit = off" // compiling the queries would take longer than running them
		}
		rows, err := postgres.RowsOf(ctx, conn.PgConn(), sql)
		if err != nil {
			return err
		}
		v.Oldest, v.Next, v.Standby = rows[0].Number(0), rows[0].Number(1), rows[0].Number(2) == 1
		v.mayCreate = rows[0].Number(4) == 1
		if err := v.LSN.Scan(rows[0].Text(3)); err != nil {
			return err
		}
		return v.read(ctx, conn)
	})
	return v, postgres.Wrap("survey tables and publications", err)
}

func (v *Survey) read(ctx context.Context, conn *pgx.Conn) (err error) {
	if v.catalog, err = server.ReadCatalog(ctx, v.s, conn.PgConn()); err != nil {
		return err
	}
	if v.main, err = readPublication(ctx, conn, v.s.Publication.Name); err != nil {
		return err
	}
	if v.inserts, err = readPublication(ctx, conn, v.s.Publication.Inserts); err != nil {
		return err
	}
	if err := v.readDetails(ctx, conn); err != nil {
		return err
	}
	for _, c := range v.catalog.All {
		r := v.relations[c.ID]
		if r == nil || v.catalog.Owner(c) != c {
			continue
		}
		t := &Table{relation: r}
		t.keyShape, t.valueShape = v.s.TableShape(c.Name, r.Columns, r.KeyTypes)
		if c.Kind == 'r' {
			t.holders = []*relation{r}
		}
		for _, id := range c.Members {
			t.holders = append(t.holders, v.relations[id])
		}
		v.Tables, v.byID[c.ID] = append(v.Tables, t), t
	}
	return nil
}

// readDetails fills relations.
func (v *Survey) readDetails(ctx context.Context, conn *pgx.Conn) error {
	ids := []uint32{}
	everything := v.main == nil && v.s.Publication.Autocreate == "all_tables"
	for _, c := range v.catalog.All {
		if everything || v.catalog.Owner(c) != nil || len(v.paths(v.main, c)) > 0 {
			ids, v.relations[c.ID] = append(ids, c.ID), &relation{CapturedTable: c}
		}
	}
	generated := "false"
	if v.major >= server.GeneratedSince {
		generated = "EXISTS (SELECT FROM pg_catalog.pg_attribute a WHERE a.attrelid = c.oid AND a.attgenerated <> '' AND NOT a.attisdropped)"
	}
	found, err := postgres.Many[details](ctx, conn, fmt.Sprintf(detailsSQL, generated), ids)
	if err != nil {
		return err
	}
	identities, err := server.GeneratedIdentities(ctx, conn, v.becomeFull())
	for _, d := range found {
		d.Stored, d.Virtual = identities[d.OID].Stored, identities[d.OID].Virtual
		v.relations[d.OID].details = d
	}
	return err
}

// becomeFull returns the tables that replica.identity.autoset.values sets to FULL.
func (v *Survey) becomeFull() []uint32 {
	full := []uint32{}
	for _, c := range v.catalog.All {
		if rule := v.identityRule(c); rule != nil && rule.Identity == "FULL" {
			full = append(full, c.ID)
		}
	}
	return full
}

// identityRule returns the rule of replica.identity.autoset.values for a captured table or, through its name, for a
// member; nil if there is none or several.
func (v *Survey) identityRule(c *server.CapturedTable) *settings.IdentityRule {
	owner := v.catalog.Owner(c)
	if owner == nil || c.Unlogged || c.Kind == 'f' {
		return nil
	}
	rule, _ := v.s.Publication.Identity(c.Name.Schema, c.Name.Table) // the checks of the start report an error
	if rule == nil && !c.Selected {
		if rule, _ = v.s.Publication.Identity(owner.Name.Schema, owner.Name.Table); rule != nil && rule.Identity == "INDEX" {
			return nil
		}
	}
	return rule
}

// Captured returns the tables that have a topic, sorted by name.
func (v *Survey) Captured() []server.CapturedTable { return v.catalog.Captured() }

// Facts are what a survey knows about a table. Owned, Immediate and Stored are false unless it is captured or published.
type Facts struct {
	*server.CapturedTable
	// Root is the topmost table that it is a partition of; nil for none.
	Root *server.CapturedTable
	// Owned reports that the user counts as its owner.
	Owned bool
	// Immediate reports a primary key that is not deferrable, and so can be the replica identity. Stored reports stored
	// generated columns in the replica identity, from version 18 on.
	Immediate, Stored bool
}

// Facts returns those of all tables that filters could select, sorted by name.
func (v *Survey) Facts() (out []Facts) {
	for _, c := range v.catalog.All {
		f := Facts{CapturedTable: c}
		if above := v.catalog.Ancestors(c); c.Leaf && len(above) > 0 {
			f.Root = above[len(above)-1]
		}
		if r := v.relations[c.ID]; r != nil {
			f.Owned, f.Immediate, f.Stored = r.Owned, r.Immediate, r.Stored
		}
		out = append(out, f)
	}
	return out
}

// ViaRoot reports whether changes of partitions are published as those of their root.
func (v *Survey) ViaRoot() bool { return v.catalog.ViaRoot }

// Table returns a captured table, nil if there is none with this OID.
func (v *Survey) Table(id uint32) *Table { return v.byID[id] }

// Owner returns the captured table whose topic gets the rows of a table, nil for none.
func (v *Survey) Owner(id uint32) *Table {
	if c := v.catalog.ByID[id]; c != nil && v.catalog.Owner(c) != nil {
		return v.byID[v.catalog.Owner(c).ID]
	}
	return nil
}

// Named returns a captured table, nil if there is none with this name.
func (v *Survey) Named(name string) *Table {
	if i := slices.IndexFunc(v.Tables, func(t *Table) bool { return t.Name.String() == name }); i >= 0 {
		return v.Tables[i]
	}
	return nil
}

// ByName returns the captured tables by name.
func (v *Survey) ByName() map[string]*Table {
	out := make(map[string]*Table, len(v.Tables))
	for _, t := range v.Tables {
		out[t.Name.String()] = t
	}
	return out
}

// SchemaOf returns the name of the schema of a table, "" if the survey does not have it.
func (v *Survey) SchemaOf(id uint32) string {
	if c := v.catalog.ByID[id]; c != nil {
		return c.Name.Schema
	}
	return ""
}

// Sees reports whether a transaction had certainly ended when the survey was taken.
func (m Moment) Sees(xid uint32) bool { return int32(xid-uint32(m.Oldest)) < 0 }

// publishable reports whether the server writes the changes of a table to the WAL.
func (r *relation) publishable() bool { return !r.Unlogged && r.Kind != 'f' }

// updatable reports whether the server accepts UPDATE and DELETE while it publishes them.
func (r *relation) updatable() bool { return r.Identified && !r.Virtual }

// Keyed reports whether a table can be read in chunks by its primary key.
func (t *Table) Keyed() bool { return t.Primary }
