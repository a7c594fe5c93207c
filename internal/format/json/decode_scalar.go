// SPDX-License-Identifier: Apache-2.0

package connectjson

import (
	"encoding/binary"
	"math"
	"math/bits"
	"strconv"
	"unicode/utf16"
	"unicode/utf8"
	"unsafe"

	"github.com/connectd/connectd/connect"
)

const (
	ones  = 0x0101010101010101
	highs = 0x8080808080808080
)

// special sets the high bit of each byte of w that needs attention in a JSON string: quotes,
// backslashes, control characters, and non-ASCII. Bytes above the first such byte may be marked
// incorrectly.
func special(w uint64) uint64 {
	quote, slash := w^(ones*'"'), w^(ones*'\\')
	return ((w - ones*0x20) | (quote - ones) | (slash - ones) | w) & highs
}

// plainRun returns the index of the first special byte of b at or after i.
func plainRun(b []byte, i int) int {
	for i+8 <= len(b) {
		if m := special(binary.LittleEndian.Uint64(b[i:])); m != 0 {
			return i + bits.TrailingZeros64(m)/8
		}
		i += 8
	}
	for i < len(b) && b[i] >= 0x20 && b[i] < 0x80 && b[i] != '"' && b[i] != '\\' {
		i++
	}
	return i
}

// str parses a string after its opening quote. Without escapes the result aliases the input.
func (d *Decoder) str() ([]byte, error) {
	start := d.pos
	i := plainRun(d.data, start)
	if i < len(d.data) && d.data[i] == '"' {
		d.pos = i + 1
		return d.data[start:i:i], nil
	}
	return d.slowStr(start, i)
}

// slowStr finds the end of a string that is not plain ASCII from i on, validates it, and resolves
// its escapes.
func (d *Decoder) slowStr(start, i int) ([]byte, error) {
	escaped, wide := false, false
	for ; ; i = plainRun(d.data, i) {
		if i >= len(d.data) {
			d.pos = len(d.data)
			return nil, d.fail("unexpected end in a string")
		}
		c := d.data[i]
		if c == '"' {
			break
		}
		switch {
		case c == '\\':
			escaped = true
			i += 2
		case c >= 0x80:
			wide = true
			i++
		default:
			d.pos = i
			return nil, d.fail("control character " + quoteByte(d.data, i) + " in a string must be escaped")
		}
	}
	raw := d.data[start:i:i]
	if wide && !utf8.Valid(raw) {
		d.pos = start + invalidAt(raw)
		return nil, d.fail(quoteByte(d.data, d.pos) + " in a string is not UTF-8")
	}
	d.pos = i + 1
	if !escaped {
		return raw, nil
	}
	return d.unescape(raw, start)
}

// invalidAt returns the index of the first byte that is not valid UTF-8, or len(b).
func invalidAt(b []byte) int {
	for i := 0; i < len(b); {
		r, size := utf8.DecodeRune(b[i:])
		if r == utf8.RuneError && size <= 1 {
			return i
		}
		i += size
	}
	return len(b)
}

// unescape resolves the escapes of raw, which starts at offset start of the input, into the arena.
// The result is never longer than raw.
func (d *Decoder) unescape(raw []byte, start int) ([]byte, error) {
	out := d.arena.Bytes(len(raw))[:0]
	for i := 0; i < len(raw); {
		if c := raw[i]; c != '\\' {
			out = append(out, c)
			i++
			continue
		}
		r, size, reason := escape(raw[i:])
		if reason != "" {
			end := d.pos
			d.pos = start + i
			err := d.fail(reason)
			d.pos = end
			return nil, err
		}
		out = utf8.AppendRune(out, r)
		i += size
	}
	return out[:len(out):len(out)], nil
}

var shortEscapes = [256]byte{
	'"': '"', '\\': '\\', '/': '/', 'b': '\b', 'f': '\f', 'n': '\n', 'r': '\r', 't': '\t',
}

// escape parses the escape at the beginning of b and returns its character and length, or an error
// message.
func escape(b []byte) (rune, int, string) {
	if len(b) < 2 {
		return 0, 0, "incomplete escape"
	}
	if c := shortEscapes[b[1]]; c != 0 {
		return rune(c), 2, ""
	}
	if b[1] != 'u' {
		return 0, 0, "unrecognized escape " + quoteByte(b, 1)
	}
	r, ok := hex4(b[2:])
	if !ok {
		return 0, 0, "expected four hex digits after \\u"
	}
	if !utf16.IsSurrogate(r) {
		return r, 6, ""
	}
	if len(b) >= 12 && b[6] == '\\' && b[7] == 'u' {
		if low, ok := hex4(b[8:]); ok {
			if pair := utf16.DecodeRune(r, low); pair != utf8.RuneError {
				return pair, 12, ""
			}
		}
	}
	return 0, 0, "half of a surrogate pair is not a character"
}

