// SPDX-License-Identifier: Apache-2.0

package settings

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/pattern"
	"github.com/connectd/connectd/internal/java/javaregex"
	"github.com/connectd/connectd/internal/postgres"
)

// Filter selects what is captured. It is immutable and safe for concurrent use. Its methods match
// regular expressions: call them once per table, not per row.
type Filter struct {
	SchemaIn, schemaOut   pattern.List
	TableIn, tableOut     pattern.List
	columnIn, ColumnOut   pattern.List
	messageIn, messageOut pattern.List
	snapshotIn            pattern.List
	matcher               *javaregex.Matcher
	signalTable           string
	selection             string
	skipsByChoice         bool
	skipped               [256]bool
	Keys                  []*pattern.Pattern // match schema.table.column, in the order of the key
}

// newFilter reads the include and exclude lists. Parse reports lists that exclude each other.
func newFilter(m *javaregex.Matcher, c connect.Config) (*Filter, connect.ConfigErrors) {
	f := &Filter{matcher: m, signalTable: strings.ToLower(listText(c, "signal.data.collection"))}
	for _, key := range []string{"schema.include.list", "schema.exclude.list", "table.include.list", "table.exclude.list"} {
		f.selection += listText(c, key) + "\n"
	}
	var errs connect.ConfigErrors
	for _, l := range []struct {
		key string
		to  *pattern.List
	}{
		{"schema.include.list", &f.SchemaIn}, {"schema.exclude.list", &f.schemaOut},
		{"table.include.list", &f.TableIn}, {"table.exclude.list", &f.tableOut},
		{"column.include.list", &f.columnIn}, {"column.exclude.list", &f.ColumnOut},
		{"message.prefix.include.list", &f.messageIn}, {"message.prefix.exclude.list", &f.messageOut},
		{"snapshot.include.collection.list", &f.snapshotIn},
	} {
		patterns, err := pattern.ParseList(m, listText(c, l.key))
		if err != nil {
			errs = append(errs, *Invalid(l.key, listText(c, l.key), err.Error(), ""))
		}
		*l.to = patterns
	}
	errs = append(errs, f.parseSkipped(c)...)
	if err := f.parseKeys(c.String("message.key.columns")); err != nil {
		errs = append(errs, *Invalid("message.key.columns", c.String("message.key.columns"), err.Error(), "write schema.table:column,column;schema.other:column"))
	}
	return f, errs
}

// listText returns a list as configured: the generic decoding of lists does not support escaped
// commas.
func listText(c connect.Config, key string) string { return strings.TrimSpace(c.Raw()[key]) }

func (f *Filter) parseSkipped(c connect.Config) connect.ConfigErrors {
	const key = "skipped.operations"
	list := c.List(key)
	_, f.skipsByChoice = c.Raw()[key]
	for _, op := range list {
		op = strings.ToLower(op)
		switch {
		case op == "none" && len(list) == 1:
		case op == "none":
			return connect.ConfigErrors{*Invalid(key, strings.Join(list, ","), "none cannot be combined with other operations", "")}
		case slices.Contains([]string{"c", "u", "d", "t"}, op):
			f.skipped[op[0]] = true
		default:
			return connect.ConfigErrors{*Invalid(key, strings.Join(list, ","), "each element must be one of c, u, d, t, none", "c is insert, u update, d delete, t truncate")}
		}
	}
	return nil
}

// parseKeys reads table:column,column;table:column, where both are regular expressions.
func (f *Filter) parseKeys(list string) error {
	for _, part := range strings.Split(list, ";") {
		if part = strings.TrimSpace(part); part == "" {
			continue
		}
		table, columns, ok := strings.Cut(part, ":")
		if !ok || table == "" || columns == "" || strings.Contains(columns, ":") {
			return fmt.Errorf("'%s' is not of the form table:column,column", part)
		}
		for _, column := range strings.Split(columns, ",") {
			column = strings.TrimSpace(column)
			if column == "" {
				return fmt.Errorf("'%s' has an empty column name", part)
			}
			re, err := pattern.Compile(f.matcher, table+"."+column)
			if err != nil {
				return err
			}
			f.Keys = append(f.Keys, re)
		}
	}
	return nil
}

// Err returns the first error of a match of any expression in the settings, such as that it took too long. Since then, none of
// them has matched anything. So whoever lists tables, plans one, or returns records or findings checks this afterwards.
func (f *Filter) Err() error {
	if err := f.matcher.Err(); err != nil {
		return fmt.Errorf("select tables, columns and messages: %w", err)
	}
	return nil
}

// Table reports whether a table is captured. System schemas never are, the signaling table always
// is.
func (f *Filter) Table(schema, table string) bool {
	if systemSchema(schema) || strings.EqualFold(table, "spatial_ref_sys") {
		return false
	}
	name := schema + "." + table
	if f.Signals(schema, table) {
		return true
	}
	return allowed(f.SchemaIn, f.schemaOut, schema) && allowed(f.TableIn, f.tableOut, name) && !f.leavesAlone(schema, table)
}

// Selection returns a text that is the same for filters with the same lists of schemas and tables.
func (f *Filter) Selection() string { return f.selection }

// Signals reports whether the table is the signaling table.
func (f *Filter) Signals(schema, table string) bool {
	return f.signalTable != "" && strings.EqualFold(f.signalTable, schema+"."+table)
}

