// SPDX-License-Identifier: Apache-2.0

package preflight

import (
	"strings"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/coverage"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
)

// checkCoverage reports what the task will warn about, with one finding for all tables that have the same problem. A new
// connector does not start if it is to publish tables and cannot.
func (p *inspection) checkCoverage() {
	type group struct{ kind, what, why string }
	var order []group
	subjects, sql := map[group][]string{}, map[group][]string{}
	for _, c := range p.survey.Conditions(p.survey.Inserts()) {
		g := group{c.Kind, c.What, c.Why}
		if subjects[g] == nil {
			order = append(order, g)
		}
		subjects[g] = append(subjects[g], c.Subject)
		if c.SQL != "" {
			sql[g] = append(sql[g], c.SQL)
		}
	}
	for _, g := range order {
		f := Finding{What: g.what + server.Listed(subjects[g]), Why: g.why, SQL: strings.Join(sql[g], "\n")}
		f.Fatal = g.kind == coverage.KindUnpublished && p.s.Publication.Autocreate == "filtered" && !p.resumes() && !p.server.Standby
		if p.start == nil || f.Fatal { // a task raises them itself
			p.findings = append(p.findings, f)
		}
	}
}
