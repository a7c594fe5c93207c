// SPDX-License-Identifier: Apache-2.0

package layer

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"
)

// leafSize is the maximum number of keys in a leaf. Moving half a leaf costs less than another level of the
// tree.
const leafSize = 512

// order keeps the refs of keys with one tag sorted by the bytes after the tag. It is a tree with two levels, whose root
// is a slice. The zero value is empty.
type order struct {
	firsts []keyPrefix   // those of the first keys of all leaves, close together because each search reads them
	leaves [][]sortedKey // without empty ones
	spare  [][]sortedKey // those before the last reset
}

// sortedKey is a key and its prefix, which decides most comparisons.
type sortedKey struct {
	prefix keyPrefix
	ref    Ref
}

// keyPrefix sorts like the first 16 bytes after the tag: the time of a timer and the beginning of its key. Keys with the
// same prefix have to be compared.
type keyPrefix struct{ first, second uint64 }

func (p keyPrefix) less(o keyPrefix) bool {
	return p.first < o.first || p.first == o.first && p.second < o.second
}

func keyPrefixOf(rest []byte) keyPrefix {
	return keyPrefix{prefixOf(rest), prefixOf(rest[min(8, len(rest)):])}
}

// prefixOf returns a number that sorts like the first eight bytes.
func prefixOf(b []byte) uint64 {
	if len(b) >= 8 {
		return binary.BigEndian.Uint64(b)
	}
	var short [8]byte
	copy(short[:], b)
	return binary.BigEndian.Uint64(short[:])
}

// compare compares the key of e with another one, whose prefix is p.
func (e *sortedKey) compare(p keyPrefix, rest []byte, mem *Blocks) int {
	if e.prefix.first != p.first {
		return cmp.Compare(e.prefix.first, p.first)
	}
	if e.prefix.second != p.second {
		return cmp.Compare(e.prefix.second, p.second)
	}
	return bytes.Compare(mem.keyAt(e.ref)[1:], rest)
}

// find returns the position of the first key at or after the given one.
func (o *order) find(rest []byte, mem *Blocks) (leaf, pos int) {
	p := keyPrefixOf(rest)
	// The position is in the last leaf that starts before the key, or directly after that leaf.
	low, high := 0, len(o.firsts)
	for low < high {
		mid := int(uint(low+high) / 2)
		first := o.firsts[mid]
		if first.less(p) || first == p && o.leaves[mid][0].compare(p, rest, mem) < 0 {
			low = mid + 1
		} else {
			high = mid
		}
	}
	if low == 0 {
		return 0, 0
	}
	leaf = low - 1
	l := o.leaves[leaf]
	low, high = 0, len(l)
	for low < high {
		mid := int(uint(low+high) / 2)
		if l[mid].compare(p, rest, mem) >= 0 {
			high = mid
		} else {
			low = mid + 1
		}
	}
	if low == len(l) && leaf+1 < len(o.leaves) {
		return leaf + 1, 0
	}
	return leaf, low
}

// findNear is find for a key that is probably at or directly after a previous position.
func (o *order) findNear(leaf, pos int, rest []byte, mem *Blocks) (int, int) {
	if leaf < len(o.leaves) {
		l, p := o.leaves[leaf], keyPrefixOf(rest)
		for at := pos; at < min(pos+2, len(l)); at++ {
			if l[at].compare(p, rest, mem) < 0 {
				continue
			}
			if at > 0 && l[at-1].compare(p, rest, mem) < 0 || at == 0 && leaf == 0 {
				return leaf, at
			}
			break
		}
	}
	return o.find(rest, mem)
}

// lookUp returns the ref of a key, or None.
func (o *order) lookUp(rest []byte, mem *Blocks) Ref {
	if len(o.leaves) == 0 {
		return None
	}
	leaf, pos := o.end()
	if o.leaves[leaf][pos-1].compare(keyPrefixOf(rest), rest, mem) < 0 { // most timers are later than all others
		return None
	}
	leaf, pos = o.find(rest, mem)
	if k := o.leaves[leaf][pos].ref; string(mem.keyAt(k)[1:]) == string(rest) {
		return k
	}
	return None
}

// insert adds the ref of a new key.
func (o *order) insert(r Ref, mem *Blocks) {
	rest := mem.keyAt(r)[1:]
	e := sortedKey{keyPrefixOf(rest), r}
	if len(o.leaves) == 0 {
		o.leaves = append(o.leaves, append(o.newLeaf(0), e))
		o.firsts = append(o.firsts, e.prefix)
		return
	}
	leaf, pos := o.end()
	if o.leaves[leaf][pos-1].compare(e.prefix, rest, mem) > 0 {
		leaf, pos = o.find(rest, mem)
	}
	if pos == 0 && leaf > 0 {
		leaf-- // a key between two leaves is appended to the first one
		pos = len(o.leaves[leaf])
	}
	l := o.leaves[leaf]
	if len(l) < leafSize {
		o.leaves[leaf] = slices.Insert(l, pos, e)
		o.firsts[leaf] = o.leaves[leaf][0].prefix
		return
	}
	// Most keys come after the previous one: after all others, or, for timers that fire, between them and later ones.
	right := append(o.newLeaf(leafSize), l[pos:]...)
	if pos == leafSize {
		right = append(right, e)
	} else {
		l = append(l[:pos], e)
	}
	o.leaves[leaf] = l
	o.firsts[leaf] = l[0].prefix
	o.leaves = slices.Insert(o.leaves, leaf+1, right)
	o.firsts = slices.Insert(o.firsts, leaf+1, right[0].prefix)
}

// end returns the position after the last key of an order that is not empty.
func (o *order) end() (leaf, pos int) {
	leaf = len(o.leaves) - 1
	return leaf, len(o.leaves[leaf])
}

// remove removes the ref of an existing key.
func (o *order) remove(rest []byte, mem *Blocks) {
	leaf, pos := o.find(rest, mem)
	if pos == 0 { // such as the timer that fires
		o.leaves[leaf] = o.leaves[leaf][1:]
	} else {
		o.leaves[leaf] = slices.Delete(o.leaves[leaf], pos, pos+1)
	}
	if len(o.leaves[leaf]) == 0 {
		o.leaves = slices.Delete(o.leaves, leaf, leaf+1)
		o.firsts = slices.Delete(o.firsts, leaf, leaf+1)
		return
	}
	o.firsts[leaf] = o.leaves[leaf][0].prefix
}

// replace replaces the ref of an existing key by another one.
func (o *order) replace(rest []byte, by Ref, mem *Blocks) {
	leaf, pos := o.find(rest, mem)
	o.leaves[leaf][pos].ref = by
}

// next returns the following position.
func (o *order) next(leaf, pos int) (int, int) {
	if pos+1 < len(o.leaves[leaf]) {
		return leaf, pos + 1
	}
	return leaf + 1, 0
}

// newLeaf returns an empty leaf, with room for n keys at least.
func (o *order) newLeaf(n int) []sortedKey {
	if last := len(o.spare) - 1; last >= 0 {
		leaf := o.spare[last]
		o.spare = o.spare[:last]
		return leaf
	}
	return make([]sortedKey, 0, n)
}

// reset removes all keys. The full leaves are kept for reuse.
func (o *order) reset() {
	o.spare = slices.DeleteFunc(append(o.spare[:0], o.leaves...), func(l []sortedKey) bool { return cap(l) < leafSize })
	for i, l := range o.spare {
		o.spare[i] = l[:0]
	}
	clear(o.leaves)
	o.leaves, o.firsts = o.leaves[:0], o.firsts[:0]
}
