// SPDX-License-Identifier: Apache-2.0

package topics

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/connectd/connectd/connect"
	connectjson "github.com/connectd/connectd/internal/format/json"
	"github.com/connectd/connectd/internal/kafka"
)

// StoredOffset is the latest record of a source partition in the offsets topic.
type StoredOffset struct {
	OffsetRecord
	// Connector is the first member of the key.
	Connector string
	connect.Position
}

// Encode sets Key and Value from the position. The key remains as it is unless the source partition has changed.
func (o *StoredOffset) Encode(partitionChanged bool) {
	if partitionChanged {
		o.Key = newOffsetKey(o.Connector, o.Position.Partition)
	}
	o.Value = connectjson.Append(nil, o.Offset)
}

// ReadOffsets returns everything that an offsets topic stores, without consuming it any further. The topic need not exist.
func ReadOffsets(ctx context.Context, cluster *kafka.Cluster, topic string) ([]StoredOffset, error) {
	var out []StoredOffset
	at := map[string]int{}
	err := replayAll(ctx, cluster, topic, func(p int32, r *kafka.Record) {
		key, err := parseOffsetKey(r.Key)
		if err != nil {
			return // a worker ignores it, too
		}
		id := key.connector + "\x00" + canonical(key.partition)
		i, known := at[id]
		if !known {
			i = len(out)
			at[id] = i
			out = append(out, StoredOffset{})
		}
		out[i] = StoredOffset{OffsetRecord: OffsetRecord{Partition: p, Key: slices.Clone(r.Key), Value: slices.Clone(r.Value)}, Connector: key.connector}
		out[i].Position.Partition = key.partition
		if r.Value != nil {
			out[i].Offset, err = parseOwn(r.Value)
		}
		if err != nil {
			out[i].Value = nil
		}
	})
	return slices.DeleteFunc(out, func(o StoredOffset) bool { return o.Value == nil || o.Offset.IsNull() }), err
}

// ReadConfig returns the connectors of a config topic, and the latest record of each key in their order. Requests to
// workers and their session keys are left out. The topic need not exist.
func ReadConfig(ctx context.Context, cluster *kafka.Cluster, topic string) (map[string]ConnectorState, []kafka.Record, error) {
	c := emptyConfig(ConfigOptions{})
	records, err := readLatest(ctx, cluster, topic, func(r *kafka.Record) {
		_, _ = c.applyKey(string(r.Key), r.Value, r.Offset) // a worker ignores invalid records, too
	})
	connectors := map[string]ConnectorState{}
	for name := range c.connectors {
		connectors[name], _ = c.Connector(name)
	}
	return connectors, slices.DeleteFunc(records, func(r kafka.Record) bool {
		return string(r.Key) == sessionKey || strings.HasPrefix(string(r.Key), restartPrefix)
	}), err
}

// ReadStatus returns the topics that a connector has used according to a status topic, and the latest record of each key.
// The topic need not exist.
func ReadStatus(ctx context.Context, cluster *kafka.Cluster, topic string) (used func(connector string) []string, records []kafka.Record, err error) {
	s := &Status{connectors: map[string]InstanceStatus{}, tasks: map[string]map[int]InstanceStatus{}, topics: map[string]map[string]TopicUse{}}
	records, err = readLatest(ctx, cluster, topic, func(r *kafka.Record) {
		_, _ = s.consume(string(r.Key), r.Value, r.Offset) // a worker ignores invalid records, too
	})
	return s.Topics, records, err
}

// readLatest calls apply with all records, and returns the latest one of each key in their order, without tombstones.
func readLatest(ctx context.Context, cluster *kafka.Cluster, topic string, apply func(*kafka.Record)) ([]kafka.Record, error) {
	latest := map[string]int{}
	var all []kafka.Record
	err := replayAll(ctx, cluster, topic, func(_ int32, r *kafka.Record) {
		apply(r)
		latest[string(r.Key)] = len(all)
		all = append(all, kafka.Record{Key: slices.Clone(r.Key), Value: slices.Clone(r.Value), Timestamp: r.Timestamp})
	})
	var records []kafka.Record
	for i, r := range all {
		if latest[string(r.Key)] == i && r.Value != nil {
			records = append(records, r)
		}
	}
	return records, err
}

// replayAll waits for open transactions, which may be about to commit.
func replayAll(ctx context.Context, cluster *kafka.Cluster, topic string, apply func(int32, *kafka.Record)) error {
	n, err := cluster.Refresh(ctx, topic)
	if errors.Is(err, kafka.ErrUnknownTopic) {
		return nil
	}
	if err != nil {
		return err
	}
	partitions := make([]int32, n)
	for p := range partitions {
		partitions[p] = int32(p)
	}
	_, err = cluster.Replay(ctx, topic, partitions, nil, func(p int32, r *kafka.Record) error {
		apply(p, r)
		return nil
	})
	return err
}
