// SPDX-License-Identifier: Apache-2.0

package connectjson

import (
	"encoding/base64"
	"strconv"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/java/javanum"
)

// Append appends a value as JSON without a schema, like JsonConverter: no white space, members
// in order, bytes as base64, floats as in Java (NaN and infinities as strings), maps with
// non-string keys as arrays of pairs. Decimals are numbers, dates are days, times and timestamps
// are milliseconds. It cannot fail: invalid UTF-8 becomes U+FFFD.
func Append(dst []byte, v connect.Value) []byte {
	switch v.Kind() {
	case connect.KindNull:
		return append(dst, "null"...)
	case connect.KindBool:
		return strconv.AppendBool(dst, v.Bool())
	case connect.KindFloat32, connect.KindFloat64:
		return appendFloat(dst, v)
	case connect.KindString:
		return AppendString(dst, v.Bytes())
	case connect.KindBytes:
		return appendBase64(dst, v.Bytes())
	case connect.KindArray:
		return appendArray(dst, v.Array())
	case connect.KindMap:
		return appendMap(dst, v.Map())
	case connect.KindStruct:
		return appendStruct(dst, v.Struct())
	case connect.KindDecimal:
		return javanum.AppendDecimal(dst, v.Decimal())
	default:
		return strconv.AppendInt(dst, v.Int(), 10)
	}
}

func appendFloat(dst []byte, v connect.Value) []byte {
	f := v.Float()
	if f-f != 0 { // NaN and infinities
		return append(javanum.AppendReal(append(dst, '"'), f, 64), '"')
	}
	if v.Kind() == connect.KindFloat32 {
		return javanum.AppendReal(dst, f, 32)
	}
	return javanum.AppendReal(dst, f, 64)
}

func appendBase64(dst, b []byte) []byte {
	dst = base64.StdEncoding.AppendEncode(append(dst, '"'), b)
	return append(dst, '"')
}

func appendArray(dst []byte, list []connect.Value) []byte {
	dst = append(dst, '[')
	for i, e := range list {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = Append(dst, e)
	}
	return append(dst, ']')
}

func appendStruct(dst []byte, st *connect.Struct) []byte {
	dst = append(dst, '{')
	for i, f := range st.Schema.Fields() {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = append(appendText(dst, f.Name), ':')
		dst = Append(dst, st.Values[i])
	}
	return append(dst, '}')
}

func appendMap(dst []byte, m []connect.MapEntry) []byte {
	if !stringKeys(m) {
		return appendPairs(dst, m)
	}
	dst = append(dst, '{')
	for i := range m {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = append(AppendString(dst, m[i].Key.Bytes()), ':')
		dst = Append(dst, m[i].Value)
	}
	return append(dst, '}')
}

func stringKeys(m []connect.MapEntry) bool {
	for i := range m {
		if m[i].Key.Kind() != connect.KindString {
			return false
		}
	}
	return true
}

func appendPairs(dst []byte, m []connect.MapEntry) []byte {
	dst = append(dst, '[')
	for i, e := range m {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = append(Append(append(dst, '['), e.Key), ',')
		dst = append(Append(dst, e.Value), ']')
	}
	return append(dst, ']')
}

func appendText(dst []byte, s string) []byte {
	return AppendString(dst, connect.String(s).Bytes())
}

// AppendString appends a string with quotes. It escapes like Jackson: quotes, backslashes, control characters, and characters
// above U+FFFF as surrogate pairs.
func AppendString(dst, s []byte) []byte {
	dst = append(dst, '"')
	for i := 0; ; {
		end := plainRun(s, i)
		dst = append(dst, s[i:end]...)
		if end == len(s) {
			return append(dst, '"')
		}
		var size int
		dst, size = appendEscaped(dst, s[end:])
		i = end + size
	}
}

const hexDigits = "0123456789ABCDEF"

// appendEscaped appends the first character of s, at which plainRun has stopped, and returns its
// length.
func appendEscaped(dst, s []byte) ([]byte, int) {
	c := s[0]
	switch c {
	case '"', '\\':
		return append(dst, '\\', c), 1
	case '\b':
		return append(dst, '\\', 'b'), 1
	case '\t':
		return append(dst, '\\', 't'), 1
	case '\n':
		return append(dst, '\\', 'n'), 1
	case '\f':
		return append(dst, '\\', 'f'), 1
	case '\r':
		return append(dst, '\\', 'r'), 1
	}
	if c < 0x20 {
		return appendHex(dst, rune(c)), 1
	}
	r, size := utf8.DecodeRune(s)
	if r <= 0xFFFF {
		return utf8.AppendRune(dst, r), size
	}
	high, low := utf16.EncodeRune(r)
	return appendHex(appendHex(dst, high), low), size
}

func appendHex(dst []byte, r rune) []byte {
	return append(dst, '\\', 'u', hexDigits[r>>12&15], hexDigits[r>>8&15], hexDigits[r>>4&15], hexDigits[r&15])
}
