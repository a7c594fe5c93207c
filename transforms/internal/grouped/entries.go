// SPDX-License-Identifier: Apache-2.0

package grouped

import "github.com/connectd/connectd/connect"

// Entries are copies of neighbouring entries of state, which may be changed while they are looked at.
// The zero value is ready for use; its memory is used again by the next Scan.
type Entries struct {
	buf   []byte
	ends  []entryEnds
	visit func(key, value []byte) bool
}

// entryEnds are the ends of a key and its value in the buffer.
type entryEnds struct{ key, value int }

// Scan copies the entries in [from, to) in the order of their keys.
func (e *Entries) Scan(s connect.State, from, to []byte) {
	if e.visit == nil { // made once, as a function that is passed on is allocated
		e.visit = func(key, value []byte) bool {
			e.buf = append(e.buf, key...)
			at := len(e.buf)
			e.buf = append(e.buf, value...)
			e.ends = append(e.ends, entryEnds{at, len(e.buf)})
			return true
		}
	}
	e.buf, e.ends = e.buf[:0], e.ends[:0]
	s.Scan(from, to, e.visit)
}

// Len returns the number of entries.
func (e *Entries) Len() int { return len(e.ends) }

// At returns an entry, which is valid until the next Scan.
func (e *Entries) At(i int) (key, value []byte) {
	from := 0
	if i > 0 {
		from = e.ends[i-1].value
	}
	at := e.ends[i]
	return e.buf[from:at.key:at.key], e.buf[at.key:at.value:at.value]
}
