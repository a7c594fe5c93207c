// SPDX-License-Identifier: Apache-2.0

package layer

import (
	"bytes"
	"encoding/binary"

	"github.com/connectd/connectd/internal/engine/state/changelog"
)

// Overlay holds the changes of one batch in one table. A key whose value is None was written and rolled back,
// and counts as unchanged.
//
// Values have blocks of their own. The first eight bytes of a key block are the ref of the value, so that a previous value
// can be restored.
type Overlay struct {
	KeySet
	written []written // in the order of their first write
	changed int       // keys with a value or a tombstone
	size    int64     // bytes of changed keys and their values
	clears  bool      // clear the store first, because the changelog was reset
	fired   Ref       // the last timer that has fired: the layers below have no more timers up to it; None if there is none
}

// written is a key of an overlay, and where the store has it, as in Overlay.Add.
type written struct{ key, stored Ref }

// NewOverlay returns an empty overlay. With scans, it keeps its values sorted.
func NewOverlay(scans bool) *Overlay { return &Overlay{KeySet: KeySet{scans: scans}} }

// Len returns the number of changed keys.
func (o *Overlay) Len() int { return o.changed }

// Size returns the bytes of the changed keys and their values.
func (o *Overlay) Size() int64 { return o.size }

// Used reports whether a key has been written, even if that was rolled back.
func (o *Overlay) Used() bool { return len(o.written) > 0 }

// Set sets the value of a key and frees the previous one; nil deletes the key.
func (o *Overlay) Set(h Hasher, key, value []byte) {
	v := Tombstone
	if value != nil {
		v = o.NewValue(value)
	}
	tag, rest := key[0], key[1:]
	hash := h.Hash(tag, rest)
	k := o.Find(hash, tag, rest)
	if k == None {
		k = o.Add(hash, tag, rest, None, false)
	}
	old := o.Value(k)
	o.Replace(k, old, v)
	o.FreeValue(old)
}

// Add adds a key that the overlay does not have, without a value, and returns it. stored is where the Map below has it,
// Absent or None. isNew says that no layer below has it.
func (o *Overlay) Add(h uint64, tag byte, rest []byte, stored Ref, isNew bool) Ref {
	k := o.newEntry(tag, rest, isNew)
	o.insertKey(h, k)
	o.written = append(o.written, written{k, stored})
	return k
}

// Replace changes the value of a key from old to v. The caller frees old, or puts it back later.
func (o *Overlay) Replace(k, old, v Ref) {
	o.size += int64(o.valueLen(v) - o.valueLen(old))
	if old == None && v != None {
		o.changed++
		o.size += int64(len(o.KeyAt(k)))
	}
	if old != None && v == None {
		o.changed--
		o.size -= int64(len(o.KeyAt(k)))
	}
	o.setValue(k, v)
}

// Get returns the value of a key. found is false if the overlay does not change the key; a deleted key is
// found with a nil value.
func (o *Overlay) Get(h uint64, tag byte, rest []byte) (value []byte, found bool) {
	if o.changed == 0 {
		return nil, false
	}
	return o.LookUp(o.Find(h, tag, rest))
}

// LookUp is Get for the ref of a key, which may be None.
func (o *Overlay) LookUp(k Ref) (value []byte, found bool) {
	if k == None {
		return nil, false
	}
	switch v := o.Value(k); v {
	case None:
		return nil, false
	case Tombstone:
		return nil, true
	default:
		return o.valueAt(v), true
	}
}

// All yields each changed key and its value, nil if deleted, in the order of their first write.
func (o *Overlay) All(yield func(key, value []byte) bool) {
	for _, w := range o.written {
		v := o.Value(w.key)
		if v == None {
			continue
		}
		var value []byte
		if v != Tombstone {
			value = o.valueAt(v)
		}
		if !yield(o.KeyAt(w.key), value) {
			return
		}
	}
}

// Fire adds a timer of the layers below that fires, after all earlier ones, without a value. It returns its key, which
// Find does not find, and the timer that has fired before.
func (o *Overlay) Fire(rest []byte) (k, previous Ref) {
	previous, o.fired = o.fired, o.newEntry(changelog.TagTimer, rest, false)
	o.written = append(o.written, written{o.fired, None})
	return o.fired, previous
}

// UndoFire makes the previous timer the last one that has fired again.
func (o *Overlay) UndoFire(previous Ref) { o.fired = previous }

// HasFired reports whether a timer of the layers below has fired.
func (o *Overlay) HasFired(rest []byte) bool {
	return o.fired != None && bytes.Compare(rest, o.KeyAt(o.fired)[1:]) <= 0
}

// Clear discards all changes, and makes the overlay delete all keys of the store that it is applied to.
func (o *Overlay) Clear() {
	o.Reset()
	o.clears = true
}

// Clears reports whether Clear has been called since the last Reset.
func (o *Overlay) Clears() bool { return o.clears }

// Reset discards all changes. The memory is kept for reuse.
func (o *Overlay) Reset() {
	if cap(o.written) > 8*len(o.written)+64 {
		o.written = nil
	}
	o.reset()
	o.written = o.written[:0]
	o.changed, o.size, o.clears, o.fired = 0, 0, false, None
}

// A value block contains the length of the value and its bytes.
const valueHeaderLen = 4

// newMark marks the keys of an overlay that no layer below has, in the ref of the value.
const newMark = 1 << 63

// Value returns the ref of a key's value.
func (o *Overlay) Value(k Ref) Ref { return Ref(binary.LittleEndian.Uint64(o.mem.at(k)) &^ newMark) }

func (o *Overlay) setValue(k, v Ref) {
	b := o.mem.at(k)
	binary.LittleEndian.PutUint64(b, binary.LittleEndian.Uint64(b)&newMark|uint64(v))
}

// IsNew reports whether a key was added as new.
func (o *Overlay) IsNew(k Ref) bool { return binary.LittleEndian.Uint64(o.mem.at(k))&newMark != 0 }

// valueAt returns the bytes of a value block.
func (o *Overlay) valueAt(v Ref) []byte {
	b := o.mem.at(v)
	n := binary.LittleEndian.Uint32(b)
	return b[valueHeaderLen : valueHeaderLen+n : valueHeaderLen+n]
}

// valueLen returns the length of a value; 0 for None and Tombstone.
func (o *Overlay) valueLen(v Ref) int {
	if v <= Tombstone {
		return 0
	}
	return int(binary.LittleEndian.Uint32(o.mem.at(v)))
}

// NewValue copies a value into a new block.
func (o *Overlay) NewValue(value []byte) Ref {
	v := o.mem.alloc(valueHeaderLen + len(value))
	b := o.mem.at(v)
	binary.LittleEndian.PutUint32(b, uint32(len(value)))
	copy(b[valueHeaderLen:], value)
	return v
}

// FreeValue releases the block of a value, unless v is None or Tombstone.
func (o *Overlay) FreeValue(v Ref) {
	if v > Tombstone {
		o.mem.release(v, valueHeaderLen+o.valueLen(v))
	}
}

// newEntry returns a new block with a key, which is not in the set yet and has no value.
func (o *Overlay) newEntry(tag byte, rest []byte, isNew bool) Ref {
	v := uint64(None)
	if isNew {
		v |= newMark
	}
	k := o.newKey(keyHeaderLen+1+len(rest), tag, rest)
	binary.LittleEndian.PutUint64(o.mem.at(k), v) // the block may have been used before
	return k
}
