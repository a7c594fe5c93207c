// SPDX-License-Identifier: Apache-2.0

package state

import (
	"bytes"
	"fmt"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/state/changelog"
	"github.com/connectd/connectd/internal/engine/state/layer"
)

// Table is the state of one transform in one task partition. It belongs to the pipeline's goroutine.
type Table struct {
	tables    *Tables
	step      int
	partition int32
	topic     string
	ordered   bool
	counted   bool // in stores

	active *layer.Overlay
	frozen *layer.Overlay // nil if no batch is being committed, or the batch does not change the table
	spare  *layer.Overlay
	store  store

	now  changelog.Checkpoint // including uncommitted changes
	base changelog.Checkpoint // at the end of the last frozen batch

	fire     func(at int64, key []byte)
	firing   bool
	low      timerBound
	boundKey []byte // buffer for the key of the next bound
	timer    []byte // buffer for the key of the timer that is set or deleted
	fired    []byte // buffer for the key of the timer that fires
	walk     walk   // for timers
	scan     *walk  // for Scan
	limit    int64  // see SetLimit
	limited  bool
	last     [2]lookup // of a timer and of a value
}

// lookup is where the key is that was read or written last. A transform usually writes what it has just read,
// and then does not have to find it again.
type lookup struct {
	tag    byte // 0 if there is none
	key    []byte
	hash   uint64
	active layer.Ref // in the active overlay; None if it is not there
	below  presence  // in the layers below the active overlay
	stored layer.Ref // in the store, as in store.get
}

// presence says whether a key exists.
type presence byte

const (
	unknown presence = iota
	exists
	missing
	fired // missing as long as the timer is not restored by a rollback
)

func presenceOf(found bool) presence {
	if found {
		return exists
	}
	return missing
}

var _ connect.State = (*Table)(nil)

// Get implements connect.State. The bytes are valid until the next Begin.
func (t *Table) Get(key []byte) ([]byte, bool) {
	l := t.find(changelog.TagValue, key)
	if v, found := t.active.LookUp(l.active); found {
		return v, v != nil
	}
	return t.readBelow(l)
}

// PrefetchKeys is the number of keys that Prefetch takes at most.
const PrefetchKeys = layer.PrefetchKeys

// Prefetch loads what Get will need for these keys. It has no other effect, and none at all on a disk store.
func (t *Table) Prefetch(keys [][]byte) {
	if s, ok := t.store.(*memoryStore); ok {
		s.data.Prefetch(keys, t.active, t.frozen)
	}
}

// readBelow returns the value of a key in the layers below the active overlay.
func (t *Table) readBelow(l *lookup) ([]byte, bool) {
	if l.tag == changelog.TagTimer && t.active.HasFired(l.key) {
		l.below = fired
		return nil, false
	}
	if t.frozen != nil {
		v, found := t.frozen.Get(l.hash, l.tag, l.key)
		if found || l.tag == changelog.TagTimer && t.frozen.HasFired(l.key) {
			l.below = presenceOf(v != nil)
			return v, v != nil
		}
	}
	v, at, err := t.store.get(l.hash, l.tag, l.key, &t.tables.scratch)
	if err != nil {
		t.fail("read", err)
		return nil, false
	}
	l.stored, l.below = at, presenceOf(at != layer.Absent)
	return v, at != layer.Absent
}

// has reports whether a key exists.
func (t *Table) has(tag byte, key []byte) bool {
	l := t.find(tag, key)
	if l.active != layer.None {
		if v := t.active.Value(l.active); v != layer.None {
			return v != layer.Tombstone
		}
	}
	if l.below == unknown {
		t.readBelow(l)
	}
	return l.below == exists
}

// find looks for a key in the active overlay, unless it is the one that was read or written last.
func (t *Table) find(tag byte, key []byte) *lookup {
	l := &t.last[tag&1]
	if l.tag == tag && bytes.Equal(l.key, key) {
		return l
	}
	h := t.tables.hasher.Hash(tag, key)
	*l = lookup{tag: tag, key: append(l.key[:0], key...), hash: h, active: t.active.Find(h, tag, key)}
	return l
}

