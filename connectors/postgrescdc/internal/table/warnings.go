// SPDX-License-Identifier: Apache-2.0

package table

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/connectors/postgrescdc/types"
	"github.com/connectd/connectd/internal/postgres"
)

// Reasons why the primary key of a table cannot be the record key.
const (
	GeneratedKeyReason = "generated columns are not replicated, so different rows would have the same key; name other columns in message.key.columns"
	unlistedKeyReason  = "different rows would have the same key; add it to the publication, connectd doctor prints the SQL. Earlier changes still lack it: to read them, name other columns in message.key.columns"
)

// Kinds of warnings about keys, values and schemas.
const (
	WarnColumn      = "column_not_representable"
	WarnValue       = "value_not_representable"
	WarnNestedArray = "array_elements_lost"
	WarnLeftOut     = "change_skipped"
	WarnKeyUnsent   = "key_not_in_replica_identity"
	WarnNoKey       = "table_without_key"
	WarnKeyNull     = "key_allows_null"
	warnKeyInexact  = "key_loses_precision"
	WarnNull        = "null_replaced_by_default"
	WarnPartitions  = "partition_replica_identity"
	warnDeferrable  = "key_deferrable"
	WarnKeyChanged  = "key_changed"
)

// Warning is a problem with the records of a table. The task reports it as a warning, doctor as a finding.
type Warning struct {
	Kind    string
	Columns []string // affected columns, as schema.table.column
	What    string   // is followed by the columns
	Why     string
	SQL     string // fixes the problem; "" if SQL cannot
}

func (c *Warning) message() string {
	text := c.What + server.Listed(c.Columns) + ": " + c.Why
	if c.SQL != "" {
		text += ": " + strings.ReplaceAll(server.ShortSQL(c.SQL), "\n", " ")
	}
	return text
}

// Warnings returns the problems of a plan. They follow from names, types and settings, not from rows.
func (p *Planner) Warnings(t *Plan) []Warning {
	column := func(i int) string { return t.Name + "." + t.Described[i].Name }
	table := "ALTER TABLE " + t.Relation.Name.SQL()
	lost := Warning{Kind: WarnColumn, What: "columns are left out of records: ",
		Why: "their types have no schema; set include.unknown.datatypes=true to write their text as bytes, or add them to column.exclude.list"}
	unsent := Warning{Kind: WarnKeyUnsent, What: "key columns are not part of the replica identity: ",
		Why: "the old row of a DELETE lacks them, so the first DELETE stops the task, and an UPDATE that changes them does not delete the record with the old key; run", SQL: t.identityFix()}
	null := Warning{Kind: WarnKeyNull, What: "key columns allow NULL: ",
		Why: "a unique index allows several rows with NULL, and these share one key; name other columns in message.key.columns, add a primary key, or run"}
	inexact := Warning{Kind: warnKeyInexact, What: "key columns lose precision: "}
	replaced := Warning{Kind: WarnNull, What: "columns allow NULL and have a default: ",
		Why: "NULL is written as the default; to keep it, set " + strings.Join(p.s.Format.NullSettings, " and ") + " in the connector configuration if it has value.converter, else in the worker configuration"}
	for i := range t.Columns {
		c := &t.Columns[i]
		name := t.Relation.Name
		switch {
		case c.Plan.Dropped && p.s.Filter.Column(name.Schema, name.Table, t.Described[i].Name):
			lost.Columns = append(lost.Columns, fmt.Sprintf("%s (%s)", column(i), p.TypeName(t.Described[i].Type)))
		case c.Field >= 0 && c.Plan.Schema.Optional() && len(p.s.Format.NullSettings) > 0:
			if _, ok := c.Plan.Schema.Default(); ok {
				replaced.Columns = append(replaced.Columns, column(i))
			}
		}
		if c.Key < 0 {
			continue
		}
		if !t.Relation.Columns[i].Identity && t.Relation.identified() && !(p.s.Filter.Skips('d') && p.s.Filter.Skips('u')) {
			unsent.Columns = append(unsent.Columns, column(i))
		}
		if t.CustomKey { // rows may share a key on purpose
			continue
		}
		if !t.Described[i].NotNull {
			null.Columns = append(null.Columns, column(i))
			null.SQL = strings.TrimSpace(null.SQL + " " + table + " ALTER " + postgres.QuoteIdent(t.Described[i].Name) + " SET NOT NULL;")
		}
		if c.Plan.Inexact != "" {
			inexact.Columns, inexact.Why = append(inexact.Columns, column(i)), "different rows can have the same key; set "+c.Plan.Inexact
		}
	}
	all := append(t.warnings(), lost, unsent, null, inexact, replaced)
	return slices.DeleteFunc(all, func(c Warning) bool { return len(c.Columns) == 0 })
}

// warnings returns the warnings that do not depend on settings of columns. Those without columns do not
// apply.
func (t *Plan) warnings() []Warning {
	keyless := Warning{Kind: WarnNoKey, What: "tables have no key: ",
		Why: "their records are spread over all partitions without any ordering, and log compaction cannot work; add a primary key, or name columns in message.key.columns"}
	if len(t.Key) == 0 {
		keyless.Columns = []string{t.Name}
		switch id := slices.IndexFunc(t.Described, func(c types.Column) bool { return c.Name == "id" }); {
		case id >= 0 && !t.Described[id].NotNull:
			keyless.Why += ". A primary key makes id required, which a schema registry refuses unless the compatibility of the topic's subject is FORWARD or NONE"
		case id >= 0:
			keyless.SQL = "ALTER TABLE " + t.Relation.Name.SQL() + " ADD PRIMARY KEY (id);"
		}
	}
	deferred := Warning{Kind: warnDeferrable, What: "tables have a deferrable key: ",
		Why: "within a transaction two rows can have the same key, as in UPDATE … SET id = id + 1. The delete of one then follows the record of the other, " +
			"and sinks and log compaction lose that row. Recreate the constraint as NOT DEFERRABLE, or name columns that never change in message.key.columns"}
	if t.deferredKey {
		deferred.Columns = []string{t.Name}
	}
	return []Warning{keyless, deferred, {
		Kind: WarnPartitions, Columns: t.Partitions, What: "partitions have another replica identity than " + t.Name + ": ",
		Why: "ALTER TABLE … REPLICA IDENTITY on a partitioned table does not change its partitions, whose old rows lack columns; run", SQL: t.partitionFix(),
	}}
}

// partitionFix returns the SQL that gives partitions the replica identity of their table.
func (t *Plan) partitionFix() string {
	identity := "FULL"
	if t.Relation.Identity == 'd' {
		identity = "DEFAULT"
	}
	var sql []string
	for _, name := range t.Partitions {
		sql = append(sql, "ALTER TABLE "+name+" REPLICA IDENTITY "+identity+";")
	}
	return strings.Join(sql, "\n")
}

// identityFix returns the SQL after which old rows have the key columns.
func (t *Plan) identityFix() string {
	if len(t.Partitions) > 0 {
		return t.partitionFix()
	}
	identity := "DEFAULT"
	if t.deferrable || slices.ContainsFunc(t.Key, func(i int) bool { return !slices.Contains(t.ChunkKey, i) }) {
		if identity = "FULL"; t.generated { // from version 18 on, updates could fail in the application
			return "connectd doctor FILE, which prints the statement for a table with generated columns."
		}
	}
	return "ALTER TABLE " + t.Relation.Name.SQL() + " REPLICA IDENTITY " + identity + ";"
}

// Warn reports the warnings of a plan and clears those that applied only to the previous plan.
func (rs *Relations) Warn(t *Plan) {
	if !t.Captured || t.SignalTable {
		return
	}
	now := map[string]string{}
	for _, c := range rs.Planner.Warnings(t) {
		now[c.Kind] = c.message()
	}
	if t.Relation.Identity == 'i' && !slices.ContainsFunc(t.Relation.Columns, func(c RelationColumn) bool { return c.Identity }) {
		// The relation of a snapshot lacks the columns of the index.
		if delete(now, WarnKeyUnsent); rs.warned[t.Name][WarnKeyUnsent] != "" {
			now[WarnKeyUnsent] = rs.warned[t.Name][WarnKeyUnsent]
		}
	}
	for kind, was := range rs.warned[t.Name] {
		if now[kind] != was && kind != WarnNull {
			rs.Warnings.Clear(kind, t.Name)
		}
	}
	for _, kind := range slices.Sorted(maps.Keys(now)) {
		switch {
		case now[kind] == rs.warned[t.Name][kind]:
		case kind == WarnNull: // one warning for all tables, since it is one setting
			rs.Warnings.Add(kind, "value.converter", now[kind], 1)
		default:
			rs.Warnings.Add(kind, t.Name, now[kind], 1)
		}
	}
	if rs.warned == nil {
		rs.warned = map[string]map[string]string{}
	}
	rs.warned[t.Name] = now
}

// warnKeyChanged warns that rows have a different key than in earlier records: log compaction and
// consumers that keep the latest record of each key keep the old ones forever. With Avro even a new
// enum label changes the key, since keys contain the ID of their schema.
func (rs *Relations) warnKeyChanged(old, now *Plan) (changed bool) {
	if old == nil || old.KeySchema == nil || now.SignalTable || now.KeySchema != nil && old.KeySchema.Equal(now.KeySchema) {
		return false
	}
	was, is := rs.Planner.keyText(old), rs.Planner.keyText(now)
	what := "changed with the table from " + was + " to " + is
	if was == is {
		what = "has a new schema since the table was altered, and Avro keys include their schema"
	}
	rs.Warnings.Add(WarnKeyChanged, now.Name, "the key of the records of "+now.Name+" "+what+
		": records with the old key remain in the topic. To get rid of them, take a new snapshot into a new topic", 1)
	return was != is
}

// keyText lists the key columns with their types.
func (p *Planner) keyText(t *Plan) string {
	if len(t.Key) == 0 {
		return "none"
	}
	names := t.keyNames()
	for i, k := range t.Key {
		names[i] += " " + p.TypeName(t.Described[k].Type)
	}
	return "(" + strings.Join(names, ", ") + ")"
}

// keyNames returns the names of the key columns, in the order of the key.
func (t *Plan) keyNames() []string {
	names := make([]string, len(t.Key))
	for i, k := range t.Key {
		names[i] = t.Described[k].Name
	}
	return names
}
