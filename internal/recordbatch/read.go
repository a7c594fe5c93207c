// SPDX-License-Identifier: Apache-2.0

package recordbatch

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/connectd/connectd/internal/compression"
)

const minRecordBytes = 7 // of an encoded record

var (
	errOldFormat = errors.New("message format older than Kafka 0.11 is not supported: rewrite the topic with a current client")
	// ErrChecksum is retried, since the batch may have been damaged on its way.
	ErrChecksum = errors.New("record batch does not match its checksum")
)

// Fetched are the records that a consumer has got from a partition.
type Fetched struct {
	Records []Record // without control batches and aborted transactions
	Next    int64    // the offset after the last complete batch, or the requested one
	CutOff  bool     // the response has not even one complete batch
	Err     error    // the records cannot be read

	Memory   int                 // that the records take
	TooLarge *BatchTooLargeError // the batch at Next

	limits *Budget // of the response
}

// Decode appends the records of the batches in b, starting at offset Next, except those of aborted transactions. They
// refer to b.
func (p *Fetched) Decode(b []byte, aborted []Aborted, limits *Budget) {
	p.limits = limits
	index := newAbortedIndex(aborted)
	from := p.Next
	for len(b) >= HeadSize {
		if p.limits.left <= 0 {
			return
		}
		if b[16] < 2 {
			p.Err = errOldFormat
			return
		}
		size := LengthEnd + int64(int32(binary.BigEndian.Uint32(b[8:])))
		if size > int64(len(b)) {
			break
		}
		if size < HeadSize || checksum(b[:size]) != binary.BigEndian.Uint32(b[17:]) {
			p.Err = fmt.Errorf("%w at offset %d", ErrChecksum, p.Next)
			return
		}
		if p.Err = p.batch(b[:size], index); p.Err != nil || p.TooLarge != nil {
			return
		}
		b = b[size:]
	}
	p.CutOff = p.Next == from && len(b) > 0
}

// batch adds the records of a batch from offset next on.
func (p *Fetched) batch(b []byte, index *abortedIndex) error {
	h := Parse(b)
	last := h.Last()
	if last < p.Next {
		return nil
	}
	index.reach(last)
	switch {
	case h.Control():
		index.control(h.ProducerID, b[HeadSize:])
	case h.Transactional() && index.contains(h.ProducerID):
	default:
		before := len(p.Records)
		err := p.appendBatch(h, b)
		if errors.Is(err, compression.ErrTooLarge) {
			p.Records, p.TooLarge = p.Records[:before], &BatchTooLargeError{Last: last, Limit: p.limits.batch}
			p.limits.left = 0 // the attempt has taken that much
			return nil
		}
		if err != nil {
			return fmt.Errorf("read batch up to offset %d: %w", last, err)
		}
	}
	p.Next = last + 1
	return nil
}

func (p *Fetched) appendBatch(h Head, b []byte) error {
	codec, count := h.Codec(), int(h.Count)
	records, err := compression.Decompress(codec, b[HeadSize:], p.limits.batch)
	if err != nil {
		return err
	}
	if count < 0 || count > len(records)/minRecordBytes {
		return errMalformedRecord
	}
	d := recordDecoder{b: records, memory: len(records) + count*recordMemory}
	if codec != compression.None {
		d.limit = p.limits.batch
	}
	if d.tooLarge() {
		return compression.ErrTooLarge
	}
	p.Records = slices.Grow(p.Records, count)
	for range count {
		r := Record{Timestamp: h.FirstTimestamp, Offset: h.Base, Compression: int8(codec)}
		d.record(&r)
		if d.bad && d.tooLarge() {
			return compression.ErrTooLarge
		}
		if d.bad {
			return errMalformedRecord
		}
		if r.Offset < p.Next {
			continue
		}
		if h.Attributes&AttrLogAppendTime != 0 {
			r.Timestamp, r.LogAppendTime = h.MaxTimestamp, true
		}
		p.Records = append(p.Records, r)
	}
	p.Memory += d.memory
	if d.limit > 0 { // other batches are in memory already
		p.limits.left -= d.memory
	}
	return nil
}

// Aborted says from which offset on the transactional batches of a producer are not committed.
type Aborted struct{ Producer, First int64 }

// abortedIndex tracks which producers have an aborted transaction at the current offset.
type abortedIndex struct {
	pending []Aborted // by first offset
	open    map[int64]bool
}

func newAbortedIndex(aborted []Aborted) *abortedIndex {
	a := &abortedIndex{}
	if len(aborted) > 0 {
		a.pending, a.open = aborted, make(map[int64]bool, len(aborted))
		slices.SortFunc(a.pending, func(x, y Aborted) int { return cmp.Compare(x.First, y.First) })
	}
	return a
}

func (a *abortedIndex) reach(offset int64) {
	for len(a.pending) > 0 && a.pending[0].First <= offset {
		a.open[a.pending[0].Producer] = true
		a.pending = a.pending[1:]
	}
}

// control processes a transaction marker: an abort marker ends the producer's aborted transaction.
func (a *abortedIndex) control(producer int64, records []byte) {
	if a.open == nil {
		return
	}
	var r Record
	d := recordDecoder{b: records}
	d.record(&r)
	// The key of a control record consists of version and type, two bytes each; type 0 is abort.
	if !d.bad && len(r.Key) >= 4 && r.Key[2] == 0 && r.Key[3] == 0 {
		delete(a.open, producer)
	}
}

func (a *abortedIndex) contains(producer int64) bool { return a.open[producer] }