func hex4(b []byte) (rune, bool) {
	if len(b) < 4 {
		return 0, false
	}
	var r rune
	for _, c := range b[:4] {
		switch {
		case c >= '0' && c <= '9':
			r = r<<4 | rune(c-'0')
		case c >= 'a' && c <= 'f':
			r = r<<4 | rune(c-'a'+10)
		case c >= 'A' && c <= 'F':
			r = r<<4 | rune(c-'A'+10)
		default:
			return 0, false
		}
	}
	return r, true
}

// maxNumber limits the length of numbers in bytes, as in Jackson.
const maxNumber = 1000

// number parses a number that starts at pos. Leading zeros are accepted, as in Kafka Connect.
func (d *Decoder) number() (connect.Value, error) {
	start, i := d.pos, d.pos
	negative := d.data[i] == '-'
	if negative {
		i++
	}
	var n uint64
	first := i
	for ; i < len(d.data) && d.data[i]-'0' <= 9; i++ {
		n = n*10 + uint64(d.data[i]-'0') // may overflow: only used for up to 19 digits
	}
	digits := i - first
	if digits == 0 {
		d.pos = i
		return connect.Value{}, d.unexpected("a digit")
	}
	if i < len(d.data) && (d.data[i] == '.' || d.data[i] == 'e' || d.data[i] == 'E' || isWord(d.data[i])) {
		return d.fraction(start, i)
	}
	d.pos = i
	if digits > 18 && (digits > 19 || n > math.MaxInt64) {
		return d.bigInteger(start, i, negative, n, digits)
	}
	if negative {
		return connect.Int64(-int64(n)), nil
	}
	return connect.Int64(int64(n)), nil
}

// bigInteger parses an integer that may exceed an int64.
func (d *Decoder) bigInteger(start, end int, negative bool, n uint64, digits int) (connect.Value, error) {
	if digits == 19 && negative && n == 1<<63 {
		return connect.Int64(math.MinInt64), nil
	}
	if v, err := strconv.ParseInt(alias(d.data[start:end]), 10, 64); err == nil {
		return connect.Int64(v), nil // leading zeros
	}
	return d.decimal(start, end)
}

// fraction parses a number that is not an integer; its integer part ends at i.
func (d *Decoder) fraction(start, i int) (connect.Value, error) {
	if d.data[i] == '.' {
		from := i + 1
		if i = d.digits(from); i == from {
			d.pos = i
			return connect.Value{}, d.unexpected("a digit after the decimal point")
		}
	}
	if i < len(d.data) && (d.data[i] == 'e' || d.data[i] == 'E') {
		i++
		if i < len(d.data) && (d.data[i] == '+' || d.data[i] == '-') {
			i++
		}
		from := i
		if i = d.digits(from); i == from {
			d.pos = i
			return connect.Value{}, d.unexpected("a digit of the exponent")
		}
	}
	d.pos = i
	if i < len(d.data) && isWord(d.data[i]) {
		return connect.Value{}, d.unexpected("the end of the number")
	}
	if d.rawNumbers || i-start > maxNumber {
		return d.decimal(start, i)
	}
	f, err := strconv.ParseFloat(alias(d.data[start:i]), 64)
	if err != nil {
		return d.decimal(start, i) // out of range for float64: keep it exactly
	}
	if f == 0 {
		f = 0 // as in Java's BigDecimal, there is no negative zero
	}
	return connect.Float64(f), nil
}

func (d *Decoder) digits(i int) int {
	for i < len(d.data) && d.data[i]-'0' <= 9 {
		i++
	}
	return i
}

// decimal keeps a number exactly, or as text if a schema will determine the type.
func (d *Decoder) decimal(start, end int) (connect.Value, error) {
	if end-start > maxNumber {
		d.pos = start
		return connect.Value{}, d.fail("a number has more than 1000 characters")
	}
	if d.rawNumbers {
		return connect.Bytes(d.data[start:end]), nil
	}
	dec, err := connect.ParseDecimal(alias(d.data[start:end]))
	if err != nil {
		d.pos = start
		return connect.Value{}, d.fail(err.Error())
	}
	return connect.DecimalValue(dec), nil
}

// alias returns b as a string without copying it; it must not be kept.
func alias(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }
