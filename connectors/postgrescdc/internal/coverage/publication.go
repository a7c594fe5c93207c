// SPDX-License-Identifier: Apache-2.0

package coverage

import (
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/internal/postgres"
)

// publication is a publication with its contents.
type publication struct {
	server.Publication
	// tables and schemas have its entries by the OID of the table or schema.
	tables, schemas map[uint32]entry
}

// entry is a row of pg_publication_rel or pg_publication_namespace. Removing and adding a table gives it another OID.
type entry struct {
	OID, Object uint32
	Schema      bool
	// Except marks a table of FOR ALL TABLES EXCEPT, from version 19 on.
	Except bool
	// Restricted marks a table with a column list or a row filter.
	Restricted bool
}

const (
	entriesSQL = `SELECT r.oid, r.prrelid AS object, false AS schema, coalesce((j ->> 'prexcept')::bool, false) AS "except",
 coalesce(j ->> 'prattrs', j ->> 'prqual') IS NOT NULL AS restricted FROM pg_catalog.pg_publication_rel r, pg_catalog.to_jsonb(r) j WHERE r.prpubid = %[1]d`
	schemaEntriesSQL = ` UNION ALL SELECT oid, pnnspid, true, false, false FROM pg_catalog.pg_publication_namespace WHERE pnpubid = %[1]d`
)

// readPublication returns nil if the publication does not exist. It does not use the view pg_publication_tables, which
// locks every table.
func readPublication(ctx context.Context, conn *pgx.Conn, name string) (*publication, error) {
	found, err := server.FindPublication(ctx, conn, name)
	if found == nil {
		return nil, err
	}
	sql := entriesSQL
	if postgres.Major(conn.PgConn()) >= 15 {
		sql += schemaEntriesSQL
	}
	entries, err := postgres.Many[entry](ctx, conn, fmt.Sprintf(sql, found.OID))
	p := &publication{Publication: *found, tables: map[uint32]entry{}, schemas: map[uint32]entry{}}
	for _, e := range entries {
		if e.Schema {
			p.schemas[e.Object] = e
		} else {
			p.tables[e.Object] = e
		}
	}
	return p, postgres.Wrap("look up tables of publication "+name, err)
}

// lists reports whether a publication, which may be nil, has a table by name.
func (p *publication) lists(id uint32) bool {
	if p == nil {
		return false
	}
	e, ok := p.tables[id]
	return ok && !e.Except
}

// alterable reports whether the connector may alter a publication, which may be nil.
func (p *publication) alterable() bool { return p != nil && p.Managed() && p.Owned }

// path is a reason why a publication has the changes of a table.
type path struct {
	// id is the OID of the entry, or that of a publication of all tables.
	id uint32
	// through is the table that the entry is for: the table itself, or one that it is a partition of.
	through *server.CapturedTable
	// blanket is set unless the entry names through.
	blanket bool
	ops     server.Ops
}

// paths returns the reasons why a publication, which may be nil, has a table; those through the topmost table last.
func (v *Survey) paths(p *publication, c *server.CapturedTable) (out []path) {
	if p == nil || c.Unlogged || c.Kind == 'f' {
		return nil
	}
	chain := []*server.CapturedTable{c}
	if c.Leaf {
		chain = append(chain, v.catalog.Ancestors(c)...)
	}
	for _, t := range chain {
		if e, ok := p.tables[t.ID]; e.Except {
			return nil
		} else if ok {
			out = append(out, path{e.OID, t, false, p.Ops})
		}
		if e, ok := p.schemas[t.Namespace]; ok {
			out = append(out, path{e.OID, t, true, p.Ops})
		}
		if p.AllTables {
			out = append(out, path{p.OID, t, true, p.Ops})
		}
	}
	return out
}

// needs returns the operations that the topic of a table needs.
func (v *Survey) needs(t *Table) server.Ops {
	if v.s.Filter.Signals(t.Name.Schema, t.Name.Table) {
		return server.Insert
	}
	return server.NeededOps(v.s)
}

// streamed returns the needed operations of r that arrive in the topic of t, and why. inserts is the OID of the
// insert-only publication that the stream reads, 0 for none.
func (v *Survey) streamed(t *Table, r *relation, inserts uint32) (ops server.Ops, paths []path) {
	for _, p := range []*publication{v.main, v.inserts} {
		found := v.paths(p, r.CapturedTable)
		if len(found) == 0 || p == v.inserts && p.OID != inserts {
			continue
		}
		as := r.CapturedTable
		if p.ViaRoot {
			as = found[len(found)-1].through
		}
		if as.ID == t.ID || !as.Selected && v.catalog.Owner(as) == t.CapturedTable {
			ops, paths = ops|p.Ops, append(paths, found...)
		}
	}
	return ops & v.needs(t), paths
}

// Streams reports whether any changes of a table, or of one of its members if that is not 0, are streamed.
func (v *Survey) Streams(t *Table, member, inserts uint32) bool {
	return slices.ContainsFunc(t.holders, func(r *relation) bool {
		ops, _ := v.streamed(t, r, inserts)
		return (member == 0 || r.ID == member) && (ops != 0 || v.needs(t) == 0)
	})
}

// Inserts returns the OID of the insert-only publication, 0 if there is none.
func (v *Survey) Inserts() uint32 {
	if v.inserts == nil {
		return 0
	}
	return v.inserts.OID
}

// Publishes returns the operations of a table that the main publication has.
func (v *Survey) Publishes(id uint32) server.Ops {
	if c := v.catalog.ByID[id]; c == nil || len(v.paths(v.main, c)) == 0 {
		return 0
	}
	return v.main.Ops
}

// breaks reports whether the main publication makes the server refuse UPDATE or DELETE of a table.
func (v *Survey) breaks(r *relation) bool {
	return r.Kind == 'r' && !r.updatable() && v.Publishes(r.ID)&server.Changes != 0
}

// NeedsNewSession reports whether a replication session may go on leaving out rows that have become part of a table.
// Before version 15, it remembers that a table is not published even after that is attached to a published one.
func (v *Survey) NeedsNewSession(t *Table) bool {
	return v.major < 15 && (t.Kind == 'p' || t.Leaf) && v.s.Streams()
}
