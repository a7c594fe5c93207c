// SPDX-License-Identifier: Apache-2.0

package file

import (
	"bytes"
	"fmt"
	"unicode/utf8"

	"github.com/connectd/connectd/connect"
	connectjson "github.com/connectd/connectd/internal/format/json"
)

// shownBytes is the maximum length of a line in an error message.
const shownBytes = 200

// byteOrderMark is what some programs begin a file in UTF-8 with.
const byteOrderMark = "\xef\xbb\xbf"

// errorClass is the Java class of decoding errors in the dead letter queue.
const errorClass = "org.apache.kafka.connect.errors.DataException"

// decoder converts lines to values.
type decoder struct {
	format    string
	replace   bool // replace invalid bytes by U+FFFD
	separator byte
	json      connectjson.Decoder
}

// decode sets the value of the record. header is only used for CSV.
func (d *decoder) decode(a *connect.Arena, r *connect.Record, line []byte, header []string) error {
	switch d.format {
	case formatJSON:
		v, err := d.json.Decode(a, line)
		r.Value = v
		return err
	case formatCSV:
		v, err := decodeCSV(a, line, d.separator, header)
		r.Value = v
		return err
	default:
		r.ValueSchema, r.Value = connect.StringSchema, connect.StringOf(line)
		return nil
	}
}

// blank reports whether a line has to be skipped because there is nothing to decode. With the
// format string, an empty line is an empty string.
func (d *decoder) blank(line []byte) bool {
	return d.format != formatString && len(bytes.TrimSpace(line)) == 0
}

// text returns the line as valid UTF-8, or an error for the first invalid byte.
func (d *decoder) text(a *connect.Arena, line []byte) ([]byte, error) {
	if utf8.Valid(line) {
		return line, nil
	}
	if !d.replace {
		at := validPrefix(line)
		return line, fmt.Errorf("invalid UTF-8 byte 0x%02x at offset %d", line[at], at)
	}
	out := a.Bytes(3 * len(line))[:0]
	for len(line) > 0 {
		r, size := utf8.DecodeRune(line)
		out = utf8.AppendRune(out, r)
		line = line[size:]
	}
	return out, nil
}

// validPrefix returns the length of the valid UTF-8 at the beginning of b.
func validPrefix(b []byte) int {
	at := 0
	for at < len(b) {
		r, size := utf8.DecodeRune(b[at:])
		if r == utf8.RuneError && size <= 1 {
			break
		}
		at += size
	}
	return at
}

// lineError returns an error with the file, the line number and the beginning of the line.
func lineError(path string, before filePosition, line []byte, err error) error {
	where := fmt.Sprintf("line %d", before.lines+1)
	if before.lines < 0 {
		where = fmt.Sprintf("line at byte %d", before.bytes)
	}
	more := ""
	if len(line) > shownBytes {
		line, more = line[:shownBytes], "…"
	}
	return &connect.DataError{
		Class: errorClass,
		Err:   fmt.Errorf("read %s, %s: %w: %q%s", path, where, err, line, more),
	}
}
