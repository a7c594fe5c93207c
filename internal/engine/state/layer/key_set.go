// SPDX-License-Identifier: Apache-2.0

package layer

import (
	"encoding/binary"
	"hash/maphash"

	"github.com/connectd/connectd/internal/engine/state/changelog"
)

// Hasher hashes keys. All layers of a table share it, so that a read hashes its key only once.
type Hasher struct {
	seed maphash.Seed
	mask uint64 // all ones; tests make keys collide
}

// NewHasher returns a hasher with a random seed.
func NewHasher() Hasher { return Hasher{seed: maphash.MakeSeed(), mask: ^uint64(0)} }

// Hash returns the hash of a key, which consists of a tag and the rest. Timers need none.
func (h Hasher) Hash(tag byte, rest []byte) uint64 {
	if tag == changelog.TagTimer {
		return 0
	}
	return (maphash.Bytes(h.seed, rest) + uint64(tag)*0x9e3779b97f4a7c15) & h.mask
}

// HashBits returns the upper bits of a hash, by which KeySet.Walk orders the keys.
func HashBits(h uint64) uint64 { return h >> refBits }

// A key block contains eight bytes for the value, the length of the key and its bytes.
const keyHeaderLen = 12

// KeySet is a set of keys, each in a block of its own. Timers are only sorted: most are added after all others, and the
// first one is removed, which takes no search. All other keys are in the index. Values are sorted as well if scans is
// set.
type KeySet struct {
	index  index
	mem    Blocks
	scans  bool
	timers order
	values order
}

// keyAt returns the bytes of a key.
func (b *Blocks) keyAt(k Ref) []byte {
	at := b.at(k)
	n := binary.LittleEndian.Uint32(at[8:])
	return at[keyHeaderLen : keyHeaderLen+n : keyHeaderLen+n]
}

// KeyAt returns the bytes of a key, with its tag.
func (s *KeySet) KeyAt(k Ref) []byte { return s.mem.keyAt(k) }

// Find returns the block of a key, or None.
func (s *KeySet) Find(h uint64, tag byte, rest []byte) Ref {
	if tag == changelog.TagTimer {
		return s.timers.lookUp(rest, &s.mem)
	}
	slots, bits := s.index.slots, h>>refBits
	for i := s.index.home(bits); i < len(slots); i++ {
		slot := slots[i]
		if slot == 0 || slot>>refBits > bits {
			return None
		}
		if slot>>refBits != bits {
			continue
		}
		b := s.KeyAt(Ref(slot & refMask))
		if b[0] == tag && string(b[1:]) == string(rest) {
			return Ref(slot & refMask)
		}
	}
	return None
}

// Walk calls fn with all keys but timers in hash order, starting at the HashBits from. When fn returns false, it
// still visits the remaining refs with the same bits, and then returns the bits to resume from. done is true
// at the end.
func (s *KeySet) Walk(from uint64, fn func(Ref) bool) (next uint64, done bool) {
	x := &s.index
	if len(x.slots) == 0 {
		return 0, true
	}
	more, last := true, from
	for i := x.home(from); i < len(x.slots); i++ {
		slot := x.slots[i]
		if slot == 0 || slot>>refBits < from {
			continue
		}
		if !more && slot>>refBits != last {
			return slot >> refBits, false
		}
		last = slot >> refBits
		more = fn(Ref(slot&refMask)) && more
	}
	return 0, true
}

// Held returns how many bytes of memory the blocks and the index take.
func (s *KeySet) Held() int64 { return s.mem.held() + 8*int64(len(s.index.slots)) }

// newKey returns a new block of size bytes with a key, which is not in the set yet.
func (s *KeySet) newKey(size int, tag byte, rest []byte) Ref {
	k := s.mem.alloc(size)
	b := s.mem.at(k)
	binary.LittleEndian.PutUint32(b[8:], uint32(1+len(rest)))
	b[keyHeaderLen] = tag
	copy(b[keyHeaderLen+1:], rest)
	return k
}

// insertKey adds a block to the set.
func (s *KeySet) insertKey(h uint64, k Ref) {
	tag := s.KeyAt(k)[0]
	if tag != changelog.TagTimer {
		s.index.insert(h, k)
	}
	if o := s.sorted(tag); o != nil {
		o.insert(k, &s.mem)
	}
}

// removeKey takes a block out of the set.
func (s *KeySet) removeKey(h uint64, k Ref) {
	key := s.KeyAt(k)
	if o := s.sorted(key[0]); o != nil {
		o.remove(key[1:], &s.mem)
	}
	if key[0] != changelog.TagTimer {
		s.index.remove(h, k)
	}
}

// moveKey replaces the block of a key by another one.
func (s *KeySet) moveKey(h uint64, from, to Ref) {
	key := s.KeyAt(from)
	if o := s.sorted(key[0]); o != nil {
		o.replace(key[1:], to, &s.mem)
	}
	if key[0] != changelog.TagTimer {
		s.index.replace(h, from, to)
	}
}

// sorted returns the order of the keys with a tag; nil if they are not sorted.
func (s *KeySet) sorted(tag byte) *order {
	switch {
	case tag == changelog.TagTimer:
		return &s.timers
	case tag == changelog.TagValue && s.scans:
		return &s.values
	}
	return nil
}

// keyCursor iterates over the sorted keys with one tag, which must not change in the meantime. The zero value is before
// the first value.
type keyCursor struct {
	set       *KeySet
	order     *order
	leaf, pos int
	end       keyPrefix // if bounded: the cursor ends at the first key with a larger prefix
	bounded   bool
}

// bound makes the cursor end after the keys before end, which begins with the tag. It may still pass over a few later ones,
// but does not read their memory to find out that they are out of range.
func (c *keyCursor) bound(end []byte) {
	if c.bounded = len(end) > 1; c.bounded {
		c.end = keyPrefixOf(end[1:])
	}
}

// Seek moves to the first key at or after the given one, which begins with the tag; nil stands for the first value.
func (c *keyCursor) Seek(key []byte) {
	o, rest := &c.set.values, key
	if len(key) > 0 {
		rest = key[1:]
		if key[0] == changelog.TagTimer {
			o = &c.set.timers
		}
	}
	if o != c.order {
		c.order, c.leaf, c.pos = o, 0, 0
	}
	c.leaf, c.pos = o.findNear(c.leaf, c.pos, rest, &c.set.mem)
}

// Next moves to the following key.
func (c *keyCursor) Next() { c.leaf, c.pos = c.order.next(c.leaf, c.pos) }

// ref returns the current key; false at the end.
func (c *keyCursor) ref() (Ref, bool) {
	if c.leaf >= len(c.order.leaves) || c.pos >= len(c.order.leaves[c.leaf]) {
		return None, false
	}
	e := &c.order.leaves[c.leaf][c.pos]
	if c.bounded && c.end.less(e.prefix) {
		return None, false
	}
	return e.ref, true
}

// reset removes all keys.
func (s *KeySet) reset() {
	s.index.reset()
	s.mem.Reset()
	s.timers.reset()
	s.values.reset()
}
