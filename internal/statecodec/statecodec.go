// SPDX-License-Identifier: Apache-2.0

package statecodec

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"

	"github.com/connectd/connectd/connect"
)

// Type tags. They are part of stored state and changelogs, so a number must never be reused for
// another type.
const (
	tagNull      = 0
	tagFalse     = 1
	tagTrue      = 2
	tagInt8      = 3
	tagInt16     = 4
	tagInt32     = 5
	tagInt64     = 6
	tagFloat32   = 7
	tagFloat64   = 8
	tagString    = 9
	tagBytes     = 10
	tagArray     = 11
	tagMap       = 12
	tagDecimal   = 13
	tagDate      = 14
	tagTime      = 15
	tagTimestamp = 16
)

// maxDepth limits the nesting of arrays and maps.
const maxDepth = 1000

var errCorrupt = errors.New("stored value is corrupt")

var intTags = map[connect.Kind]byte{
	connect.KindInt8: tagInt8, connect.KindInt16: tagInt16, connect.KindInt32: tagInt32,
	connect.KindDate: tagDate, connect.KindTime: tagTime, connect.KindTimestamp: tagTimestamp,
}

// Append appends the encoding of v to dst. Equal values of the same kind have the same encoding. A
// struct is encoded as a map of its fields.
func Append(dst []byte, v connect.Value) []byte { return appendValue(dst, v, false) }

// AppendKey is Append for keys that may come from different sources: integers of all sizes have the
// same encoding, that of an int64.
func AppendKey(dst []byte, v connect.Value) []byte { return appendValue(dst, v, true) }

func appendValue(dst []byte, v connect.Value, wide bool) []byte {
	switch v.Kind() {
	case connect.KindNull:
		return append(dst, tagNull)
	case connect.KindBool:
		if v.Bool() {
			return append(dst, tagTrue)
		}
		return append(dst, tagFalse)
	case connect.KindInt64:
		return binary.AppendVarint(append(dst, tagInt64), v.Int())
	case connect.KindFloat32:
		return binary.BigEndian.AppendUint32(append(dst, tagFloat32), math.Float32bits(v.Float32()))
	case connect.KindFloat64:
		return binary.BigEndian.AppendUint64(append(dst, tagFloat64), math.Float64bits(v.Float()))
	case connect.KindString:
		return appendBytes(append(dst, tagString), v.Bytes())
	case connect.KindBytes:
		return appendBytes(append(dst, tagBytes), v.Bytes())
	case connect.KindDecimal:
		d := v.Decimal()
		return appendBytes(binary.AppendVarint(append(dst, tagDecimal), int64(d.Scale)), d.UnscaledBytes())
	case connect.KindArray, connect.KindMap, connect.KindStruct:
		return appendComposite(dst, v, wide)
	case connect.KindInt8, connect.KindInt16, connect.KindInt32:
		if wide {
			return binary.AppendVarint(append(dst, tagInt64), v.Int())
		}
		fallthrough
	default:
		return binary.AppendVarint(append(dst, intTags[v.Kind()]), v.Int())
	}
}

func appendComposite(dst []byte, v connect.Value, wide bool) []byte {
	switch v.Kind() {
	case connect.KindArray:
		dst = binary.AppendUvarint(append(dst, tagArray), uint64(v.Len()))
		for _, e := range v.Array() {
			dst = appendValue(dst, e, wide)
		}
	case connect.KindMap:
		dst = binary.AppendUvarint(append(dst, tagMap), uint64(v.Len()))
		for _, e := range v.Map() {
			dst = appendValue(appendValue(dst, e.Key, wide), e.Value, wide)
		}
	default:
		st := v.Struct()
		dst = binary.AppendUvarint(append(dst, tagMap), uint64(len(st.Values)))
		for i, f := range st.Schema.Fields() {
			dst = appendValue(Append(dst, connect.String(f.Name)), st.Values[i], wide)
		}
	}
	return dst
}

func appendBytes(dst, b []byte) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(b))), b...)
}

// Read decodes the first value in b and returns the remaining bytes. The value does not share
// memory with b; strings, bytes, arrays and maps are allocated in the arena.
func Read(a *connect.Arena, b []byte) (connect.Value, []byte, error) { return read(a, b, 0, 0) }

