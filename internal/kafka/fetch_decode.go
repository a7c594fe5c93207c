// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"time"

	"github.com/IBM/sarama"

	"github.com/connectd/connectd/internal/compression"
)

const (
	batchControl       = 0x20
	batchLogAppendTime = 0x08
	batchCodec         = 0x07
	minRecordBytes     = 7 // of an encoded record
)

var (
	errOldFormat = errors.New("message format older than Kafka 0.11 is not supported: rewrite the topic with a current client")
	// errChecksum is retried, since the batch may have been damaged on its way.
	errChecksum = errors.New("record batch does not match its checksum")
)

// fetchedPart is the part of a fetch response for one partition.
type fetchedPart struct {
	code                      sarama.KError
	highWatermark, lastStable int64

	records []Record // without control batches and aborted transactions
	next    int64    // the offset after the last complete batch, or the requested one
	cutOff  bool     // the response has not even one complete batch
	err     error    // the records cannot be read

	limits   *fetchMemory        // of the response
	memory   int                 // that the records take
	tooLarge *BatchTooLargeError // the batch at next
}

// end returns the offset up to which a consumer can read the partition.
func (p *fetchedPart) end(iso Isolation) int64 {
	if iso == ReadUncommitted {
		return p.highWatermark
	}
	return p.lastStable
}

// decode decodes the body of a response and returns the broker's throttle time.
func (r *fetchRequest) decode(body []byte) (map[TopicPartition]*fetchedPart, time.Duration, error) {
	d := responseDecoder{b: body}
	throttle := time.Duration(d.int32()) * time.Millisecond
	if code := sarama.KError(d.int16()); code != sarama.ErrNoError {
		return nil, throttle, code
	}
	d.int32() // session id
	parts := make(map[TopicPartition]*fetchedPart, len(r.parts))
	limits := newFetchMemory(r.memoryLimit)
	for range d.count() {
		topic := string(d.string())
		for range d.count() {
			tp := TopicPartition{Topic: topic, Partition: d.int32()}
			part := &fetchedPart{code: sarama.KError(d.int16()), highWatermark: d.int64(), lastStable: d.int64(), limits: limits}
			d.int64() // log start offset
			aborted := d.aborted()
			d.int32() // preferred read replica
			records := d.take(max(int(d.int32()), 0))
			if d.bad {
				return nil, 0, fmt.Errorf("read fetch response for %s: %w", topic, errMalformedResponse)
			}
			if from, asked := r.parts[tp]; asked {
				part.next = from.offset
				if len(records) > 0 && !r.endsOnly {
					part.records = r.memory()
					part.decode(records, aborted, r.isolation)
				}
				parts[tp] = part
			}
		}
	}
	if d.bad || len(d.b) > 0 {
		return nil, 0, errMalformedResponse
	}
	return parts, throttle, nil
}

// memory returns memory for records; nil if there is none to reuse.
func (r *fetchRequest) memory() []Record {
	select {
	case rs := <-r.spare:
		return rs
	default:
		return nil
	}
}

// decode reads the record batches of the partition, starting at offset next.
func (p *fetchedPart) decode(b []byte, aborted []abortedTransaction, iso Isolation) {
	index := newAbortedIndex(aborted, iso)
	from := p.next
	for len(b) >= batchHead {
		if p.limits.left <= 0 {
			return
		}
		if b[16] < 2 {
			p.err = errOldFormat
			return
		}
		size := batchLengthEnd + int64(int32(binary.BigEndian.Uint32(b[8:])))
		if size > int64(len(b)) {
			break
		}
		if size < batchHead || crc32.Checksum(b[batchCRCEnd:size], castagnoli) != binary.BigEndian.Uint32(b[17:]) {
			p.err = fmt.Errorf("%w at offset %d", errChecksum, p.next)
			return
		}
		if p.err = p.batch(b[:size], index); p.err != nil || p.tooLarge != nil {
			return
		}
		b = b[size:]
	}
	p.cutOff = p.next == from && len(b) > 0
}

