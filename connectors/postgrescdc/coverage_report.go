// SPDX-License-Identifier: Apache-2.0

package postgrescdc

import (
	"slices"
	"sync"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/coverage"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/offset"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
)

// coverageReport turns the latest survey and the offset into warnings and the coverage of each table. It is safe for
// concurrent use.
type coverageReport struct {
	s        *settings.Settings
	warnings *connect.Warnings

	mu sync.Mutex
	// latest is the latest survey, at the offset after the latest Poll, and ledger its ledger.
	latest *coverage.Survey
	ledger *coverage.Ledger
	at     offset.Offset
	// failures are the errors of snapshots that are due, by name of table.
	failures map[string]string
	raised   map[conditionID]string
}

type conditionID struct{ kind, subject string }

var _ connect.CoverageReporter = (*task)(nil)

// Tables implements connect.CoverageReporter.
func (t *task) Tables() []connect.TableCoverage { return t.report.tables() }

// survey reports the conditions of a survey.
func (r *coverageReport) survey(v *coverage.Survey) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.latest = v
	r.raise()
}

// offset reports what the topics lack at an offset.
func (r *coverageReport) offset(p *offset.Offset, ledger *coverage.Ledger) {
	r.mu.Lock()
	defer r.mu.Unlock()
	changed := p.Lacking != r.at.Lacking || p.Inserts != r.at.Inserts || p.Incremental.IsPaused() != r.at.Incremental.IsPaused()
	if r.at, r.ledger = *p, ledger; changed {
		r.raise()
	}
}

// failed sets why the snapshot of a table has failed, "" if it has not.
func (r *coverageReport) failed(name, text string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.failures == nil {
		r.failures = map[string]string{}
	}
	if r.failures[name] = text; text == "" {
		delete(r.failures, name)
	}
}

// raise makes the warnings those of the conditions that hold now.
func (r *coverageReport) raise() {
	v := r.latest
	if v == nil {
		return
	}
	conditions, named := v.Conditions(r.at.Inserts), v.ByName()
	for name, gap := range r.at.Lacking.AllGaps() {
		if t := named[name]; t != nil {
			conditions = append(conditions, v.GapCondition(t, gap))
		}
	}
	for name, why := range r.at.Lacking.AllOutdated() {
		if t := named[name]; t != nil {
			conditions = append(conditions, v.OutdatedCondition(t, why))
		}
	}
	for _, d := range r.at.Lacking.Waiting() {
		if t := named[d.Name]; t != nil && (d.Table == 0 || d.Table == t.ID) {
			conditions = append(conditions, v.UnreadCondition(t, d, r.failures[d.Name]))
		}
	}
	for _, d := range r.at.Reading() {
		switch t := named[d.Name]; {
		case t != nil && r.failures[d.Name] != "":
			conditions = append(conditions, v.UnreadCondition(t, d, r.failures[d.Name]))
		case t != nil && r.at.Incremental.IsPaused() && v.InChunks(t):
			conditions = append(conditions, coverage.PausedCondition(t))
		}
	}
	now := make(map[conditionID]string, len(conditions))
	for _, c := range conditions {
		id := conditionID{c.Kind, c.Subject}
		if now[id] = c.Message(); now[id] != r.raised[id] {
			r.warnings.Set(c.Kind, c.Subject, now[id])
		}
	}
	for id := range r.raised {
		if now[id] == "" {
			r.warnings.Clear(id.kind, id.subject)
		}
	}
	r.raised = now
}

func (r *coverageReport) tables() []connect.TableCoverage {
	r.mu.Lock()
	defer r.mu.Unlock()
	v := r.latest
	if v == nil || r.ledger == nil {
		return nil
	}
	reasons, reading := map[string][]string{}, map[string]bool{}
	for id := range r.raised {
		reasons[id.subject] = append(reasons[id.subject], id.kind)
	}
	for _, d := range r.at.Reading() {
		reading[d.Name] = true
	}
	_, pending := r.ledger.Reconcile(v, r.at.Inserts) // Poll has not seen them yet
	for _, c := range pending {
		name := c.Table.Name.String()
		if reading[name] = reading[name] || c.Read; c.Gap != "" {
			reasons[name] = append(reasons[name], coverage.KindGap)
		}
		if c.Outdated != 0 && !r.s.Filter.Signals(c.Table.Name.Schema, c.Table.Name.Table) {
			reasons[name] = append(reasons[name], coverage.KindOutdated)
		}
	}
	initial, finished := r.at.Snapshot != nil && !r.at.Snapshot.Completed, r.at.Snapshot.IsFinished()
	out := make([]connect.TableCoverage, 0, len(v.Tables))
	for _, t := range v.Tables {
		name := t.Name.String()
		c := connect.TableCoverage{Table: name, Coverage: connect.CoverageComplete, Reasons: reasons[name]}
		if !r.s.Topics.Routed {
			c.Topic = r.s.TopicOf(t.Name)
		}
		if r.raised[conditionID{coverage.KindOperations, r.s.Publication.Name}] != "" {
			c.Reasons = append(c.Reasons, coverage.KindOperations)
		}
		switch c.Reasons = slices.Compact(slices.Sorted(slices.Values(c.Reasons))); {
		case len(c.Reasons) > 0:
			c.Coverage = connect.CoverageIncomplete
		case !v.Reads(t):
			c.Coverage = connect.CoverageChanges
		case reading[name] || initial && !finished(*t.CapturedTable) || !v.Streams(t, 0, r.at.Inserts) && len(t.Members) > 0:
			c.Coverage = connect.CoverageReading
		}
		out = append(out, c)
	}
	return out
}
