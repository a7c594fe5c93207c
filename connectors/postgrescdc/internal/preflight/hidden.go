// SPDX-License-Identifier: Apache-2.0

package preflight

import (
	"slices"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/connectors/postgrescdc/pattern"
)

// checkHidden finds expressions of a mask or of column.exclude.list that miss the columns which they are probably meant
// to hide. One that matches nothing may also be a precaution, or be for tables that are not captured: only doctor
// mentions that, and only for masks.
func (p *inspection) checkHidden(setting string, list pattern.List, mask bool) {
	var missed, idle []string
	for _, re := range list {
		matches, meant := p.matchColumns(re)
		switch {
		case matches:
		case meant != "":
			missed = append(missed, pattern.Written(re)+" ("+meant+")")
		default:
			idle = append(idle, pattern.Written(re))
		}
	}
	if len(missed) > 0 {
		p.alert(warnExposed, setting+" matches no column of a captured table: "+server.Listed(missed),
			"a column that should be hidden is probably published; expressions must match the whole of schema.table.column", "")
	}
	if len(idle) > 0 && mask {
		p.warn(setting+" matches no column of a captured table: "+server.Listed(idle), "the rule has no effect", "")
	}
	if exposed := p.exposedPartitions(list); len(exposed) > 0 {
		p.alert(warnExposed, setting+" matches columns of partitioned tables, but not those of their partitions: "+server.Listed(exposed),
			"records have the name of the partition, so these columns are published; extend the expression to the partitions", "")
	}
}

// unescaped reads an expression as the name that it most likely stands for.
var unescaped = strings.NewReplacer("[.]", ".", `\.`, ".", "^", "", "$", "", `"`, "")

// matchColumns reports whether an expression matches a column of a captured table. If it does not, meant says what it
// may have been meant for: a column whose name it has with more or fewer parts or with a typo, or a table that it names.
func (p *inspection) matchColumns(re *pattern.Pattern) (matches bool, meant string) {
	written := strings.ToLower(unescaped.Replace(pattern.Written(re)))
	parts := append([]string{""}, strings.Split(written, ".")...)
	inTable, column := parts[len(parts)-2], parts[len(parts)-1]
	for _, t := range p.tables {
		table := t.Name.String()
		if !t.Selected {
			if strings.HasPrefix(written, strings.ToLower(table)+".") {
				return true, "" // nothing of that table is published under its name
			}
			continue
		}
		if strings.HasPrefix(written+".", strings.ToLower(table)+".") && meant == "" {
			meant = table + " has no such column"
		}
		for _, c := range t.Columns {
			name := table + "." + c.Name
			if re.MatchString(name) {
				return true, ""
			}
			misspelled := strings.EqualFold(c.Name, column) && connect.Nearest(inTable, []string{t.Name.Table}) != ""
			if misspelled || slices.ContainsFunc([]string{c.Name, t.Name.Table + "." + c.Name, p.s.Server.Database + "." + name}, re.MatchString) {
				meant = "did you mean " + name + "?"
			}
		}
	}
	return false, meant
}

// exposedPartitions returns the columns of partitions that a list matches only under the name of their root.
func (p *inspection) exposedPartitions(list pattern.List) (exposed []string) {
	if len(list) == 0 || p.survey.ViaRoot() {
		return nil
	}
	p.captured(func(t *tableFacts) {
		for _, c := range t.Columns {
			name := t.Name.String() + "." + c.Name
			if t.Root != nil && t.Kind == 'r' && list.Match(t.Root.Name.String()+"."+c.Name) && !list.Match(name) && p.s.Filter.Column(t.Name.Schema, t.Name.Table, c.Name) {
				exposed = append(exposed, name)
			}
		}
	})
	return exposed
}
