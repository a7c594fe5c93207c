// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/IBM/sarama"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/compression"
	"github.com/connectd/connectd/internal/kafka/wire"
	"github.com/connectd/connectd/internal/recordbatch"
)

// maxRequestBytes limits the size of a produce request, so that a broker need not buffer more
// than a few batches of one producer.
const maxRequestBytes = 16 << 20

// produceRequest is a Produce request in flight, with its batches.
type produceRequest struct {
	wire.ProduceRequest
	conn           *wire.Conn
	bytes          int  // of the batches before compression
	outcomeUnknown bool // the response was lost: the request may or may not have been processed
	err            error
}

// sendRound sends the next batch of every waiting partition, with one request per broker, and
// processes the responses. progress reports whether any batch was acknowledged. err is the last
// error; retriable errors are only returned if there was no progress. The arguments are the results of plan.
func (p *Producer) sendRound(flights []*produceRequest, unplanned error) (progress bool, err error) {
	err = unplanned
	var wg sync.WaitGroup
	for i, f := range flights {
		if i == len(flights)-1 {
			f.send() // the last request, usually the only one, needs no goroutine
			break
		}
		wg.Add(1)
		go func() {
			defer wg.Done()
			err := connect.Guard(func() error {
				f.send()
				return nil
			})
			if err != nil {
				f.outcomeUnknown, f.err = true, err
			}
		}()
	}
	wg.Wait()
	for _, f := range flights {
		moved, ferr := p.handleResponse(f)
		progress = progress || moved
		if ferr != nil && (err == nil || isRetriable(err)) {
			err = ferr
		}
	}
	p.waiting = dropEmpty(p.waiting)
	if progress && isRetriable(err) {
		err = nil
	}
	return progress, err
}

func dropEmpty(queues []*partitionQueue) []*partitionQueue {
	kept := queues[:0]
	for _, q := range queues {
		if len(q.sets) > 0 {
			kept = append(kept, q)
		}
	}
	clear(queues[len(kept):])
	return kept
}

// plan selects the next batch of each waiting partition and groups them by leader.
func (p *Producer) plan() ([]*produceRequest, error) {
	var flights []*produceRequest
	byBroker := make(map[int32]*produceRequest, 1)
	var last error
	for _, q := range p.waiting {
		leader, err := p.c.leader(q.tp, q.refresh)
		if err != nil {
			q.refresh, last = true, fmt.Errorf("find the leader of %w", &TopicError{q.tp, err})
			continue
		}
		f := byBroker[leader.ID()]
		if f == nil {
			conn, err := p.c.producerConn(leader)
			if err != nil {
				q.refresh, last = true, err
				continue
			}
			f = &produceRequest{conn: conn, ProduceRequest: wire.ProduceRequest{TransactionalID: p.opts.TransactionalID, Timeout: p.c.settings.RequestTimeout}}
			byBroker[leader.ID()] = f
			flights = append(flights, f)
		}
		if f.bytes >= maxRequestBytes {
			continue
		}
		if err := p.addBatch(f, q); err != nil {
			return flights, err
		}
	}
	return flights, last
}

// addBatch adds the partition's next batch to the request. Timestamps before 1970 are rejected
// here, as in the Java client.
func (p *Producer) addBatch(f *produceRequest, q *partitionQueue) error {
	if q.sets[0][0].Timestamp < 0 {
		return &RecordError{q.tp, q.sent, timestampError(q.sets[0][0].Timestamp)}
	}
	rs := q.sets[0]
	if p.opts.KeepCompression {
		rs = equallyCompressed(rs)
	}
	n, bytes := cut(rs, p.c.settings.MaxRequestSize, q.limit)
	codec := p.codec(rs)
	f.Batches = append(f.Batches, wire.Batch{TopicPartition: q.tp, Origin: p.origin(q), Codec: codec, Records: rs[:n]})
	if f.bytes += bytes; codec == compression.None {
		f.Bytes += bytes
	}
	return nil
}

// equallyCompressed returns the first records up to one with another codec.
func equallyCompressed(rs []Record) []Record {
	if n := slices.IndexFunc(rs, func(r Record) bool { return r.Compression != rs[0].Compression }); n > 0 {
		return rs[:n]
	}
	return rs
}

