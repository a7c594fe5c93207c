// SPDX-License-Identifier: Apache-2.0

package file

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/connectd/connectd/connect"
)

var (
	errOpenQuote  = errors.New("unterminated quoted field")
	errAfterQuote = errors.New("text after a quoted field")
)

// decodeCSV returns a map from the names in the header to strings.
func decodeCSV(a *connect.Arena, line []byte, sep byte, header []string) (connect.Value, error) {
	entries := a.Entries(len(header))
	n := 0
	for more := true; more; n++ {
		var field []byte
		var err error
		if field, line, more, err = csvField(a, line, sep); err != nil {
			return connect.Value{}, err
		}
		if n < len(header) {
			entries[n] = connect.MapEntry{Key: connect.String(header[n]), Value: connect.StringOf(field)}
		}
	}
	if n != len(header) {
		return connect.Value{}, fmt.Errorf("line has %d fields, header has %d", n, len(header))
	}
	return connect.Map(entries), nil
}

// csvField parses the first field of a line. more is true if another one follows. In a quoted
// field, separators are text, and two quotes are one.
func csvField(a *connect.Arena, line []byte, sep byte) (field, rest []byte, more bool, err error) {
	if len(line) == 0 || line[0] != '"' {
		at := bytes.IndexByte(line, sep)
		if at < 0 {
			return line, nil, false, nil
		}
		return line[:at:at], line[at+1:], true, nil
	}
	inner := line[1:]
	end, doubled := 0, false
	for {
		i := bytes.IndexByte(inner[end:], '"')
		if i < 0 {
			return nil, nil, false, errOpenQuote
		}
		end += i
		if end+1 < len(inner) && inner[end+1] == '"' {
			end, doubled = end+2, true
			continue
		}
		break
	}
	field, rest = inner[:end:end], inner[end+1:]
	if doubled {
		field = undouble(a, field)
	}
	switch {
	case len(rest) == 0:
		return field, nil, false, nil
	case rest[0] != sep:
		return nil, nil, false, errAfterQuote
	}
	return field, rest[1:], true, nil
}

func undouble(a *connect.Arena, field []byte) []byte {
	out := a.Bytes(len(field))[:0]
	for i := 0; i < len(field); i++ {
		out = append(out, field[i])
		if field[i] == '"' {
			i++
		}
	}
	return out[:len(out):len(out)]
}

// parseHeader parses the names of the fields, which must be unique. It ignores a byte order mark.
func parseHeader(line []byte, sep byte) ([]string, error) {
	line = bytes.TrimPrefix(line, []byte(byteOrderMark))
	var a connect.Arena
	var header []string
	seen := make(map[string]bool)
	for more := true; more; {
		var field []byte
		var err error
		if field, line, more, err = csvField(&a, line, sep); err != nil {
			return nil, fmt.Errorf("header: %w", err)
		}
		name := string(field)
		if seen[name] {
			return nil, fmt.Errorf("header: duplicate field %q", name)
		}
		seen[name] = true
		header = append(header, name)
	}
	return header, nil
}
