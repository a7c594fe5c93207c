// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"encoding/binary"
	"fmt"
	"math"
	"time"

	"github.com/IBM/sarama"
)

const (
	keyFetch     = 1
	fetchVersion = 11
)

// fetchRequest asks a broker for records of some partitions.
type fetchRequest struct {
	isolation   Isolation
	maxWait     time.Duration
	maxBytes    int32
	memoryLimit int64 // see FetcherOptions
	parts       map[TopicPartition]fetchFrom
	spare       <-chan []Record // memory for records; see Fetcher.Reuse
	endsOnly    bool            // records are not decoded
}

// fetchFrom is the offset from which a partition is read, and the most bytes that are read unless the first
// batch is larger.
type fetchFrom struct {
	offset int64
	bytes  int32
}

// encode returns the request without its correlation id, which requestConn sets.
func (r *fetchRequest) encode(clientID string) ([]byte, error) {
	if len(clientID) > math.MaxInt16 {
		return nil, fmt.Errorf("client.id is limited to %d bytes, but has %d", math.MaxInt16, len(clientID))
	}
	be := binary.BigEndian
	b := make([]byte, 4, 128+64*len(r.parts)) // the first four bytes are the size, set below
	b = be.AppendUint16(b, keyFetch)
	b = be.AppendUint16(b, fetchVersion)
	b = append(b, 0, 0, 0, 0)
	b = appendString(b, clientID)
	b = be.AppendUint32(b, math.MaxUint32) // replica id -1: a consumer
	b = be.AppendUint32(b, uint32(r.maxWait/time.Millisecond))
	b = be.AppendUint32(b, 1) // min bytes
	b = be.AppendUint32(b, uint32(r.maxBytes))
	b = append(b, byte(sarama.ReadCommitted))
	if r.isolation == ReadUncommitted {
		b[len(b)-1] = byte(sarama.ReadUncommitted)
	}
	b = be.AppendUint32(b, 0)              // session id
	b = be.AppendUint32(b, math.MaxUint32) // session epoch -1: no session
	byTopic := map[string][]int32{}
	for tp := range r.parts {
		byTopic[tp.Topic] = append(byTopic[tp.Topic], tp.Partition)
	}
	b = be.AppendUint32(b, uint32(len(byTopic)))
	for topic, partitions := range byTopic {
		b = be.AppendUint32(appendString(b, topic), uint32(len(partitions)))
		for _, p := range partitions {
			from := r.parts[TopicPartition{Topic: topic, Partition: p}]
			b = be.AppendUint32(b, uint32(p))
			b = be.AppendUint32(b, math.MaxUint32) // leader epoch -1: unknown
			b = be.AppendUint64(b, uint64(from.offset))
			b = be.AppendUint64(b, math.MaxUint64) // log start offset -1: only followers know it
			b = be.AppendUint32(b, uint32(from.bytes))
		}
	}
	b = be.AppendUint32(b, 0) // forgotten topics
	b = appendString(b, "")   // rack
	be.PutUint32(b, uint32(len(b)-4))
	return b, nil
}

// fetch sends the request and decodes the response. The records refer to memory of the response, which is
// not reused.
func (l *requestConn) fetch(r *fetchRequest) (map[TopicPartition]*fetchedPart, error) {
	req, err := r.encode(l.conf.ClientID)
	if err != nil {
		return nil, err
	}
	pending, err := l.write(req)
	if err != nil {
		return nil, err
	}
	// A single batch may be larger than what was asked for.
	limit := max(int(sarama.MaxResponseSize), 2*int(r.maxBytes))
	var parts map[TopicPartition]*fetchedPart
	err = l.read(pending, limit, func(body []byte) (throttle time.Duration, err error) {
		if !r.endsOnly {
			l.body = nil // belongs to the records now
		}
		parts, throttle, err = r.decode(body)
		return throttle, err
	})
	return parts, err
}