// forget makes the next access of each key find it again.
func (t *Table) forget() {
	for i := range t.last {
		t.last[i].tag = 0
	}
}

// Put implements connect.State.
func (t *Table) Put(key, value []byte) { t.put(changelog.TagValue, key, value) }

func (t *Table) put(tag byte, key, value []byte) {
	t.write(tag, key, t.active.NewValue(value))
}

// Delete implements connect.State.
func (t *Table) Delete(key []byte) { t.remove(changelog.TagValue, key) }

// remove deletes a key if it exists.
func (t *Table) remove(tag byte, key []byte) {
	if t.has(tag, key) {
		t.write(tag, key, layer.Tombstone)
	}
}

// write sets or deletes a key. One that only the active overlay has leaves nothing when it is deleted: neither the
// changelog nor the store need to know of it.
func (t *Table) write(tag byte, key []byte, v layer.Ref) {
	l := t.find(tag, key)
	if l.active == layer.None {
		l.active = t.active.Add(l.hash, tag, key, l.stored, l.below == missing)
	}
	if v == layer.Tombstone && t.active.IsNew(l.active) {
		v = layer.None
	}
	t.set(l.active, v)
}

// set sets the value of a key of the active overlay.
func (t *Table) set(k, v layer.Ref) {
	before, old := t.active.Size(), t.active.Value(k)
	t.active.Replace(k, old, v)
	if v != layer.None { // a deleted key still takes memory
		t.tables.pending += t.active.Size() - before
	}
	t.tables.undo = append(t.tables.undo, undo{t, k, old})
}

// Scan implements connect.State. The bytes are valid during the call of fn. It panics
// if the step did not declare Ordered.
func (t *Table) Scan(from, to []byte, fn func(key, value []byte) bool) {
	if !t.ordered {
		panic("state: Scan of a step that did not declare Ordered")
	}
	w := t.scan // nil within another Scan
	if t.scan = nil; w == nil {
		w = new(walk)
	}
	defer func() { t.scan = w }()
	w.from = append(append(w.from[:0], changelog.TagValue), from...)
	if w.to = append(w.to[:0], changelog.TagValue); to == nil {
		w.to[0]++
	}
	w.to = append(w.to, to...)
	c, err := w.open(t, w.to)
	if err != nil {
		t.fail("scan", err)
		return
	}
	for w.Seek(w.from); ; w.Next() {
		key := w.Key()
		if key == nil || bytes.Compare(key, w.to) >= 0 {
			break
		}
		if !fn(key[1:], w.Value()) {
			break
		}
	}
	if err := c.Close(); err != nil {
		t.fail("scan", err)
	}
}

// walk iterates over the layers of a table. With a memory store it does not allocate.
type walk struct {
	layer.Merged
	stored   layer.MapCursor
	from, to []byte // the range of a Scan
}

// open starts the iteration over the overlays of a table and its store, whose cursor must be closed. There may be
// deleted keys from end on.
func (w *walk) open(t *Table, end []byte) (storeCursor, error) {
	if s, ok := t.store.(*memoryStore); ok {
		w.stored.Open(&s.data, end)
		w.Open(t.active, t.frozen, &w.stored, end)
		return &w.stored, nil
	}
	c, err := t.store.cursor(end)
	if err == nil {
		w.Open(t.active, t.frozen, c, end)
	}
	return c, err
}

// CloseTime returns the time set by SetCloseTime, in milliseconds, or math.MinInt64 if it has not been set. It
// is committed and restored like stream time.
func (t *Table) CloseTime() int64 { return t.now.Closed }

// SetCloseTime stores the time up to which windows have been closed.
func (t *Table) SetCloseTime(at int64) {
	t.tables.undo = append(t.tables.undo, undo{t, undoClosed, layer.Ref(uint64(t.now.Closed))})
	t.now.Closed = at
}

// fail records an error of the table's store, for Tables.Err.
func (t *Table) fail(what string, err error) { t.tables.keep(t.wrap(what, err)) }

// wrap adds the operation, the transform and the partition to an error.
func (t *Table) wrap(what string, err error) error {
	return fmt.Errorf("%s state of transform %q, partition %d: %w", what, t.tables.o.Steps[t.step].Alias, t.partition, err)
}
