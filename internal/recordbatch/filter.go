// SPDX-License-Identifier: Apache-2.0

package recordbatch

import (
	"encoding/binary"
	"math"

	"github.com/connectd/connectd/internal/compression"
)

// RawRecord is one record of a batch. Its bytes alias the batch or its decompressed records.
type RawRecord struct {
	// Raw is the encoded record, including its length prefix.
	Raw       []byte
	Offset    int64
	Timestamp int64
	Key       []byte // nil: no key
	Tombstone bool   // the value is null
}

// Each calls fn for each record of the batch in p, in order, until fn
// returns false.
func Each(b Head, p []byte, fn func(RawRecord) bool) error {
	rest, err := compression.Decompress(b.Codec(), p[HeadSize:], compression.MaxSize)
	if err != nil {
		return err
	}
	for range b.Count {
		r, n, err := parseRecord(b, rest)
		if err != nil {
			return err
		}
		if !fn(r) {
			return nil
		}
		rest = rest[n:]
	}
	if len(rest) > 0 {
		return errMalformedRecord
	}
	return nil
}

// parseRecord reads the record at the start of p and returns its length.
func parseRecord(b Head, p []byte) (RawRecord, int, error) {
	size, n := binary.Varint(p)
	if n <= 0 || size < 1 || size > int64(len(p)-n) {
		return RawRecord{}, 0, errMalformedRecord
	}
	total := n + int(size)
	r := RawRecord{Raw: p[:total]}
	d := varints{p: p[n+1 : total]} // after the attributes
	r.Timestamp = b.FirstTimestamp + d.next()
	delta := d.next()
	r.Key, _ = d.bytes()
	var isNull bool
	_, isNull = d.bytes()
	r.Tombstone = isNull
	if d.bad || delta < 0 || delta > int64(b.LastDelta) {
		return RawRecord{}, 0, errMalformedRecord
	}
	r.Offset = b.Base + delta
	return r, total, nil
}

// varints reads zigzag varints and length-prefixed byte strings.
type varints struct {
	p   []byte
	bad bool
}

func (d *varints) next() int64 {
	v, n := binary.Varint(d.p)
	if n <= 0 {
		d.bad, d.p = true, nil
		return 0
	}
	d.p = d.p[n:]
	return v
}

// bytes returns a byte string; a negative length is null.
func (d *varints) bytes() ([]byte, bool) {
	n := d.next()
	if d.bad || n < 0 {
		return nil, true
	}
	if n > int64(len(d.p)) {
		d.bad = true
		return nil, true
	}
	v := d.p[:n:n]
	d.p = d.p[n:]
	return v, false
}

// Filter returns the batch in p without the records for which keep returns false: p itself
// if none is removed, nil if all are. Remaining records keep their offsets, sequence numbers
// and compression, as with Kafka's log cleaner.
func Filter(b Head, p []byte, keep func(RawRecord) bool) (out []byte, removed int, err error) {
	var kept []byte
	count, maxTs := 0, int64(math.MinInt64)
	err = Each(b, p, func(r RawRecord) bool {
		if !keep(r) {
			removed++
			return true
		}
		count++
		kept = append(kept, r.Raw...)
		maxTs = max(maxTs, r.Timestamp)
		return true
	})
	switch {
	case err != nil:
		return nil, 0, err
	case removed == 0:
		return p, 0, nil
	case count == 0:
		return nil, removed, nil
	}
	out = append(make([]byte, 0, len(p)), p[:HeadSize]...)
	out, err = compression.Compress(b.Codec(), out, kept)
	if err != nil {
		return nil, 0, err
	}
	be := binary.BigEndian
	be.PutUint32(out[8:], uint32(len(out)-LengthEnd))
	be.PutUint64(out[35:], uint64(maxTs))
	be.PutUint32(out[57:], uint32(count))
	Seal(out)
	return out, removed, nil
}
