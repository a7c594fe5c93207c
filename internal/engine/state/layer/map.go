// SPDX-License-Identifier: Apache-2.0

package layer

import (
	"encoding/binary"

	"github.com/connectd/connectd/internal/engine/state/changelog"
)

// Map maps keys to values and keeps each value next to its key, so that a lookup touches little memory. The
// first eight bytes of a key block are the length of the value and the size that the block was allocated with.
type Map struct {
	KeySet
	hasher   Hasher
	size     int64
	prefetch prefetch
}

// NewMap returns an empty map. With scans, it keeps its values sorted.
func NewMap(h Hasher, scans bool) *Map { return &Map{KeySet: KeySet{scans: scans}, hasher: h} }

// Len returns the number of keys other than timers.
func (m *Map) Len() int { return m.index.count }

// Size returns the bytes of all keys and values.
func (m *Map) Size() int64 { return m.size }

// ValueAt returns the value of a key.
func (m *Map) ValueAt(k Ref) []byte {
	b := m.mem.at(k)
	from := keyHeaderLen + binary.LittleEndian.Uint32(b[8:])
	to := from + binary.LittleEndian.Uint32(b)
	return b[from:to:to]
}

// Apply applies the changes of an overlay, except the owner and the checkpoint.
func (m *Map) Apply(o *Overlay) {
	if o.clears {
		m.reset()
		m.size = 0
	}
	for i, w := range o.written {
		if i%PrefetchKeys == 0 {
			m.prefetchStored(o.written[i:min(i+PrefetchKeys, len(o.written))])
		}
		key, v := o.KeyAt(w.key), o.Value(w.key)
		switch {
		case v == None:
		case key[0] <= changelog.TagCheckpoint:
		case v == Tombstone:
			m.remove(key, w.stored)
		default:
			m.Put(key, o.valueAt(v), w.stored)
		}
	}
}

// Put sets the value of a key. at is where the map has it, Absent, or None if that is not known.
func (m *Map) Put(key, value []byte, at Ref) {
	var h uint64
	if at <= Absent {
		h = m.hasher.Hash(key[0], key[1:])
	}
	if at == None {
		at = m.Find(h, key[0], key[1:])
	}
	if at <= Absent {
		m.size += int64(len(key) + len(value))
		m.insert(h, key[0], key[1:], value)
		return
	}
	m.size += int64(len(value) - len(m.ValueAt(at)))
	if !m.update(at, value) {
		m.move(m.hasher.Hash(key[0], key[1:]), at, value)
	}
}

// remove removes a key if it exists. at is the same as for Put.
func (m *Map) remove(key []byte, at Ref) {
	h := m.hasher.Hash(key[0], key[1:])
	if at == None {
		at = m.Find(h, key[0], key[1:])
	}
	if at > Absent {
		m.size -= int64(len(key) + len(m.ValueAt(at)))
		m.removeKey(h, at)
		m.mem.release(at, m.blockSize(at))
	}
}

// insert adds a key that does not exist yet.
func (m *Map) insert(h uint64, tag byte, rest, value []byte) {
	size := keyHeaderLen + 1 + len(rest) + len(value)
	k := m.newKey(size, tag, rest)
	m.fill(k, size, value)
	m.insertKey(h, k)
}

// fill writes a value after its key, into a block that was allocated with this size.
func (m *Map) fill(k Ref, size int, value []byte) {
	b := m.mem.at(k)
	binary.LittleEndian.PutUint32(b, uint32(len(value)))
	binary.LittleEndian.PutUint32(b[4:], uint32(size))
	copy(b[keyHeaderLen+binary.LittleEndian.Uint32(b[8:]):], value)
}

// blockSize returns the size that the block of a key was allocated with.
func (m *Map) blockSize(k Ref) int { return int(binary.LittleEndian.Uint32(m.mem.at(k)[4:])) }

// update replaces the value of a key. It returns false if the value does not fit into the block or would waste
// most of it; the key then has to be moved.
func (m *Map) update(k Ref, value []byte) bool {
	size, need := m.blockSize(k), keyHeaderLen+len(m.KeyAt(k))+len(value)
	if need > size || need < size/4 {
		return false
	}
	m.fill(k, size, value)
	return true
}

// move replaces the value of a key, which gets another block with room to grow.
func (m *Map) move(h uint64, k Ref, value []byte) {
	key := m.KeyAt(k)
	need := keyHeaderLen + len(key) + len(value)
	need += need / 4
	to := m.newKey(need, key[0], key[1:])
	m.fill(to, need, value)
	m.moveKey(h, k, to)
	m.mem.release(k, m.blockSize(k))
}

// MapCursor is a Cursor for the sorted keys of a Map, which must not change in the meantime.
type MapCursor struct {
	keyCursor
	m *Map
}

// Open makes the cursor iterate over the keys of a map before end; nil for all. It may pass over others.
func (c *MapCursor) Open(m *Map, end []byte) {
	c.m, c.set = m, &m.KeySet
	c.bound(end)
}

// Key implements Cursor.
func (c *MapCursor) Key() []byte {
	k, ok := c.ref()
	if !ok {
		return nil
	}
	return c.m.KeyAt(k)
}

// Value implements Cursor.
func (c *MapCursor) Value() []byte {
	k, _ := c.ref()
	return c.m.ValueAt(k)
}

// Close does nothing: the cursor holds no resources.
func (c *MapCursor) Close() error { return nil }
