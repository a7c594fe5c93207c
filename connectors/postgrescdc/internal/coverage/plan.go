// SPDX-License-Identifier: Apache-2.0

package coverage

import (
	"slices"
	"strings"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/internal/postgres"
)

// The server refuses UPDATE and DELETE of a table without a replica identity while a publication has these operations of
// it. Such tables are therefore in a second publication, which has only inserts and truncates.

// insertOps are the operations of the insert-only publication.
const insertOps = server.Insert | server.Truncate

// TablesPerStatement limits the tables that one statement adds to a publication. The server holds a
// lock on each until the statement ends, and its lock table has room for a few thousand.
const TablesPerStatement = 500

// mainOps returns the operations that the main publication should have. A truncate is published even if it is skipped,
// as in Debezium: it shows that a topic no longer has the rows of its table.
func (v *Survey) mainOps() server.Ops {
	ops := server.NeededOps(v.s) | server.Truncate
	if v.major < 11 {
		ops &^= server.Truncate
	}
	if v.main != nil {
		ops |= v.main.Ops
	}
	return ops
}

// wanted returns the tables that the publications should list, sorted by name: the captured tables, and their members
// unless these are published through them.
func (v *Survey) wanted() (out []*relation) {
	for _, c := range v.catalog.All {
		r, owner := v.relations[c.ID], v.catalog.Owner(c)
		if owner != nil && r.publishable() && (owner == c || c.Kind == 'r' && !(v.catalog.ViaRoot && c.Leaf)) {
			out = append(out, r)
		}
	}
	return out
}

// safe reports whether the main publication can have a table without harm. A partitioned table brings its present and
// future partitions, which inherit a primary key, but not REPLICA IDENTITY FULL.
func (v *Survey) safe(r *relation) bool {
	if v.mainOps()&server.Changes == 0 {
		return true
	}
	if r.Kind != 'p' {
		return r.updatable()
	}
	for _, id := range slices.Concat(r.Members, r.Apart) {
		if leaf := v.relations[id]; leaf != nil && leaf.publishable() && !leaf.updatable() {
			return false
		}
	}
	return r.Immediate || v.catalog.ViaRoot && (r.updatable() || len(r.Members) > 0)
}

// move puts a table into a publication and takes it out of the other, in one transaction. Either may be nil.
type move struct {
	table    *relation
	to, from *publication
}

// keeps reports whether the connector keeps the tables of the publications up to date.
func (v *Survey) keeps() bool {
	return v.s.Publication.Autocreate == "filtered" && v.main.alterable() && !v.main.AllTables
}

// withdrawals returns the moves of tables without a replica identity out of the main publication, whoever captures
// them. Entries with a column list or a row filter are the user's, and stay. So do tables whose inserts would be lost
// otherwise, if the connector has not published them itself. inserts is as for streamed.
func (v *Survey) withdrawals(inserts uint32) (out []move) {
	if v.inserts != nil && v.inserts.OID != inserts {
		return nil // the stream is about to read it
	}
	for _, c := range v.catalog.All {
		r := v.relations[c.ID]
		if !v.main.lists(c.ID) || v.main.tables[c.ID].Restricted || v.safe(r) {
			continue
		}
		m := move{table: r, from: v.main}
		if v.inserts.alterable() && r.Owned && !v.inserts.lists(c.ID) {
			m.to = v.inserts
		}
		if m.to != nil || v.inserts.lists(c.ID) || v.main.Marked() {
			out = append(out, m)
		}
	}
	return out
}

// additions returns the moves that publish what is captured.
func (v *Survey) additions() (out []move) {
	for _, r := range v.wanted() {
		covered := slices.ContainsFunc(v.paths(v.main, r.CapturedTable), func(p path) bool { return p.blanket || p.through.ID == r.ID })
		switch {
		case covered || !r.Owned:
		case v.safe(r) && v.inserts.alterable() && v.inserts.lists(r.ID):
			out = append(out, move{r, v.main, v.inserts})
		case v.safe(r):
			out = append(out, move{r, v.main, nil})
		case v.inserts.alterable() && !v.inserts.lists(r.ID):
			out = append(out, move{r, v.inserts, nil})
		}
	}
	return out
}

// removals returns the moves that take tables out of the publications because they are not captured.
func (v *Survey) removals() (out []move) {
	for _, c := range v.catalog.All {
		for _, p := range []*publication{v.main, v.inserts} {
			if p.alterable() && p.lists(c.ID) && v.catalog.Owner(c) == nil && !slices.ContainsFunc(c.Apart, v.publishedThrough(p, c)) {
				out = append(out, move{table: &relation{CapturedTable: c}, from: p})
			}
		}
	}
	return out
}

// publishedThrough returns whether a partition is captured, and in the stream only because p lists its ancestor.
func (v *Survey) publishedThrough(p *publication, ancestor *server.CapturedTable) func(id uint32) bool {
	return func(id uint32) bool {
		return ancestor.Kind == 'p' && !p.ViaRoot && v.Owner(id) != nil && !p.lists(id)
	}
}

