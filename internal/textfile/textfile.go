// SPDX-License-Identifier: Apache-2.0

// Package textfile reads text that people have written, such as JSON, YAML and properties, in the encodings that editors
// and shells save it in: UTF-8, UTF-16 or UTF-32, with or without a byte order mark. The result is UTF-8 without one.
package textfile

import (
	"bufio"
	"bytes"
	"io"
	"os"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
)

const mark = "\ufeff"

// encodingOf returns the encoding of a text with this beginning, or nil for UTF-8. Without a byte order mark, the first
// character must be ASCII, so that the zeros around it show the encoding.
func encodingOf(b []byte) encoding.Encoding {
	switch long := len(b) >= 4; {
	case len(b) < 2:
		return nil
	case long && b[0] == 0 && b[1] == 0:
		return utf32.UTF32(utf32.BigEndian, utf32.UseBOM)
	case long && b[2] == 0 && b[3] == 0:
		return utf32.UTF32(utf32.LittleEndian, utf32.UseBOM)
	case b[0] == 0, b[0] == 0xfe && b[1] == 0xff:
		return unicode.UTF16(unicode.BigEndian, unicode.UseBOM)
	case b[1] == 0, b[0] == 0xff && b[1] == 0xfe:
		return unicode.UTF16(unicode.LittleEndian, unicode.UseBOM)
	}
	return nil
}

// Decode returns the text in UTF-8. If it has no other encoding, invalid bytes are left for its parser to refuse.
func Decode(b []byte) []byte {
	if e := encodingOf(b); e != nil {
		if text, err := e.NewDecoder().Bytes(b); err == nil {
			return text
		}
	}
	return bytes.TrimPrefix(b, []byte(mark))
}

// Read returns the text of a file.
func Read(path string) ([]byte, error) {
	b, err := os.ReadFile(path)
	return Decode(b), err
}

// NewReader is Decode for a stream. It waits for the first bytes.
func NewReader(r io.Reader) io.Reader {
	in := bufio.NewReader(r)
	head, _ := in.Peek(4) // the next Read has the error again
	if e := encodingOf(head); e != nil {
		return e.NewDecoder().Reader(in)
	}
	if bytes.HasPrefix(head, []byte(mark)) {
		_, _ = in.Discard(len(mark)) // they are in the buffer
	}
	return in
}
