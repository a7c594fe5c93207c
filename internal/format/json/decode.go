// SPDX-License-Identifier: Apache-2.0

package connectjson

import (
	"fmt"
	"hash/maphash"
	"sync"
	"unicode/utf8"

	"github.com/connectd/connectd/connect"
)

// maxDepth limits the nesting of objects and arrays, as in Jackson.
const maxDepth = 1000

// maxScratch limits the scratch memory that a decoder keeps, in members, so that one huge document
// does not occupy memory forever.
const maxScratch = 1 << 14

// Decoder parses JSON documents into values in one pass. It reuses its scratch memory, so a
// document only allocates in the arena. The zero Decoder is ready to use; it must not be used
// concurrently.
type Decoder struct {
	data  []byte
	pos   int
	depth int
	arena *connect.Arena

	entries []connect.MapEntry // members of the open objects
	values  []connect.Value    // elements of the open arrays
	index   []int32            // hash table of the keys of one large object

	// rawNumbers returns numbers that are not an int64 as bytes with their text, so that a schema
	// can determine the type.
	rawNumbers bool
}

var decoders = sync.Pool{New: func() any { return new(Decoder) }}

// Parse parses one JSON document; only white space may follow it. Objects become maps with
// string keys in document order; a repeated key keeps the first position and the last value.
// Integers become int64, other numbers float64, and numbers that neither can represent an exact
// decimal. Strings without escapes alias data; everything else is in the arena. An empty text is
// null. Errors are of type *SyntaxError. It is safe for concurrent use.
func Parse(a *connect.Arena, data []byte) (connect.Value, error) {
	d := decoders.Get().(*Decoder)
	v, err := d.Decode(a, data)
	decoders.Put(d)
	return v, err
}

// Decode is Parse with reused scratch memory.
func (d *Decoder) Decode(a *connect.Arena, data []byte) (connect.Value, error) {
	v, end, err := d.first(a, data)
	if err == nil && end < len(data) {
		err = &SyntaxError{Offset: end, Reason: "unexpected " + quoteByte(data, end) + " after the document"}
	}
	if err != nil {
		return connect.Value{}, err
	}
	return v, nil
}

// first parses the first document in data and returns the offset of the next one.
func (d *Decoder) first(a *connect.Arena, data []byte) (connect.Value, int, error) {
	d.data, d.arena, d.pos, d.depth = data, a, 0, 0
	if len(data) >= 3 && data[0] == 0xEF && data[1] == 0xBB && data[2] == 0xBF {
		d.pos = 3
	}
	var v connect.Value
	var err error
	if d.space(); d.pos < len(data) {
		v, err = d.value()
		d.space()
	}
	end := d.pos
	d.release()
	return v, end, err
}

// release drops references to the document and excess scratch memory.
func (d *Decoder) release() {
	d.data, d.arena = nil, nil
	d.entries, d.values = d.entries[:0], d.values[:0]
	if cap(d.entries) > maxScratch {
		d.entries = nil
	}
	if cap(d.values) > maxScratch {
		d.values = nil
	}
	if cap(d.index) > 4*maxScratch {
		d.index = nil
	}
}

// space skips white space.
func (d *Decoder) space() {
	for d.pos < len(d.data) {
		switch d.data[d.pos] {
		case ' ', '\n', '\t', '\r':
			d.pos++
		default:
			return
		}
	}
}

// value parses one value that starts at pos.
func (d *Decoder) value() (connect.Value, error) {
	if d.pos >= len(d.data) {
		return connect.Value{}, d.unexpected("a value")
	}
	switch c := d.data[d.pos]; c {
	case '"':
		d.pos++
		b, err := d.str()
		if err != nil {
			return connect.Value{}, err
		}
		return connect.StringOf(b), nil
	case '{':
		return d.object()
	case '[':
		return d.array()
	case '-', '0', '1', '2', '3', '4', '5', '6', '7', '8', '9':
		return d.number()
	case 't':
		return connect.Bool(true), d.literal("true")
	case 'f':
		return connect.Bool(false), d.literal("false")
	case 'n':
		return connect.Null(), d.literal("null")
	default:
		return connect.Value{}, d.unexpected("a value")
	}
}

func (d *Decoder) literal(word string) error {
	end := d.pos + len(word)
	if end > len(d.data) || string(d.data[d.pos:end]) != word || (end < len(d.data) && isWord(d.data[end])) {
		return d.fail("unrecognized word, expected " + word)
	}
	d.pos = end
	return nil
}

// isWord reports whether c continues a word or a number.
func isWord(c byte) bool {
	return c >= '0' && c <= '9' || c >= 'A' && c <= 'Z' || c >= 'a' && c <= 'z' || c == '_' || c == '$' || c >= 0x80
}

// enter enters a level of nesting and skips the opening bracket.
func (d *Decoder) enter() error {
	if d.depth++; d.depth > maxDepth {
		return d.fail("nesting is deeper than 1000 levels")
	}
	d.pos++
	d.space()
	return nil
}

func (d *Decoder) object() (connect.Value, error) {
	if err := d.enter(); err != nil {
		return connect.Value{}, err
	}
	base := len(d.entries)
	if d.pos < len(d.data) && d.data[d.pos] == '}' {
		return d.closeObject(base), nil
	}
	for {
		if err := d.member(); err != nil {
			return connect.Value{}, err
		}
		d.space()
		switch {
		case d.pos < len(d.data) && d.data[d.pos] == ',':
			d.pos++
			d.space()
		case d.pos < len(d.data) && d.data[d.pos] == '}':
			return d.closeObject(base), nil
		default:
			return connect.Value{}, d.unexpected("',' or '}' after an object's member")
		}
	}
}

