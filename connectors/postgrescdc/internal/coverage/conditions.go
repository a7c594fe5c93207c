// SPDX-License-Identifier: Apache-2.0

package coverage

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/offset"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/connectors/postgrescdc/pattern"
	"github.com/connectd/connectd/internal/postgres"
)

// The kinds of conditions, which are those of the task's warnings.
const (
	KindNoMatch     = "filter_matches_nothing"
	KindUnpublished = "tables_not_published"
	KindNoIdentity  = "table_without_replica_identity"
	KindOperations  = "operations_not_published"
	KindUnlogged    = "tables_unlogged"
	KindNotViaRoot  = "partitions_not_under_root"
	KindOwnTopics   = "partitions_have_own_topics"
	KindUnread      = "snapshot_due"
	KindGap         = "deletes_missing"
	KindOutdated    = "topic_outdated"
)

// Condition is a reason why a topic is not complete, or why statements of the application fail.
type Condition struct {
	Kind string
	// Subject is the name of the captured table, or else of whatever the condition is about.
	Subject string
	// What is followed by the subject, or by those of all conditions that differ in nothing else but SQL.
	What, Why string
	// SQL fixes it; "" where SQL cannot.
	SQL string
	// Key is the setting at fault; "" for none.
	Key string
}

// Message returns the text of the task's warning.
func (c Condition) Message() string {
	text := c.What + c.Subject + ": " + c.Why
	if c.SQL != "" {
		text += ". Run: " + server.ShortAdvice(strings.ReplaceAll(c.SQL, "\n", " "))
	}
	return text
}

// Conditions returns what is wrong with filters and publications, at most one condition for each kind and subject.
// inserts is the OID of the insert-only publication that the stream reads, 0 for none.
func (v *Survey) Conditions(inserts uint32) []Condition {
	out := v.Unmatched()
	if v.main == nil {
		return out
	}
	if missing := server.NeededOps(v.s) &^ v.main.Ops; missing != 0 {
		out = append(out, Condition{
			Kind: KindOperations, Subject: v.main.Name, What: "the publication does not publish " + missing.String() + ": ",
			Why: "skipped.operations does not skip them, but they are never streamed for " + server.Listed(v.Names()),
			SQL: "ALTER PUBLICATION " + postgres.QuoteIdent(v.main.Name) + " SET (publish = '" + (v.main.Ops | missing).String() + "');",
		})
	}
	if v.s.Publication.ViaRoot && !v.main.ViaRoot && slices.ContainsFunc(v.Tables, func(t *Table) bool { return t.Leaf }) {
		out = append(out, Condition{
			Kind: KindNotViaRoot, Subject: v.main.Name, What: "publish.via.partition.root has no effect on the existing publication ",
			Why: "each partition has its own topic. Set another publication.name, or change it for all its readers",
			SQL: "ALTER PUBLICATION " + postgres.QuoteIdent(v.main.Name) + " SET (publish_via_partition_root = true);",
		})
	}
	for _, t := range v.Tables {
		out = append(out, v.tableConditions(t, inserts)...)
	}
	for _, c := range v.catalog.All {
		if r := v.relations[c.ID]; r != nil && v.catalog.Owner(c) == nil && v.breaks(r) {
			out = append(out, v.withoutIdentity(c.Name, []*relation{r}, brokenWhy))
		}
	}
	return out
}

// Names returns the names of the captured tables.
func (v *Survey) Names() []string {
	names := make([]string, len(v.Tables))
	for i, t := range v.Tables {
		names[i] = t.Name.String()
	}
	return names
}

// Consequences of a missing replica identity.
const (
	brokenWhy   = "while they are published, every UPDATE and DELETE of them fails in the application"
	insertsWhy  = "only their inserts are captured, because publishing updates and deletes would make these fail in the application"
	excludedWhy = "none of their changes are captured, because publishing updates and deletes would make these fail in the application"
)

func (v *Survey) tableConditions(t *Table, inserts uint32) (out []Condition) {
	var unlogged, unidentified, unpublished []*relation
	why := insertsWhy
	for _, r := range t.holders {
		ops, _ := v.streamed(t, r, inserts)
		missing := v.needs(t) & v.main.Ops &^ ops
		switch {
		case !r.publishable():
			unlogged = append(unlogged, r)
		case v.breaks(r):
			unidentified, why = append(unidentified, r), brokenWhy
		case missing == 0:
		case !r.updatable() && v.main.Ops&server.Changes != 0:
			unidentified = append(unidentified, r)
			if missing&server.Insert != 0 && why == insertsWhy && len(v.paths(v.inserts, r.CapturedTable)) == 0 {
				why = excludedWhy
			}
		case !(v.main.ViaRoot && r.Leaf) || v.safe(t.relation):
			unpublished = append(unpublished, r)
		}
	}
	if len(unlogged) > 0 {
		out = append(out, unloggedCondition(t, unlogged))
	}
	if len(unidentified) > 0 {
		out = append(out, v.withoutIdentity(t.Name, unidentified, why))
	}
	if len(unpublished) > 0 {
		out = append(out, v.unpublished(t, unpublished))
	}
	if t.Kind == 'p' && len(t.Members) == 0 && len(t.Apart) > 0 && v.Reads(t) {
		out = append(out, Condition{
			Kind: KindOwnTopics, Subject: t.Name.String(), What: "partitioned tables get no changes in their own topics: ",
			Why: "the filters also select their partitions, whose topics have the changes. Select either the table or its partitions",
		})
	}
	return out
}

