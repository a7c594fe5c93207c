// SPDX-License-Identifier: Apache-2.0

package protobuf

import (
	"encoding/binary"
	"errors"
)

// The wire types of Protobuf.
const (
	wireVarint  = 0
	wireFixed64 = 1
	wireBytes   = 2
	wireStart   = 3 // of a group
	wireEnd     = 4
	wireFixed32 = 5
)

// kind is how a type is written.
type kind uint8

const (
	kindVarint   kind = iota // int32, int64, uint64
	kindUnsigned             // uint32
	kindZigzag
	kindFixed32 // unsigned
	kindSigned32
	kindFixed64
	kindFloat
	kindDouble
	kindBool
	kindString
	kindBytes
	kindEnum
	kindMessage
	kindWrapper
	kindDecimal
	kindDate
	kindTime
	kindTimestamp
)

var kinds = map[string]kind{
	"int32": kindVarint, "int64": kindVarint, "uint32": kindUnsigned, "uint64": kindVarint, "sint32": kindZigzag, "sint64": kindZigzag,
	"fixed32": kindFixed32, "sfixed32": kindSigned32, "fixed64": kindFixed64, "sfixed64": kindFixed64,
	"float": kindFloat, "double": kindDouble, "bool": kindBool, "string": kindString, "bytes": kindBytes,
	decimalType: kindDecimal, dateType: kindDate, timeType: kindTime, timestampType: kindTimestamp,
}

func (k kind) wire() uint64 {
	switch k {
	case kindVarint, kindUnsigned, kindZigzag, kindBool, kindEnum:
		return wireVarint
	case kindFixed32, kindSigned32, kindFloat:
		return wireFixed32
	case kindFixed64, kindDouble:
		return wireFixed64
	}
	return wireBytes
}

var errTruncated = errors.New("the message ends too early")

// next reads one field. For varints and fixed numbers, number is the value; for all else, inner is.
func next(data []byte) (tag int, wire, number uint64, inner, rest []byte, err error) {
	key, n := binary.Uvarint(data)
	if n <= 0 || key>>3 == 0 || key>>3 > 1<<29-1 {
		return 0, 0, 0, nil, nil, errTruncated
	}
	data, tag, wire = data[n:], int(key>>3), key&7
	switch wire {
	case wireVarint:
		if number, n = binary.Uvarint(data); n <= 0 {
			return 0, 0, 0, nil, nil, errTruncated
		}
	case wireFixed64:
		if n = 8; len(data) >= n {
			number = binary.LittleEndian.Uint64(data)
		}
	case wireFixed32:
		if n = 4; len(data) >= n {
			number = uint64(binary.LittleEndian.Uint32(data))
		}
	case wireBytes:
		length, m := binary.Uvarint(data)
		if m <= 0 || length > uint64(len(data)-m) {
			return 0, 0, 0, nil, nil, errTruncated
		}
		inner, n = data[m:m+int(length)], m+int(length)
	case wireStart:
		if n, err = skipGroup(data, tag, 0); err != nil {
			return 0, 0, 0, nil, nil, err
		}
	default:
		return 0, 0, 0, nil, nil, errors.New("a field has an invalid wire type")
	}
	if n > len(data) {
		return 0, 0, 0, nil, nil, errTruncated
	}
	return tag, wire, number, inner, data[n:], nil
}

const maxDepth = 100

// skipGroup returns the length of a group with its end. Groups are not supported, only skipped.
func skipGroup(data []byte, tag, depth int) (int, error) {
	if depth > maxDepth {
		return 0, errors.New("groups are nested too deeply")
	}
	start := len(data)
	for {
		key, n := binary.Uvarint(data)
		if n <= 0 {
			return 0, errTruncated
		}
		switch key & 7 {
		case wireEnd:
			if int(key>>3) != tag {
				return 0, errors.New("a group has the end of another one")
			}
			return start - len(data) + n, nil
		case wireStart:
			inner, err := skipGroup(data[n:], int(key>>3), depth+1)
			if err != nil {
				return 0, err
			}
			data = data[n+inner:]
		default:
			_, _, _, _, rest, err := next(data)
			if err != nil {
				return 0, err
			}
			data = rest
		}
	}
}

func zigzag(n int64) uint64   { return uint64(n<<1) ^ uint64(n>>63) }
func unzigzag(n uint64) int64 { return int64(n>>1) ^ -int64(n&1) }

// appendIndexes appends the indexes of a message: a zero byte for the first one of the file.
func appendIndexes(dst []byte, indexes []int) []byte {
	if len(indexes) == 1 && indexes[0] == 0 {
		return append(dst, 0)
	}
	dst = binary.AppendVarint(dst, int64(len(indexes)))
	for _, i := range indexes {
		dst = binary.AppendVarint(dst, int64(i))
	}
	return dst
}

// splitIndexes returns the bytes of the indexes, and the message.
func splitIndexes(data []byte) (indexes, message []byte, err error) {
	count, n := binary.Varint(data)
	if n <= 0 || count < 0 || count > maxDepth {
		return nil, nil, errors.New("the message has no valid indexes")
	}
	at := n
	for range count {
		if _, n = binary.Varint(data[at:]); n <= 0 {
			return nil, nil, errors.New("the message has no valid indexes")
		}
		at += n
	}
	return data[:at], data[at:], nil
}
