// SPDX-License-Identifier: Apache-2.0

package wire

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/IBM/sarama"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/recordbatch"
)

const (
	KeyProduce     = 0
	ProduceVersion = 7
	acksAll        = -1
	// correlationAt is the offset of the correlation id, after size, API key and version.
	correlationAt = 8
	// maxBrokerRequest is the largest request that brokers accept: the default of
	// socket.request.max.bytes.
	maxBrokerRequest = 100 << 20
	// keptBytes is the size up to which buffers are always retained.
	keptBytes = 1 << 20
)

var ErrMalformedResponse = errors.New("malformed response")

// ProduceRequest is a request with at most one batch for each partition.
type ProduceRequest struct {
	TransactionalID string // empty for a producer without transactions
	Timeout         time.Duration
	Batches         []Batch
	// Bytes estimates the size of the batches that are not compressed.
	Bytes int
}

// Batch is one batch of a ProduceRequest, and the broker's response to it.
type Batch struct {
	connect.TopicPartition
	Origin  recordbatch.Origin
	Codec   int
	Records []recordbatch.Record

	Answered bool
	Code     sarama.KError
	Base     int64 // the offset of the first record
}

var writers = sync.Pool{New: func() any { return new(requestWriter) }}

// Produce sends the request, sorts its batches by partition, and sets their responses. After an error, inDoubt says that
// the response was lost: the request may or may not have been processed.
func (l *Conn) Produce(f *ProduceRequest) (inDoubt bool, err error) {
	w := writers.Get().(*requestWriter)
	req, err := w.request(l.conf.ClientID, f)
	if err != nil {
		return false, err
	}
	t, err := l.write(req)
	w.shrink()
	writers.Put(w) // other producers can use it while this one waits for the response
	if err == nil {
		err = l.read(t, f.maxResponseBytes(), f.decodeResponse)
	}
	return err != nil, err
}

// requestWriter encodes Produce requests into reused memory. It must not be used concurrently.
type requestWriter struct {
	batch recordbatch.Writer
	buf   []byte
}

// request encodes a request except for its correlation id. The result is valid until the next
// call.
func (w *requestWriter) request(clientID string, f *ProduceRequest) ([]byte, error) {
	if len(clientID) > math.MaxInt16 || len(f.TransactionalID) > math.MaxInt16 {
		return nil, fmt.Errorf("client.id and transactional.id are limited to %d bytes, but have %d and %d",
			math.MaxInt16, len(clientID), len(f.TransactionalID))
	}
	be := binary.BigEndian
	b := slices.Grow(w.buf[:0], f.Bytes+1024) // usually sufficient
	b = append(b, 0, 0, 0, 0)                 // size, set below
	b = be.AppendUint16(b, KeyProduce)
	b = be.AppendUint16(b, ProduceVersion)
	b = append(b, 0, 0, 0, 0) // correlation id, set by Conn
	b = appendString(b, clientID)
	if f.TransactionalID == "" {
		b = append(b, 0xff, 0xff)
	} else {
		b = appendString(b, f.TransactionalID)
	}
	b = be.AppendUint16(b, acksAll&0xffff)
	b = be.AppendUint32(b, uint32(f.Timeout/time.Millisecond))
	b, err := w.topics(b, f)
	if err != nil {
		return nil, err
	}
	if len(b) > maxBrokerRequest {
		return nil, fmt.Errorf("produce request of %d bytes exceeds the broker's limit of %d", len(b), maxBrokerRequest)
	}
	be.PutUint32(b, uint32(len(b)-4))
	w.buf = b
	return b, nil
}

