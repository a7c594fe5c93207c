// SPDX-License-Identifier: Apache-2.0

package browse

import (
	"github.com/connectd/connectd/connect"
	connectjson "github.com/connectd/connectd/internal/format/json"
)

// Value is a key, value or header of a record inside a pipeline, as text.
type Value struct {
	Text
	// Type is the type that transforms see, such as bytes, string or struct.
	Type string `json:"type"`
}

// ValueOf copies a value as text. The text of bytes is what they contain, as in a topic; anything else but strings
// becomes JSON. buf is used for the conversion, and returned for the next one.
func ValueOf(v connect.Value, buf []byte) (Value, []byte) {
	out := Value{Type: v.Kind().String()}
	switch v.Kind() {
	case connect.KindNull:
		out.Format = formatNull
	case connect.KindBytes:
		out.Text = plain(v.Bytes())
	case connect.KindString:
		b := v.Bytes()
		out.Text = Text{Format: formatText, Text: string(b[:min(len(b), maxText+1)]), Size: len(b)}
	default:
		buf = connectjson.Append(buf[:0], v)
		out.Text = Text{Format: formatJSON, Text: string(buf[:min(len(buf), maxText+1)]), Size: len(buf)}
	}
	out.shorten()
	return out, buf
}
