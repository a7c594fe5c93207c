// SPDX-License-Identifier: Apache-2.0

package state

import (
	"bytes"
	"slices"

	"github.com/connectd/connectd/internal/engine/state/changelog"
	"github.com/connectd/connectd/internal/engine/state/layer"
)

// Timers are keys with their own tag that sort by time, then key. So they are rolled back, committed and
// restored like all other keys, and a seek through the layers finds the next one. A table keeps a lower bound
// of its timers, so that it does not have to seek for each record.
//
// Most timers are set after all others, and fire in order. So a timer that fires is not looked up in the layers below
// the active overlay: they have no more timers up to the last one that has fired. Its tombstone is only written.

var afterTimers = []byte{changelog.TagTimer + 1}

// timerBound is a lower bound of all timers of a table.
type timerBound struct {
	none  bool // there are no timers
	isSet bool // there is a timer at the bound
	at    int64
	key   []byte // with the tag; empty if the bound is unknown
}

// lower lowers the bound to a timer, if that is earlier.
func (b *timerBound) lower(at int64, key []byte, isSet bool) {
	if b.none || bytes.Compare(key, b.key) < 0 {
		b.set(at, key, isSet)
	}
}

func (b *timerBound) set(at int64, key []byte, isSet bool) {
	b.none, b.isSet, b.at, b.key = false, isSet, at, append(b.key[:0], key...)
}

// pass moves the bound past the timer at it.
func (b *timerBound) pass() {
	b.isSet, b.key = false, append(b.key, 0) // the smallest key after it
}

// OnTimer sets the function that Advance and FireDue call for each due timer, ordered by time, then key. The
// timer is removed before the call, so a rollback to a savepoint within fire does not restore it. The key is
// valid during the call. If fire sets another timer that is already due, it fires during the same Advance if it
// sorts after the current one, otherwise at the next. Without a function, due timers are just removed.
func (t *Table) OnTimer(fire func(at int64, key []byte)) { t.fire = fire }

// StreamTime implements connect.State.
func (t *Table) StreamTime() int64 { return t.now.Stream }

// SetLimit limits the stream time that Advance can reach. It is used if records come from several partitions,
// whose stream time is that of the slowest one.
func (t *Table) SetLimit(ts int64) { t.limit, t.limited = ts, true }

// Advance implements connect.State. It panics if it is called by a timer.
func (t *Table) Advance(ts int64) {
	if t.limited {
		ts = min(ts, t.limit)
	}
	if t.firing {
		panic("state: Advance called by a timer")
	}
	t.advance(ts)
	t.FireDue()
}

func (t *Table) advance(ts int64) {
	if ts > t.now.Stream {
		t.tables.undo = append(t.tables.undo, undo{t, undoStream, layer.Ref(uint64(t.now.Stream))})
		t.now.Stream = ts
	}
}

// FireDue fires the timers that were already due when the task stopped. It is called once, before the first
// input record.
func (t *Table) FireDue() {
	if t.firing {
		panic("state: FireDue called by a timer")
	}
	if t.low.none || len(t.low.key) > 0 && t.low.at > t.now.Stream {
		return
	}
	t.firing = true
	// Meanwhile t.low is the lower bound of the timers that are set or restored while others fire.
	next := t.low
	t.low = timerBound{none: true, key: t.boundKey[:0]}
	defer func() {
		t.firing = false
		if !next.none {
			t.low.lower(next.at, next.key, next.isSet)
		}
		t.boundKey = next.key
	}()
	for (next.isSet || t.seekTimer(&next)) && next.at <= t.now.Stream {
		t.endTimer(next.key[1:])
		t.fired = append(t.fired[:0], next.key[9:]...)
		at := next.at
		next.pass()
		if t.fire != nil {
			t.fire(at, t.fired)
		}
	}
}

// FireAll advances stream time to the last timer, whatever the limit is, so that all fire.
func (t *Table) FireAll() {
	t.FireDue()
	var next timerBound
	for !t.low.none {
		next.key = append(next.key[:0], t.low.key...) // not from the start, where the tombstones of fired timers are
		if !t.seekTimer(&next) {
			return
		}
		t.advance(next.at)
		t.FireDue()
	}
}

// Release calls release for each timer that is not due, ordered by time, then key. If it returns true, stream
// time advances to the timer, whatever the limit is, so that all timers up to it fire.
func (t *Table) Release(release func(at int64, key []byte) (fire bool)) {
	t.FireDue()
	next := timerBound{key: slices.Clone(t.low.key)}
	var key []byte
	for t.seekTimer(&next) {
		at := next.at
		key = append(key[:0], next.key[9:]...)
		next.pass()
		t.firing = true
		fire := release(at, key)
		t.firing = false
		if fire {
			t.advance(at)
			t.FireDue()
		}
	}
}

// endTimer deletes a timer that fires, after all earlier ones.
func (t *Table) endTimer(rest []byte) {
	l := t.find(changelog.TagTimer, rest)
	if l.active != layer.None {
		t.write(changelog.TagTimer, rest, layer.Tombstone)
		return
	}
	k, previous := t.active.Fire(rest)
	t.tables.undo = append(t.tables.undo, undo{t, undoFired, previous})
	t.set(k, layer.Tombstone)
	l.below = fired
}

// seekTimer moves the bound to the first timer at or after it.
func (t *Table) seekTimer(b *timerBound) bool {
	w := &t.walk
	c, err := w.open(t, afterTimers)
	if err != nil {
		t.fail("scan timers", err)
		b.none = true
		return false
	}
	if len(b.key) == 0 {
		b.key = append(b.key, changelog.TagTimer)
	}
	w.SeekTimer(b.key)
	key := w.Key()
	if key == nil || key[0] != changelog.TagTimer {
		b.none = true
	} else {
		at, _ := changelog.DecodeTimer(key[1:])
		b.set(at, key, true)
	}
	if err := c.Close(); err != nil {
		t.fail("scan timers", err)
	}
	return !b.none
}

// Waits reports whether there may be a timer that is not due yet.
func (t *Table) Waits() bool { return !t.low.none }

// SetTimer implements connect.State.
func (t *Table) SetTimer(at int64, key []byte) {
	t.timerKey(at, key)
	if !t.has(changelog.TagTimer, t.timer[1:]) {
		t.put(changelog.TagTimer, t.timer[1:], nil)
	}
	t.low.lower(at, t.timer, true)
}

// DeleteTimer implements connect.State.
func (t *Table) DeleteTimer(at int64, key []byte) {
	t.timerKey(at, key)
	t.remove(changelog.TagTimer, t.timer[1:])
	t.low.isSet = false
}

func (t *Table) timerKey(at int64, key []byte) {
	t.timer = changelog.AppendTimer(append(t.timer[:0], changelog.TagTimer), at, key)
}
