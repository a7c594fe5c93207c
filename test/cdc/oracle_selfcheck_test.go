// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"fmt"
	"slices"
	"testing"

	"github.com/jackc/pglogrepl"

	"github.com/connectd/connectd/test/harness"
)

// listener counts the errors of a check.
type listener struct {
	testing.TB
	found []string
}

func (l *listener) Errorf(format string, args ...any) {
	l.found = append(l.found, fmt.Sprintf(format, args...))
}

func (l *listener) Logf(string, ...any) {}

func (l *listener) Helper() {}

func TestOracleSeesWhatIsWrong(t *testing.T) {
	// There are three rows at LSN 30. Then one is inserted, one updated and one deleted.
	var all []rowEvent
	for i := 1; i <= 4; i++ {
		id := tuple{"id": fmt.Sprint(i)}
		all = append(all, rowEvent{op: "c", key: id, after: id, lsn: 9, transaction: int64(i), end: pglogrepl.LSN(10 * i)})
	}
	one, two := tuple{"id": "1"}, tuple{"id": "2"}
	all = append(all,
		rowEvent{op: "u", key: one, after: tuple{"id": "1", "v": `"x"`}, lsn: 45, transaction: 5, end: 50},
		rowEvent{op: "d", key: two, before: two, lsn: 55, transaction: 6, end: 60})
	chunked := func(id int, row string) harness.Record {
		return harness.Record{Key: fmt.Sprintf(`{"id":%d}`, id), Value: fmt.Sprintf(`{"op":"r","after":%s,"source":{"snapshot":"incremental"}}`, row)}
	}
	event := func(op string, id int, row string, at, transaction int) harness.Record {
		key := fmt.Sprintf(`{"id":%d}`, id)
		if op == "" {
			return harness.Record{Key: key, NullValue: true}
		}
		image := "after"
		if op == "d" {
			image = "before"
		}
		marker := "false"
		if op == "r" {
			marker = map[bool]string{true: "last", false: "true"}[id == 3]
		}
		return harness.Record{Key: key, Value: fmt.Sprintf(`{"op":%q,%q:%s,"source":{"lsn":%d,"txId":%d,"snapshot":%q}}`, op, image, row, at, transaction, marker)}
	}
	good := []harness.Record{
		event("r", 1, `{"id":1}`, 30, 0), event("r", 2, `{"id":2}`, 30, 0), event("r", 3, `{"id":3}`, 30, 0),
		event("c", 4, `{"id":4}`, 9, 4), event("u", 1, `{"id":1,"v":"x"}`, 45, 5), event("d", 2, `{"id":2}`, 55, 6), event("", 2, "", 0, 0),
	}
	for _, c := range []struct {
		name   string
		spoil  func(r []harness.Record) []harness.Record
		spoilt bool
	}{
		{"nothing", func(r []harness.Record) []harness.Record { return r }, false},
		{"interrupted snapshot before", func(r []harness.Record) []harness.Record {
			return append([]harness.Record{event("r", 1, `{"id":1}`, 30, 0), event("r", 1, `{"id":1}`, 35, 0), event("r", 2, `{"id":2}`, 35, 0), event("r", 3, `{"id":3}`, 35, 0)}, r[3:]...)
		}, false},
		{"rest of the snapshot by key", func(r []harness.Record) []harness.Record {
			return slices.Concat(r[:1], r[3:5], []harness.Record{chunked(1, `{"id":1,"v":"x"}`), chunked(2, `{"id":2}`), chunked(3, `{"id":3}`)}, r[5:])
		}, false},
		{"row by key, changed in the stream", func(r []harness.Record) []harness.Record {
			return slices.Insert(r, 5, chunked(1, `{"id":1,"v":"w"}`))
		}, true},
		{"row by key, deleted in the stream", func(r []harness.Record) []harness.Record { return append(r, chunked(2, `{"id":2}`)) }, true},
		{"lost change", func(r []harness.Record) []harness.Record { return slices.Delete(r, 4, 5) }, true},
		{"lost last change", func(r []harness.Record) []harness.Record { return r[:5] }, true},
		{"repeated change", func(r []harness.Record) []harness.Record { return slices.Insert(r, 4, r[3]) }, true},
		{"swapped changes", func(r []harness.Record) []harness.Record { r[3], r[4] = r[4], r[3]; return r }, true},
		{"other value", func(r []harness.Record) []harness.Record { r[4] = event("u", 1, `{"id":1,"v":"y"}`, 45, 5); return r }, true},
		{"other transaction", func(r []harness.Record) []harness.Record { r[3] = event("c", 4, `{"id":4}`, 9, 5); return r }, true},
		{"other position in the transaction", func(r []harness.Record) []harness.Record { r[3] = event("c", 4, `{"id":4}`, 8, 4); return r }, true},
		{"lost tombstone in between", func(r []harness.Record) []harness.Record { r[3], r[6] = r[6], r[3]; return r }, true},
		{"lost row of the snapshot", func(r []harness.Record) []harness.Record { return r[1:] }, true},
		{"repeated row of the snapshot", func(r []harness.Record) []harness.Record { return slices.Insert(r, 1, r[0]) }, true},
		{"row that did not exist yet", func(r []harness.Record) []harness.Record {
			return slices.Insert(r, 1, event("r", 4, `{"id":4}`, 30, 0))
		}, true},
		{"row of the snapshot after a change", func(r []harness.Record) []harness.Record { r[2], r[3] = r[3], r[2]; return r }, true},
	} {
		l := &listener{TB: t}
		capturedOf(l, "t", c.spoil(slices.Clone(good))).check(l, all, true)
		if c.spoilt != (len(l.found) > 0) {
			t.Errorf("%s: errors %q", c.name, l.found)
		}
	}
}

