// SPDX-License-Identifier: Apache-2.0

package postgrescdc

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/coverage"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/deletes"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/offset"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/internal/backoff"
	"github.com/connectd/connectd/internal/postgres"
)

// attempt is the state of rows that are due in this run of the task.
type attempt struct {
	// after is the first transaction that had not started when they became due.
	after   int64
	retries backoff.Retries
	retryAt time.Time
}

// maxRetryChecks is the longest pause before a failed snapshot is tried again, in intervals of the check.
const maxRetryChecks = 30

func (t *task) attemptOf(d offset.Due) *attempt {
	key := offset.Due{Name: d.Name, Member: d.Member}
	if t.tracking.attempts[key] == nil {
		every := t.s.Publication.Interval
		t.tracking.attempts[key] = &attempt{after: t.tracking.survey.Next, retries: backoff.Retries{Policy: backoff.Policy{Initial: every, Max: maxRetryChecks * every}}}
	}
	return t.tracking.attempts[key]
}

// admit starts the snapshots of the rows that are due and can be read, and forgets what is lacking for tables that are no
// longer captured.
func (t *task) admit(ctx context.Context) {
	e, v := t.emitter, t.tracking.survey
	p := &e.Offset
	if t.awaitsSession() {
		t.stream.RenewAt(t.tracking.renewAt)
	}
	if p.Lacking == nil {
		if p.Incremental == nil && p.Blocking == nil {
			clear(t.tracking.attempts)
		}
		return
	}
	gaps, named := map[string]string{}, v.ByName()
	for name, gap := range p.Lacking.Gaps {
		if named[name] != nil {
			gaps[name] = gap
		}
	}
	var waiting, chunks, blocking []offset.Due
	for _, d := range p.Lacking.Unread {
		c := named[d.Name]
		if c == nil || d.Table != 0 && d.Table != c.ID || d.Member != 0 && !c.Holds(d.Member) {
			continue
		}
		d.Table, d.Muted = c.ID, d.Muted && c.Readable
		switch {
		case !t.mayRead(c, d) || t.repairs(c, gaps[d.Name]) || !v.InChunks(c) && v.Oldest < t.attemptOf(d).after:
			waiting = append(waiting, d)
		case v.InChunks(c):
			chunks = append(chunks, d)
		default:
			blocking = append(blocking, d)
			if !d.Muted && !c.Keyed() && gaps[d.Name] == "" {
				gaps[d.Name] = coverage.GapRepeated
			}
		}
	}
	p.Lacking = p.Lacking.WithOutdated(func(all map[string]coverage.Outdated) {
		maps.DeleteFunc(all, func(name string, _ coverage.Outdated) bool { return named[name] == nil })
	})
	was := p.Incremental
	p.Lacking, p.Incremental, p.Blocking = p.Lacking.With(waiting, gaps), p.Incremental.Read(chunks), p.Blocking.Read(blocking)
	t.beginRepair(ctx, named)
	e.NotifyStarted(was)
}

// mayRead reports whether rows can be read now, so that the stream has all later changes.
func (t *task) mayRead(c *coverage.Table, d offset.Due) bool {
	streamed := t.tracking.survey.Streams(c, d.Member, t.tracking.inserts) || c.Unlogged || c.Kind == 'p' && len(c.Members) == 0
	if t.awaitsSession() && t.tracking.survey.NeedsNewSession(c) {
		return false
	}
	return streamed && c.Readable && !d.Stopped && !t.now().Before(t.attemptOf(d).retryAt)
}

// awaitsSession reports whether the stream has to continue in a new session.
func (t *task) awaitsSession() bool { return t.tracking.sessionFrom < t.tracking.renewAt }

// readLater keeps rows due after their snapshot has failed. err is nil if their table was not found.
func (t *task) readLater(err error, rows ...offset.Due) {
	p := &t.emitter.Offset
	p.Lacking = p.Lacking.Later(false, rows...)
	for _, d := range rows {
		a := t.attemptOf(d)
		if a.retryAt = t.now().Add(a.retries.Next()); err != nil {
			t.report.failed(d.Name, postgres.RedactValues(err).Error())
		}
	}
	t.urgent = true
}

// warnSnapshotFailed is the kind of the warning that a snapshot that a signal has requested was given up.
const warnSnapshotFailed = "snapshot_failed"

// gaveUp warns that the snapshot of a signal has failed, until another one has read the table.
func (t *task) gaveUp(name string, err error) {
	t.warnings.Set(warnSnapshotFailed, name, "the requested snapshot of "+name+" has failed, and the table was skipped; "+
		"send the signal again when the cause is fixed: "+postgres.RedactValues(err).Error())
	t.urgent = true
}

