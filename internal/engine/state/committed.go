// SPDX-License-Identifier: Apache-2.0

package state

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/connectd/connectd/internal/engine/state/changelog"
	"github.com/connectd/connectd/internal/engine/state/layer"
)

// The functions in this file read committed state for users. They may be called from any goroutine, and return ErrClosed
// after Close and for partitions that the task does not own. Tables.mu is held for one chunk of keys or one View at a time,
// so that the pipeline can commit in between.

// chunkKeys is the number of keys that are visited while Tables.mu is held.
const chunkKeys = 1024

// ErrCursor means that a cursor is from before a restart, which changes the order of the keys in memory.
var ErrCursor = errors.New("cursor is from before a restart of the task")

// Stats describes the committed state of one table.
type Stats struct {
	Step      string // the alias
	Topic     string // the changelog
	Partition int32
	// Entries is the number of values; -1 if the store does not know it. It includes values that the transform
	// keeps for itself.
	Entries int64
	// Bytes is the size of keys, values and timers in memory, or of the database on disk.
	Bytes int64
	// StreamTime is in milliseconds, or math.MinInt64 if it is not set.
	StreamTime int64
}

// Stats returns the statistics of all tables, ordered by step, then partition.
func (t *Tables) Stats() ([]Stats, error) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if t.closed {
		return nil, ErrClosed
	}
	list := make([]Stats, 0, len(t.tables))
	for _, table := range t.tables {
		s := Stats{Step: t.o.Steps[table.step].Alias, Topic: table.topic, Partition: table.partition, Entries: -1}
		s.StreamTime = table.store.position().Stream
		switch store := table.store.(type) {
		case *memoryStore:
			s.Entries, s.Bytes = int64(store.data.Len()), store.data.Size()
		case *diskStore:
			s.Bytes = int64(store.db.Metrics().DiskSpaceUsage())
		}
		if p := table.unapplied(); p != nil {
			s.StreamTime = p.checkpoint.Stream
		}
		list = append(list, s)
	}
	return list, nil
}

// unapplied returns the changes of the table that are committed but not yet in its store; nil for none. The
// caller holds Tables.mu.
func (t *Table) unapplied() *tableChanges {
	b := t.tables.batch
	if b == nil || t.frozen == nil || !b.committed.Load() {
		return nil
	}
	i := slices.IndexFunc(b.parts, func(p tableChanges) bool { return p.table == t })
	return &b.parts[i]
}

// readable returns a table by the alias or the state name of its step, or ErrClosed if the task does not own it. The
// caller holds Tables.mu.
func (t *Tables) readable(step string, partition int32) (*Table, error) {
	if t.closed {
		return nil, ErrClosed
	}
	i := slices.IndexFunc(t.tables, func(table *Table) bool {
		s := t.o.Steps[table.step]
		return table.partition == partition && (s.Alias == step || s.stateName() == step)
	})
	if i < 0 {
		return nil, ErrClosed
	}
	return t.tables[i], nil
}

// Committed returns a copy of the committed value of a key. step is the alias or the state name of a transform.
// ok is false if there is no such step, partition or key. It may be called from any goroutine. After Close it
// returns ErrClosed.
func (t *Tables) Committed(step string, partition int32, key []byte) (value []byte, ok bool, err error) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if t.closed {
		return nil, false, ErrClosed
	}
	table, err := t.readable(step, partition)
	if err != nil { // there is no such table
		return nil, false, nil
	}
	return table.readCommitted(key)
}

// readCommitted returns a copy of a committed value. The caller holds Tables.mu.
func (t *Table) readCommitted(key []byte) ([]byte, bool, error) {
	h := t.tables.hasher.Hash(changelog.TagValue, key)
	if b := t.tables.batch; b != nil && b.committed.Load() && t.frozen != nil {
		if v, found := t.frozen.Get(h, changelog.TagValue, key); found {
			return bytes.Clone(v), v != nil, nil
		}
	}
	var scratch layer.Blocks
	v, at, err := t.store.get(h, changelog.TagValue, key, &scratch)
	if err != nil {
		return nil, false, t.wrap("read", err)
	}
	return bytes.Clone(v), at != layer.Absent, nil
}

// View calls fn with a function that reads the committed values of a table, all as of the same commit. The bytes
// are valid during the call of fn.
func (t *Tables) View(step string, partition int32, fn func(get func(key []byte) ([]byte, bool)) error) error {
	t.mu.RLock()
	defer t.mu.RUnlock()
	table, err := t.readable(step, partition)
	if err != nil {
		return err
	}
	var failed error
	err = fn(func(key []byte) ([]byte, bool) {
		v, ok, err := table.readCommitted(key)
		failed = cmp.Or(failed, err)
		return v, ok && err == nil
	})
	if failed != nil {
		return table.wrap("read", failed)
	}
	return err
}

