// SPDX-License-Identifier: Apache-2.0

package pgvalue

import (
	"encoding/binary"
	"math"
	"strconv"
	"unsafe"

	"github.com/connectd/connectd/connect"
)

// ParseInt reads a decimal integer of 64 bits.
func ParseInt(data []byte) (int64, error) {
	digits, negative := data, false
	if len(digits) > 0 && digits[0] == '-' {
		digits, negative = digits[1:], true
	}
	if len(digits) == 0 {
		return 0, errNotANumber
	}
	if len(digits) > 19 {
		return 0, ErrIntRange
	}
	u := uint64(0)
	for _, c := range digits {
		if c -= '0'; c > 9 {
			return 0, errNotANumber
		}
		u = u*10 + uint64(c)
	}
	if negative {
		if u > 1<<63 {
			return 0, ErrIntRange
		}
		return int64(-u), nil
	}
	if u > math.MaxInt64 {
		return 0, ErrIntRange
	}
	return int64(u), nil
}

// ParseFloat accepts only PostgreSQL's format of floats; strconv accepts more.
func ParseFloat(data []byte, bits int) (float64, error) {
	switch string(data) {
	case "NaN":
		return math.NaN(), nil
	case "Infinity":
		return math.Inf(1), nil
	case "-Infinity":
		return math.Inf(-1), nil
	}
	for _, c := range data {
		if (c < '0' || c > '9') && c != '-' && c != '.' && c != 'e' && c != '+' {
			return 0, errNotANumber
		}
	}
	f, err := strconv.ParseFloat(unsafe.String(unsafe.SliceData(data), len(data)), bits)
	if err != nil {
		return 0, errNotANumber
	}
	return f, nil
}

// Number is a parsed numeric in text format.
type Number struct {
	negative        bool
	whole, Fraction []byte
}

// ParseNumber parses "-12.50". NaN and infinities return ErrNotFinite.
func ParseNumber(data []byte) (Number, error) {
	n := Number{whole: data}
	if len(data) > 0 && data[0] == '-' {
		n.negative, n.whole = true, data[1:]
	}
	for i, c := range n.whole {
		if c == '.' {
			n.whole, n.Fraction = n.whole[:i], n.whole[i+1:]
			break
		}
		if c < '0' || c > '9' {
			return n, notDigits(data)
		}
	}
	for _, c := range n.Fraction {
		if c < '0' || c > '9' {
			return n, errNotANumber
		}
	}
	if len(n.whole)+len(n.Fraction) == 0 {
		return n, errNotANumber
	}
	return n, nil
}

func notDigits(data []byte) error {
	switch string(data) {
	case "NaN", "Infinity", "-Infinity":
		return ErrNotFinite
	}
	return errNotANumber
}

// Signs of the binary form of numeric.
const (
	numericNegative = 0x4000
	numericNaN      = 0xc000
	numericPositive = 0xd000 // infinity
	numericMinusInf = 0xf000
)

// maxNumericScale is the largest display scale of the server.
const maxNumericScale = 0x3fff

// NumericText converts the binary format of numeric to the text format.
func NumericText(a *connect.Arena, data []byte) ([]byte, error) {
	return appendNumeric(a.Bytes(numericLength(data))[:0], data)
}

// numericLength is an upper bound of the text length, which can be large for a few bytes.
func numericLength(data []byte) int {
	if len(data) < 8 {
		return 0
	}
	weight, scale := int(int16(binary.BigEndian.Uint16(data[2:]))), int(binary.BigEndian.Uint16(data[6:]))
	return 4*max(weight+1, 1) + min(scale, maxNumericScale) + 8
}

// appendNumeric appends the binary format of numeric as text: groups of four digits, the first of
// which is multiplied by 10000^weight, truncated at the display scale.
func appendNumeric(dst, data []byte) ([]byte, error) {
	if len(data) < 8 {
		return nil, ErrBinary
	}
	groups, weight := int(binary.BigEndian.Uint16(data)), int(int16(binary.BigEndian.Uint16(data[2:])))
	sign, scale := binary.BigEndian.Uint16(data[4:]), int(binary.BigEndian.Uint16(data[6:]))
	digits := data[8:]
	if len(digits) != 2*groups || scale > maxNumericScale {
		return nil, ErrBinary
	}
	switch sign {
	case numericNaN:
		return append(dst, "NaN"...), nil
	case numericPositive:
		return append(dst, "Infinity"...), nil
	case numericMinusInf:
		return append(dst, "-Infinity"...), nil
	case numericNegative:
		dst = append(dst, '-')
	case 0:
	default:
		return nil, ErrBinary
	}
	group := func(i int) (uint16, bool) {
		if i < 0 || i >= groups {
			return 0, true
		}
		g := binary.BigEndian.Uint16(digits[2*i:])
		return g, g < 10000
	}
	return appendGroups(dst, group, weight, scale)
}

func appendGroups(dst []byte, group func(int) (uint16, bool), weight, scale int) ([]byte, error) {
	start := len(dst)
	for i := range weight + 1 {
		g, ok := group(i)
		if !ok {
			return nil, ErrBinary
		}
		dst = append(dst, byte(g/1000)+'0', byte(g/100%10)+'0', byte(g/10%10)+'0', byte(g%10)+'0')
	}
	whole := trimLeadingZeros(dst[start:])
	dst = append(dst[:start], whole...)
	if len(whole) == 0 {
		dst = append(dst, '0')
	}
	if scale == 0 {
		return dst, nil
	}
	dst = append(dst, '.')
	end := len(dst) + scale
	for i := weight + 1; len(dst) < end; i++ {
		g, ok := group(i)
		if !ok {
			return nil, ErrBinary
		}
		dst = append(dst, byte(g/1000)+'0', byte(g/100%10)+'0', byte(g/10%10)+'0', byte(g%10)+'0')
	}
	return dst[:end], nil
}
