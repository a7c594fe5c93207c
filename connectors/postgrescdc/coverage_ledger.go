// SPDX-License-Identifier: Apache-2.0

package postgrescdc

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/coverage"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/offset"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/table"
)

// tracking is what Poll knows about the coverage of tables, besides the offset.
type tracking struct {
	// ledger is that of the offset, which survey was the last to be compared with. inserts is offset.Offset.Inserts then.
	ledger  *coverage.Ledger
	survey  *coverage.Survey
	inserts uint32
	// The stream may lag, and shows nothing new about transactions before from, or before the LSN at which a table
	// was entered under its name.
	from    lsn
	entered map[uint32]lsn
	// gapsBefore is an LSN after the changes that have led to all gaps.
	gapsBefore lsn
	// sessionFrom is where the replication session began. It must be at renewAt or later before partitions are read: see
	// coverage.Survey.NeedsNewSession.
	sessionFrom, renewAt lsn
	// attempts are those to read rows that are due.
	attempts map[offset.Due]*attempt
}

// startTracking compares the offset of a start with the survey that was taken for it.
func (t *task) startTracking(start *startPoint) error {
	v, p := t.checker.latest.Load(), &start.offset
	t.tracking = tracking{survey: v, inserts: p.Inserts, entered: map[uint32]lsn{}, gapsBefore: v.LSN, attempts: map[offset.Due]*attempt{}}
	if p.Ledger == "" {
		t.tracking.ledger = coverage.NewLedger(v, p.Inserts)
	} else {
		var err error
		if t.tracking.ledger, err = coverage.ParseLedger(p.Ledger); err != nil {
			return err
		}
	}
	t.tracking.from = t.tracking.ledger.At
	t.urgent = t.urgent || !t.checker.hasLedger.Load()
	p.Ledger = t.tracking.ledger.Text()
	outdated := p.Lacking.AllOutdated()
	t.compare(p, v)
	if slices.ContainsFunc(p.Lacking.Waiting(), func(d offset.Due) bool { c := v.Named(d.Name); return c != nil && v.NeedsNewSession(c) }) {
		t.tracking.renewAt = v.LSN // the previous task may not have got there
	}
	repeatBegun(p)
	if p.Stale != nil && !t.s.Slot.LostDeletes {
		t.abandonDeletes(p, v)
	}
	t.setLedger(p, t.tracking.ledger.Written(start.older...))
	if start.snapshot != nil { // it reads these tables anyway
		read := map[uint32]bool{}
		var names []string
		for _, c := range start.snapshot.Tables {
			read[c.ID], names = true, append(names, c.Name.String())
			if _, begun := p.Snapshot.Tables[c.Name.String()]; begun && v.Table(c.ID) != nil && !v.Table(c.ID).Keyed() {
				t.record(p, 0, coverage.Change{Table: v.Table(c.ID), Gap: coverage.GapRepeated})
			}
		}
		p.Lacking = p.Lacking.With(slices.DeleteFunc(slices.Clone(p.Lacking.Waiting()), func(d offset.Due) bool { return read[d.Table] }), p.Lacking.AllGaps())
		p.Lacking = p.Lacking.WithOutdated(func(all map[string]coverage.Outdated) {
			for _, name := range names {
				if _, begun := p.Snapshot.Tables[name]; !begun {
					all[name] = outdated[name]
				}
				all[name] = coverage.AfterRead(v.Named(name), all[name]&^coverage.Midway)
			}
		})
		t.setLedger(p, t.tracking.ledger.Written(names...))
	}
	return nil
}

// lackingAfterSnapshot returns what remains lacking after a snapshot of all tables: their gaps, or else this one, unless the
// snapshot writes the missing deletes.
func (t *task) lackingAfterSnapshot(v *coverage.Survey, was *offset.Lacking, gap coverage.Gap) *offset.Lacking {
	gaps := map[string]string{}
	for _, c := range v.Tables {
		name := c.Name.String()
		if t.s.Slot.LostDeletes && v.CanFindDeletes(c) || t.s.Filter.Signals(c.Name.Schema, c.Name.Table) {
			continue
		}
		if why := cmp.Or(was.AllGaps()[name], gap); why != "" {
			gaps[name] = why
		}
	}
	return was.With(nil, gaps)
}

