// SPDX-License-Identifier: Apache-2.0

package file

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/connectd/connectd/connect"
)

// longLinePrefix is the number of bytes of a line that exceeds max.line.bytes which its error
// record contains.
const longLinePrefix = 64 << 10

// longLine is a line that exceeds max.line.bytes and whose end has not been found yet. Only its
// prefix is kept.
type longLine struct {
	prefix []byte
	pos    int64 // where to continue searching for the line end
	buf    []byte
}

// newLongLine starts the search after chunk, or at its last byte if that is a \r.
func newLongLine(chunk []byte, end int, at filePosition, most int) *longLine {
	return &longLine{
		prefix: bytes.Clone(chunk[:min(most, longLinePrefix)]),
		pos:    at.bytes + int64(end),
		buf:    make([]byte, 64<<10),
	}
}

// readLong continues the search. At the end of the line, it adds an error record.
func (t *tail) readLong(b *connect.Batch, last bool) (bool, error) {
	l := t.long
	n, err := t.f.ReadAt(l.buf, l.pos)
	if err != nil && !errors.Is(err, io.EOF) {
		return false, fmt.Errorf("read %s: %w", t.path, err)
	}
	piece := l.buf[:n]
	final := last && l.pos+int64(n) >= t.size
	at := bytes.IndexAny(piece, "\r\n")
	if at < 0 {
		l.pos += int64(n)
		t.seen = l.pos - t.at.bytes
		if final {
			return true, t.emitLong(b, 0)
		}
		return n > 0, nil
	}
	l.pos += int64(at)
	switch {
	case piece[at] == '\n', at+1 < n && piece[at+1] != '\n', at+1 == n && final:
		return true, t.emitLong(b, 1)
	case at+1 < n:
		return true, t.emitLong(b, 2)
	case at == 0: // a \r at the end of the file
		t.seen = l.pos + 1 - t.at.bytes
		return false, nil
	}
	return true, nil
}

// emitLong adds the error record. end is the length of the line end.
func (t *tail) emitLong(b *connect.Batch, end int64) error {
	l, before := t.long, t.at
	length := l.pos - t.at.bytes
	sum, err := before.sum.addRange(t.f, before.bytes, l.pos+end)
	if err != nil && !errors.Is(err, io.EOF) { // the next check finds a truncated file
		return fmt.Errorf("read %s: %w", t.path, err)
	}
	t.step(length + end)
	t.at.sum = sum
	r := t.addRecord(b, b.Arena.Copy(l.prefix), t.task.now().UnixMilli())
	r.Err = lineError(t.path, before, l.prefix, tooLong(length, t.task.set.maxLine))
	t.long, t.seen, t.need = nil, 0, 0
	addSpan(b, len(b.Records)-1, span{from: before, to: t.at})
	return nil
}