// member parses one "key": value and pushes it onto the stack of entries.
func (d *Decoder) member() error {
	if d.pos >= len(d.data) || d.data[d.pos] != '"' {
		return d.unexpected("a key in double quotes")
	}
	d.pos++
	key, err := d.str()
	if err != nil {
		return err
	}
	if d.pos < len(d.data) && d.data[d.pos] != ':' {
		d.space()
	}
	if d.pos >= len(d.data) || d.data[d.pos] != ':' {
		return d.unexpected("':' after a key")
	}
	d.pos++
	if d.pos < len(d.data) && d.data[d.pos] <= ' ' {
		d.space()
	}
	v, err := d.value()
	if err != nil {
		return err
	}
	d.entries = append(d.entries, connect.MapEntry{Key: connect.StringOf(key), Value: v})
	return nil
}

// closeObject moves the entries above base from the stack into the arena.
func (d *Decoder) closeObject(base int) connect.Value {
	d.pos++
	d.depth--
	members := d.dedup(d.entries[base:])
	out := d.arena.Entries(len(members))
	copy(out, members)
	d.entries = d.entries[:base]
	return connect.Map(out)
}

func (d *Decoder) array() (connect.Value, error) {
	if err := d.enter(); err != nil {
		return connect.Value{}, err
	}
	base := len(d.values)
	if d.pos < len(d.data) && d.data[d.pos] == ']' {
		return d.closeArray(base), nil
	}
	for {
		v, err := d.value()
		if err != nil {
			return connect.Value{}, err
		}
		d.values = append(d.values, v)
		d.space()
		switch {
		case d.pos < len(d.data) && d.data[d.pos] == ',':
			d.pos++
			d.space()
		case d.pos < len(d.data) && d.data[d.pos] == ']':
			return d.closeArray(base), nil
		default:
			return connect.Value{}, d.unexpected("',' or ']' after an array's element")
		}
	}
}

func (d *Decoder) closeArray(base int) connect.Value {
	d.pos++
	d.depth--
	out := d.arena.Values(len(d.values) - base)
	copy(out, d.values[base:])
	d.values = d.values[:base]
	return connect.Array(out)
}

// manyMembers is the number of members from which on repeated keys are found with a hash table, so
// that large objects do not take quadratic time.
const manyMembers = 24

var keySeed = maphash.MakeSeed()

// dedup moves the last value of a repeated key to the position of the first, and removes the
// others. It modifies members.
func (d *Decoder) dedup(members []connect.MapEntry) []connect.MapEntry {
	if len(members) >= manyMembers {
		return d.dedupMany(members)
	}
	for i := 1; i < len(members); i++ {
		if j := indexOf(members[:i], members[i].Key.Str()); j >= 0 {
			members[j].Value = members[i].Value
			members = append(members[:i], members[i+1:]...)
			i--
		}
	}
	return members
}

func indexOf(members []connect.MapEntry, key string) int {
	for j := range members {
		if k := members[j].Key; k.Len() == len(key) && k.Str() == key {
			return j
		}
	}
	return -1
}

// dedupMany does the same with open addressing; index contains positions plus one.
func (d *Decoder) dedupMany(members []connect.MapEntry) []connect.MapEntry {
	size := 64
	for size < 2*len(members) {
		size *= 2
	}
	if cap(d.index) < size {
		d.index = make([]int32, size)
	}
	table := d.index[:size]
	clear(table)
	kept := members[:0]
	for _, m := range members {
		slot := int(maphash.String(keySeed, m.Key.Str())) & (size - 1)
		for table[slot] != 0 && kept[table[slot]-1].Key.Str() != m.Key.Str() {
			slot = (slot + 1) & (size - 1)
		}
		if at := table[slot]; at != 0 {
			kept[at-1].Value = m.Value
			continue
		}
		kept = append(kept, m)
		table[slot] = int32(len(kept))
	}
	return kept
}

// SyntaxError reports where and why a text is not valid JSON.
type SyntaxError struct {
	// Offset is the offset of the first invalid byte; the length of the text if that ends too
	// early.
	Offset int
	Reason string
}

// Error names the offset and the reason.
func (e *SyntaxError) Error() string {
	return fmt.Sprintf("invalid JSON at byte %d: %s", e.Offset, e.Reason)
}

func (d *Decoder) fail(reason string) error { return &SyntaxError{Offset: d.pos, Reason: reason} }

// unexpected returns an error about the byte at pos.
func (d *Decoder) unexpected(want string) error {
	if d.pos >= len(d.data) {
		return d.fail("unexpected end, expected " + want)
	}
	return d.fail("unexpected " + quoteByte(d.data, d.pos) + ", expected " + want)
}

// quoteByte quotes the character at i for an error message.
func quoteByte(data []byte, i int) string {
	r, size := utf8.DecodeRune(data[i:])
	if r == utf8.RuneError && size <= 1 {
		return fmt.Sprintf("byte 0x%02x", data[i])
	}
	return fmt.Sprintf("%q", r)
}
