// SPDX-License-Identifier: Apache-2.0

package layer

import "slices"

const (
	refBits   = 37
	refMask   = 1<<refBits - 1
	hashBits  = 64 - refBits
	firstSize = 8
)

// index is a hash table with linear probing that keeps its slots sorted by hash. A slot contains the upper bits
// of the hash and the ref of the key. So lookups compare few keys, growing does not read any keys, and a walk
// can be interrupted and resumed after the table has changed. The zero value is empty.
type index struct {
	slots []uint64 // 0 is an empty slot
	shift uint     // home slot = upper bits of the hash >> shift
	count int
}

func (x *index) home(bits uint64) int { return int(bits >> x.shift) }

// insert adds a key with hash h.
func (x *index) insert(h uint64, k Ref) {
	if x.count*3 >= x.homes()*2 && x.homes() < 1<<hashBits {
		x.grow()
	}
	bits := h >> refBits
	i := x.home(bits)
	for i < len(x.slots) && x.slots[i] != 0 && x.slots[i]>>refBits <= bits {
		i++
	}
	gap := i
	for gap < len(x.slots) && x.slots[gap] != 0 {
		gap++
	}
	if gap == len(x.slots) {
		x.slots = append(x.slots, 0) // keys of the last home slots may overflow
	}
	copy(x.slots[i+1:gap+1], x.slots[i:gap])
	x.slots[i] = bits<<refBits | uint64(k)
	x.count++
}

func (x *index) homes() int {
	if len(x.slots) == 0 {
		return 0
	}
	return 1 << (hashBits - x.shift)
}

// grow doubles the number of home slots.
func (x *index) grow() {
	old := x.slots
	if len(old) == 0 {
		x.slots, x.shift = make([]uint64, firstSize), hashBits-3
		return
	}
	x.shift--
	n := x.homes()
	x.slots = make([]uint64, n, n+n/64+8)
	next := 0
	for _, s := range old {
		if s == 0 {
			continue
		}
		next = max(next, x.home(s>>refBits))
		if next == len(x.slots) {
			x.slots = append(x.slots, 0)
		}
		x.slots[next] = s
		next++
	}
}

// remove removes an existing key.
func (x *index) remove(h uint64, k Ref) {
	i := x.find(h, k)
	// Shift displaced keys back, since a lookup stops at an empty slot.
	end := i + 1
	for end < len(x.slots) && x.slots[end] != 0 && x.home(x.slots[end]>>refBits) < end {
		end++
	}
	copy(x.slots[i:], x.slots[i+1:end])
	x.slots[end-1] = 0
	x.count--
}

// first returns the ref of the first key with the upper bits of hash h, or None.
func (x *index) first(h uint64) Ref {
	if len(x.slots) == 0 {
		return None
	}
	bits := h >> refBits
	for _, slot := range x.slots[x.home(bits):] {
		if slot == 0 || slot>>refBits > bits {
			break
		}
		if slot>>refBits == bits {
			return Ref(slot & refMask)
		}
	}
	return None
}

// find returns the slot of an existing key.
func (x *index) find(h uint64, k Ref) int {
	bits := h >> refBits
	home := x.home(bits)
	return home + slices.Index(x.slots[home:], bits<<refBits|uint64(k))
}

// replace replaces the ref of an existing key by another one.
func (x *index) replace(h uint64, from, to Ref) {
	x.slots[x.find(h, from)] = h>>refBits<<refBits | uint64(to)
}

// reset removes all keys.
func (x *index) reset() {
	if x.count*16 < len(x.slots) {
		*x = index{} // a new table is cheaper than clearing many empty slots
		return
	}
	clear(x.slots)
	x.count = 0
}
