// SPDX-License-Identifier: Apache-2.0

package connect

import "unsafe"

// Arena allocates memory that lives as long as its batch, so that decoding and transforming a
// record cost no allocation of their own. The zero Arena is ready to use. An Arena must not be used
// by two goroutines at once.
type Arena struct {
	bytes   slab[byte]
	values  slab[Value]
	entries slab[MapEntry]
	structs slab[Struct]
	headers slab[Header]

	grown int // bytes allocated since Reset
	limit int // of grown; 0 for none
}

// Grown returns how many bytes the arena has allocated since Reset, in addition to those that it has reused.
func (a *Arena) Grown() int { return a.grown }

// Allow lets the arena grow by n more bytes. Beyond that its methods panic with a [*DataError], so that no decoder or transform
// needs a check of its own. The engine sets the limit for each record, and makes a record error of the panic. Allow(0) and Reset
// remove the limit.
func (a *Arena) Allow(n int) {
	if a.limit = 0; n > 0 {
		a.limit = a.grown + n
	}
}

// grow counts memory before it is allocated.
func (a *Arena) grow(n int) {
	if a.limit > 0 && n > a.limit-a.grown {
		panic(DataErrorf("the values of the record take more memory than one record may; split the record, or use a schema with fewer fields"))
	}
	a.grown += n
}

// Bytes returns n zeroed bytes.
func (a *Arena) Bytes(n int) []byte { return a.bytes.take(a, n) }

// Copy returns a copy of b in the arena.
func (a *Arena) Copy(b []byte) []byte {
	out := a.bytes.take(a, len(b))
	copy(out, b)
	return out
}

// CopyString returns a string value that holds a copy of b.
func (a *Arena) CopyString(b []byte) Value { return StringOf(a.Copy(b)) }

// Values returns n null values.
func (a *Arena) Values(n int) []Value { return a.values.take(a, n) }

// Entries returns n zeroed map entries.
func (a *Arena) Entries(n int) []MapEntry { return a.entries.take(a, n) }

// Headers returns n zeroed headers.
func (a *Arena) Headers(n int) []Header { return a.headers.take(a, n) }

// Struct returns a struct of schema s whose fields are all null.
func (a *Arena) Struct(s *Schema) *Struct {
	st := &a.structs.take(a, 1)[0]
	st.Schema, st.Values = s, a.values.take(a, len(s.fields))
	return st
}

// Reset invalidates everything that the arena has returned. It keeps up to 4 MiB of each type of
// element for the next batch and releases the rest, so that one large batch does not pin memory
// indefinitely.
func (a *Arena) Reset() {
	a.bytes.reset()
	a.values.reset()
	a.entries.reset()
	a.structs.reset()
	a.headers.reset()
	a.grown, a.limit = 0, 0
}

// Limits of a slab in bytes, whatever its element type. slabKeep covers an ordinary batch, so that
// a busy task does not allocate its memory again for each one.
const (
	slabFirst = 4 << 10   // size of the first chunk
	slabMost  = 256 << 10 // chunks double up to this size, unless one request needs more
	slabKeep  = 4 << 20   // retained by Reset
)

// slab allocates consecutive runs of elements from a list of chunks.
type slab[T any] struct {
	chunks [][]T
	cur    int // index of the chunk in use
	used   int // elements taken from that chunk
}

// elements converts a size in bytes to a number of elements, at least 1.
func (s *slab[T]) elements(bytes int) int {
	var one T
	return max(bytes/int(unsafe.Sizeof(one)), 1)
}

func (s *slab[T]) take(a *Arena, n int) []T {
	for s.cur < len(s.chunks) {
		c := s.chunks[s.cur]
		if n <= len(c)-s.used {
			s.used += n
			return c[s.used-n : s.used : s.used]
		}
		s.cur, s.used = s.cur+1, 0
	}
	size := s.elements(slabFirst)
	if len(s.chunks) > 0 {
		size = min(2*len(s.chunks[len(s.chunks)-1]), s.elements(slabMost))
	}
	var one T
	a.grow(max(size, n) * int(unsafe.Sizeof(one)))
	c := make([]T, max(size, n))
	s.chunks = append(s.chunks, c)
	s.cur, s.used = len(s.chunks)-1, n
	return c[:n:n]
}

// reset zeroes what was handed out, so that the next batch finds zeroed memory and nothing stays
// reachable, and drops the chunks beyond slabKeep.
func (s *slab[T]) reset() {
	kept, most := 0, s.elements(slabKeep)
	for i, c := range s.chunks {
		if kept += len(c); kept > most {
			clear(s.chunks[i:])
			s.chunks = s.chunks[:i]
			break
		}
		if i < s.cur {
			clear(c)
		} else if i == s.cur {
			clear(c[:s.used])
		}
	}
	s.cur, s.used = 0, 0
}
