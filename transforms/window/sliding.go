// SPDX-License-Identifier: Apache-2.0

package window

import (
	"encoding/binary"
	"slices"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/transforms/internal/grouped"
)

// tagItems begins the keys of records that sliding windows may still need. No window's key
// begins so.
const tagItems = 0xff

// sliding windows have one size and move with the records of a group: there is one that ends at
// each record, and one that begins right after each record that another one follows within the
// size. Both ends are part of a window. It is closed when stream time has passed its end by more
// than the grace.
type sliding struct {
	size, grace int64

	spans    []span
	entries  grouped.Entries
	earlier  []item // what one of the records in entries adds
	from, to []byte
	key, buf []byte
}

func (k *sliding) version() string { return "sliding size=" + itoa(k.size) + " grace=" + itoa(k.grace) }

func (k *sliding) closes(s span) int64 { return s.end + k.grace + 1 }

// endingAt is the window that ends at a record. As in Kafka Streams, none begins before 1970
// because of a record after it.
func (k *sliding) endingAt(ts int64) span {
	start := ts - k.size
	if start < 0 && ts >= 0 {
		start = 0
	}
	return span{start, start + k.size}
}

// apply adds the record to the windows around it, and begins those that exist because of it.
func (k *sliding) apply(w *window, c *connect.Context, r *connect.Record, emit connect.Emit) error {
	ts := w.Time
	c.State.Advance(ts)
	stream := c.State.StreamTime()
	spans := k.around(w, c, ts)
	open := spans[:0]
	for _, s := range spans {
		if k.closes(s) > stream {
			open = append(open, s)
		}
	}
	if len(open) == 0 {
		s := k.endingAt(ts)
		return w.tooLate(c, 1, s, k.closes(s))
	}
	for _, s := range open {
		if err := k.add(w, c, r, s, emit); err != nil {
			return err
		}
	}
	k.remember(w, c, ts)
	after := span{ts + 1, ts + 1 + k.size}
	k.key = appendKey(k.key[:0], w.group, after.start)
	if _, exists := c.State.Get(k.key); exists || k.closes(after) <= stream {
		return nil
	}
	return k.begin(w, c, r, after, emit)
}

// around returns the windows that hold a record at ts: the one that ends there, and one after
// each earlier record within reach.
func (k *sliding) around(w *window, c *connect.Context, ts int64) []span {
	ending := k.endingAt(ts)
	spans := append(k.spans[:0], ending)
	add := func(start int64) {
		if start != ending.start && start <= ts && ts <= start+k.size {
			spans = append(spans, span{start, start + k.size})
		}
	}
	// Windows that end at other records.
	k.from = appendKey(k.from[:0], w.group, ts-k.size)
	k.to = append(appendKey(k.to[:0], w.group, ts), 0)
	k.entries.Scan(c.State, k.from, k.to)
	for i := range k.entries.Len() {
		key, _ := k.entries.At(i)
		add(startOf(key))
	}
	existing := len(spans)
	k.scanItems(w, c, span{ts - k.size - 1, ts - 1})
	for i := range k.entries.Len() {
		key, _ := k.entries.At(i)
		start := startOf(key) + 1
		if !slices.ContainsFunc(spans[:existing], func(s span) bool { return s.start == start }) {
			add(start)
		}
	}
	k.spans = spans
	return spans
}

// scanItems reads the records of the group within a span into k.entries.
func (k *sliding) scanItems(w *window, c *connect.Context, s span) {
	k.from = appendItemsKey(k.from[:0], w.group, s.start)
	k.to = append(appendItemsKey(k.to[:0], w.group, s.end), 0)
	k.entries.Scan(c.State, k.from, k.to)
}

func appendItemsKey(dst, group []byte, ts int64) []byte {
	return appendKey(append(dst, tagItems), group, ts)
}

// startOf reads the time at the end of a key that appendKey has made.
func startOf(key []byte) int64 { return int64(binary.BigEndian.Uint64(key[len(key)-8:]) ^ 1<<63) }

// add puts the record into a window, which begins with the earlier records in its span.
func (k *sliding) add(w *window, c *connect.Context, r *connect.Record, s span, emit connect.Emit) error {
	k.key = appendKey(k.key[:0], w.group, s.start)
	found, err := w.load(c, k.key, s)
	if err != nil {
		return err
	}
	if !found {
		if _, err := k.replay(w, c, s); err != nil {
			return err
		}
		c.State.SetTimer(k.closes(s), k.key)
	}
	if err := w.add(w.items, w.Time); err != nil {
		return err
	}
	if err := w.update(c, r, w.group, s, emit); err != nil {
		return err
	}
	w.save(c, k.key, r.Topic)
	return nil
}

// begin makes the window after the record, if it holds later ones.
func (k *sliding) begin(w *window, c *connect.Context, r *connect.Record, s span, emit connect.Emit) error {
	w.entry.begin(s)
	n, err := k.replay(w, c, s)
	if err != nil || n == 0 {
		return err
	}
	k.key = appendKey(k.key[:0], w.group, s.start)
	c.State.SetTimer(k.closes(s), k.key)
	if err := w.update(c, r, w.group, s, emit); err != nil {
		return err
	}
	w.save(c, k.key, r.Topic)
	return nil
}

// remember keeps what the record adds to aggregates, for windows that begin later.
func (k *sliding) remember(w *window, c *connect.Context, ts int64) {
	k.key = appendItemsKey(k.key[:0], w.group, ts)
	b, found := c.State.Get(k.key)
	k.buf = appendItems(append(k.buf[:0], b...), w.items)
	c.State.Put(k.key, k.buf)
	if !found {
		c.State.SetTimer(ts+k.size+k.grace+2, k.key)
	}
}

// replay adds the records within a span to w.entry, and returns how many there were.
func (k *sliding) replay(w *window, c *connect.Context, s span) (int, error) {
	k.scanItems(w, c, s)
	if k.earlier == nil {
		k.earlier = make([]item, len(w.items))
	}
	n := 0
	for i := range k.entries.Len() {
		key, b := k.entries.At(i)
		for ; len(b) > 0; n++ {
			var err error
			if b, err = readItems(c.Arena, b, k.earlier); err != nil {
				return n, err
			}
			if err := w.add(k.earlier, startOf(key)); err != nil {
				return n, err
			}
		}
	}
	return n, nil
}

// onTimer ends a window, or forgets records that no window can need any more.
func (k *sliding) onTimer(w *window, c *connect.Context, at int64, key []byte, emit connect.Emit) error {
	if key[0] == tagItems {
		c.State.Delete(key)
		return nil
	}
	return (&aligned{}).onTimer(w, c, at, key, emit)
}
