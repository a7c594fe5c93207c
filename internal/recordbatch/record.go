// SPDX-License-Identifier: Apache-2.0

package recordbatch

import (
	"encoding/binary"
	"errors"
)

// Header is a record header; a nil Value is null.
type Header struct {
	Key   string
	Value []byte
}

// Record is a record of a partition. A nil Key or Value is null.
type Record struct {
	Key, Value []byte
	Headers    []Header
	// Timestamp is in milliseconds since the epoch.
	Timestamp int64
	// Offset is set when reading and ignored when writing.
	Offset int64
	// LogAppendTime says that the timestamp was set by the broker.
	LogAppendTime bool
	// Compression is the number of the batch's codec.
	Compression int8
}

// Size estimates the size of the record in a batch.
func (r *Record) Size() int {
	n := len(r.Key) + len(r.Value) + recordOverhead
	for i := range r.Headers {
		n += len(r.Headers[i].Key) + len(r.Headers[i].Value) + 8
	}
	return n
}

// recordOverhead is an upper bound for the lengths, deltas and attributes of a record.
const recordOverhead = 21

var errMalformedRecord = errors.New("malformed record")

// recordDecoder reads the records of a batch. Keys, values and headers refer to b. After a read beyond the
// end, bad is set.
type recordDecoder struct {
	b   []byte
	bad bool
	// memory is what the batch takes with the headers so far, and limit the most; 0 for none.
	memory, limit int
}

func (d *recordDecoder) tooLarge() bool { return d.limit > 0 && d.memory > d.limit }

// record reads a record. Timestamp and Offset of r must be those that the batch starts with.
func (d *recordDecoder) record(r *Record) {
	size := d.varint()
	if size < 1 || size > int64(len(d.b)) {
		d.bad = true
		return
	}
	rest := d.b[size:]
	d.b = d.b[1:size:size] // without the attributes, which are unused
	r.Timestamp += d.varint()
	r.Offset += d.varint()
	r.Key = d.bytes()
	r.Value = d.bytes()
	if n := d.varint(); n != 0 {
		d.headers(r, n)
	}
	d.bad = d.bad || len(d.b) > 0
	d.b = rest
}

func (d *recordDecoder) headers(r *Record, n int64) {
	if n < 0 || n > int64(len(d.b)/2) {
		d.bad = true
		return
	}
	if d.memory += int(n) * headerMemory; d.tooLarge() {
		d.bad = true
		return
	}
	r.Headers = make([]Header, n)
	for i := range r.Headers {
		r.Headers[i] = Header{Key: string(d.bytes()), Value: d.bytes()}
	}
}

// varint reads a number in zigzag encoding.
func (d *recordDecoder) varint() int64 {
	if len(d.b) > 0 && d.b[0] < 0x80 {
		u := uint64(d.b[0])
		d.b = d.b[1:]
		return int64(u>>1) ^ -int64(u&1)
	}
	v, n := binary.Varint(d.b)
	if n <= 0 {
		d.bad, d.b = true, nil
		return 0
	}
	d.b = d.b[n:]
	return v
}

// bytes reads bytes with their length; nil if it is -1.
func (d *recordDecoder) bytes() []byte {
	n := d.varint()
	if n < 0 || n > int64(len(d.b)) {
		d.bad = d.bad || n != -1
		return nil
	}
	v := d.b[:n:n]
	d.b = d.b[n:]
	return v
}