// Keys returns committed keys that begin with prefix, in chunks. next is the cursor of the next chunk, nil after the
// last one. A chunk may be empty, and may contain keys that have been deleted since. The order is that of the bytes
// for disk stores and ordered steps; for others it is fixed until the state is closed.
func (t *Tables) Keys(step string, partition int32, prefix, cursor []byte) (keys [][]byte, next []byte, err error) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	table, err := t.readable(step, partition)
	if err != nil {
		return nil, nil, err
	}
	from, err := table.parseCursor(cursor)
	if err != nil {
		return nil, nil, err
	}
	if table.order() == 0 {
		return table.sortedKeys(prefix, from.key)
	}
	keys, next = table.hashedKeys(prefix, from)
	return keys, next, nil
}

// CursorAfter returns the cursor of the keys after the given one.
func (t *Tables) CursorAfter(step string, partition int32, key []byte) ([]byte, error) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	table, err := t.readable(step, partition)
	if err != nil {
		return nil, err
	}
	k := hashedKey{key: append(bytes.Clone(key), 0)} // the smallest key after it
	if table.order() != 0 {
		k.bits = table.hashBits(key)
	}
	return table.cursor(k), nil
}

// hashedKey is a key with the upper bits of its hash, by which indexes are sorted. Sorted tables have no bits.
type hashedKey struct {
	bits uint64
	key  []byte
}

func (k hashedKey) compare(o hashedKey) int {
	return cmp.Or(cmp.Compare(k.bits, o.bits), bytes.Compare(k.key, o.key))
}

func (t *Table) hashBits(key []byte) uint64 {
	return layer.HashBits(t.tables.hasher.Hash(changelog.TagValue, key))
}

// cursorHeaderLen is the length of a cursor without the key.
const cursorHeaderLen = 4 + 8

// cursor returns the cursor that starts at a key: the identity of the order, the bits and the bytes.
func (t *Table) cursor(from hashedKey) []byte {
	b := binary.BigEndian.AppendUint32(nil, t.order())
	return append(binary.BigEndian.AppendUint64(b, from.bits), from.key...)
}

func (t *Table) parseCursor(b []byte) (hashedKey, error) {
	switch {
	case b == nil:
		return hashedKey{}, nil
	case len(b) < cursorHeaderLen || binary.BigEndian.Uint32(b) != t.order():
		return hashedKey{}, ErrCursor
	}
	return hashedKey{binary.BigEndian.Uint64(b[4:]), b[cursorHeaderLen:]}, nil
}

// order identifies the order of the keys: 0 if they are sorted by their bytes, otherwise a number that depends on
// the seed of the hashes.
func (t *Table) order() uint32 {
	if t.isSorted() {
		return 0
	}
	return uint32(t.tables.hasher.Hash(changelog.TagReset, nil)>>32) | 1
}

func (t *Table) sortedKeys(prefix, from []byte) (keys [][]byte, next []byte, err error) {
	c, err := t.store.cursor(nil)
	if err != nil {
		return nil, nil, t.wrap("scan", err)
	}
	var unapplied *layer.Overlay
	if p := t.unapplied(); p != nil {
		unapplied = p.overlay
	}
	var m layer.Merged
	m.Open(unapplied, nil, c, nil)
	if bytes.Compare(from, prefix) < 0 {
		from = prefix
	}
	for m.Seek(append([]byte{changelog.TagValue}, from...)); ; m.Next() {
		k := m.Key()
		if k == nil || k[0] != changelog.TagValue || !bytes.HasPrefix(k[1:], prefix) {
			break
		}
		if len(keys) == chunkKeys {
			next = t.cursor(hashedKey{key: k[1:]})
			break
		}
		keys = append(keys, bytes.Clone(k[1:]))
	}
	if err := c.Close(); err != nil {
		return nil, nil, t.wrap("scan", err)
	}
	return keys, next, nil
}

// hashedKeys returns the next keys of a memory store, ordered by hash, then key.
func (t *Table) hashedKeys(prefix []byte, from hashedKey) (keys [][]byte, next []byte) {
	layers := []*layer.KeySet{&t.store.(*memoryStore).data.KeySet}
	if p := t.unapplied(); p != nil {
		layers = append(layers, &p.overlay.KeySet)
	}
	var found []hashedKey
	end, all := uint64(0), true // all keys with lower bits have been visited, in both layers
	for _, e := range layers {
		visited := 0
		stopped, done := e.Walk(from.bits, func(r layer.Ref) bool {
			visited++
			if k := e.KeyAt(r); k[0] == changelog.TagValue && bytes.HasPrefix(k[1:], prefix) {
				found = append(found, hashedKey{t.hashBits(k[1:]), bytes.Clone(k[1:])})
			}
			return visited < chunkKeys
		})
		if !done && (all || stopped < end) {
			end, all = stopped, false
		}
	}
	slices.SortFunc(found, hashedKey.compare)
	found = slices.CompactFunc(found, func(a, b hashedKey) bool { return a.compare(b) == 0 })
	for _, k := range found {
		if (all || k.bits < end) && k.compare(from) >= 0 {
			keys = append(keys, k.key)
		}
	}
	if !all {
		next = t.cursor(hashedKey{bits: end})
	}
	return keys, next
}

// CursorKey returns the key in a cursor that CursorAfter has returned, followed by a zero byte.
func CursorKey(cursor []byte) []byte { return cursor[min(len(cursor), cursorHeaderLen):] }
