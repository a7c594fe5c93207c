// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/jackc/pglogrepl"

	"github.com/connectd/connectd/test/harness"
)

// captured is the content of the topic of a table.
type captured struct {
	table     string
	snapshots []snapshotRows
	// starts are the LSNs at which the stream may begin if there are no snapshot rows, in ascending order.
	starts []pglogrepl.LSN
	stream []rowEvent
	// changed means that the current partition already had a change.
	changed bool
	// chunked is the number of rows that were read by key after an interrupted snapshot.
	chunked int
	// streamed are the keys with a change in the stream. emptied means that the table was truncated
	// in the stream.
	streamed map[string]bool
	emptied  bool
	// state is the result of applying all records.
	state rows
}

// snapshotRows are the rows of one snapshot.
type snapshotRows struct {
	at   pglogrepl.LSN
	rows rows
	// whole means that the snapshot was completed.
	whole bool
}

// rows are the rows of a table by key. Rows without a key are counted by their content.
type rows struct {
	keyed map[string]tuple
	bare  map[string]int
}

func newRows() rows { return rows{keyed: map[string]tuple{}, bare: map[string]int{}} }

func (s rows) put(key, r tuple) {
	if key == nil {
		s.bare[r.String()]++
		return
	}
	next := maps.Clone(r)
	for c, v := range next {
		if old, ok := s.keyed[key.String()][c]; ok && v == unavailable {
			next[c] = old
		}
	}
	s.keyed[key.String()] = next
}

// remove removes a row and reports whether it existed.
func (s rows) remove(key, r tuple) bool {
	if key != nil {
		_, ok := s.keyed[key.String()]
		delete(s.keyed, key.String())
		return ok
	}
	content := r.String()
	if s.bare[content] == 0 {
		return false
	}
	if s.bare[content]--; s.bare[content] == 0 {
		delete(s.bare, content)
	}
	return true
}

// apply applies an event.
func (s rows) apply(e *rowEvent) {
	switch e.op {
	case "t":
		clear(s.keyed)
		clear(s.bare)
	case "d":
		s.remove(e.key, e.before)
	case "u":
		if e.key == nil {
			s.remove(nil, e.before)
		}
		s.put(e.key, e.after)
	default:
		s.put(e.key, e.after)
	}
}

// compare returns the first difference. It ignores columns that only one side has, and whether a
// value is a string: added, dropped or altered columns do not cause events for existing rows.
func (s rows) compare(o rows) error {
	for key, r := range s.keyed {
		other, ok := o.keyed[key]
		if !ok {
			return fmt.Errorf("missing row %s", r)
		}
		for c, v := range r {
			if w, both := other[c]; both && strings.Trim(v, `"`) != strings.Trim(w, `"`) {
				return fmt.Errorf("%s of row %s is %s, want %s", c, key, brief(w), brief(v))
			}
		}
	}
	for key, r := range o.keyed {
		if _, ok := s.keyed[key]; !ok {
			return fmt.Errorf("unexpected row %s", r)
		}
	}
	if !maps.Equal(s.bare, o.bare) {
		return fmt.Errorf("rows without key: %v, want %v", o.bare, s.bare)
	}
	return nil
}

// capturedOf decodes the records of a topic, partition by partition.
func capturedOf(t testing.TB, table string, records []harness.Record) *captured {
	t.Helper()
	c := &captured{table: table, state: newRows(), streamed: map[string]bool{}}
	// deleted is the previous event if it is a delete, which requires a tombstone.
	var deleted *rowEvent
	partition := int32(0)
	for i, r := range records {
		if r.Partition != partition {
			partition, c.changed = r.Partition, false
		}
		key := decodeRow(t, r.Key, r.NullKey)
		if r.NullValue {
			if key != nil && (deleted == nil || !maps.Equal(deleted.key, key)) {
				t.Errorf("%s: record %d is a tombstone for %s after %s", table, i, key, deleted)
			}
			deleted = nil
			continue
		}
		if deleted != nil {
			t.Errorf("%s: record %d follows %s without its tombstone", table, i, deleted)
			deleted = nil
		}
		e := decodeEvent(t, r.Value)
		e.key = key
		if e.op == "d" && key != nil { // without a key, the tombstone may be in another partition
			deleted = &e
		}
		c.add(t, e)
	}
	return c
}

