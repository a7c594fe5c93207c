// SPDX-License-Identifier: Apache-2.0

package file

import (
	"strconv"
	"strings"

	"github.com/connectd/connectd/connect"
)

// Keys of source partitions and offsets. filename and position are those of Kafka Connect's
// FileStreamSource, which ignores the others.
const (
	filenameField = "filename"
	positionField = "position"       // bytes
	lineField     = "connectd_line"  // line number; null if lines were not counted
	fileField     = "connectd_file"  // identity of the file, and the position that it belongs to
	sumField      = "connectd_sum"   // checksum of the bytes before the position
	bytesField    = "connectd_bytes" // written by earlier versions, whose position was in characters
)

// filePosition is a position at the end of a line.
type filePosition struct {
	bytes int64
	lines int64 // number of lines before it; -1 if unknown
	sum   checksum
}

// uncounted returns a position whose line number and checksum are unknown.
func uncounted(bytes int64) filePosition {
	if bytes == 0 {
		return filePosition{}
	}
	return filePosition{bytes: bytes, lines: -1, sum: checksum{unknown: true}}
}

// storedOffset is a committed offset.
type storedOffset struct {
	path string
	at   filePosition
	// known means that id is valid. Otherwise, only at.bytes is, because the offset was written by
	// Kafka Connect or by an operator.
	known bool
	id    identity
}

func partitionOf(path string) connect.Value {
	return connect.Map([]connect.MapEntry{{Key: connect.String(filenameField), Value: connect.String(path)}})
}

// offsetOf returns the offset for a position in the file with this identity.
func offsetOf(at filePosition, id string) connect.Value {
	lines := connect.Int64(at.lines)
	if at.lines < 0 {
		lines = connect.Null()
	}
	return connect.Map([]connect.MapEntry{
		{Key: connect.String(positionField), Value: connect.Int64(at.bytes)},
		{Key: connect.String(lineField), Value: lines},
		{Key: connect.String(fileField), Value: connect.String(id + "@" + strconv.FormatInt(at.bytes, 10))},
		{Key: connect.String(sumField), Value: connect.String(at.sum.String())},
	})
}

// readOffset parses a committed offset. It returns false if the offset was not written by this
// connector.
func readOffset(p connect.Position) (storedOffset, bool) {
	path, _ := p.Partition.Get(filenameField)
	position, ok := p.Offset.Get(positionField)
	if path.Kind() != connect.KindString || !ok || !position.IsInt() || position.Int() < 0 {
		return storedOffset{}, false
	}
	s := storedOffset{path: strings.Clone(path.Str()), at: uncounted(position.Int())}
	text, _ := p.Offset.Get(fileField)
	id, check, _ := strings.Cut(text.Str(), "@")
	if check != strconv.FormatInt(s.at.bytes, 10) {
		return s, true // written by Kafka Connect or an operator: ignore everything but position
	}
	s.id, s.known = parseIdentity(id)
	if bytes, ok := p.Offset.Get(bytesField); ok && bytes.IsInt() && bytes.Int() >= 0 {
		s.at.bytes = bytes.Int()
	}
	if lines, ok := p.Offset.Get(lineField); ok && lines.IsInt() {
		s.at.lines = lines.Int()
	}
	if sum, _ := p.Offset.Get(sumField); s.known && sum.Kind() == connect.KindString {
		s.at.sum = parseChecksum(sum.Str())
	}
	return s, true
}

// offsetError is an error with the message of Kafka Connect's FileStreamSourceConnector.
type offsetError string

func (e offsetError) Error() string { return string(e) }

// checkOffset rejects offsets that an operator must not store.
func checkOffset(p connect.Position) error {
	if p.Offset.IsNull() {
		return nil // a reset is always allowed
	}
	position, ok := p.Offset.Get(positionField)
	if !ok {
		return offsetError("Offset objects should either be null or contain the key 'position'")
	}
	if !position.IsInt() {
		return offsetError("The value for the 'position' key in the offset is expected to be a Long value")
	}
	if position.Int() < 0 {
		return offsetError("The value for the 'position' key in the offset should be a non-negative value")
	}
	if p.Partition.IsNull() {
		return offsetError("Partition objects cannot be null")
	}
	if _, ok := p.Partition.Get(filenameField); !ok {
		return offsetError("Partition objects should contain the key 'filename'")
	}
	return nil
}
