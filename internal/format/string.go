// SPDX-License-Identifier: Apache-2.0

package format

import (
	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/java/javatext"
)

const encodingKey = "converter.encoding"

var textKeys = connect.Define(connect.StringKey(encodingKey, "UTF-8", "The name of the Java character set to use for encoding strings as byte arrays.").
	Validate(connect.OneOf(charsetNames...)).High().Display(0, "MEDIUM", "Encoding"))

// String is the StringConverter: the result of Java's toString in a character set. It is safe for
// concurrent use.
type String struct{ charset *charset }

// NewString returns a StringConverter for a configuration with converter.encoding.
func NewString(c connect.Config) *String {
	return &String{charset: charsetOf(c.String(encodingKey))}
}

// FromConnect appends the text of v; null has no bytes. See javatext.Append.
func (c *String) FromConnect(dst []byte, _ string, _ *connect.Schema, v connect.Value) ([]byte, bool, error) {
	switch {
	case v.IsNull():
		return dst, true, nil
	case c.charset == nil:
		return javatext.Append(dst, v), false, nil
	case v.Kind() == connect.KindBytes:
		return append(dst, v.Bytes()...), false, nil
	default:
		return c.charset.encode(dst, javatext.Append(nil, v)), false, nil
	}
}

// ToConnect returns an optional string; as in Kafka Connect, invalid characters become U+FFFD. Nil
// is null.
func (c *String) ToConnect(a *connect.Arena, _ string, data []byte) (*connect.Schema, connect.Value, error) {
	if data == nil {
		return connect.OptionalStringSchema, connect.Value{}, nil
	}
	if c.charset == nil {
		return connect.OptionalStringSchema, connect.StringOf(validText(a, data)), nil
	}
	return connect.OptionalStringSchema, connect.StringOf(c.charset.decode(a, data)), nil
}