func (c *captured) add(t testing.TB, e rowEvent) {
	t.Helper()
	if e.op != "r" {
		c.stream, c.changed = append(c.stream, e), true
		c.streamed[e.key.String()], c.emptied = true, c.emptied || e.op == "t"
		c.state.apply(&e)
		return
	}
	if e.chunk {
		c.addChunked(t, e)
		return
	}
	if c.changed {
		t.Errorf("%s: %s follows changes", c.table, &e)
	}
	n, found := slices.BinarySearchFunc(c.snapshots, e.lsn, func(r snapshotRows, at pglogrepl.LSN) int { return cmp.Compare(r.at, at) })
	if !found {
		c.snapshots = slices.Insert(c.snapshots, n, snapshotRows{at: e.lsn, rows: newRows()})
	}
	last := c.snapshots[n].rows
	if _, twice := last.keyed[e.key.String()]; twice && e.key != nil {
		t.Errorf("%s: duplicate snapshot row %s", c.table, &e)
	}
	last.put(e.key, e.after)
	c.snapshots[n].whole = c.snapshots[n].whole || e.last
	c.state.put(e.key, e.after)
}

// addChunked adds a row that was read concurrently with streaming. If the stream has already had a
// change of the row, both must match: the row must not revert the change.
func (c *captured) addChunked(t testing.TB, e rowEvent) {
	t.Helper()
	c.chunked++
	key := e.key.String()
	if c.streamed[key] || c.emptied {
		was := newRows()
		if old, ok := c.state.keyed[key]; ok {
			was.keyed[key] = maps.Clone(old)
			maps.DeleteFunc(was.keyed[key], func(_, v string) bool { return v == unavailable }) // unknown from the stream
		}
		now := newRows()
		now.put(e.key, e.after)
		if err := was.compare(now); err != nil {
			t.Errorf("%s: %s is older than the stream: %v", c.table, &e, err)
		}
	}
	c.state.put(e.key, e.after)
}

func decodeEvent(t testing.TB, value string) rowEvent {
	t.Helper()
	var v struct {
		Op            string
		Before, After json.RawMessage
		Source        struct {
			LSN      int64
			TxID     int64
			Snapshot string
		}
		Transaction *eventTransaction
		Message     *struct{ Content []byte }
	}
	if err := json.Unmarshal([]byte(value), &v); err != nil {
		t.Fatalf("%v: %s", err, value)
	}
	e := rowEvent{
		op: v.Op, before: decodeRow(t, string(v.Before), false), after: decodeRow(t, string(v.After), false),
		lsn: pglogrepl.LSN(v.Source.LSN), transaction: v.Source.TxID, chunk: v.Source.Snapshot == "incremental", last: strings.HasPrefix(v.Source.Snapshot, "last"), tx: v.Transaction,
	}
	if v.Message != nil {
		e.after = tuple{"content": strconv.Quote(string(v.Message.Content))}
		if strings.HasPrefix(string(v.Message.Content), "out") {
			e.transaction = 0 // it does not belong to a transaction
		}
	}
	return e
}

func decodeRow(t testing.TB, text string, null bool) tuple {
	t.Helper()
	if null || text == "" || text == "null" {
		return nil
	}
	d := json.NewDecoder(bytes.NewReader([]byte(text)))
	d.UseNumber()
	var m map[string]any
	if err := d.Decode(&m); err != nil {
		t.Fatalf("%v: %s", err, text)
	}
	r := tuple{}
	for name, v := range m {
		switch v := v.(type) {
		case nil:
			r.set(name, "null")
		case string:
			r.set(name, strconv.Quote(v))
		default:
			r.set(name, fmt.Sprint(v))
		}
	}
	return r
}

// setStarts sets starts from the LSNs of all snapshots. found must be in the order in which tables are read:
// a table without rows has been finished before the first row of a later one.
func setStarts(found []*captured, snapshots []pglogrepl.LSN) {
	slices.Sort(snapshots)
	for _, c := range slices.Backward(found) {
		c.starts = snapshots
		if len(c.snapshots) > 0 {
			first := c.snapshots[0].at
			snapshots = slices.DeleteFunc(slices.Clone(snapshots), func(at pglogrepl.LSN) bool { return at > first })
		}
	}
}