// read decodes a value after which its arrays and maps still have to get at least owed bytes. Without
// that, each of many nested arrays could claim all bytes for its elements.
func read(a *connect.Arena, b []byte, depth, owed int) (connect.Value, []byte, error) {
	if len(b) == 0 || depth > maxDepth {
		return connect.Value{}, nil, errCorrupt
	}
	tag, rest := b[0], b[1:]
	switch tag {
	case tagNull:
		return connect.Null(), rest, nil
	case tagFalse, tagTrue:
		return connect.Bool(tag == tagTrue), rest, nil
	case tagFloat32:
		if len(rest) < 4 {
			return connect.Value{}, nil, errCorrupt
		}
		return connect.Float32(math.Float32frombits(binary.BigEndian.Uint32(rest))), rest[4:], nil
	case tagFloat64:
		if len(rest) < 8 {
			return connect.Value{}, nil, errCorrupt
		}
		return connect.Float64(math.Float64frombits(binary.BigEndian.Uint64(rest))), rest[8:], nil
	case tagString, tagBytes:
		text, rest, err := readBytes(rest)
		if err != nil || tag == tagBytes {
			return connect.Bytes(a.Copy(text)), rest, err
		}
		return a.CopyString(text), rest, nil
	case tagArray:
		return readArray(a, rest, depth, owed)
	case tagMap:
		return readMap(a, rest, depth, owed)
	case tagDecimal:
		return readDecimal(rest)
	default:
		return readInt(tag, rest)
	}
}

func readInt(tag byte, b []byte) (connect.Value, []byte, error) {
	n, size := binary.Varint(b)
	if size <= 0 {
		return connect.Value{}, nil, errCorrupt
	}
	rest := b[size:]
	switch tag {
	case tagInt8:
		return connect.Int8(int8(n)), rest, nil
	case tagInt16:
		return connect.Int16(int16(n)), rest, nil
	case tagInt32:
		return connect.Int32(int32(n)), rest, nil
	case tagInt64:
		return connect.Int64(n), rest, nil
	case tagDate:
		return connect.Date(int32(n)), rest, nil
	case tagTime:
		return connect.Time(int32(n)), rest, nil
	case tagTimestamp:
		return connect.Timestamp(n), rest, nil
	}
	return connect.Value{}, nil, fmt.Errorf("%w: unknown tag %d", errCorrupt, tag)
}

func readBytes(b []byte) (text, rest []byte, err error) {
	n, size := binary.Uvarint(b)
	if size <= 0 || n > uint64(len(b)-size) {
		return nil, nil, errCorrupt
	}
	return b[size : size+int(n)], b[size+int(n):], nil
}

// readCount reads a number of elements. It fails if b is too short for that many elements of the
// minimum size.
func readCount(b []byte, least int) (int, []byte, error) {
	n, size := binary.Uvarint(b)
	if size <= 0 || n > uint64((len(b)-size)/least) {
		return 0, nil, errCorrupt
	}
	return int(n), b[size:], nil
}

func readArray(a *connect.Arena, b []byte, depth, owed int) (connect.Value, []byte, error) {
	n, b, err := readCount(b, 1)
	if owed += n; err != nil || owed > len(b) {
		return connect.Value{}, nil, errCorrupt
	}
	out := a.Values(n)
	for i := range out {
		owed--
		if out[i], b, err = read(a, b, depth+1, owed); err != nil {
			return connect.Value{}, nil, err
		}
	}
	return connect.Array(out), b, nil
}

func readMap(a *connect.Arena, b []byte, depth, owed int) (connect.Value, []byte, error) {
	n, b, err := readCount(b, 2)
	if owed += 2 * n; err != nil || owed > len(b) {
		return connect.Value{}, nil, errCorrupt
	}
	out := a.Entries(n)
	for i := range out {
		owed -= 2
		if out[i].Key, b, err = read(a, b, depth+1, owed); err != nil {
			return connect.Value{}, nil, err
		}
		if out[i].Value, b, err = read(a, b, depth+1, owed); err != nil {
			return connect.Value{}, nil, err
		}
	}
	return connect.Map(out), b, nil
}

func readDecimal(b []byte) (connect.Value, []byte, error) {
	scale, size := binary.Varint(b)
	if size <= 0 || scale != int64(int32(scale)) {
		return connect.Value{}, nil, errCorrupt
	}
	unscaled, rest, err := readBytes(b[size:])
	if err != nil {
		return connect.Value{}, nil, err
	}
	return connect.DecimalValue(connect.DecimalFromBytes(unscaled, int32(scale))), rest, nil
}

// Size returns the encoded size of the first value in b without decoding it. Arrays and maps are
// not supported.
func Size(b []byte) (int, error) {
	if len(b) == 0 {
		return 0, errCorrupt
	}
	switch b[0] {
	case tagInt64, tagInt8, tagInt16, tagInt32, tagDate, tagTime, tagTimestamp:
		_, n := binary.Varint(b[1:])
		return within(b, 1+n, n > 0)
	case tagNull, tagFalse, tagTrue:
		return 1, nil
	case tagFloat32:
		return within(b, 5, true)
	case tagFloat64:
		return within(b, 9, true)
	case tagString, tagBytes:
		_, rest, err := readBytes(b[1:])
		return len(b) - len(rest), err
	case tagDecimal:
		_, n := binary.Varint(b[1:])
		if n <= 0 {
			return 0, errCorrupt
		}
		_, rest, err := readBytes(b[1+n:])
		return len(b) - len(rest), err
	}
	return 0, errCorrupt
}

func within(b []byte, n int, ok bool) (int, error) {
	if !ok || n > len(b) {
		return 0, errCorrupt
	}
	return n, nil
}
