// SPDX-License-Identifier: Apache-2.0

package extsort

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/binary"
	"io"
	"math"
	"slices"
)

// A run is a sequence of changes that are sorted by key, with one change for each key. A change consists of the
// length of the key, that of the value, and the bytes of both.
const (
	changeHeaderLen = 4 + 4
	deletedLen      = math.MaxUint32 // instead of the length of a value
	// The read buffer of a run has at least minRunRead bytes and at most maxRunRead, unless a change is larger.
	minRunRead, maxRunRead = 4 << 10, 128 << 10
	// smallRun is the size up to which a buffer grows in steps.
	smallRun = 1 << 20
)

// runBuffer collects changes in any order.
type runBuffer struct {
	limit   int // the expected size, to allocate it at once
	data    []byte
	changes []bufferedChange
}

// bufferedChange is the offset of a change in the buffer. prefix is set by sort.
type bufferedChange struct {
	prefix uint64
	at     uint32
}

const bufferedChangeLen = 16

// size is the memory that the changes take.
func (b *runBuffer) size() int { return len(b.data) + len(b.changes)*bufferedChangeLen }

func (b *runBuffer) reset() { b.data, b.changes = b.data[:0], b.changes[:0] }

// add adds a change; a nil value deletes the key.
func (b *runBuffer) add(key, value []byte) {
	if n := changeHeaderLen + len(key) + len(value); len(b.data) >= smallRun && cap(b.data)-len(b.data) < n {
		b.data = slices.Grow(b.data, max(n, b.limit-len(b.data)))
	}
	b.changes = append(b.changes, bufferedChange{at: uint32(len(b.data))})
	n := uint32(len(value))
	if value == nil {
		n = deletedLen
	}
	b.data = binary.LittleEndian.AppendUint32(b.data, uint32(len(key)))
	b.data = binary.LittleEndian.AppendUint32(b.data, n)
	b.data = append(append(b.data, key...), value...)
}

func (b *runBuffer) keyAt(at uint32) []byte {
	n := binary.LittleEndian.Uint32(b.data[at:])
	return b.data[at+changeHeaderLen:][:n]
}

