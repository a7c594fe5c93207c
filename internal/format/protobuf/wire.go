// SPDX-License-Identifier: Apache-2.0

package protobuf

import (
	"encoding/binary"
	"errors"

	"google.golang.org/protobuf/encoding/protowire"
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

func (k kind) wire() protowire.Type {
	switch k {
	case kindVarint, kindUnsigned, kindZigzag, kindBool, kindEnum:
		return protowire.VarintType
	case kindFixed32, kindSigned32, kindFloat:
		return protowire.Fixed32Type
	case kindFixed64, kindDouble:
		return protowire.Fixed64Type
	}
	return protowire.BytesType
}

var errTruncated = errors.New("the message ends too early")

// next reads one field. For varints and fixed numbers, number is the value; for all else, inner is. Where package
// binary is used, here and in write.go, it takes fewer instructions than protowire, since it is inlined.
func next(data []byte) (tag int, wire protowire.Type, number uint64, inner, rest []byte, err error) {
	key, n := binary.Uvarint(data)                    // 0 if it is invalid
	if key>>3-1 >= uint64(protowire.MaxValidNumber) { // or the number is 0
		return 0, 0, 0, nil, nil, errTruncated
	}
	data, tag, wire = data[n:], int(key>>3), protowire.Type(key&7)
	switch wire {
	case protowire.VarintType:
		number, n = protowire.ConsumeVarint(data)
	case protowire.Fixed64Type:
		number, n = protowire.ConsumeFixed64(data)
	case protowire.Fixed32Type:
		var small uint32
		small, n = protowire.ConsumeFixed32(data)
		number = uint64(small)
	case protowire.BytesType:
		length, m := binary.Uvarint(data)
		if m <= 0 || length > uint64(len(data)-m) {
			return 0, 0, 0, nil, nil, errTruncated
		}
		inner, n = data[m:m+int(length)], m+int(length)
	default: // groups are not supported, only skipped
		if n = protowire.ConsumeFieldValue(protowire.Number(tag), wire, data); n < 0 {
			return 0, 0, 0, nil, nil, errors.New("a field has an invalid wire type, or a group has no end of its own")
		}
	}
	if n <= 0 {
		return 0, 0, 0, nil, nil, errTruncated
	}
	return tag, wire, number, inner, data[n:], nil
}

const maxDepth = 100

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
