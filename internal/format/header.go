// SPDX-License-Identifier: Apache-2.0

package format

import (
	"bytes"
	"encoding/base64"
	"errors"
	"strings"
	"unicode/utf8"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/java/javatext"
)

const millisPerDay = 86_400_000

// SimpleHeader is the SimpleHeaderConverter: headers are written as text without a schema, and the
// type is guessed when they are read. It is safe for concurrent use.
type SimpleHeader struct {
	// Warnings receives a warning for headers that are kept as bytes; nil for none.
	Warnings *connect.Warnings
}

// FromConnectHeader appends v as text; null has no bytes. Strings are only quoted inside of lists
// and maps; structs are written as maps.
func (SimpleHeader) FromConnectHeader(dst []byte, _, _ string, _ *connect.Schema, v connect.Value) ([]byte, bool, error) {
	if v.IsNull() {
		return dst, true, nil
	}
	return appendHeader(dst, v, false), false, nil
}

// ToConnectHeader recognizes null, true, false, numbers (as the smallest type), ISO 8601 dates,
// times and timestamps, lists and maps. Everything else is a string.
func (h SimpleHeader) ToConnectHeader(a *connect.Arena, topic, _ string, data []byte) (*connect.Schema, connect.Value, error) {
	if data == nil {
		return nil, connect.Value{}, nil
	}
	s, v, err := parseHeader(string(validText(a, data)))
	if errors.Is(err, errTooDeep) {
		h.Warnings.Add("header_kept_as_bytes", strings.Clone(topic), "Headers that nest too deeply are passed on as bytes. To keep all headers as they are, set header.converter=bytes.", 1)
		return connect.BytesSchema, connect.Bytes(data), nil
	}
	return s, v, err
}

func appendHeader(dst []byte, v connect.Value, inner bool) []byte {
	switch v.Kind() {
	case connect.KindString:
		if !inner {
			return append(dst, v.Bytes()...)
		}
		return appendQuoted(dst, v.Bytes())
	case connect.KindBytes:
		if inner {
			return append(base64.StdEncoding.AppendEncode(append(dst, '"'), v.Bytes()), '"')
		}
		return base64.StdEncoding.AppendEncode(dst, v.Bytes())
	case connect.KindArray:
		dst = append(dst, '[')
		for i, e := range v.Array() {
			dst = appendHeader(comma(dst, i), e, true)
		}
		return append(dst, ']')
	case connect.KindMap:
		dst = append(dst, '{')
		for i, e := range v.Map() {
			dst = append(appendHeader(comma(dst, i), e.Key, true), ':')
			dst = appendHeader(dst, e.Value, true)
		}
		return append(dst, '}')
	case connect.KindStruct:
		return appendHeaderStruct(dst, v.Struct())
	case connect.KindDate, connect.KindTime, connect.KindTimestamp:
		return appendISO(dst, v)
	default:
		return javatext.AppendScalar(dst, v)
	}
}

func comma(dst []byte, i int) []byte {
	if i > 0 {
		dst = append(dst, ',')
	}
	return dst
}

// appendHeaderStruct writes all fields; a null field is written as its default, if it has one.
func appendHeaderStruct(dst []byte, st *connect.Struct) []byte {
	dst = append(dst, '{')
	for i, f := range st.Schema.Fields() {
		v := st.Values[i]
		if def, ok := f.Schema.Default(); ok && v.IsNull() {
			v = def
		}
		dst = append(appendQuoted(comma(dst, i), []byte(f.Name)), ':')
		dst = appendHeader(dst, v, true)
	}
	return append(dst, '}')
}

func appendQuoted(dst, text []byte) []byte {
	dst = append(dst, '"')
	for {
		i := bytes.IndexAny(text, `"\`)
		if i < 0 {
			return append(append(dst, text...), '"')
		}
		dst = append(append(dst, text[:i]...), '\\', text[i])
		text = text[i+1:]
	}
}

// appendISO writes a timestamp at midnight as a date, like Kafka Connect 4.3. Kafka Connect also
// writes everything before 1970-01-02 as a time, and so loses the day.
func appendISO(dst []byte, v connect.Value) []byte {
	t := v.GoTime()
	switch {
	case v.Kind() == connect.KindTime:
		return t.AppendFormat(dst, "15:04:05.000Z")
	case v.Kind() == connect.KindDate || t.UnixMilli()%millisPerDay == 0:
		return t.AppendFormat(dst, "2006-01-02")
	default:
		return t.AppendFormat(dst, "2006-01-02T15:04:05.000Z")
	}
}

// PlainHeader passes the bytes of headers through without guessing a type. Valid UTF-8 is read as a
// string, so that predicates and transforms can use it, everything else as bytes. Other values are
// written as by SimpleHeader.
type PlainHeader struct{ SimpleHeader }

// FromConnectHeader appends bytes and strings unchanged; null has no bytes.
func (h PlainHeader) FromConnectHeader(dst []byte, topic, key string, s *connect.Schema, v connect.Value) ([]byte, bool, error) {
	if v.Kind() == connect.KindBytes {
		return append(dst, v.Bytes()...), false, nil
	}
	return h.SimpleHeader.FromConnectHeader(dst, topic, key, s, v)
}

// ToConnectHeader returns a string or bytes that alias data; nil is null.
func (PlainHeader) ToConnectHeader(_ *connect.Arena, _, _ string, data []byte) (*connect.Schema, connect.Value, error) {
	switch {
	case data == nil:
		return nil, connect.Value{}, nil
	case utf8.Valid(data):
		return connect.OptionalStringSchema, connect.StringOf(data), nil
	default:
		return connect.OptionalBytesSchema, connect.Bytes(data), nil
	}
}
