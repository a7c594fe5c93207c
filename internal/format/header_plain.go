// SPDX-License-Identifier: Apache-2.0

package format

import (
	"unicode/utf8"

	"github.com/connectd/connectd/connect"
)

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
