// SPDX-License-Identifier: Apache-2.0

package javatext

import (
	"encoding/base64"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/java/javanum"
)

// dateLayout is the form of java.util.Date.toString.
const dateLayout = "Mon Jan 02 15:04:05 UTC 2006"

// Append appends a value as Java's toString does: strings unchanged, null as null, floats as
// 1.0, lists as [a, b], maps as {k=v}, structs as Struct{a=1,b=2} without null fields, dates in
// UTC. Bytes, for which Java prints an address, are appended unchanged, or as base64 inside of
// another value.
func Append(dst []byte, v connect.Value) []byte {
	switch v.Kind() {
	case connect.KindString, connect.KindBytes:
		return append(dst, v.Bytes()...)
	case connect.KindArray:
		dst = append(dst, '[')
		for i, e := range v.Array() {
			if i > 0 {
				dst = append(dst, ", "...)
			}
			dst = appendInner(dst, e)
		}
		return append(dst, ']')
	case connect.KindMap:
		return appendMap(dst, v.Map())
	case connect.KindStruct:
		return appendStruct(dst, v.Struct())
	case connect.KindDate, connect.KindTime, connect.KindTimestamp:
		return v.GoTime().AppendFormat(dst, dateLayout)
	default:
		return AppendScalar(dst, v)
	}
}

func appendInner(dst []byte, v connect.Value) []byte {
	if v.Kind() == connect.KindBytes {
		return base64.StdEncoding.AppendEncode(dst, v.Bytes())
	}
	return Append(dst, v)
}

func appendMap(dst []byte, m []connect.MapEntry) []byte {
	dst = append(dst, '{')
	for i, e := range m {
		if i > 0 {
			dst = append(dst, ", "...)
		}
		dst = append(appendInner(dst, e.Key), '=')
		dst = appendInner(dst, e.Value)
	}
	return append(dst, '}')
}

func appendStruct(dst []byte, st *connect.Struct) []byte {
	dst = append(dst, "Struct{"...)
	first := true
	for i, f := range st.Schema.Fields() {
		if st.Values[i].IsNull() {
			continue
		}
		if !first {
			dst = append(dst, ',')
		}
		first = false
		dst = append(append(dst, f.Name...), '=')
		dst = appendInner(dst, st.Values[i])
	}
	return append(dst, '}')
}

// AppendScalar appends null, a boolean or a number as Append does.
func AppendScalar(dst []byte, v connect.Value) []byte {
	switch v.Kind() {
	case connect.KindNull:
		return append(dst, "null"...)
	case connect.KindBool:
		return strconv.AppendBool(dst, v.Bool())
	case connect.KindFloat32:
		return javanum.AppendFloat(dst, v.Float32())
	case connect.KindFloat64:
		return javanum.AppendDouble(dst, v.Float())
	case connect.KindDecimal:
		return javanum.AppendDecimal(dst, v.Decimal())
	default:
		return strconv.AppendInt(dst, v.Int(), 10)
	}
}

// Settings returns the text of a map of strings, in the order of its keys.
func Settings(props map[string]string) string {
	parts := make([]string, 0, len(props))
	for _, k := range slices.Sorted(maps.Keys(props)) {
		parts = append(parts, k+"="+props[k])
	}
	return "{" + strings.Join(parts, ", ") + "}"
}

// ClassName returns the Java class of the values of a kind, as Kafka Connect names it in errors.
func ClassName(k connect.Kind) string { return classes[k] }

var classes = map[connect.Kind]string{
	connect.KindBool: "java.lang.Boolean", connect.KindInt8: "java.lang.Byte", connect.KindInt16: "java.lang.Short",
	connect.KindInt32: "java.lang.Integer", connect.KindInt64: "java.lang.Long", connect.KindFloat32: "java.lang.Float",
	connect.KindFloat64: "java.lang.Double", connect.KindString: "java.lang.String", connect.KindBytes: "[B",
	connect.KindArray: "java.util.ArrayList", connect.KindMap: "java.util.HashMap",
	connect.KindStruct:  "org.apache.kafka.connect.data.Struct",
	connect.KindDecimal: "java.math.BigDecimal", connect.KindDate: "java.util.Date",
	connect.KindTime: "java.util.Date", connect.KindTimestamp: "java.util.Date",
}

// AppendJSONString appends s in quotes, as Jackson writes it into a Java string: it escapes only what
// JSON requires. When Jackson writes bytes, as in JsonConverter, it also escapes characters above U+FFFF.
func AppendJSONString(b []byte, s string) []byte {
	const hex = "0123456789ABCDEF"
	b = append(b, '"')
	for i := 0; i < len(s); i++ {
		c := s[i]
		switch {
		case c == '"' || c == '\\':
			b = append(b, '\\', c)
		case c >= 0x20:
			b = append(b, c)
		case c == '\n':
			b = append(b, '\\', 'n')
		case c == '\r':
			b = append(b, '\\', 'r')
		case c == '\t':
			b = append(b, '\\', 't')
		case c == '\b':
			b = append(b, '\\', 'b')
		case c == '\f':
			b = append(b, '\\', 'f')
		default:
			b = append(b, '\\', 'u', '0', '0', hex[c>>4], hex[c&15])
		}
	}
	return append(b, '"')
}
