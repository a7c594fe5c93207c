// SPDX-License-Identifier: Apache-2.0

package pgvalue

import (
	"bytes"

	"github.com/connectd/connectd/connect"
)

// Unquote returns the text in double quotes and the rest after it. Without escapes the text aliases
// data.
func Unquote(a *connect.Arena, data []byte) (raw, rest []byte, err error) {
	escaped := false
	for i := 1; i < len(data); i++ {
		switch data[i] {
		case '\\':
			escaped = true
			i++
		case '"':
			raw, rest = data[1:i], data[i+1:]
			if escaped {
				raw = unescape(a, raw)
			}
			return raw, rest, nil
		}
	}
	return nil, nil, Malformed("must have a closing quote")
}

// unescape drops the backslash before each escaped byte.
func unescape(a *connect.Arena, data []byte) []byte {
	out := a.Bytes(len(data))[:0]
	for i := 0; i < len(data); i++ {
		if data[i] == '\\' {
			i++
		}
		out = append(out, data[i])
	}
	return out
}

// ParseHstore parses "a"=>"1", "b"=>NULL.
func ParseHstore(a *connect.Arena, data []byte) ([]connect.MapEntry, error) {
	if len(data) == 0 {
		return nil, nil
	}
	entries := a.Entries(bytes.Count(data, []byte("=>")))[:0]
	for {
		key, rest, err := hstoreWord(a, data)
		if err != nil || !bytes.HasPrefix(rest, []byte("=>")) {
			return nil, ErrHstore
		}
		value, rest, err := hstoreWord(a, rest[2:])
		if err != nil || key.IsNull() {
			return nil, ErrHstore
		}
		entries = append(entries, connect.MapEntry{Key: key, Value: value})
		if len(rest) == 0 {
			return entries, nil
		}
		if !bytes.HasPrefix(rest, []byte(", ")) {
			return nil, ErrHstore
		}
		data = rest[2:]
	}
}

// hstoreWord reads a quoted text or NULL.
func hstoreWord(a *connect.Arena, data []byte) (connect.Value, []byte, error) {
	if rest, ok := bytes.CutPrefix(data, []byte("NULL")); ok {
		return connect.Null(), rest, nil
	}
	if len(data) == 0 || data[0] != '"' {
		return connect.Null(), nil, ErrHstore
	}
	raw, rest, err := Unquote(a, data)
	if err != nil {
		return connect.Null(), nil, err
	}
	return a.CopyString(raw), rest, nil
}

// RowField returns one field up to its comma or parenthesis. An empty field without quotes is null.
func RowField(a *connect.Arena, data []byte) (raw, rest []byte, null bool, err error) {
	if len(data) > 0 && data[0] == '"' {
		raw, rest, err = unquoteRow(a, data)
		return raw, rest, false, err
	}
	for i, c := range data {
		if c == ',' || c == ')' {
			return data[:i], data[i:], i == 0, nil
		}
		if c == '"' || c == '(' || c == '\\' {
			break
		}
	}
	return nil, nil, false, ErrRow
}

// unquoteRow returns the text in double quotes, in which quotes are doubled or escaped. Without
// either, raw aliases data.
func unquoteRow(a *connect.Arena, data []byte) (raw, rest []byte, err error) {
	end, plain := rowQuoteEnd(data)
	if end < 0 {
		return nil, nil, ErrRow
	}
	raw, rest = data[1:end], data[end+1:]
	if plain {
		return raw, rest, nil
	}
	out := a.Bytes(len(raw))[:0]
	for i := 0; i < len(raw); i++ {
		if raw[i] == '"' || raw[i] == '\\' {
			i++
		}
		out = append(out, raw[i])
	}
	return out, rest, nil
}

// rowQuoteEnd returns the index of the closing quote, or -1 if there is none, and whether the text
// before it has no doubled or escaped characters.
func rowQuoteEnd(data []byte) (end int, plain bool) {
	plain = true
	for i := 1; i < len(data); i++ {
		switch {
		case data[i] == '\\':
			i++
		case data[i] != '"':
			continue
		case i+1 == len(data) || data[i+1] != '"':
			return i, plain
		default:
			i++
		}
		plain = false
	}
	return -1, false
}