// needsGenerated reports whether the publication must have stored generated columns so that its tables can be updated.
func (v *Survey) needsGenerated() bool {
	for _, r := range v.relations {
		if r.Stored && r.publishable() {
			return true
		}
	}
	return false
}

// options returns the options with which a publication of these operations is created. The server demands that both
// publications agree on generated columns.
func (v *Survey) options(ops server.Ops) string {
	if v.major < 11 {
		ops &^= server.Truncate
	}
	sql := "publish = " + postgres.QuoteLiteral(ops.String())
	if v.catalog.ViaRoot && v.major >= 13 {
		sql += ", publish_via_partition_root = true"
	}
	if v.needsGenerated() || v.main != nil && v.main.Generated {
		sql += ", " + server.PublishGeneratedOption
	}
	return sql
}

// item returns a table as it is written in a publication. Without ONLY, the server adds its inheritance children.
func (r *relation) item() string {
	if r.Kind == 'r' && len(r.Members)+len(r.Apart) > 0 {
		return "ONLY " + r.Name.SQL()
	}
	return r.Name.SQL()
}

// alterSQL returns the statements that add or drop tables; verb is ADD or DROP.
func alterSQL(publication, verb string, tables []*relation) []string {
	var out []string
	for some := range slices.Chunk(tables, TablesPerStatement) {
		out = append(out, "ALTER PUBLICATION "+postgres.QuoteIdent(publication)+" "+verb+" TABLE "+items(some)+";")
	}
	return out
}

func items(tables []*relation) string {
	names := make([]string, len(tables))
	for i, r := range tables {
		names[i] = r.item()
	}
	return strings.Join(names, ", ")
}

// createSQL returns the statements that create a publication of some tables.
func (v *Survey) createSQL(name string, ops server.Ops, tables []*relation) []string {
	sql, n := "CREATE PUBLICATION "+postgres.QuoteIdent(name), min(len(tables), TablesPerStatement)
	if n > 0 {
		sql += " FOR TABLE " + items(tables[:n])
	} else if v.s.Publication.Autocreate == "all_tables" {
		sql += " FOR ALL TABLES"
	}
	return append([]string{sql + " WITH (" + v.options(ops) + ");"}, alterSQL(name, "ADD", tables[n:])...)
}

// createAllSQL returns the statements with which somebody else can create the publications, one in each line.
func (v *Survey) createAllSQL() string {
	var safe, others []*relation
	if mode := v.s.Publication.Autocreate; mode == "filtered" || mode == "disabled" {
		for _, r := range v.wanted() {
			if v.safe(r) {
				safe = append(safe, r)
			} else {
				others = append(others, r)
			}
		}
	}
	sql := v.createSQL(v.s.Publication.Name, v.mainOps(), safe)
	if len(others) > 0 && v.inserts == nil {
		sql = append(sql, v.createSQL(v.s.Publication.Inserts, insertOps, others)...)
	}
	return strings.Join(sql, "\n")
}

// AsStarted changes a survey to what it will be once a task has started, or once somebody has created the missing
// publication with the SQL that it returns. Only its conditions, and what it publishes, are meaningful afterwards.
func (v *Survey) AsStarted() (createSQL string) {
	if v.main == nil {
		createSQL = v.createAllSQL()
	}
	v.assumeStart()
	return createSQL
}

func (v *Survey) assumeStart() {
	for _, r := range v.relations {
		if rule := v.identityRule(r.CapturedTable); rule != nil {
			r.Identified = rule.Identity == "FULL" || rule.Identity == "INDEX" || rule.Identity == "DEFAULT" && r.Immediate
		}
	}
	created := func(name string, ops server.Ops) *publication {
		return &publication{tables: map[uint32]entry{}, Publication: server.Publication{
			OID: 1, Name: name, Ops: ops, ViaRoot: v.catalog.ViaRoot, Owned: true, Generated: true, Comment: server.ManagedComment,
		}}
	}
	mode, missing := v.s.Publication.Autocreate, v.main == nil
	if missing {
		v.main = created(v.s.Publication.Name, 0)
		v.main.AllTables = mode == "all_tables"
		for _, r := range v.relations {
			r.Owned = true
		}
	}
	if missing || mode != "disabled" && v.main.alterable() {
		v.main.Ops = v.mainOps()
	}
	if !v.keeps() && !(missing && mode == "disabled") {
		return
	}
	if v.inserts == nil && (v.mayCreate || missing) {
		v.inserts = created(v.s.Publication.Inserts, insertOps)
	}
	for _, m := range slices.Concat(v.withdrawals(v.Inserts()), v.additions()) {
		if m.from != nil {
			delete(m.from.tables, m.table.ID)
		}
		if m.to != nil {
			m.to.tables[m.table.ID] = entry{Object: m.table.ID}
		}
	}
}
