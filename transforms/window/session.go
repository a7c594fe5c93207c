// SPDX-License-Identifier: Apache-2.0

package window

import (
	"hash/maphash"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/transforms/internal/grouped"
)

// session windows hold records of a group that are not further apart than gap. Start and end are
// the times of the first and the last record. A session is closed when stream time has passed
// its end by more than gap plus grace. The key of an entry has the start.
type session struct {
	gap, grace int64
	ahead      bool // records may be ahead of stream time

	seed     maphash.Seed
	hints    []hint // by hash; allocated for the first record
	met      []found
	entries  grouped.Entries
	from, to []byte
}

// hint is where the latest session of a group probably begins.
type hint struct {
	group uint64 // hash
	start int64
}

// found is a session that a record belongs to.
type found struct {
	key []byte
	span
}

func (k *session) version() string { return "session gap=" + itoa(k.gap) + " grace=" + itoa(k.grace) }

func (k *session) closes(end int64) int64 { return end + k.gap + k.grace + 1 }

// apply adds the record to its session. Where it fills the gap between sessions, they become
// one. Whether the record is late is decided for the session that results.
func (k *session) apply(w *window, c *connect.Context, r *connect.Record, emit connect.Emit) error {
	ts := w.Time
	c.State.Advance(ts) // closes no session that the record belongs to
	group := maphash.Bytes(k.seed, w.group)
	h := k.hint(group)
	if h.group == group {
		if ok, err := k.isLatest(w, c, h.start, ts); err != nil {
			return err
		} else if ok {
			return k.add(w, c, r, span{h.start, ts}, emit)
		}
	}
	whole, err := k.find(w, c, ts)
	if err != nil {
		return err
	}
	if closed := k.closes(whole.end); closed <= c.State.StreamTime() {
		return w.tooLate(c, 1, whole, closed)
	}
	isNew := len(k.met) == 0 || k.met[0].start != whole.start
	if len(k.met) == 1 && !isNew {
		if _, err := w.load(c, k.met[0].key, whole); err != nil {
			return err
		}
	} else if err := k.merge(w, c, r, whole, emit); err != nil {
		return err
	}
	*h = hint{group, whole.start}
	if err := k.add(w, c, r, whole, emit); err != nil {
		return err
	}
	if isNew {
		c.State.SetTimer(k.closes(whole.end), w.key)
	}
	return nil
}

// hint returns the hint of a group, by its hash. Another group may have written it.
func (k *session) hint(group uint64) *hint {
	if k.hints == nil {
		k.hints = make([]hint, 1<<14)
	}
	return &k.hints[group%uint64(len(k.hints))]
}

// isLatest reports whether the record belongs to the session of its group that begins at start, and to no other
// one, and loads that session. It may return false for a record that does.
//
// The answer does not depend on where start comes from. State only contains sessions that begin at or before stream
// time, whatever was rolled back or restored, since both change together. If ts is stream time, all of them begin at
// or before ts. Sessions of a group are more than gap apart. So only the last one can end at or after ts-gap, and a
// session that does is the last one.
//
// After a Repartition, stream time is that of the slowest partition. Then a later session may begin within gap.
func (k *session) isLatest(w *window, c *connect.Context, start, ts int64) (bool, error) {
	if k.ahead || ts != c.State.StreamTime() {
		return false, nil
	}
	w.key = appendKey(w.key[:0], w.group, start)
	b, ok := c.State.Get(w.key)
	if !ok {
		return false, nil
	}
	_, err := w.entry.parse(c.Arena, b)
	return w.entry.end >= ts-k.gap, err
}

// add adds the record to w.entry, which becomes the session with this span.
func (k *session) add(w *window, c *connect.Context, r *connect.Record, whole span, emit connect.Emit) error {
	w.entry.end = whole.end
	if err := w.add(w.items, w.Time); err != nil {
		return err
	}
	if err := w.update(c, r, w.group, whole, emit); err != nil {
		return err
	}
	w.key = appendKey(w.key[:0], w.group, whole.start)
	w.save(c, w.key, r.Topic)
	return nil
}

// merge makes one entry of the sessions that the record connects.
func (k *session) merge(w *window, c *connect.Context, r *connect.Record, whole span, emit connect.Emit) error {
	merged := entry{accs: make([]accumulator, len(w.aggregates))}
	merged.begin(whole)
	shown := false // the row with the key of the merged session
	for _, s := range k.met {
		if _, err := w.load(c, s.key, s.span); err != nil {
			return err
		}
		if err := w.merge(&merged); err != nil {
			return err
		}
		if s.start == whole.start {
			shown = w.entry.shown
			continue // keeps its key
		}
		if err := k.retract(w, c, r, s, emit); err != nil {
			return err
		}
		c.State.Delete(s.key)
	}
	merged.shown = shown
	w.entry = merged
	return nil
}

// find fills k.met with the sessions of the group that a record at ts belongs to, by start, and
// returns the span of all of them with the record.
func (k *session) find(w *window, c *connect.Context, ts int64) (span, error) {
	k.met = k.met[:0]
	whole := span{ts, ts}
	k.from = appendKey(k.from[:0], w.group, minStart)
	k.to = append(appendKey(k.to[:0], w.group, ts+k.gap), 0)
	k.entries.Scan(c.State, k.from, k.to)
	for i := range k.entries.Len() {
		key, value := k.entries.At(i)
		_, start, err := splitKey(key)
		end, ok := endOf(value)
		if err != nil || !ok {
			return whole, errCorrupt
		}
		if end >= ts-k.gap {
			k.met = append(k.met, found{key, span{start, end}})
			whole = span{min(whole.start, start), max(whole.end, end)}
		}
	}
	return whole, nil
}

// retract takes back the row of a session that has become part of another one.
func (k *session) retract(w *window, c *connect.Context, r *connect.Record, s found, emit connect.Emit) error {
	if !w.updates || !w.entry.shown {
		return nil
	}
	row := connect.Record{Topic: r.Topic}
	if _, err := w.fill(c, &row, w.group, s.span, false); err != nil {
		return err
	}
	row.Value = connect.Null()
	emit(&row)
	return nil
}

// onTimer closes a session, unless later records have prolonged it since the timer was set.
func (k *session) onTimer(w *window, c *connect.Context, at int64, key []byte, emit connect.Emit) error {
	b, ok := c.State.Get(key)
	if !ok {
		return nil
	}
	end, ok := endOf(b)
	if !ok {
		return errCorrupt
	}
	if closes := k.closes(end); closes > at {
		c.State.SetTimer(closes, key)
		return nil
	}
	topic, err := w.entry.parse(c.Arena, b)
	if err != nil {
		return err
	}
	return w.finish(c, topic, key, emit)
}

// merge adds w.entry to an older one.
func (w *window) merge(into *entry) error {
	into.latest = max(into.latest, w.entry.latest)
	for i := range w.aggregates {
		a := &w.aggregates[i]
		if err := a.merge(w.maths, a, &into.accs[i], &w.entry.accs[i]); err != nil {
			return a.refuse(err)
		}
	}
	return nil
}
