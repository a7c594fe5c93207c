// SPDX-License-Identifier: Apache-2.0

package recordbatch

import (
	"encoding/binary"
	"fmt"
	"math"

	"errors"
	"sync"

	"github.com/connectd/connectd/internal/compression"
)

// MaxFaults limits the number of record errors that are reported individually.
const MaxFaults = 1024

// ErrCompression says that the records of a batch cannot be decompressed. It is joined by the reason, which is
// compression.ErrTooLarge if they are too many. The other errors of a Checker name an invalid record.
var ErrCompression = errors.New("decompress record batch")

// Checker validates the records of batches as Kafka 4.x does (DefaultRecord.readFrom). It is safe for concurrent use,
// and decompresses one batch at a time, in chunks.
type Checker struct {
	mu     sync.Mutex // held until a compressed batch has been read
	stream compression.Stream
}

// Keyless are the records of a batch without a key.
type Keyless struct {
	Total   int
	Indexes []int32 // those of the first records
}

// CheckFirst validates the first record of the batch in p, which must not be compressed.
func CheckFirst(b Head, p []byte) error {
	w := recordReader{p: p[HeadSize:]}
	if _, fault := w.record(0); fault != "" {
		return invalidRecord(b, 0, fault)
	}
	return nil
}

// Check validates all records of the batch in p.
func (c *Checker) Check(b Head, p []byte) (keyless Keyless, err error) {
	err = c.read(b, p, func(w *recordReader) (err error) {
		keyless, err = w.readAll(b)
		return err
	})
	return keyless, err
}

// Stray is a record whose timestamp is out of range.
type Stray struct {
	Index     int32
	Timestamp int64
}

// Strays returns the first records of the batch in p that have a timestamp outside of the range from least to most.
func (c *Checker) Strays(b Head, p []byte, least, most int64) (strays []Stray, err error) {
	err = c.read(b, p, func(w *recordReader) error {
		for i := range b.Count {
			_, fault := w.record(i)
			if err := w.decompressError(); err != nil {
				return err
			}
			if fault != "" {
				return invalidRecord(b, i, fault)
			}
			if ts := b.FirstTimestamp + w.stamp; ts != -1 && (ts < least || ts > most) && len(strays) < MaxFaults {
				strays = append(strays, Stray{i, ts})
			}
		}
		return nil
	})
	return strays, err
}

