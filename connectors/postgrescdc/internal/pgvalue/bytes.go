// SPDX-License-Identifier: Apache-2.0

package pgvalue

import (
	"encoding/binary"

	"github.com/connectd/connectd/connect"
)

// DecodeBytea decodes both formats of bytea_output, since a session outside of our control may use
// either.
func DecodeBytea(a *connect.Arena, data []byte) ([]byte, error) {
	if len(data) < 2 || data[0] != '\\' || data[1] != 'x' {
		return decodeEscape(a, data)
	}
	if out, ok := DecodeHex(a, data[2:]); ok {
		return out, nil
	}
	return nil, errBytea
}

// DecodeHex decodes pairs of hexadecimal digits, and reports whether there was nothing else.
func DecodeHex(a *connect.Arena, digits []byte) ([]byte, bool) {
	if len(digits)%2 != 0 {
		return nil, false
	}
	out := a.Bytes(len(digits) / 2)
	for i := range out {
		high, low := hexValue(digits[2*i]), hexValue(digits[2*i+1])
		if high > 15 || low > 15 {
			return nil, false
		}
		out[i] = high<<4 | low
	}
	return out, true
}

func decodeEscape(a *connect.Arena, data []byte) ([]byte, error) {
	out := a.Bytes(len(data))[:0]
	for i := 0; i < len(data); i++ {
		if data[i] != '\\' {
			out = append(out, data[i])
			continue
		}
		rest := data[i+1:]
		if len(rest) > 0 && rest[0] == '\\' {
			out, i = append(out, '\\'), i+1
			continue
		}
		if len(rest) < 3 || rest[0] > '3' || !isOctal(rest[0]) || !isOctal(rest[1]) || !isOctal(rest[2]) {
			return nil, errBytea
		}
		out, i = append(out, (rest[0]-'0')<<6|(rest[1]-'0')<<3|(rest[2]-'0')), i+3
	}
	return out, nil
}

func isOctal(c byte) bool { return c >= '0' && c <= '7' }

// PackedBits returns the number of bits, and the bits with the first one highest.
func PackedBits(data []byte) (int, []byte, error) {
	if len(data) < 4 {
		return 0, nil, ErrBinary
	}
	n, packed := binary.BigEndian.Uint32(data), data[4:]
	if uint64(len(packed)) != (uint64(n)+7)/8 {
		return 0, nil, ErrBinary
	}
	return int(n), packed, nil
}

// UUIDLength is the length of a uuid as text.
const UUIDLength = 36

// CheckUUID returns why a text is not a uuid.
func CheckUUID(data []byte) error {
	if len(data) != UUIDLength {
		return errLength
	}
	for i, c := range data {
		dash := i == 8 || i == 13 || i == 18 || i == 23
		if dash != (c == '-') || !dash && hexValue(c) > 15 {
			return Malformed("must be hexadecimal digits in groups of 8, 4, 4, 4 and 12")
		}
	}
	return nil
}

// AppendUUID appends the text of a binary uuid.
func AppendUUID(dst, data []byte) []byte {
	for i, b := range data {
		if i == 4 || i == 6 || i == 8 || i == 10 {
			dst = append(dst, '-')
		}
		dst = append(dst, hexDigits[b>>4], hexDigits[b&15])
	}
	return dst
}

const hexDigits = "0123456789abcdef"

// hexValue is the value of a hexadecimal digit, more than 15 for anything else.
func hexValue(c byte) byte { return hexValues[c] }

var hexValues = func() (values [256]byte) {
	for i := range values {
		values[i] = 0xff
	}
	for i := range byte(16) {
		values[hexDigits[i]] = i
	}
	for i := range byte(6) { // the server writes lower case, PostGIS upper case
		values['A'+i] = 10 + i
	}
	return values
}()