// Column reports whether a column is included in the value. Key columns are always part of the key.
func (f *Filter) Column(schema, table, column string) bool {
	return allowed(f.columnIn, f.ColumnOut, schema+"."+table+"."+column)
}

// Message reports whether logical messages with this prefix are captured.
func (f *Filter) Message(prefix string) bool {
	return allowed(f.messageIn, f.messageOut, prefix)
}

// Skips reports whether changes with this operation (c, u, d or t) are dropped. Snapshot rows and
// logical messages are never dropped.
func (f *Filter) Skips(op byte) bool { return f.skipped[op] }

// SkipsByChoice is Skips, but false if skipped.operations has its default.
func (f *Filter) SkipsByChoice(op byte) bool { return f.skipsByChoice && f.skipped[op] }

// Snapshot reports whether snapshots include the table.
func (f *Filter) Snapshot(schema, table string) bool {
	return f.Table(schema, table) && (len(f.snapshotIn) == 0 || f.snapshotIn.Match(schema+"."+table))
}

// KeyColumns returns the record key according to message.key.columns, or nil if the primary key
// applies. columns are the column names in table order. The result has the order of the setting,
// without duplicates.
func (f *Filter) KeyColumns(schema, table string, columns []string) []string {
	var out []string
	for _, re := range f.Keys {
		for _, c := range columns {
			if re.MatchString(schema+"."+table+"."+c) && !slices.Contains(out, c) {
				out = append(out, c)
			}
		}
	}
	return out
}

// allowed applies a pair of lists, of which at most one is set.
func allowed(include, exclude pattern.List, name string) bool {
	if len(include) > 0 {
		return include.Match(name)
	}
	return !exclude.Match(name)
}

// systemSchema reports whether a schema belongs to PostgreSQL.
func systemSchema(schema string) bool {
	switch schema {
	case "pg_catalog", "information_schema", "pg_toast":
		return true
	}
	return strings.HasPrefix(schema, "pg_temp_") || strings.HasPrefix(schema, "pg_toast_temp_")
}

// Statement returns the SELECT statement that the settings define for a table.
func (s *Settings) Statement(schema, table string) (string, bool) {
	q, ok := s.Snapshot.Statements[strings.ToLower(schema+"."+table)]
	return q, ok
}

// IdentityRule sets the replica identity of the tables that match.
type IdentityRule struct {
	table    *pattern.Pattern
	Identity string // DEFAULT, FULL, NOTHING, INDEX
	Index    string // only for INDEX
}

var identityForm = regexp.MustCompile(`(?i)^([^\s:]+):(DEFAULT|FULL|NOTHING|INDEX\s+("[^"]+"|\w+))$`)

func parseIdentities(matcher *javaregex.Matcher, list string) ([]IdentityRule, error) {
	var out []IdentityRule
	for _, part := range strings.Split(list, ",") {
		if part = strings.TrimSpace(part); part == "" {
			continue
		}
		m := identityForm.FindStringSubmatch(part)
		if m == nil {
			return nil, fmt.Errorf("'%s' is not of the form table:DEFAULT, FULL, NOTHING or INDEX name", part)
		}
		re, err := pattern.Compile(matcher, m[1])
		if err != nil {
			return nil, err
		}
		kind, _, _ := strings.Cut(strings.ToUpper(m[2]), " ")
		out = append(out, IdentityRule{table: re, Identity: kind, Index: strings.Trim(m[3], `"`)})
	}
	return out, nil
}

// Identity returns the configured replica identity of a table, or nil. It is an error if two rules
// match.
func (p *PublicationSettings) Identity(schema, table string) (*IdentityRule, error) {
	var found *IdentityRule
	for i := range p.Identities {
		if !p.Identities[i].table.MatchString(schema + "." + table) {
			continue
		}
		if found != nil {
			return nil, fmt.Errorf("replica.identity.autoset.values: more than one rule matches the table %s.%s", schema, table)
		}
		found = &p.Identities[i]
	}
	return found, nil
}

// Rank returns the index of the first expression in table.include.list that matches the table.
func (f *Filter) Rank(n postgres.TableName) int {
	return slices.IndexFunc(f.TableIn, func(re *pattern.Pattern) bool { return re.MatchString(n.String()) })
}

// workSchemas are those in which extensions keep tables of their own, which they expect not to be published: pg_repack
// 1.5, pg_squeeze 1.9 and TimescaleDB 2. The chunks in _timescaledb_internal are captured as members of their hypertables.
var workSchemas = []string{"repack", "squeeze", "_timescaledb_cache", "_timescaledb_catalog", "_timescaledb_config", ChunkSchema}

// ChunkSchema is the schema of TimescaleDB's chunks.
const ChunkSchema = "_timescaledb_internal"

// leavesAlone reports whether a table is in the work schema of an extension, and no filter names that schema. An
// expression that would match in any schema does not.
func (f *Filter) leavesAlone(schema, table string) bool {
	names := func(list pattern.List, rest string) bool {
		return slices.ContainsFunc(list, func(re *pattern.Pattern) bool {
			return re.MatchString(schema+rest) && !re.MatchString("some_schema"+rest)
		})
	}
	return slices.Contains(workSchemas, schema) && !names(f.SchemaIn, "") && !names(f.TableIn, "."+table)
}