// read calls fn with a reader of the batch's records.
func (c *Checker) read(b Head, p []byte, fn func(*recordReader) error) error {
	if b.Codec() == compression.None {
		return fn(&recordReader{p: p[HeadSize:]})
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stream.Open(b.Codec(), p[HeadSize:], compression.MaxSize)
	defer c.stream.Close()
	return fn(&recordReader{more: &c.stream})
}

func invalidRecord(b Head, i int32, fault string) error {
	return fmt.Errorf("record %d of %d: %s", i, b.Count, fault)
}

// recordReader reads records one after another without retaining them. They are in p, or are
// decompressed from more in chunks.
type recordReader struct {
	p    []byte
	at   int                 // position in p
	past int64               // number of bytes read before p
	more *compression.Stream // nil: p holds all records
	// stamp is the timestamp delta of the record read last.
	stamp int64
}

func (w *recordReader) readAll(b Head) (keyless Keyless, err error) {
	for i := range b.Count {
		n, hasKey := simpleRecord(w.p[w.at:], i)
		if w.at += n; n > 0 && hasKey {
			continue
		}
		var fault string
		if n == 0 {
			hasKey, fault = w.record(i)
		}
		if err := w.decompressError(); err != nil {
			return keyless, err
		}
		if fault != "" {
			return keyless, invalidRecord(b, i, fault)
		}
		if hasKey {
			continue
		}
		if keyless.Total++; keyless.Total <= MaxFaults {
			keyless.Indexes = append(keyless.Indexes, i)
		}
	}
	rest := w.fill(1)
	if err := w.decompressError(); err != nil {
		return keyless, err
	}
	if rest {
		return keyless, fmt.Errorf("unexpected bytes after the %d records of a batch", b.Count)
	}
	return keyless, nil
}

// simpleRecord is a fast path for most records: it returns the length of the valid record at
// the start of p if it has no headers and no field longer than 8191 bytes, and otherwise 0.
func simpleRecord(p []byte, i int32) (n int, hasKey bool) {
	size, at := shortVarint(p, 0)
	end := at + size
	if size < 6 || end > len(p) {
		return 0, false
	}
	p = p[:end]
	at++                                                // attributes
	for last := min(at+4, end-2); p[at] >= 0x80; at++ { // timestamp delta
		if at == last {
			return 0, false
		}
	}
	delta, at := shortVarint(p, at+1)
	if delta != int(i) {
		return 0, false
	}
	key, at := shortVarint(p, at)
	value, at := shortVarint(p, at+max(key, 0))
	if at += max(value, 0); min(key, value) < -1 || at != end-1 || p[at] != 0 {
		return 0, false
	}
	return end, key >= 0
}

// shortVarint reads a varint of one or two bytes at p[at]; it returns less than -8192 if there
// is none.
func shortVarint(p []byte, at int) (v, next int) {
	if at+1 >= len(p) {
		return math.MinInt32, at
	}
	u := uint(p[at])
	if at++; u >= 0x80 {
		if p[at] >= 0x80 {
			return math.MinInt32, at
		}
		u = u&0x7f | uint(p[at])<<7
		at++
	}
	return int(u>>1) ^ -int(u&1), at
}

// record reads record number i of a batch and returns what is wrong with it, or "".
func (w *recordReader) record(i int32) (hasKey bool, fault string) {
	size, ok := w.varint()
	if !ok || size < 1 || w.more == nil && size > int64(len(w.p)-w.at) {
		return false, "invalid length"
	}
	end := w.past + int64(w.at) + size
	if !w.skip(1) || !w.varlong() { // attributes and timestamp delta
		return false, "malformed timestamp delta"
	}
	delta, ok := w.varint()
	if !ok {
		return false, "malformed offset delta"
	}
	if delta != int64(i) {
		return false, fmt.Sprintf("unexpected offset delta %d", delta)
	}
	key, ok := w.bytes(end)
	if !ok {
		return false, "key exceeds the record"
	}
	if _, ok = w.bytes(end); !ok {
		return false, "value exceeds the record"
	}
	count, ok := w.varint()
	if !ok || count < 0 || count > w.left(end) {
		return false, "invalid number of headers"
	}
	if count > 0 {
		if fault = w.headers(count, end); fault != "" {
			return false, fault
		}
	}
	if w.left(end) > 0 {
		return false, "unexpected bytes after the headers"
	}
	return key >= 0, ""
}

func (w *recordReader) headers(count, end int64) (fault string) {
	for range count {
		size, ok := w.bytes(end)
		switch {
		case !ok:
			return "header key exceeds the record"
		case size < 0:
			return "header key is null"
		}
		if _, ok = w.bytes(end); !ok {
			return "header value exceeds the record"
		}
	}
	return ""
}

// left returns the number of bytes up to end.
func (w *recordReader) left(end int64) int64 { return end - w.past - int64(w.at) }

// bytes skips a byte string that must end before end, and returns its length, which is negative
// for null.
func (w *recordReader) bytes(end int64) (size int64, ok bool) {
	size, ok = w.varint()
	if !ok || max(size, 0) > w.left(end) {
		return 0, false
	}
	return size, size <= 0 || w.skip(size)
}

// varint reads a 32-bit varint, in at most as many bytes as Kafka accepts.
func (w *recordReader) varint() (int64, bool) {
	if w.at < len(w.p) {
		if b := w.p[w.at]; b < 0x80 {
			w.at++
			return int64(b>>1) ^ -int64(b&1), true
		}
	}
	return w.varintSlow()
}

func (w *recordReader) varintSlow() (int64, bool) {
	w.fill(binary.MaxVarintLen64)
	v, n := binary.Varint(w.p[w.at:])
	if n <= 0 || n > binary.MaxVarintLen32 || v != int64(int32(v)) {
		return 0, false
	}
	w.at += n
	return v, true
}

// varlong reads a 64-bit varint, the timestamp delta of a record.
func (w *recordReader) varlong() bool {
	w.fill(binary.MaxVarintLen64)
	var n int
	w.stamp, n = binary.Varint(w.p[w.at:])
	w.at += max(n, 0)
	return n > 0
}

// skip skips n bytes; it returns false if there are fewer.
func (w *recordReader) skip(n int64) bool {
	for n > int64(len(w.p)-w.at) {
		n -= int64(len(w.p) - w.at)
		w.at = len(w.p)
		if !w.fill(1) {
			return false
		}
	}
	w.at += int(n)
	return true
}

// fill decompresses more if fewer than n bytes are available; it returns false if there are
// still fewer.
func (w *recordReader) fill(n int) bool {
	if len(w.p)-w.at >= n {
		return true
	}
	if w.more == nil {
		return false
	}
	w.past += int64(w.at)
	w.p, w.at = w.more.Next(w.p[w.at:], n), 0
	return len(w.p) >= n
}

// decompressError returns why the records could not be decompressed.
func (w *recordReader) decompressError() error {
	if w.more == nil || w.more.Err() == nil {
		return nil
	}
	return fmt.Errorf("%w: %w", ErrCompression, w.more.Err())
}