// firstStreamed returns the index of the first expected event that is not part of a snapshot. A table without
// snapshot rows must have been empty at one of the starts. Earlier changes of it left no rows, and have no
// events if an earlier snapshot was interrupted before this table.
func (c *captured) firstStreamed(t testing.TB, all []rowEvent) int {
	t.Helper()
	after := func(at pglogrepl.LSN) int {
		if i := slices.IndexFunc(all, func(e rowEvent) bool { return e.end > at }); i >= 0 {
			return i
		}
		return len(all)
	}
	if len(c.snapshots) > 0 {
		return after(c.snapshots[0].at)
	}
	first := -1
	for _, at := range c.starts {
		from, then := after(at), newRows()
		for i := range all[:from] {
			then.apply(&all[i])
		}
		if c.table != messages && len(then.keyed)+len(then.bare) > 0 {
			continue
		}
		if first < 0 || len(all)-from == len(c.stream) {
			first = from
		}
	}
	if first < 0 {
		t.Errorf("%s: no snapshot rows, but the table was not empty in any of the snapshots at %v", c.table, c.starts)
		return 0
	}
	return first
}

// check compares the topic with the expected events.
func (c *captured) check(t testing.TB, all []rowEvent, ordered bool) {
	t.Helper()
	from := c.firstStreamed(t, all)
	t.Logf("%s: %d snapshots, %d rows by key, %d changes before the end of the snapshot, %d after it", c.table, len(c.snapshots), c.chunked, from, len(all)-from)
	want, got := all[from:], c.stream
	if !ordered {
		want, got = sortByKey(want), sortByKey(got)
	}
	c.compare(t, want, got)
	for i, r := range c.snapshots {
		want := newRows()
		for k := range all {
			if all[k].end <= r.at {
				want.apply(&all[k])
			}
		}
		c.checkSnapshot(t, i, want)
	}
	c.countBare(all[from:], ordered)
}

// countBare recomputes the rows without a key if there was more than one snapshot. A change between
// two snapshots is contained in both the second one and the stream, and without a key a consumer
// cannot match them. The same applies if the order was lost between partitions.
func (c *captured) countBare(after []rowEvent, ordered bool) {
	if len(c.snapshots) < 2 && ordered || len(c.state.keyed) > 0 {
		return
	}
	at := pglogrepl.LSN(0)
	c.state.bare = map[string]int{}
	if n := len(c.snapshots); n > 0 {
		at = c.snapshots[n-1].at
		c.state.bare = maps.Clone(c.snapshots[n-1].rows.bare)
	}
	for i := range after {
		if after[i].end > at {
			c.state.apply(&after[i])
		}
	}
}

// sortByKey keeps only the order of changes with the same key, which is what partitions preserve.
// Rows without a key are unordered then.
func sortByKey(events []rowEvent) []rowEvent {
	out := slices.Clone(events)
	slices.SortStableFunc(out, func(a, b rowEvent) int {
		if a.key == nil && b.key == nil {
			return cmp.Compare(a.String(), b.String())
		}
		return cmp.Compare(a.key.String(), b.key.String())
	})
	return out
}

func (c *captured) compare(t testing.TB, want, got []rowEvent) {
	t.Helper()
	for i := range max(len(want), len(got)) {
		if w, g := at(want, i), at(got, i); w != g {
			t.Errorf("%s: got %d changes, want %d; change %d is %s, want %s", c.table, len(got), len(want), i, g, w)
			break
		}
	}
	for i := range min(len(want), len(got)) {
		w, g := &want[i], &got[i]
		if w.before == nil && g.before != nil {
			t.Errorf("%s: %s has an unexpected old row %s", c.table, g, g.before)
		}
		for column, v := range w.before {
			if g.before[column] != v {
				t.Errorf("%s: old row of %s is %s, want %s", c.table, g, g.before, w.before)
				break
			}
		}
	}
}

// at formats a single event. Formatting all of them would take more memory than the events.
func at(events []rowEvent, i int) string {
	if i >= len(events) {
		return "nothing"
	}
	return events[i].String()
}

// checkSnapshot compares the rows of a snapshot with the table at that LSN. Only a snapshot that
// was not interrupted must be complete.
func (c *captured) checkSnapshot(t testing.TB, i int, want rows) {
	t.Helper()
	got := c.snapshots[i].rows
	if !c.snapshots[i].whole {
		for key := range want.keyed {
			if _, ok := got.keyed[key]; !ok {
				delete(want.keyed, key)
			}
		}
		for content, n := range want.bare {
			if got.bare[content] < n {
				want.bare[content] = got.bare[content]
			}
		}
		maps.DeleteFunc(want.bare, func(_ string, n int) bool { return n == 0 })
	}
	if err := want.compare(got); err != nil {
		t.Errorf("%s: snapshot %d of %d at %s: %v", c.table, i+1, len(c.snapshots), c.snapshots[i].at, err)
	}
}
