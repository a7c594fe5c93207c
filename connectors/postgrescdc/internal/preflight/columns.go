// SPDX-License-Identifier: Apache-2.0

package preflight

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
	"github.com/connectd/connectd/internal/postgres"
)

// checkNames finds tables and columns whose topic or field names collide.
func (p *inspection) checkNames() {
	byTopic, byCase := map[string][]string{}, map[string][]string{}
	p.captured(func(t *tableFacts) {
		topic := p.s.TopicOf(t.Name)
		byTopic[topic] = append(byTopic[topic], t.Name.String())
		folded := strings.ToLower(t.Name.String())
		byCase[folded] = append(byCase[folded], t.Name.String())
		p.checkFieldNames(t)
	})
	for _, topic := range slices.Sorted(maps.Keys(byTopic)) {
		if names := byTopic[topic]; len(names) > 1 {
			p.clash("tables share the topic "+topic+": "+server.Listed(names), "consumers cannot distinguish their records by topic or schema; exclude one of them, or route it with a transform", "")
		}
	}
	for _, folded := range slices.Sorted(maps.Keys(byCase)) {
		if names := byCase[folded]; len(names) > 1 {
			p.warn("tables differ only in case: "+server.Listed(names), "filters are case-insensitive: they match all of them or none", "")
		}
	}
}

func (p *inspection) checkFieldNames(t *tableFacts) {
	fields := map[string][]string{}
	for _, c := range t.Columns {
		if p.s.Filter.Column(t.Name.Schema, t.Name.Table, c.Name) {
			field := p.s.Format.FieldNames.FieldName(c.Name)
			fields[field] = append(fields[field], c.Name)
		}
	}
	for _, field := range slices.Sorted(maps.Keys(fields)) {
		if names := fields[field]; len(names) > 1 {
			p.clash("columns of "+t.Name.String()+" share the field "+field+": "+server.Listed(names),
				"the field names of a record must be unique; use field.name.adjustment.mode=avro_unicode, or exclude a column with column.exclude.list", "")
		}
	}
}

// clash adds a finding that is fatal for a new connector only: a resumed one has already written
// such records.
func (p *inspection) clash(what, why, sql string) {
	p.findings = append(p.findings, Finding{What: what, Why: why, SQL: sql, Fatal: !p.resumes(), Kind: warnNames})
}

// checkColumns finds masks without the expected effect, and generated columns that are not streamed.
func (p *inspection) checkColumns() {
	for i := range p.s.Columns.Masks {
		p.checkMask(&p.s.Columns.Masks[i])
	}
	p.checkHidden("column.exclude.list", p.s.Filter.ColumnOut, false)
	p.as(warnGenerated, p.checkGenerated)
}

// checkGenerated finds generated columns that snapshots contain and the stream does not.
func (p *inspection) checkGenerated() {
	var missing []string
	sql := ""
	p.captured(func(t *tableFacts) {
		for _, c := range t.Columns {
			if c.Generated == "" || !p.s.Filter.Column(t.Name.Schema, t.Name.Table, c.Name) || p.publishes(t, c) {
				continue
			}
			missing = append(missing, t.Name.String()+"."+c.Name)
			if c.Generated == "s" && p.server.Version >= 180000 {
				sql = "ALTER PUBLICATION " + postgres.QuoteIdent(p.s.Publication.Name) + " SET (publish_generated_columns = stored);"
			}
		}
	})
	if len(missing) > 0 {
		p.warn("the stream lacks the generated columns "+server.Listed(missing),
			"snapshot records have them, change records do not. From PostgreSQL 18 on, a publication can include stored ones; exclude others with column.exclude.list", sql)
	}
}

// publishes reports whether the publication includes a generated column.
func (p *inspection) publishes(t *tableFacts, c columnFacts) bool {
	if c.Generated != "s" {
		return false
	}
	return slices.Contains(t.ColumnList, c.Name) || p.publication != nil && p.publication.Generated && len(t.ColumnList) == 0
}

func (p *inspection) checkMask(rule *settings.ColumnRule) {
	var keys, types []string
	p.captured(func(t *tableFacts) {
		key := p.s.Filter.KeyColumns(t.Name.Schema, t.Name.Table, t.columnNames())
		if len(key) == 0 {
			key = t.PrimaryKey
		}
		for _, c := range t.Columns {
			name := t.Name.String() + "." + c.Name
			if !rule.Columns.Match(name) {
				continue
			}
			if slices.Contains(key, c.Name) {
				keys = append(keys, name)
			}
			if rule.Length < 0 && !settings.Maskable(c.Type) && p.s.Filter.Column(t.Name.Schema, t.Name.Table, c.Name) {
				types = append(types, fmt.Sprintf("%s (%s)", name, c.Type))
			}
		}
	})
	setting := settings.HideSalt(rule.Key)
	p.checkHidden(setting, rule.Columns, true)
	if len(keys) > 0 {
		p.alert(warnExposed, setting+" matches key columns: "+server.Listed(keys), "record keys are never masked: what is hidden in the value can be read in the key", "")
	}
	if len(types) > 0 {
		p.alert(warnExposed, setting+" matches columns of types that cannot be masked: "+server.Listed(types), "their values are written unmasked; exclude them with column.exclude.list", "")
	}
}
