// SPDX-License-Identifier: Apache-2.0

package preflight

import (
	"context"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/table"
	"github.com/connectd/connectd/internal/postgres"
)

// checkPlans finds columns and keys that records cannot represent exactly. It plans
// each table as a task does. A task logs the same warnings when it reaches the table, so only
// doctor calls this.
func (p *inspection) checkPlans(ctx context.Context, conn *pgx.Conn) error {
	catalog, err := table.LoadTypes(ctx, conn)
	if err != nil {
		return err
	}
	planner := table.NewPlanner(p.s, table.NewEnvelopeSchemas(), catalog)
	var all []table.Warning
	for _, t := range p.tables {
		if !t.Selected || p.s.Filter.Signals(t.Name.Schema, t.Name.Table) {
			continue
		}
		plan, err := p.planTable(ctx, conn, planner, t)
		if err != nil {
			return err
		}
		if plan == nil { // names that clash: checkNames has found them
			continue
		}
		for _, c := range planner.Warnings(plan) {
			if c.Kind == table.WarnKeyUnsent && plan.CustomKey || c.Kind == table.WarnNoKey && t.Leaf { // checkFull, or the partitioned table, has it
				continue
			}
			if strings.HasSuffix(c.SQL, " FULL;") && len(plan.Partitions) == 0 {
				c.SQL = p.fullIdentitySQL(t)
			}
			all = mergeWarning(all, c)
		}
	}
	for _, c := range all {
		p.warn(c.What+server.Listed(c.Columns), strings.TrimSuffix(c.Why, " run"), c.SQL)
	}
	return nil
}

// mergeWarning adds a warning, merged with an earlier one of the same kind and reason.
func mergeWarning(all []table.Warning, c table.Warning) []table.Warning {
	i := slices.IndexFunc(all, func(o table.Warning) bool { return o.Kind == c.Kind && o.Why == c.Why })
	if i < 0 {
		return append(all, c)
	}
	all[i].Columns = append(all[i].Columns, c.Columns...)
	all[i].SQL = strings.TrimSpace(all[i].SQL + "\n" + c.SQL)
	return all
}

// planTable plans a table from the relation message that the stream would have; nil if it cannot be
// planned.
func (p *inspection) planTable(ctx context.Context, conn *pgx.Conn, planner *table.Planner, t *tableFacts) (*table.Plan, error) {
	known, err := table.Load(ctx, conn, t.OID)
	if err != nil {
		return nil, postgres.Wrap("look up table "+t.Name.String(), err)
	}
	kind, identity := t.identity()
	c := server.CapturedTable{ID: t.OID, Name: t.Name, Identity: map[string]byte{"FULL": 'f', "DEFAULT": 'd', "INDEX": 'i', "NOTHING": 'n'}[kind]}
	published, err := table.LoadRestriction(ctx, p.s, conn.PgConn(), c)
	if err != nil {
		return nil, err
	}
	r := table.RelationOf(c, known, published)
	for i := range r.Columns {
		r.Columns[i].Identity = slices.Contains(identity, r.Columns[i].Name)
	}
	plan, err := planner.Plan(r, known)
	if err != nil {
		return nil, nil
	}
	return plan, nil
}

// checkGeneratedKeys finds primary keys with generated columns, which are not streamed before version
// 18. From then on the publication includes those that a replica identity needs.
func (p *inspection) checkGeneratedKeys() {
	if p.server.Version >= server.GeneratedSince*10000 {
		return
	}
	p.captured(func(t *tableFacts) {
		if len(p.s.Filter.KeyColumns(t.Name.Schema, t.Name.Table, t.columnNames())) > 0 {
			return
		}
		for _, c := range t.Columns {
			if c.Generated != "" && slices.Contains(t.PrimaryKey, c.Name) {
				p.fatal("the primary key of "+t.Name.String()+" has the generated column "+c.Name, table.GeneratedKeyReason, "")
			}
		}
	})
}

// checkListedKeys finds primary keys with columns that the column list of the publication omits. If only
// inserts are published, no statement fails in the application that would reveal it.
func (p *inspection) checkListedKeys() {
	p.captured(func(t *tableFacts) {
		lacks := slices.DeleteFunc(slices.Clone(t.PrimaryKey), func(c string) bool { return slices.Contains(t.ColumnList, c) })
		if t.ColumnList == nil || len(lacks) == 0 || len(p.s.Filter.KeyColumns(t.Name.Schema, t.Name.Table, t.columnNames())) > 0 {
			return
		}
		p.findings = append(p.findings, Finding{
			What: "the column list of " + t.Name.String() + " in the publication " + p.s.Publication.Name + " lacks columns of the primary key: " + server.Listed(lacks),
			Why:  "different rows would have the same key; publish them, or name other columns in message.key.columns", SQL: p.publishSQL(t, lacks), Fatal: !p.resumes(),
		})
	})
}
