// SPDX-License-Identifier: Apache-2.0

package preflight

import (
	"slices"
	"strings"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/connectors/postgrescdc/pattern"
	"github.com/connectd/connectd/internal/postgres"
)

// identity returns the replica identity of a table, after the connector has applied
// replica.identity.autoset.values, and its columns; for FULL these are all columns.
func (t *tableFacts) identity() (kind string, columns []string) {
	switch {
	case t.wanted.Identity == "FULL" || t.wanted.Identity == "" && t.Identity == 'f':
		return "FULL", t.columnNames()
	case t.wanted.Identity == "DEFAULT" || t.wanted.Identity == "" && t.Identity == 'd':
		if !t.Immediate {
			return "DEFAULT", nil
		}
		return "DEFAULT", t.PrimaryKey
	case t.wanted.Identity == "INDEX" || t.wanted.Identity == "" && t.Identity == 'i':
		return "INDEX", t.IdentityIndex
	}
	return "NOTHING", nil
}

// publishesChanges reports whether updates or deletes are published, which need a replica identity.
func (p *inspection) publishesChanges() bool {
	if p.publication != nil {
		return p.publication.Ops&server.Changes != 0
	}
	return !p.s.Filter.Skips('u') || !p.s.Filter.Skips('d')
}

// checkIdentities finds tables whose updates and deletes fail in the application
// because of a column list or a row filter, and tables whose old rows lack columns that the settings need.
func (p *inspection) checkIdentities() {
	if !p.publishesChanges() {
		return
	}
	for _, t := range p.tables {
		p.checkColumnList(t)
		p.checkRowFilter(t)
	}
	p.checkFull()
}

// checkColumnList finds column lists that do not cover the replica identity.
func (p *inspection) checkColumnList(t *tableFacts) {
	if t.ColumnList == nil || !t.Selected {
		return
	}
	kind, columns := t.identity()
	lacks := slices.DeleteFunc(slices.Clone(columns), func(c string) bool { return slices.Contains(t.ColumnList, c) })
	if kind != "FULL" && len(lacks) == 0 {
		return
	}
	what := "the column list of " + t.Name.String() + " in the publication " + p.s.Publication.Name
	why := "every UPDATE and DELETE of the table fails in the application: column list used by the publication does not cover the replica identity"
	publication := "ALTER PUBLICATION " + postgres.QuoteIdent(p.s.Publication.Name)
	if kind != "FULL" {
		p.warn(what+" lacks columns of the replica identity: "+server.Listed(lacks), why, p.publishSQL(t, lacks))
		return
	}
	covered := t.Immediate && !slices.ContainsFunc(t.PrimaryKey, func(c string) bool { return !slices.Contains(t.ColumnList, c) })
	if covered && t.wanted.Identity == "" {
		p.warn(what+" conflicts with REPLICA IDENTITY FULL", why, "ALTER TABLE "+t.Name.SQL()+" REPLICA IDENTITY DEFAULT;")
		return
	}
	p.warn(what+" conflicts with REPLICA IDENTITY FULL", why, publication+" DROP TABLE "+t.Name.SQL()+";\n"+publication+" ADD TABLE "+t.Name.SQL()+";")
}

// publishSQL returns the SQL that adds columns to the column list of a table.
func (p *inspection) publishSQL(t *tableFacts, columns []string) string {
	list := append(slices.Clone(t.ColumnList), columns...)
	for i := range list {
		list[i] = postgres.QuoteIdent(list[i])
	}
	publication := "ALTER PUBLICATION " + postgres.QuoteIdent(p.s.Publication.Name)
	return publication + " DROP TABLE " + t.Name.SQL() + ";\n" + publication + " ADD TABLE " + t.Name.SQL() + " (" + strings.Join(list, ", ") + ");"
}

// checkRowFilter finds row filters that use columns outside of the replica identity.
func (p *inspection) checkRowFilter(t *tableFacts) {
	kind, columns := t.identity()
	if kind == "FULL" || !t.Selected {
		return
	}
	lacks := slices.DeleteFunc(slices.Clone(t.FilterColumns), func(c string) bool { return slices.Contains(columns, c) })
	if len(lacks) == 0 {
		return
	}
	p.warn("the row filter of "+t.Name.String()+" in the publication "+p.s.Publication.Name+" needs columns that are not part of the replica identity: "+server.Listed(lacks),
		"every UPDATE and DELETE of the table fails in the application: column used in the publication WHERE expression is not part of the replica identity",
		p.fullIdentitySQL(t))
}

// checkFull finds tables where a setting needs the complete old row.
func (p *inspection) checkFull() {
	var unchanged, keys, large []*tableFacts
	p.captured(func(t *tableFacts) {
		kind, columns := t.identity()
		if kind == "FULL" || t.Kind != 'r' || len(columns) == 0 {
			return
		}
		if p.s.Format.SkipUnchangedUpdate {
			unchanged = append(unchanged, t)
		}
		chosen := p.s.Filter.KeyColumns(t.Name.Schema, t.Name.Table, t.columnNames())
		if slices.ContainsFunc(chosen, func(c string) bool { return !slices.Contains(columns, c) }) {
			keys = append(keys, t)
		}
		if t.Toasted && p.s.Reselect == nil {
			large = append(large, t)
		}
	})
	p.warnWithoutFull(unchanged, "skip.messages.without.change has no effect on ", "unchanged updates can only be detected with the complete old row")
	p.warnWithoutFull(keys, "message.key.columns names columns that are not part of the replica identity of ", "deletes, and updates that change the key, lack the old values of these columns")
	p.warnWithoutFull(large, "tables have TOASTed values: ", "an update that leaves such a value unchanged has unavailable.value.placeholder instead, because the WAL lacks the value. REPLICA IDENTITY FULL adds it, at the cost of more WAL")
}

// warnWithoutFull warns about tables that need REPLICA IDENTITY FULL.
func (p *inspection) warnWithoutFull(tables []*tableFacts, what, why string) {
	if len(tables) == 0 {
		return
	}
	names, fixes := make([]string, len(tables)), make([]string, len(tables))
	for i, t := range tables {
		names[i], fixes[i] = t.Name.String(), p.fullIdentitySQL(t)
	}
	p.warn(what+server.Listed(names), why, strings.Join(fixes, "\n"))
}

// checkKeySetting finds rules of message.key.columns that match no column.
func (p *inspection) checkKeySetting() {
	for _, rule := range p.s.Filter.Keys {
		found := false
		p.captured(func(t *tableFacts) {
			found = found || slices.ContainsFunc(t.columnNames(), func(c string) bool { return rule.MatchString(t.Name.String() + "." + c) })
		})
		if !found {
			p.warn("message.key.columns names a column that no captured table has: "+pattern.Written(rule), "the rule has no effect", "")
		}
	}
}
