// SPDX-License-Identifier: Apache-2.0

package file

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/connectd/connectd/connect"
)

const (
	minChunk = 4 << 10
	maxChunk = 256 << 10
	// recordShare is the size of a record besides its line, for Batch.Add.
	recordShare = 64
)

// readChunk reads from the end of the last line directly into the arena and adds a record for each
// complete line. last means that the file will not grow any more, so that its last line is complete
// even without a line end.
func (t *tail) readChunk(b *connect.Batch, limit int, last bool) (bool, error) {
	if t.long != nil {
		return t.readLong(b, last)
	}
	left := t.size - t.at.bytes
	chunk := b.Arena.Bytes(int(min(left, int64(t.chunkSize(b, limit)))))
	n, err := t.f.ReadAt(chunk, t.at.bytes)
	if err != nil && !errors.Is(err, io.EOF) {
		return false, fmt.Errorf("read %s: %w", t.path, err)
	}
	chunk = chunk[:n]
	whole := int64(n) == left
	before, first := t.at, len(b.Records)
	ends, err := t.cut(b, chunk, limit, last && whole)
	lines := chunk[:t.at.bytes-before.bytes]
	t.at.sum = before.sum.add(before.bytes, lines)
	addSpan(b, first, span{before, t.at, lines})
	switch {
	case err != nil:
		return false, err
	case len(lines) > 0:
		t.need, t.seen = 0, 0
		return true, nil
	case n > t.task.set.maxLine+1:
		t.long = newLongLine(chunk, ends, t.at, t.task.set.maxLine)
		return true, nil
	case whole || n == 0:
		t.seen = left
		return false, nil
	}
	t.need = 2 * len(chunk)
	return true, nil
}

// span is a part of a file that records of a batch were made of. Batch.Tag has the spans, so that only records whose
// positions are committed need a checksum.
type span struct {
	from, to filePosition
	lines    []byte // nil if there is only one record, which ends at to
}

// addSpan sets the span of the records from index first on.
func addSpan(b *connect.Batch, first int, s span) {
	if first == len(b.Records) {
		return
	}
	spans, _ := b.Tag.([]span)
	for i := first; i < len(b.Records); i++ {
		b.Records[i].Pos[2] = int64(len(spans))
	}
	b.Tag = append(spans, s)
}

// sumAt returns the checksum for the end of a line in the span.
func (s *span) sumAt(position int64) checksum {
	if position == s.to.bytes {
		return s.to.sum
	}
	return s.from.sum.add(s.from.bytes, s.lines[:position-s.from.bytes])
}

// chunkSize returns a size that fits the number of records that the batch has room for. Bytes that
// are not used have to be read again.
func (t *tail) chunkSize(b *connect.Batch, limit int) int {
	records := min(limit, b.MaxRecords) - len(b.Records)
	most := max(b.MaxBytes-b.Bytes(), minChunk)
	size := min(records, maxChunk/(t.width+1)+1) * (t.width + 1)
	size = min(max(size, minChunk), maxChunk, most)
	return max(size, min(t.need, t.task.set.maxLine+2))
}

// cut adds records for the lines in chunk. It returns the index of the next line end, or len(chunk)
// if the next line is incomplete.
func (t *tail) cut(b *connect.Batch, chunk []byte, limit int, final bool) (int, error) {
	s := newLineScanner(chunk, final)
	ascii := isASCII(chunk)
	now := t.task.now().UnixMilli()
	lines := 0
	for !b.Full() && len(b.Records) < limit {
		line, end, ok := s.next()
		if !ok {
			break
		}
		lines++
		if err := t.emit(b, line, end, ascii, now); err != nil {
			return 0, err
		}
	}
	if lines > 0 {
		t.width = (t.width + s.pos/lines) / 2
	}
	return min(s.nl, s.cr), nil
}

// emit adds a record for a line and advances the position.
func (t *tail) emit(b *connect.Batch, line []byte, end int, ascii bool, now int64) error {
	before := t.at
	t.step(int64(len(line) + end))
	d := &t.task.set.decoder
	if d.format == formatCSV && t.header == nil {
		return t.setHeader(line)
	}
	if before.bytes == 0 && d.format == formatJSON {
		line = bytes.TrimPrefix(line, []byte(byteOrderMark))
	}
	if d.blank(line) {
		return nil
	}
	r := t.addRecord(b, line, now)
	var err error
	if len(line) > t.task.set.maxLine {
		r.RawValue = line[:t.task.set.maxLine]
		err = tooLong(int64(len(line)), t.task.set.maxLine)
	} else if !ascii {
		line, err = d.text(&b.Arena, line)
	}
	if err == nil {
		err = d.decode(&b.Arena, r, line, t.header)
	}
	if err != nil {
		r.Value, r.ValueSchema = connect.Value{}, nil
		r.Err = lineError(t.path, before, line, err)
	}
	return nil
}

// step advances the position by one line.
func (t *tail) step(bytes int64) {
	t.at.bytes += bytes
	if t.at.lines >= 0 {
		t.at.lines++
	}
}

// addRecord adds a record for the line before the current position.
func (t *tail) addRecord(b *connect.Batch, line []byte, now int64) *connect.Record {
	t.progress = false
	r := b.Add(len(line) + recordShare)
	r.Topic, r.Source, r.Timestamp, r.RawValue = t.task.set.topic, t.source, now, line
	r.Pos = [3]int64{t.at.bytes, t.idIndex<<linesBits | (t.at.lines+1)&linesMask}
	return r
}

func tooLong(n int64, most int) error {
	return fmt.Errorf("line has %d bytes, %s is %d", n, maxLineKey, most)
}

// setHeader parses the first line of a CSV file.
func (t *tail) setHeader(line []byte) error {
	header, err := parseHeader(line, t.task.set.decoder.separator)
	if err != nil {
		return fmt.Errorf("read %s: %w", t.path, err)
	}
	t.header = header
	return nil
}

// loadHeader reads the header of a CSV file that is not read from its beginning.
func (t *tail) loadHeader() error {
	if t.task.set.decoder.format != formatCSV || t.at.bytes == 0 {
		return nil
	}
	first := make([]byte, min(t.size, int64(t.task.set.maxLine)))
	n, err := t.f.ReadAt(first, 0)
	if err != nil && !errors.Is(err, io.EOF) {
		return fmt.Errorf("read %s: %w", t.path, err)
	}
	if i := bytes.IndexAny(first[:n], "\r\n"); i >= 0 {
		n = i
	}
	return t.setHeader(first[:n])
}