// reconcile compares the ledger with the latest survey, if there is a new one, and starts the snapshots that are due.
// It does not interrupt a chunk or the writing of deletes.
func (t *task) reconcile(ctx context.Context) {
	p := &t.emitter.Offset
	if t.window != nil && t.window.NextRow > 0 || p.Stale != nil && p.Stale.Written {
		return
	}
	if v := t.checker.latest.Load(); t.tracking.ledger != nil && (v != t.tracking.survey || p.Inserts != t.tracking.inserts || t.admitNow) {
		t.reconcileWith(ctx, v)
	}
}

func (t *task) reconcileWith(ctx context.Context, v *coverage.Survey) {
	e := t.emitter
	t.admitNow = false
	before := e.Offset
	t.urgent = t.urgent || e.Offset.Inserts != t.tracking.inserts
	t.compare(&e.Offset, v)
	e.Relations.CheckOwners(func(id uint32) string {
		if c := v.Owner(id); c != nil {
			return c.Name.String()
		}
		return ""
	})
	t.admit(ctx)
	if e.Offset != before {
		e.OffsetChanged()
		t.urgent = true
	}
}

// compare brings the ledger of an offset up to a survey, and enters the consequences.
func (t *task) compare(p *offset.Offset, v *coverage.Survey) {
	b := &t.tracking
	next, changes := b.ledger.Reconcile(v, p.Inserts)
	if b.ledger.AlteredAndBack(next) {
		for _, c := range v.Tables {
			changes = append(changes, coverage.Change{Table: c, Gap: coverage.GapAltered})
		}
	}
	for _, c := range v.Tables {
		if _, same := b.ledger.Name(c.ID, c.Name.String()); !same {
			b.entered[c.ID] = v.LSN
		}
	}
	maps.DeleteFunc(b.entered, func(id uint32, _ lsn) bool { return v.Table(id) == nil })
	b.survey, b.inserts = v, p.Inserts
	t.setLedger(p, next)
	t.record(p, v.LSN, changes...)
}

func (t *task) setLedger(p *offset.Offset, l *coverage.Ledger) {
	if l != t.tracking.ledger {
		t.tracking.ledger, p.Ledger = l, l.Text()
	}
}

// warnNotRead is the kind of the warning that the first rows of a new table were not captured.
const warnNotRead = "first_rows_not_captured"

// record writes changes, which have happened before an LSN, into an offset.
func (t *task) record(p *offset.Offset, before lsn, changes ...coverage.Change) {
	if len(changes) == 0 {
		return
	}
	v, unread, gaps := t.tracking.survey, slices.Clone(p.Lacking.Waiting()), map[string]string{}
	maps.Copy(gaps, p.Lacking.AllGaps())
	for _, c := range changes {
		name := c.Table.Name.String()
		if t.s.Filter.Signals(c.Table.Name.Schema, c.Table.Name.Table) {
			continue
		}
		if c.Gap != "" {
			gaps[name], t.tracking.gapsBefore = c.Gap, max(t.tracking.gapsBefore, before)
			if p.Stale != nil && slices.Contains(p.Stale.Repairs, name) {
				p.Stale = nil // the repair starts again
			}
		}
		if c.Read && v.NeedsNewSession(c.Table) {
			t.tracking.renewAt = max(t.tracking.renewAt, before)
		}
		switch {
		case c.Read && v.Reads(c.Table):
			unread = withDue(unread, offset.Due{Name: name, Table: c.Table.ID, Member: c.Member, Muted: gaps[name] == "" && v.CanMute(c.Table, c.Member)})
		case c.Read && c.Gap == "":
			t.warnings.Note(warnNotRead, name, "the table "+name+", or a part of it, is captured from now on. Rows written before are not in its topic, "+
				"because the settings ask for no snapshot of it; the signal "+offset.SignalExecute+" reads them")
		}
	}
	p.Lacking = p.Lacking.With(unread, gaps).WithOutdated(func(all map[string]coverage.Outdated) {
		for _, c := range changes {
			if n := c.Table.Name; c.Outdated != 0 && !t.s.Filter.Signals(n.Schema, n.Table) {
				outdate(p, all, n.String(), c.Outdated)
			}
		}
	})
	t.admitNow = true
}

// withDue adds rows to those that wait, unless these include them.
func withDue(unread []offset.Due, d offset.Due) []offset.Due {
	same := func(o offset.Due) bool { return o.Name == d.Name && o.Table == d.Table }
	if i := slices.IndexFunc(unread, func(o offset.Due) bool { return same(o) && (o.Member == 0 || o.Member == d.Member) }); i >= 0 {
		return unread
	}
	return append(slices.DeleteFunc(unread, func(o offset.Due) bool { return same(o) && d.Member == 0 }), d)
}