// batch adds the records of a batch from offset next on.
func (p *fetchedPart) batch(b []byte, index *abortedIndex) error {
	be := binary.BigEndian
	last := int64(be.Uint64(b)) + int64(int32(be.Uint32(b[23:])))
	if last < p.next {
		return nil
	}
	index.reach(last)
	attributes, producer := be.Uint16(b[21:]), int64(be.Uint64(b[43:]))
	switch {
	case attributes&batchControl != 0:
		index.control(producer, b[batchHead:])
	case attributes&batchTransactional != 0 && index.contains(producer):
	default:
		before := len(p.records)
		err := p.appendBatch(b, attributes)
		if errors.Is(err, compression.ErrTooLarge) {
			p.records, p.tooLarge = p.records[:before], &BatchTooLargeError{Last: last, Limit: p.limits.batch}
			p.limits.left = 0 // the attempt has taken that much
			return nil
		}
		if err != nil {
			return fmt.Errorf("read batch up to offset %d: %w", last, err)
		}
	}
	p.next = last + 1
	return nil
}

func (p *fetchedPart) appendBatch(b []byte, attributes uint16) error {
	be := binary.BigEndian
	base, first, most := int64(be.Uint64(b)), int64(be.Uint64(b[27:])), int64(be.Uint64(b[35:]))
	count := int(int32(be.Uint32(b[57:])))
	records, err := compression.Decompress(int(attributes&batchCodec), b[batchHead:], p.limits.batch)
	if err != nil {
		return err
	}
	if count < 0 || count > len(records)/minRecordBytes {
		return errMalformedRecord
	}
	d := recordDecoder{b: records, memory: len(records) + count*recordMemory}
	if attributes&batchCodec != compression.None {
		d.limit = p.limits.batch
	}
	if d.tooLarge() {
		return compression.ErrTooLarge
	}
	p.records = slices.Grow(p.records, count)
	for range count {
		r := Record{Timestamp: first, Offset: base, Compression: int8(attributes & batchCodec)}
		d.record(&r)
		if d.bad && d.tooLarge() {
			return compression.ErrTooLarge
		}
		if d.bad {
			return errMalformedRecord
		}
		if r.Offset < p.next {
			continue
		}
		if attributes&batchLogAppendTime != 0 {
			r.Timestamp, r.LogAppendTime = most, true
		}
		p.records = append(p.records, r)
	}
	p.memory += d.memory
	if d.limit > 0 { // other batches are in memory already
		p.limits.left -= d.memory
	}
	return nil
}

// abortedTransaction says from which offset on the transactional batches of a producer are not committed.
type abortedTransaction struct{ producer, first int64 }

// aborted reads the aborted transactions of a partition.
func (d *responseDecoder) aborted() []abortedTransaction {
	n := int(d.int32())
	if n <= 0 || n > len(d.b)/16 {
		d.bad = d.bad || n > 0
		return nil
	}
	out := make([]abortedTransaction, n)
	for i := range out {
		out[i] = abortedTransaction{producer: d.int64(), first: d.int64()}
	}
	return out
}

// abortedIndex tracks which producers have an aborted transaction at the current offset.
type abortedIndex struct {
	pending []abortedTransaction // by first offset
	open    map[int64]bool
}

func newAbortedIndex(aborted []abortedTransaction, iso Isolation) *abortedIndex {
	a := &abortedIndex{}
	if iso == ReadCommitted && len(aborted) > 0 {
		a.pending, a.open = aborted, make(map[int64]bool, len(aborted))
		slices.SortFunc(a.pending, func(x, y abortedTransaction) int { return cmp.Compare(x.first, y.first) })
	}
	return a
}

func (a *abortedIndex) reach(offset int64) {
	for len(a.pending) > 0 && a.pending[0].first <= offset {
		a.open[a.pending[0].producer] = true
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