// topics appends the batches by topic and partition; a request must not contain a topic twice.
func (w *requestWriter) topics(b []byte, f *ProduceRequest) ([]byte, error) {
	be := binary.BigEndian
	slices.SortFunc(f.Batches, func(x, y Batch) int { return compare(x.TopicPartition, y.TopicPartition) })
	topicsAt, topics := len(b), 0
	b = append(b, 0, 0, 0, 0)
	for rest := f.Batches; len(rest) > 0; topics++ {
		topic, n := rest[0].Topic, 1
		for n < len(rest) && rest[n].Topic == topic {
			n++
		}
		b = appendString(b, topic)
		b = be.AppendUint32(b, uint32(n))
		for i := range rest[:n] {
			q := &rest[i]
			b = be.AppendUint32(b, uint32(q.Partition))
			at := len(b)
			b = append(b, 0, 0, 0, 0)
			var err error
			if b, err = w.batch.Append(b, q.Origin, q.Codec, q.Records); err != nil {
				return nil, err
			}
			be.PutUint32(b[at:], uint32(len(b)-at-4))
		}
		rest = rest[n:]
	}
	be.PutUint32(b[topicsAt:], uint32(topics))
	return b, nil
}

// shrink releases buffers that are far larger than the last request needed.
func (w *requestWriter) shrink() {
	if cap(w.buf) > max(keptBytes, 8*len(w.buf)) {
		w.buf = nil
	}
	w.batch.Shrink(keptBytes)
}

func compare(x, y connect.TopicPartition) int {
	return cmp.Or(strings.Compare(x.Topic, y.Topic), cmp.Compare(x.Partition, y.Partition))
}

func appendString(b []byte, s string) []byte {
	return append(binary.BigEndian.AppendUint16(b, uint16(len(s))), s...)
}

// maxResponseBytes returns the maximum size of the response to the request.
func (f *ProduceRequest) maxResponseBytes() int {
	n := 4 + 4 // topics, throttle time
	for i := range f.Batches {
		n += 2 + len(f.Batches[i].Topic) + 4 + 30
	}
	return n
}

// decodeResponse decodes the body of the response and returns the broker's throttle time.
func (f *ProduceRequest) decodeResponse(body []byte) (throttle time.Duration, err error) {
	d := responseDecoder{b: body}
	for range d.count() {
		topic := d.string()
		for range d.count() {
			partition, code, base := d.int32(), d.int16(), d.int64()
			d.int64() // log append time
			d.int64() // log start
			if d.bad {
				return 0, fmt.Errorf("read produce response for %s: %w", topic, ErrMalformedResponse)
			}
			if part := f.part(topic, partition); part != nil {
				part.Answered, part.Code, part.Base = true, sarama.KError(code), base
			}
		}
	}
	throttle = time.Duration(d.int32()) * time.Millisecond
	if d.bad || len(d.b) > 0 {
		return 0, ErrMalformedResponse
	}
	return throttle, nil
}

// part returns the batch for a partition of the request; topics has sorted them.
func (f *ProduceRequest) part(topic []byte, partition int32) *Batch {
	i, ok := slices.BinarySearchFunc(f.Batches, partition, func(p Batch, partition int32) int {
		return cmp.Or(strings.Compare(p.Topic, string(topic)), cmp.Compare(p.Partition, partition))
	})
	if !ok {
		return nil
	}
	return &f.Batches[i]
}

// responseDecoder reads big-endian fields. After a read beyond the end, bad is set and
// everything reads as zero.
type responseDecoder struct {
	b   []byte
	bad bool
}

func (d *responseDecoder) take(n int) []byte {
	if n < 0 || n > len(d.b) {
		d.bad, d.b = true, nil
		return nil
	}
	v := d.b[:n]
	d.b = d.b[n:]
	return v
}

func (d *responseDecoder) int16() int16 {
	if v := d.take(2); v != nil {
		return int16(binary.BigEndian.Uint16(v))
	}
	return 0
}

func (d *responseDecoder) int32() int32 {
	if v := d.take(4); v != nil {
		return int32(binary.BigEndian.Uint32(v))
	}
	return 0
}

func (d *responseDecoder) int64() int64 {
	if v := d.take(8); v != nil {
		return int64(binary.BigEndian.Uint64(v))
	}
	return 0
}

// count reads the length of an array, whose elements take at least six bytes each.
func (d *responseDecoder) count() int {
	n := int(d.int32())
	if n < 0 || n > len(d.b)/6 {
		d.bad, d.b = true, nil
		return 0
	}
	return n
}

func (d *responseDecoder) string() []byte { return d.take(int(d.int16())) }
