// SPDX-License-Identifier: Apache-2.0

package recordbatch

import (
	"encoding/binary"
	"math/bits"
	"slices"

	"github.com/connectd/connectd/internal/compression"
)

// Origin identifies the producer of a batch.
type Origin struct {
	ProducerID    int64
	Epoch         int16
	Sequence      int32
	Transactional bool
}

// Writer encodes record batches into reused memory.
type Writer struct {
	raw []byte // the records of a batch before compression

	// shared are the headers encoded last, and encoded is the result: the records of one source
	// usually share their headers.
	shared  []Header
	encoded []byte
}

// Append appends rs, which must not be empty, as one record batch.
func (w *Writer) Append(dst []byte, o Origin, codec int, rs []Record) ([]byte, error) {
	w.shared = nil
	defer func() { w.shared = nil }() // do not retain the memory of records
	start := len(dst)
	dst = slices.Grow(dst, HeadSize)[:start+HeadSize]
	var most int64
	if codec == compression.None {
		dst, most = w.appendRecords(dst, rs)
	} else {
		var err error
		w.raw, most = w.appendRecords(w.raw[:0], rs)
		if dst, err = compression.Compress(codec, dst, w.raw); err != nil {
			return nil, err
		}
	}
	b, be := dst[start:], binary.BigEndian
	attributes := uint16(codec)
	if o.Transactional {
		attributes |= AttrTransactional
	}
	be.PutUint64(b, 0)
	be.PutUint32(b[8:], uint32(len(b)-LengthEnd))
	be.PutUint32(b[12:], 0xffffffff) // -1: no leader epoch
	b[16] = 2
	be.PutUint16(b[21:], attributes)
	be.PutUint32(b[23:], uint32(len(rs)-1))
	be.PutUint64(b[27:], uint64(rs[0].Timestamp))
	be.PutUint64(b[35:], uint64(most))
	be.PutUint64(b[43:], uint64(o.ProducerID))
	be.PutUint16(b[51:], uint16(o.Epoch))
	be.PutUint32(b[53:], uint32(o.Sequence))
	be.PutUint32(b[57:], uint32(len(rs)))
	Seal(b)
	return dst, nil
}

// Shrink releases the buffer if it is larger than keep, and far larger than the last batch needed.
func (w *Writer) Shrink(keep int) {
	if cap(w.raw) > max(keep, 8*len(w.raw)) {
		w.raw = nil
	}
}

// noHeaders is the encoding of a record without headers.
var noHeaders = []byte{0}

// appendRecords appends the encoded records and also returns their highest timestamp.
func (w *Writer) appendRecords(dst []byte, rs []Record) (_ []byte, most int64) {
	first := rs[0].Timestamp
	most = first
	for i := range rs {
		r := &rs[i]
		most = max(most, r.Timestamp)
		headers := noHeaders
		if len(r.Headers) > 0 {
			headers = w.headers(r.Headers)
		}
		delta := r.Timestamp - first
		size := 1 + varintLen(delta) + varintLen(int64(i)) + bytesLen(r.Key) + bytesLen(r.Value) + len(headers)
		dst = slices.Grow(dst, binary.MaxVarintLen64+size)
		dst = appendVarint(dst, int64(size))
		dst = append(dst, 0) // attributes: none are defined
		dst = appendVarint(dst, delta)
		dst = appendVarint(dst, int64(i))
		dst = appendBytes(dst, r.Key)
		dst = appendBytes(dst, r.Value)
		dst = append(dst, headers...)
	}
	return dst, most
}

// headers returns the encoded headers with their count; the result is valid until the next
// call.
func (w *Writer) headers(hs []Header) []byte {
	if len(hs) == len(w.shared) && &hs[0] == &w.shared[0] {
		return w.encoded
	}
	out := appendVarint(w.encoded[:0], int64(len(hs)))
	for i := range hs {
		out = appendVarint(out, int64(len(hs[i].Key))) // an empty key has length 0; brokers reject null
		out = append(out, hs[i].Key...)
		out = appendBytes(out, hs[i].Value)
	}
	w.shared, w.encoded = hs, out
	return out
}

// appendBytes appends b with its length; nil is encoded as null, with length -1.
func appendBytes(dst, b []byte) []byte {
	if b == nil {
		return append(dst, 1)
	}
	return append(appendVarint(dst, int64(len(b))), b...)
}

// bytesLen returns the number of bytes that appendBytes appends.
func bytesLen(b []byte) int {
	if b == nil {
		return 1
	}
	return varintLen(int64(len(b))) + len(b)
}

// appendVarint is binary.AppendVarint with a fast path for one and two bytes.
func appendVarint(dst []byte, v int64) []byte {
	u := uint64(v<<1) ^ uint64(v>>63)
	switch {
	case u < 1<<7:
		return append(dst, byte(u))
	case u < 1<<14:
		return append(dst, byte(u)|0x80, byte(u>>7))
	}
	return binary.AppendUvarint(dst, u)
}

// varintLen returns the number of bytes that appendVarint appends.
func varintLen(v int64) int {
	u := uint64(v<<1) ^ uint64(v>>63)
	return (bits.Len64(u|1) + 6) / 7
}