// sort sorts the changes and keeps the last one of each key. Most comparisons are decided by the eight bytes after
// the common prefix of all keys.
func (b *runBuffer) sort() {
	common := b.commonPrefix()
	for i := range b.changes {
		b.changes[i].prefix = prefixOf(b.keyAt(b.changes[i].at)[common:])
	}
	slices.SortFunc(b.changes, func(x, y bufferedChange) int {
		if x.prefix != y.prefix {
			return cmp.Compare(x.prefix, y.prefix)
		}
		return cmp.Or(bytes.Compare(b.keyAt(x.at), b.keyAt(y.at)), cmp.Compare(y.at, x.at))
	})
	b.changes = slices.CompactFunc(b.changes, func(x, y bufferedChange) bool {
		return x.prefix == y.prefix && bytes.Equal(b.keyAt(x.at), b.keyAt(y.at))
	})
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

// commonPrefix returns the length of the longest common prefix of all keys.
func (b *runBuffer) commonPrefix() int {
	if len(b.changes) == 0 {
		return 0
	}
	first := b.keyAt(b.changes[0].at)
	n := len(first)
	for _, c := range b.changes {
		key := b.keyAt(c.at)
		n = min(n, len(key))
		for i := range n {
			if key[i] != first[i] {
				n = i
				break
			}
		}
	}
	return n
}

// writeTo writes the sorted changes as a run and returns its length.
func (b *runBuffer) writeTo(w io.Writer) (length int64, err error) {
	out := bufio.NewWriterSize(w, 1<<20)
	for _, c := range b.changes {
		n, _ := out.Write(changeAt(b.data[c.at:])) // Flush returns the error
		length += int64(n)
	}
	return length, out.Flush()
}

// changeAt returns the first change of b. It returns nil if b does not contain all of it.
func changeAt(b []byte) []byte {
	if len(b) < changeHeaderLen {
		return nil
	}
	n := changeHeaderLen + int(binary.LittleEndian.Uint32(b))
	if v := binary.LittleEndian.Uint32(b[4:]); v != deletedLen {
		n += int(v)
	}
	if len(b) < n {
		return nil
	}
	return b[:n]
}

// run iterates over the changes of a run.
type run interface {
	// next returns the next change, as in a runBuffer, which is valid until the following call. It returns nil at
	// the end.
	next() ([]byte, error)
}

// bufferedRun is a run in memory.
type bufferedRun struct {
	b *runBuffer
	i int
}

func (r *bufferedRun) next() ([]byte, error) {
	if r.i == len(r.b.changes) {
		return nil, nil
	}
	r.i++
	return changeAt(r.b.data[r.b.changes[r.i-1].at:]), nil
}

// storedRun is a run in a file.
type storedRun struct {
	r    io.Reader
	buf  []byte
	rest []byte // the part of buf that has not been returned
}

func (r *storedRun) next() ([]byte, error) {
	for {
		if c := changeAt(r.rest); c != nil {
			r.rest = r.rest[len(c):]
			return c, nil
		}
		if len(r.rest) == len(r.buf) { // a large change
			r.buf = make([]byte, 2*len(r.buf))
		}
		held := copy(r.buf, r.rest)
		n, err := r.r.Read(r.buf[held:])
		r.rest = r.buf[:held+n]
		if err == io.EOF && held > 0 {
			err = io.ErrUnexpectedEOF
		}
		if err == io.EOF {
			return nil, nil
		}
		if err != nil {
			return nil, err
		}
	}
}

// runMerger merges runs. Of the changes of a key it returns that of the last run.
type runMerger struct {
	heads []runHead // a heap: the smallest key is the first one, and later runs are before earlier ones
}

// runHead is the current change of a run.
type runHead struct {
	prefix     uint64
	key, value []byte // a nil value deletes the key
	age        int    // 0 for the last run
	run        run
}

func newRunMerger(runs []run) (*runMerger, error) {
	m := &runMerger{}
	for i, r := range runs {
		h := runHead{run: r, age: len(runs) - 1 - i}
		if more, err := h.next(); err != nil {
			return nil, err
		} else if more {
			m.heads = append(m.heads, h)
		}
	}
	for i := len(m.heads)/2 - 1; i >= 0; i-- {
		m.down(i)
	}
	return m, nil
}

// next advances to the next change of the run, and reports whether there is one.
func (h *runHead) next() (bool, error) {
	c, err := h.run.next()
	if c == nil {
		return false, err
	}
	end := changeHeaderLen + binary.LittleEndian.Uint32(c)
	h.key, h.value = c[changeHeaderLen:end], c[end:]
	if binary.LittleEndian.Uint32(c[4:]) == deletedLen {
		h.value = nil
	}
	h.prefix = prefixOf(h.key)
	return true, nil
}

func (h *runHead) less(o *runHead) bool {
	if h.prefix != o.prefix {
		return h.prefix < o.prefix
	}
	if c := bytes.Compare(h.key, o.key); c != 0 {
		return c < 0
	}
	return h.age < o.age
}

// down restores the heap after the head at i has changed.
func (m *runMerger) down(i int) {
	for {
		least := i
		for c := 2*i + 1; c <= 2*i+2 && c < len(m.heads); c++ {
			if m.heads[c].less(&m.heads[least]) {
				least = c
			}
		}
		if least == i {
			return
		}
		m.heads[i], m.heads[least] = m.heads[least], m.heads[i]
		i = least
	}
}

// each implements Sorter.Each.
func (m *runMerger) each(fn func(key, value []byte) error) error {
	var last []byte
	for len(m.heads) > 0 {
		h := &m.heads[0]
		if last == nil || !bytes.Equal(h.key, last) {
			last = append(last[:0], h.key...)
			if h.value != nil {
				if err := fn(h.key, h.value); err != nil {
					return err
				}
			}
		}
		more, err := h.next()
		if err != nil {
			return err
		}
		if !more {
			end := len(m.heads) - 1
			m.heads[0] = m.heads[end]
			m.heads = m.heads[:end]
		}
		m.down(0)
	}
	return nil
}