// tablesRead is called when a snapshot has read tables; whole is false if it had a filter, or read one member.
func (t *task) tablesRead(whole bool, names ...string) {
	p := &t.emitter.Offset
	for _, name := range names {
		t.warnings.Clear(warnSnapshotFailed, name)
		t.report.failed(name, "")
	}
	if t.tracking.ledger == nil {
		return
	}
	before := *p
	if t.setLedger(p, t.tracking.ledger.Written(names...)); whole {
		stopped := func(d offset.Due) bool { return d.Stopped && slices.Contains(names, d.Name) }
		p.Lacking = p.Lacking.With(slices.DeleteFunc(slices.Clone(p.Lacking.Waiting()), stopped), p.Lacking.AllGaps())
		p.Lacking = p.Lacking.WithOutdated(func(all map[string]coverage.Outdated) {
			for _, name := range names {
				if all[name] != 0 {
					all[name] = coverage.AfterRead(t.tracking.survey.Named(name), all[name])
				}
			}
		})
	}
	t.urgent = t.urgent || *p != before
}

// repeatBegun enters the gap of a table without a key whose blocking snapshot was interrupted: the next one repeats rows.
func repeatBegun(p *offset.Offset) {
	if p.Blocking == nil {
		return
	}
	q := &p.Blocking.Requests[0]
	if !slices.ContainsFunc(q.Due, func(d offset.Due) bool { return d.Name == q.Begun && d.Muted }) {
		return
	}
	gaps := map[string]string{q.Begun: coverage.GapRepeated}
	maps.Copy(gaps, p.Lacking.AllGaps())
	p.Lacking = p.Lacking.With(p.Lacking.Waiting(), gaps)
}

// repairs reports whether the missing deletes of a gap are to be written. The table is then read as part of that.
func (t *task) repairs(c *coverage.Table, gap coverage.Gap) bool {
	v := t.tracking.survey
	return t.s.Slot.LostDeletes && t.worker != nil && gap != "" && gap != coverage.GapUnrepairable && v.InChunks(c) && v.Reads(c)
}

// warnRepairFailed is the kind of the warning that missing deletes cannot be written at the moment.
const warnRepairFailed = "deletes_not_searched"

// beginRepair marks the topics of tables with gaps and reads the tables again. Keys without a later record then have no
// row. All records from before the gaps must be in the topics by then, or they would count as later ones.
func (t *task) beginRepair(ctx context.Context, named map[string]*coverage.Table) {
	p := &t.emitter.Offset
	var rows []offset.Due
	var tables []server.CapturedTable
	var names []string
	for _, name := range slices.Sorted(maps.Keys(p.Lacking.AllGaps())) {
		c := named[name]
		d := offset.Due{Name: name, Table: c.ID}
		d.Stopped = slices.ContainsFunc(p.Lacking.Unread, func(o offset.Due) bool { return o.Name == name && o.Stopped })
		if t.repairs(c, p.Lacking.Gaps[name]) && t.mayRead(c, d) {
			rows, tables, names = append(rows, d), append(tables, *c.CapturedTable), append(names, name)
		}
	}
	if len(rows) == 0 || p.Stale != nil {
		return
	}
	if lsn(t.committedEnd.Load()) < t.tracking.gapsBefore {
		t.stream.RequestKeepalive()
		t.urgent = true
		return
	}
	marks, err := deletes.MarkTopics(ctx, t.s, t.worker, tables)
	if t.warnings.Check(warnRepairFailed, t.s.Slot.Name, "the topics of tables with missing deletes cannot be read; trying again", err); err != nil {
		return
	}
	if p.Stale = (&offset.StaleKeys{Repairs: names}); marks != nil {
		p.Stale.Before = marks.Before
	}
	p.Incremental = p.Incremental.Read(rows)
	p.Lacking = p.Lacking.With(slices.DeleteFunc(slices.Clone(p.Lacking.Unread), func(d offset.Due) bool { return slices.Contains(names, d.Name) }), p.Lacking.Gaps)
}

// repairIsRead reports whether the tables of a repair have been read. It cancels the repair if one of them will not be.
func (t *task) repairIsRead(k *offset.StaleKeys) bool {
	p := &t.emitter.Offset
	repaired := func(d offset.Due) bool { return slices.Contains(k.Repairs, d.Name) }
	if slices.ContainsFunc(p.Lacking.Waiting(), repaired) {
		p.Stale, t.urgent = nil, true
		return false
	}
	return p.Incremental == nil || !slices.ContainsFunc(p.Incremental.Tables, func(o offset.IncrementalTable) bool { return o.New && repaired(o.Due()) })
}

// endRepair removes the gaps whose deletes have all been written, and enters those of the other tables.
func (t *task) endRepair(k *offset.StaleKeys, finder *deletes.Finder) {
	p, gaps := &t.emitter.Offset, map[string]string{}
	maps.Copy(gaps, p.Lacking.AllGaps())
	for _, name := range k.Repairs {
		delete(gaps, name)
	}
	for _, c := range t.tracking.survey.Tables {
		if finder.Doubts(t.s.TopicOf(c.Name)) && gaps[c.Name.String()] == "" {
			gaps[c.Name.String()] = coverage.GapUnrepairable
		}
	}
	p.Lacking = p.Lacking.With(p.Lacking.Waiting(), gaps)
}
