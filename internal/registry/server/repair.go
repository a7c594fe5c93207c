// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"slices"

	"github.com/connectd/connectd/internal/format/avro/avroschema"
	"github.com/connectd/connectd/internal/kafka"
)

// repair makes the log consistent for read-uncommitted consumers such as Confluent Schema
// Registry: records of aborted transactions are overwritten before anything else is written.
// The caller must be the current writer.
func (k *KafkaStore) repair(ctx context.Context) error {
	for {
		aborted, end, err := k.aborted(ctx)
		if err != nil {
			return err
		}
		if len(aborted) == 0 {
			k.repaired = end
			return nil
		}
		committed := newState()
		_, err = k.o.Cluster.Replay(ctx, k.o.Topic, []int32{0}, nil, func(_ int32, r *kafka.Record) error {
			// Invalid records are ignored here, too.
			_ = committed.apply(Record{r.Key, r.Value})
			return nil
		})
		if err != nil {
			return err
		}
		k.o.Log.Info("overwriting records of aborted writes in the schemas topic", "topic", k.o.Topic, "records", len(aborted))
		var records []Record
		for _, r := range aborted {
			records = append(records, committed.undo(r)...)
		}
		if len(records) == 0 {
			k.repaired = end
			return nil
		}
		if _, err := k.commit(ctx, "repair", records); err != nil {
			return err
		}
		k.repaired = end
	}
}

// aborted returns the records from offset checked on that are not visible to read-committed
// consumers, without those that a later record with the same key has replaced. It also returns
// the end offset of the search.
func (k *KafkaStore) aborted(ctx context.Context) ([]Record, int64, error) {
	from := map[int32]int64{0: k.repaired}
	good := map[int64]bool{}
	_, err := k.o.Cluster.Replay(ctx, k.o.Topic, []int32{0}, from, func(_ int32, r *kafka.Record) error {
		good[r.Offset] = true
		return nil
	})
	if err != nil {
		return nil, 0, err
	}
	bad := map[string]Record{}
	ends, err := k.o.Cluster.ReplayUncommitted(ctx, k.o.Topic, []int32{0}, from, func(_ int32, r *kafka.Record) error {
		if good[r.Offset] {
			delete(bad, string(r.Key))
		} else {
			bad[string(r.Key)] = Record{slices.Clone(r.Key), slices.Clone(r.Value)}
		}
		return nil
	})
	if err != nil {
		return nil, 0, err
	}
	var list []Record
	for _, r := range bad {
		list = append(list, r)
	}
	return list, ends[0], nil
}

// undo returns records that restore the state s for a reader that has applied r.
func (s *state) undo(r Record) []Record {
	key, err := decodeKey(r.Key)
	if err != nil {
		return nil
	}
	tombstone := []Record{{r.Key, nil}}
	switch key.Type {
	case keySchema:
		if v := s.subjects[key.Subject][key.Version]; v != nil {
			return []Record{v.record()}
		}
		return tombstone
	case keyConfig:
		if c, ok := s.configs[key.Subject]; ok {
			return []Record{settingRecord(keyConfig, key.Subject, c...)}
		}
		return tombstone
	case keyMode:
		if m, ok := s.modes[key.Subject]; ok {
			return []Record{settingRecord(keyMode, key.Subject, member("mode", avroschema.StringJSON(m)))}
		}
		return tombstone
	case keyContext:
		if s.contexts[key.Context] {
			return []Record{contextRecord(key.Context)}
		}
		return tombstone
	case keyDeleteSubject:
		var records []Record
		for _, v := range s.versions(key.Subject, withDeleted) {
			records = append(records, v.record())
		}
		return append(records, tombstone...)
	}
	return nil
}
