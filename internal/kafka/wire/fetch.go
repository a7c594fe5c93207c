// SPDX-License-Identifier: Apache-2.0

package wire

import (
	"encoding/binary"
	"fmt"
	"math"
	"time"

	"github.com/IBM/sarama"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/recordbatch"
)

const (
	KeyFetch     = 1
	FetchVersion = 11
)

// FetchRequest asks a broker for records of some partitions.
type FetchRequest struct {
	Uncommitted bool // the isolation level
	MaxWait     time.Duration
	MaxBytes    int32
	MemoryLimit int64 // see recordbatch.NewBudget
	Parts       map[connect.TopicPartition]From
	Spare       <-chan []recordbatch.Record // memory for records that may be reused
	EndsOnly    bool                        // records are not decoded
}

// From is the offset from which a partition is read, and the most bytes that are read unless the first
// batch is larger.
type From struct {
	Offset int64
	Bytes  int32
}

// encode returns the request without its correlation id, which Conn sets.
func (r *FetchRequest) encode(clientID string) ([]byte, error) {
	if len(clientID) > math.MaxInt16 {
		return nil, fmt.Errorf("client.id is limited to %d bytes, but has %d", math.MaxInt16, len(clientID))
	}
	be := binary.BigEndian
	b := make([]byte, 4, 128+64*len(r.Parts)) // the first four bytes are the size, set below
	b = be.AppendUint16(b, KeyFetch)
	b = be.AppendUint16(b, FetchVersion)
	b = append(b, 0, 0, 0, 0)
	b = appendString(b, clientID)
	b = be.AppendUint32(b, math.MaxUint32) // replica id -1: a consumer
	b = be.AppendUint32(b, uint32(r.MaxWait/time.Millisecond))
	b = be.AppendUint32(b, 1) // min bytes
	b = be.AppendUint32(b, uint32(r.MaxBytes))
	b = append(b, byte(sarama.ReadCommitted))
	if r.Uncommitted {
		b[len(b)-1] = byte(sarama.ReadUncommitted)
	}
	b = be.AppendUint32(b, 0)              // session id
	b = be.AppendUint32(b, math.MaxUint32) // session epoch -1: no session
	byTopic := map[string][]int32{}
	for tp := range r.Parts {
		byTopic[tp.Topic] = append(byTopic[tp.Topic], tp.Partition)
	}
	b = be.AppendUint32(b, uint32(len(byTopic)))
	for topic, partitions := range byTopic {
		b = be.AppendUint32(appendString(b, topic), uint32(len(partitions)))
		for _, p := range partitions {
			from := r.Parts[connect.TopicPartition{Topic: topic, Partition: p}]
			b = be.AppendUint32(b, uint32(p))
			b = be.AppendUint32(b, math.MaxUint32) // leader epoch -1: unknown
			b = be.AppendUint64(b, uint64(from.Offset))
			b = be.AppendUint64(b, math.MaxUint64) // log start offset -1: only followers know it
			b = be.AppendUint32(b, uint32(from.Bytes))
		}
	}
	b = be.AppendUint32(b, 0) // forgotten topics
	b = appendString(b, "")   // rack
	be.PutUint32(b, uint32(len(b)-4))
	return b, nil
}

// Fetch sends the request and decodes the response. The records refer to memory of the response, which is
// not reused.
func (l *Conn) Fetch(r *FetchRequest) (map[connect.TopicPartition]*Partition, error) {
	req, err := r.encode(l.conf.ClientID)
	if err != nil {
		return nil, err
	}
	pending, err := l.write(req)
	if err != nil {
		return nil, err
	}
	// A single batch may be larger than what was asked for.
	limit := max(int(sarama.MaxResponseSize), 2*int(r.MaxBytes))
	var parts map[connect.TopicPartition]*Partition
	err = l.read(pending, limit, func(body []byte) (throttle time.Duration, err error) {
		if !r.EndsOnly {
			l.body = nil // belongs to the records now
		}
		parts, throttle, err = r.decode(body)
		return throttle, err
	})
	return parts, err
}

// Partition is the part of a fetch response for one partition.
type Partition struct {
	recordbatch.Fetched
	Code sarama.KError
	// End is the offset up to which a consumer of the request's isolation level can read the partition.
	End int64
}

// decode decodes the body of a response and returns the broker's throttle time.
func (r *FetchRequest) decode(body []byte) (map[connect.TopicPartition]*Partition, time.Duration, error) {
	d := responseDecoder{b: body}
	throttle := time.Duration(d.int32()) * time.Millisecond
	if code := sarama.KError(d.int16()); code != sarama.ErrNoError {
		return nil, throttle, code
	}
	d.int32() // session id
	parts := make(map[connect.TopicPartition]*Partition, len(r.Parts))
	limits := recordbatch.NewBudget(r.MemoryLimit)
	for range d.count() {
		topic := string(d.string())
		for range d.count() {
			tp := connect.TopicPartition{Topic: topic, Partition: d.int32()}
			part := &Partition{Code: sarama.KError(d.int16()), End: d.int64()} // the high watermark
			lastStable := d.int64()
			d.int64() // log start offset
			aborted := d.aborted()
			if r.Uncommitted {
				aborted = nil
			} else {
				part.End = lastStable
			}
			d.int32() // preferred read replica
			records := d.take(max(int(d.int32()), 0))
			if d.bad {
				return nil, 0, fmt.Errorf("read fetch response for %s: %w", topic, ErrMalformedResponse)
			}
			if from, asked := r.Parts[tp]; asked {
				part.Next = from.Offset
				if len(records) > 0 && !r.EndsOnly {
					part.Records = r.memory()
					part.Decode(records, aborted, limits)
				}
				parts[tp] = part
			}
		}
	}
	if d.bad || len(d.b) > 0 {
		return nil, 0, ErrMalformedResponse
	}
	return parts, throttle, nil
}

// memory returns memory for records; nil if there is none to reuse.
func (r *FetchRequest) memory() []recordbatch.Record {
	select {
	case rs := <-r.Spare:
		return rs
	default:
		return nil
	}
}

// aborted reads the aborted transactions of a partition.
func (d *responseDecoder) aborted() []recordbatch.Aborted {
	n := int(d.int32())
	if n <= 0 || n > len(d.b)/16 {
		d.bad = d.bad || n > 0
		return nil
	}
	out := make([]recordbatch.Aborted, n)
	for i := range out {
		out[i] = recordbatch.Aborted{Producer: d.int64(), First: d.int64()}
	}
	return out
}