// TestOracleKnowsWhereEmptyTablesStart: rows 1 and 2 are inserted and deleted again, then row 3 is inserted.
func TestOracleKnowsWhereEmptyTablesStart(t *testing.T) {
	var all []rowEvent
	for i, e := range []rowEvent{{op: "c", key: tuple{"id": "1"}}, {op: "d", key: tuple{"id": "1"}}, {op: "c", key: tuple{"id": "2"}}, {op: "d", key: tuple{"id": "2"}}, {op: "c", key: tuple{"id": "3"}}} {
		if e.end = pglogrepl.LSN(10 * (i + 1)); e.op == "c" {
			e.after = e.key
		}
		all = append(all, e)
	}
	for _, c := range []struct {
		name      string
		snapshots []pglogrepl.LSN
		next      pglogrepl.LSN // of the first row of the next table; 0 for none
		streamed  int
		wrong     bool
	}{
		{"all changes after the first snapshot", []pglogrepl.LSN{5, 25}, 25, 5, false},
		{"changes after the second snapshot", []pglogrepl.LSN{5, 25}, 25, 3, false},
		{"changes after the second of three snapshots", []pglogrepl.LSN{5, 25, 45}, 45, 3, false},
		{"lost changes between two snapshots", []pglogrepl.LSN{5, 45}, 45, 3, true},
		{"lost changes after the last snapshot", []pglogrepl.LSN{5, 25}, 25, 1, true},
		{"lost changes although the first snapshot had passed the table", []pglogrepl.LSN{5, 25}, 5, 3, true},
		{"lost rows", []pglogrepl.LSN{15}, 0, 4, true},
		{"no snapshot", nil, 0, 5, true},
	} {
		l := &listener{TB: t}
		empty, next := &captured{table: "t", stream: all[len(all)-c.streamed:]}, &captured{table: "u"}
		if c.next > 0 {
			next.snapshots = []snapshotRows{{at: c.next}}
		}
		setStarts([]*captured{empty, next}, c.snapshots)
		empty.check(l, all, true)
		if c.wrong != (len(l.found) > 0) {
			t.Errorf("%s: errors %q", c.name, l.found)
		}
	}
}