func unloggedCondition(t *Table, holders []*relation) Condition {
	c := Condition{Kind: KindUnlogged, Subject: t.Name.String(), What: "tables are unlogged: ",
		Why: "their changes are not written to the WAL and not streamed; only snapshots read their rows"}
	var sql []string
	for _, r := range holders {
		if r.Kind == 'f' {
			c.What = "tables have unlogged or foreign partitions: "
		} else {
			sql = append(sql, "ALTER TABLE "+r.Name.SQL()+" SET LOGGED;")
		}
	}
	c.SQL = strings.Join(sql, "\n")
	return c
}

func (v *Survey) withoutIdentity(name postgres.TableName, holders []*relation, why string) Condition {
	c := Condition{Kind: KindNoIdentity, Subject: name.String(), What: "tables have no replica identity: ", Why: why}
	var sql []string
	for _, r := range holders {
		if r.Virtual {
			c.What = "tables have a virtual generated column, which cannot be published, in their replica identity: "
		}
		if refusal := v.refusals[r.ID]; refusal != "" {
			c.Why = why + " (" + refusal + ")"
		}
		sql = append(sql, r.identitySQL())
	}
	c.SQL = strings.Join(sql, "\n")
	return c
}

// identitySQL returns the statement that gives a table a replica identity.
func (r *relation) identitySQL() string {
	alter := "ALTER TABLE " + r.Name.SQL()
	switch {
	case r.Immediate:
		return alter + " REPLICA IDENTITY DEFAULT;"
	case r.Candidate != "":
		return alter + " REPLICA IDENTITY USING INDEX " + postgres.QuoteIdent(r.Candidate) + ";"
	case r.Generated: // FULL could make updates fail because of other publications
		return alter + " ADD PRIMARY KEY (…), REPLICA IDENTITY DEFAULT;"
	}
	return alter + " REPLICA IDENTITY FULL;"
}

// unpublished describes holders that could be published, but are not.
func (v *Survey) unpublished(t *Table, holders []*relation) Condition {
	p, mode, r := v.main, v.s.Publication.Autocreate, holders[0]
	if p.ViaRoot && r.Leaf {
		r, holders = t.relation, []*relation{t.relation}
	}
	c := Condition{Kind: KindUnpublished, Subject: t.Name.String(), What: "the publication " + p.Name + " lacks ",
		SQL: strings.Join(alterSQL(p.Name, "ADD", holders), "\n")}
	paths := v.paths(p, r.CapturedTable)
	switch {
	case p.AllTables && len(paths) == 0:
		c.Why, c.SQL = "it has all tables except these; take them out of its EXCEPT clause with ALTER PUBLICATION … SET ALL TABLES", ""
	case len(paths) > 0:
		c.Why, c.SQL = "it publishes their changes as those of "+paths[len(paths)-1].through.Name.String()+"; select that table, or set another publication.name", ""
	case p.Standby:
		c.Why = "the server is a standby, so only its primary can alter it"
	case mode != "filtered":
		c.Why = "publication.autocreate.mode is " + mode
	case !p.Managed():
		c.Why = "it was not created by a connector and may have other subscribers, so the connector does not change it; a comment on it that begins with " +
			server.ManagedComment + " lets connectors add tables. Alternatively, choose another publication.name"
	case !p.Owned || !r.Owned:
		c.Why = "the user " + v.s.Server.User + " does not own both the publication and the tables, so the connector cannot add them; have a superuser run the SQL"
	default:
		c.Why = cmp.Or(v.refusals[r.ID], "the connector has not added them yet") + "; it tries again"
	}
	c.Why = "their changes are not streamed: " + c.Why
	return c
}

// plainName matches names that need no quotes in a signal.
var plainName = regexp.MustCompile(`^\w+\.\w+$`)

// Unmatched returns the conditions about filters that select no table.
func (v *Survey) Unmatched() (out []Condition) {
	for _, l := range []struct {
		key      string
		patterns pattern.List
		name     func(n postgres.TableName) string
	}{
		{"schema.include.list", v.s.Filter.SchemaIn, func(n postgres.TableName) string { return n.Schema }},
		{"table.include.list", v.s.Filter.TableIn, postgres.TableName.String},
	} {
		for _, re := range l.patterns {
			matches := func(c *server.CapturedTable) bool { return c.Selected && re.MatchString(l.name(c.Name)) }
			if !slices.ContainsFunc(v.catalog.All, matches) {
				out = append(out, Condition{Kind: KindNoMatch, Key: l.key, Subject: pattern.Written(re),
					What: l.key + " has an expression that matches no table: ", Why: v.hint(re, l.key == "schema.include.list")})
			}
		}
	}
	if len(out) == 0 && len(v.Tables) == 0 {
		out = append(out, Condition{Kind: KindNoMatch, Subject: "filters", What: "no table is captured by the ",
			Why: "check the exclude lists, and whether " + v.s.Server.Database + " is the right database; a table created later is captured from then on"})
	}
	return out
}

// hint returns what an expression that matches no table may have meant.
func (v *Survey) hint(re *pattern.Pattern, schemas bool) string {
	const later = "a table created later is captured from then on"
	var candidates []server.CapturedTable
	for _, c := range v.catalog.All {
		switch {
		case schemas:
			candidates = append(candidates, server.CapturedTable{Name: postgres.TableName{Schema: c.Name.Schema}})
		case re.MatchString(c.Name.String()):
			return c.Name.String() + " is a foreign table, or another filter leaves it out"
		case re.MatchString(c.Name.Table):
			return "did you mean " + c.Name.String() + "? Expressions match schema.table"
		default:
			candidates = append(candidates, *c)
		}
	}
	if near := strings.TrimSuffix(offset.NearestTable(pattern.Written(re), candidates), "."); near != "" && !re.MatchString(near) {
		return "did you mean " + near + "? Otherwise, " + later
	}
	return "check the spelling; " + later
}