// cut returns how many records fit into one batch before compression: at least one, and none
// but the first with a timestamp before 1970.
func cut(rs []Record, maxBytes, maxRecords int) (n, bytes int) {
	bytes = recordbatch.HeadSize
	for n < len(rs) {
		size := rs[n].Size()
		if n > 0 && (bytes+size > maxBytes || maxRecords > 0 && n >= maxRecords || rs[n].Timestamp < 0) {
			break
		}
		bytes += size
		n++
	}
	return n, bytes
}

// origin returns the producer fields of the partition's next batch.
func (p *Producer) origin(q *partitionQueue) recordbatch.Origin {
	return recordbatch.Origin{ProducerID: p.pid, Epoch: p.epoch, Sequence: q.next, Transactional: p.opts.TransactionalID != ""}
}

// codec returns the codec of a batch that begins with these records.
func (p *Producer) codec(rs []Record) int {
	if p.opts.KeepCompression {
		return int(rs[0].Compression)
	}
	return p.c.settings.codec
}

// send sends the request and waits for the response.
func (f *produceRequest) send() {
	if len(f.Batches) > 0 {
		f.outcomeUnknown, f.err = f.conn.Produce(&f.ProduceRequest)
	}
}

// handleResponse processes the result of one request.
func (p *Producer) handleResponse(f *produceRequest) (progress bool, err error) {
	if f.outcomeUnknown {
		p.requestInDoubt = true
		p.c.dropSharedConn(f.conn)
		for i := range f.Batches {
			p.partitions[f.Batches[i].TopicPartition].refresh = true
		}
	}
	if f.err != nil {
		return false, fmt.Errorf("produce: %w", f.err)
	}
	for i := range f.Batches {
		part := &f.Batches[i]
		if !part.Answered {
			return progress, fmt.Errorf("produce: no result for %s-%d in the response", part.Topic, part.Partition)
		}
		ok, qerr := p.partitions[part.TopicPartition].handleResult(len(part.Records), part.Code, part.Base)
		progress = progress || ok
		if qerr != nil && (err == nil || isRetriable(err)) {
			err = qerr
		}
	}
	return progress, err
}

// handleResult processes the result of one batch of n records.
func (q *partitionQueue) handleResult(n int, code sarama.KError, base int64) (ok bool, err error) {
	switch {
	case code == sarama.ErrNoError:
		if q.last = base + int64(n) - 1; q.fresh {
			q.first = base
		}
	case code == sarama.ErrDuplicateSequenceNumber:
		// The batch was appended before; only the response was lost, and with it the offset.
	case isRecordError(code):
		if n > 1 {
			q.limit = n / 2 // nothing was appended: bisect the batch to find the record
			return true, nil
		}
		if code == sarama.ErrInvalidTimestamp {
			return false, &RecordError{q.tp, q.sent, timestampError(q.sets[0][0].Timestamp)}
		}
		return false, &RecordError{q.tp, q.sent, code}
	case isFenced(code):
		return false, fmt.Errorf("%w (%w)", ErrFenced, kerr(code))
	case isRetriable(code):
		q.refresh = true
		return false, &TopicError{q.tp, kerr(code)}
	default:
		return false, fmt.Errorf("produce to %w", &TopicError{q.tp, kerr(code)})
	}
	q.refresh, q.fresh = false, false
	q.sent += n
	q.next = nextSequence(q.next, n)
	if q.sets[0] = q.sets[0][n:]; len(q.sets[0]) == 0 {
		q.sets[0] = nil
		q.sets = q.sets[1:]
	}
	return true, nil
}

// nextSequence wraps around as in the brokers: 2147483647 is followed by 0.
func nextSequence(seq int32, n int) int32 {
	return int32((int64(seq) + int64(n)) % (1 << 31))
}

// IsTooLarge reports whether the broker rejected a record because of its size.
func IsTooLarge(err error) bool {
	return errors.Is(err, sarama.ErrMessageSizeTooLarge) || errors.Is(err, sarama.ErrMessageSetSizeTooLarge)
}
