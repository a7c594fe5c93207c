// SPDX-License-Identifier: Apache-2.0

package topics

import (
	"context"
	"fmt"
	"sync"

	"github.com/connectd/connectd/connect"
	connectjson "github.com/connectd/connectd/internal/format/json"
	"github.com/connectd/connectd/internal/kafka"
)

// OffsetRecord is one record of the offsets topic; a nil Value is a tombstone.
type OffsetRecord struct {
	Partition  int32
	Key, Value []byte
}

// Offsets is the offsets topic, which stores the source offsets. It is safe for concurrent use.
type Offsets struct {
	warnings
	log *topicLog

	mu     sync.RWMutex
	stored map[string]map[string]*storedOffset // by connector, then by canonical source partition
}

// storedOffset is the latest record of a source partition.
type storedOffset struct {
	key       []byte
	partition int32         // of the topic
	source    connect.Value // the source partition
	offset    connect.Value // the source offset; null after a tombstone
	at        int64         // the offset of the record in the topic
}

// OpenOffsets replays the offsets topic and starts to consume it. It creates the topic if it does not exist.
func OpenOffsets(ctx context.Context, o Options) (*Offsets, error) {
	s := &Offsets{warnings: warningsOf(o), stored: map[string]map[string]*storedOffset{}}
	var err error
	if s.log, err = openLog(ctx, o, s.apply); err != nil {
		return nil, err
	}
	return s, nil
}

// Err returns the error that has stopped the consumer of the topic, or nil while it is running.
func (s *Offsets) Err() error { return s.log.broken() }

// Close stops consuming the topic.
func (s *Offsets) Close() { s.log.close() }

// Topic returns the name of the topic.
func (s *Offsets) Topic() string { return s.log.o.Topic }

func (s *Offsets) apply(p int32, r *kafka.Record) {
	key, err := parseOffsetKey(r.Key)
	if err != nil {
		s.ignored(p, r, err)
		return
	}
	var offset connect.Value
	if r.Value != nil {
		if offset, err = parseOwn(r.Value); err != nil {
			s.ignored(p, r, err)
			return
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	of := s.stored[key.connector]
	if of == nil {
		of = map[string]*storedOffset{}
		s.stored[key.connector] = of
	}
	of[canonical(key.partition)] = &storedOffset{key: append([]byte(nil), r.Key...), partition: p, source: key.partition, offset: offset, at: r.Offset}
}

// Load reads the topic to its current end and returns all source offsets of a connector.
func (s *Offsets) Load(ctx context.Context, connector string) ([]connect.Position, error) {
	if err := s.log.readToEnd(ctx); err != nil {
		return nil, err
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	var out []connect.Position
	for _, o := range s.stored[connector] {
		if !o.offset.IsNull() && !o.source.IsNull() {
			out = append(out, connect.Position{Partition: o.source, Offset: o.offset})
		}
	}
	return out, nil
}

// Records returns the records that store these positions, in the same order. For a source partition that is
// already stored, the key and the topic partition stay the same, so that compaction removes the old record. A
// null offset results in a tombstone.
func (s *Offsets) Records(connector string, ps []connect.Position) ([]OffsetRecord, error) {
	out := make([]OffsetRecord, len(ps))
	s.mu.RLock()
	defer s.mu.RUnlock()
	for i, p := range ps {
		if err := checkPlain("the source partition", p.Partition); err != nil {
			return nil, fmt.Errorf("store the offset of %s: %w", connector, err)
		}
		if known := s.stored[connector][canonical(p.Partition)]; known != nil {
			out[i].Key, out[i].Partition = known.key, known.partition
		} else {
			out[i].Key = newOffsetKey(connector, p.Partition)
			out[i].Partition = s.log.partitionOf(out[i].Key)
		}
		if p.Offset.IsNull() {
			continue
		}
		if err := checkPlain("the source offset", p.Offset); err != nil {
			return nil, fmt.Errorf("store the offset of %s: %w", connector, err)
		}
		out[i].Value = connectjson.Append(nil, p.Offset)
	}
	return out, nil
}

// Write stores positions in one transaction and waits until they have been read back. It is used when an
// operator changes offsets; tasks write offsets in their own transactions. If also is not nil, it adds further
// records to the transaction, such as state resets.
func (s *Offsets) Write(ctx context.Context, transactionalID, connector string, ps []connect.Position, also func(context.Context, *kafka.Producer) error) error {
	records, err := s.Records(connector, ps)
	if err != nil {
		return err
	}
	w := &writer{log: s.log, options: kafka.ProducerOptions{TransactionalID: transactionalID, TransactionTimeout: adminTransaction}, also: also}
	byPartition := map[int32][]kafka.Record{}
	for _, r := range records {
		byPartition[r.Partition] = append(byPartition[r.Partition], kafka.Record{Key: r.Key, Value: r.Value})
	}
	if err := w.write(ctx, byPartition); err != nil {
		return err
	}
	return s.log.readToEnd(ctx)
}