// witness is the task as an event.Witness.
type witness struct{ *task }

// Relation notices tables that no survey has seen as the stream shows them: they are very new, or have had their name
// only between two surveys.
func (t witness) Relation(ctx context.Context, plan *table.Plan, xid uint32, commit lsn) {
	e, b, r := t.emitter, &t.tracking, &plan.Relation
	t.checker.mu.Lock() // a check may just have published the table
	v := t.checker.latest.Load()
	t.checker.mu.Unlock()
	if v != b.survey {
		t.reconcileWith(ctx, v)
	}
	if t.agrees(plan) || commit < max(b.from, b.entered[r.ID]) && !plan.Captured || commit < b.from {
		return
	}
	if !b.survey.Sees(xid) {
		ctx, done := server.WithGrace(ctx)
		defer done()
		t.checkTables(ctx)
		if t.reconcileWith(ctx, t.checker.latest.Load()); t.agrees(plan) {
			return
		}
	}
	var changes []coverage.Change
	name := r.Name.String()
	if c := b.survey.Table(r.ID); c != nil && c.Name != r.Name && commit >= b.entered[r.ID] {
		changes = append(changes, coverage.Change{Table: c, Read: true, Gap: coverage.GapRenamed})
	}
	if c := b.survey.Named(name); plan.Captured && c != nil && c != b.survey.Owner(r.ID) {
		changes = append(changes, coverage.Change{Table: c, Read: r.Parent == 0, Gap: coverage.GapReplaced})
	}
	if plan.Captured {
		t.setLedger(&e.Offset, b.ledger.Written(name))
	}
	t.record(&e.Offset, commit+1, changes...)
	e.OffsetChanged()
	t.urgent = true
}

// Through notices a partition that was attached only between two surveys.
func (t witness) Through(ctx context.Context, plan *table.Plan, partition, xid uint32, commit lsn) {
	b := &t.tracking
	left := func() bool {
		c := b.survey.Table(plan.Relation.ID)
		return c != nil && c.Kind == 'p' && b.survey.Owner(partition) != c
	}
	if commit < b.from || !left() {
		return
	}
	if !b.survey.Sees(xid) {
		ctx, done := server.WithGrace(ctx)
		defer done()
		t.checkTables(ctx)
		t.reconcileWith(ctx, t.checker.latest.Load())
	}
	if left() {
		t.record(&t.emitter.Offset, commit+1, coverage.Change{Table: b.survey.Table(plan.Relation.ID), Gap: coverage.GapPartRemoved})
		t.emitter.OffsetChanged()
		t.urgent = true
	}
}

// agrees reports whether the ledger has a table as a relation message describes it.
func (t witness) agrees(plan *table.Plan) bool {
	r := &plan.Relation
	known, same := t.tracking.ledger.Name(r.ID, r.Name.String())
	if r.Parent != 0 || t.tracking.survey.ViaRoot() && t.tracking.ledger.HasMember(r.ID) { // the server describes a partition with its root
		return !known && t.tracking.ledger.HasMember(r.ID)
	}
	return same || !known && !plan.Captured
}

// Truncated enters the gap of a truncate. TimescaleDB truncates a chunk when it has compressed its rows. Users who have
// set skipped.operations themselves know that their topics keep the rows.
func (t witness) Truncated(plan *table.Plan, commit lsn, tooMuch bool) {
	r, v := &plan.Relation, t.tracking.survey
	c := v.Table(r.Table())
	if c == nil || v.SchemaOf(r.ID) == settings.ChunkSchema || t.s.Filter.SkipsByChoice('t') {
		return
	}
	change := coverage.Change{Table: c, Read: true}
	if !tooMuch {
		change = coverage.Change{Table: c, Gap: coverage.GapTruncated}
	}
	t.record(&t.emitter.Offset, commit+1, change)
	t.emitter.OffsetChanged()
	t.urgent = true
}

// HasMembers reports whether rows of other tables are streamed under their own names into the topic of a table.
func (t witness) HasMembers(id uint32) bool {
	c := t.tracking.survey.Table(id)
	return c != nil && c.Kind == 'r' && len(c.Members) > 0
}
