// SPDX-License-Identifier: Apache-2.0

package recordbatch

import (
	"encoding/binary"
	"hash/crc32"
	"math"
)

// The header of a record batch, magic 2, is big-endian:
//
//	 0 base offset        8
//	 8 length             4   of what follows
//	12 leader epoch       4
//	16 magic              1
//	17 crc                4   CRC-32C from attributes to the end
//	21 attributes         2
//	23 last offset delta  4
//	27 first timestamp    8
//	35 max timestamp      8
//	43 producer id        8
//	51 producer epoch     2
//	53 base sequence      4
//	57 record count       4
//	61 records
const (
	HeadSize  = 61
	LengthEnd = 12
	CRCEnd    = 21

	AttrCodec         = 0x07
	AttrLogAppendTime = 0x08
	AttrTransactional = 0x10
	AttrControl       = 0x20
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Head is the header of a record batch.
type Head struct {
	Base           int64
	Size           int // whole batch in bytes
	Attributes     int16
	LastDelta      int32
	FirstTimestamp int64
	MaxTimestamp   int64
	ProducerID     int64
	ProducerEpoch  int16
	Sequence       int32
	Count          int32
}

// Last returns the offset of the last record.
func (b Head) Last() int64 { return b.Base + int64(b.LastDelta) }

// Codec returns the compression type.
func (b Head) Codec() int { return int(b.Attributes & AttrCodec) }

// Transactional reports whether the batch is part of a transaction.
func (b Head) Transactional() bool { return b.Attributes&AttrTransactional != 0 }

// Control reports whether the batch is a transaction marker.
func (b Head) Control() bool { return b.Attributes&AttrControl != 0 }

// LastSequence is the sequence number of the last record; sequence numbers wrap to 0.
func (b Head) LastSequence() int32 {
	return int32((int64(b.Sequence) + int64(b.LastDelta)) & math.MaxInt32)
}

// Size reads the size of the batch at the start of p; 0 if p does not contain all of it.
func Size(p []byte) int {
	if len(p) < HeadSize {
		return 0
	}
	n := int64(int32(binary.BigEndian.Uint32(p[8:]))) + LengthEnd
	if n < HeadSize || n > int64(len(p)) {
		return 0
	}
	return int(n)
}

// Parse reads the header of the batch at the start of p, which must contain at least the
// header.
func Parse(p []byte) Head {
	be := binary.BigEndian
	_ = p[HeadSize-1]
	return Head{
		Base:           int64(be.Uint64(p)),
		Size:           int(int32(be.Uint32(p[8:]))) + LengthEnd,
		Attributes:     int16(be.Uint16(p[21:])),
		LastDelta:      int32(be.Uint32(p[23:])),
		FirstTimestamp: int64(be.Uint64(p[27:])),
		MaxTimestamp:   int64(be.Uint64(p[35:])),
		ProducerID:     int64(be.Uint64(p[43:])),
		ProducerEpoch:  int16(be.Uint16(p[51:])),
		Sequence:       int32(be.Uint32(p[53:])),
		Count:          int32(be.Uint32(p[57:])),
	}
}

// Valid reports whether p is exactly one batch with a valid checksum.
func Valid(p []byte) bool {
	return Size(p) == len(p) && p[16] == 2 && checksum(p) == binary.BigEndian.Uint32(p[17:])
}

func checksum(p []byte) uint32 { return crc32.Checksum(p[CRCEnd:], castagnoli) }

// Seal writes the checksum of the batch in p.
func Seal(p []byte) { binary.BigEndian.PutUint32(p[17:], checksum(p)) }

// SetBase sets the fields that the broker assigns: base offset and leader epoch.
func SetBase(p []byte, base int64) {
	binary.BigEndian.PutUint64(p, uint64(base))
	binary.BigEndian.PutUint32(p[12:], 0)
}

// MarkerSize is the size of a control batch with one end-of-transaction record.
const MarkerSize = HeadSize + 17

// AppendMarker appends the control batch that ends a transaction (the transaction marker), byte
// for byte as Kafka writes it.
func AppendMarker(dst []byte, base, timestamp int64, producerID int64, epoch int16, commit bool) []byte {
	be := binary.BigEndian
	n := len(dst)
	dst = be.AppendUint64(dst, uint64(base))
	dst = be.AppendUint32(dst, MarkerSize-LengthEnd)
	dst = be.AppendUint32(dst, 0) // leader epoch
	dst = append(dst, 2, 0, 0, 0, 0)
	dst = be.AppendUint16(dst, AttrTransactional|AttrControl)
	dst = be.AppendUint32(dst, 0) // last offset delta
	dst = be.AppendUint64(dst, uint64(timestamp))
	dst = be.AppendUint64(dst, uint64(timestamp))
	dst = be.AppendUint64(dst, uint64(producerID))
	dst = be.AppendUint16(dst, uint16(epoch))
	dst = be.AppendUint32(dst, math.MaxUint32) // base sequence -1
	dst = be.AppendUint32(dst, 1)
	kind := byte(0)
	if commit {
		kind = 1
	}
	// A record of 16 bytes: attributes, timestamp and offset delta, key {version 0, type},
	// value {version 0, coordinator epoch 0}, no headers.
	dst = append(dst, 16<<1, 0, 0, 0, 4<<1, 0, 0, 0, kind, 6<<1, 0, 0, 0, 0, 0, 0, 0)
	Seal(dst[n:])
	return dst
}
