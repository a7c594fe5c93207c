// SPDX-License-Identifier: Apache-2.0

package offsets

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/plan"
	"github.com/connectd/connectd/internal/engine/problem"
	"github.com/connectd/connectd/internal/engine/topics"
	connectjson "github.com/connectd/connectd/internal/format/json"
	"github.com/connectd/connectd/internal/kafka"
)

const zombieSinks = "Failed to %s consumer group offsets for connector %s; tasks may not have stopped, or there are zombie sink tasks: %v"

// sinkPositions divides offsets into those to store and partitions without one.
func sinkPositions(ps []connect.Position) (set []kafka.TopicOffset, reset []kafka.TopicPartition, err error) {
	for _, p := range ps {
		tp, err := sinkPartition(p.Partition)
		if err != nil {
			return nil, nil, err
		}
		if p.Offset.IsNull() {
			reset = append(reset, tp)
			continue
		}
		at, err := sinkOffset(p.Offset)
		if err != nil {
			return nil, nil, err
		}
		set = append(set, kafka.TopicOffset{TopicPartition: tp, Offset: at})
	}
	return set, reset, nil
}

// alterGroup alters the offsets of a sink's consumer group, and resets the state of the same
// partitions if resetState is set.
func (e *Editor) alterGroup(ctx context.Context, s topics.ConnectorState, ps []connect.Position, resetState bool) error {
	set, reset, err := sinkPositions(ps)
	if err != nil {
		return err
	}
	if err := e.checkPartitions(ctx, set); err != nil {
		return err
	}
	group := groupOf(s)
	switch {
	case resetState:
		err = e.alterWithState(ctx, s, set, reset)
	case len(set) > 0:
		err = e.Cluster.CommitOffsets(ctx, kafka.Memberless(group), set)
	}
	var refused *problem.Error
	if errors.As(err, &refused) {
		return err
	}
	if err == nil && len(reset) > 0 {
		err = e.Cluster.DeleteGroupOffsets(ctx, group, reset)
	}
	if err != nil {
		return problem.Internal(zombieSinks, "alter", s.Config["name"], err)
	}
	return nil
}

// checkPartitions rejects offsets of partitions that do not exist: the brokers would discard them,
// and the connector would resume at its previous offsets.
func (e *Editor) checkPartitions(ctx context.Context, set []kafka.TopicOffset) error {
	counts := map[string]int32{}
	for _, o := range set {
		n, known := counts[o.Topic]
		if !known {
			var err error
			if n, err = e.Cluster.Refresh(ctx, o.Topic); err != nil && !errors.Is(err, kafka.ErrUnknownTopic) {
				return problem.Internal("look up topic %s: %v", o.Topic, err)
			}
			counts[o.Topic] = n
		}
		if o.Partition < 0 || o.Partition >= n {
			return problem.BadRequest("Offsets can only be set for existing partitions: topic %s has %d partitions, but the request contains partition %d", o.Topic, n, o.Partition)
		}
	}
	return nil
}

// alterWithState stores offsets and resets the state of their partitions.
func (e *Editor) alterWithState(ctx context.Context, s topics.ConnectorState, set []kafka.TopicOffset, reset []kafka.TopicPartition) error {
	stored, err := e.Cluster.GroupOffsets(ctx, groupOf(s), nil)
	if err != nil {
		return err
	}
	moved := map[kafka.TopicPartition]bool{}
	numbers := map[int32]bool{}
	for _, o := range set {
		moved[o.TopicPartition], numbers[o.Partition] = true, true
	}
	for _, tp := range reset {
		moved[tp], numbers[tp.Partition] = true, true
	}
	for _, o := range stored {
		if numbers[o.Partition] && !moved[o.TopicPartition] {
			return sharedState(fmt.Sprintf("%s-%d", o.Topic, o.Partition))
		}
	}
	logs, err := e.changelogs(ctx, s)
	if err != nil {
		return err
	}
	begin, err := e.initialOffsets(ctx, s, reset)
	if err != nil {
		return err
	}
	return e.writeGroup(ctx, s, append(set, begin...), ofPartitions(logs, numbers))
}

// resetGroup deletes the offsets of a sink's consumer group, together with its state.
func (e *Editor) resetGroup(ctx context.Context, s topics.ConnectorState, logs []kafka.TopicPartition) error {
	group := groupOf(s)
	err := func() error {
		if len(logs) > 0 {
			stored, err := e.Cluster.GroupOffsets(ctx, group, nil)
			if err != nil {
				return err
			}
			reset := make([]kafka.TopicPartition, len(stored))
			for i, o := range stored {
				reset[i] = o.TopicPartition
			}
			begin, err := e.initialOffsets(ctx, s, reset)
			if err != nil {
				return err
			}
			if err := e.writeGroup(ctx, s, begin, logs); err != nil {
				return err
			}
		}
		return e.Cluster.DeleteGroup(ctx, group)
	}()
	if err != nil {
		return problem.Internal(zombieSinks, "reset", s.Config["name"], err)
	}
	return nil
}

// writeGroup stores offsets of a sink's consumer group and clears changelogs in one transaction.
// Offsets cannot be deleted in a transaction, so they are first set to where the sink starts
// without a committed offset, and deleted afterwards. If the worker crashes in between, offsets
// and state are still consistent.
func (e *Editor) writeGroup(ctx context.Context, s topics.ConnectorState, offsets []kafka.TopicOffset, logs []kafka.TopicPartition) error {
	name := s.Config["name"]
	if err := e.fenceSinks(ctx, s); err != nil {
		return err
	}
	also := func(ctx context.Context, p *kafka.Producer) error {
		if err := e.emptyLogs(ctx, p, logs); err != nil || len(offsets) == 0 {
			return err
		}
		return p.SendOffsets(ctx, kafka.Memberless(groupOf(s)), offsets)
	}
	if err := e.Offsets.Write(ctx, e.adminID(name), name, nil, also); err != nil {
		return err
	}
	e.crash(crashAfterReset)
	// Offsets become visible shortly after the commit. Wait for them before they are deleted.
	_, err := e.Cluster.GroupOffsets(ctx, groupOf(s), nil)
	return err
}

// initialOffsets returns where the sink starts reading these partitions without a committed
// offset. Partitions of deleted topics are omitted.
func (e *Editor) initialOffsets(ctx context.Context, s topics.ConnectorState, partitions []kafka.TopicPartition) ([]kafka.TopicOffset, error) {
	const key = "auto.offset.reset"
	rule, set := s.Config["consumer.override."+key]
	if !set {
		rule = e.Consumer[key]
	}
	if strings.EqualFold(rule, "none") {
		rule = "earliest" // the sink could not start without an offset
	}
	var out []kafka.TopicOffset
	for _, tp := range partitions {
		at, err := e.Cluster.StartOffset(ctx, tp, kafka.OffsetReset(rule), kafka.ReadCommitted)
		if errors.Is(err, kafka.ErrUnknownTopic) {
			continue
		}
		if err != nil {
			return nil, err
		}
		out = append(out, kafka.TopicOffset{TopicPartition: tp, Offset: at})
	}
	return out, nil
}

func groupOf(s topics.ConnectorState) string { return plan.ConsumerGroup(s.Config["name"], s.Config) }

func sinkPartition(v connect.Value) (kafka.TopicPartition, error) {
	if v.IsNull() {
		return kafka.TopicPartition{}, problem.BadRequest("The partition for a sink connector offset cannot be null or missing")
	}
	topic, hasTopic := v.Get("kafka_topic")
	number, hasNumber := v.Get("kafka_partition")
	switch {
	case !hasTopic || !hasNumber:
		return kafka.TopicPartition{}, problem.BadRequest("The partition for a sink connector offset must contain the keys 'kafka_topic' and 'kafka_partition'")
	case topic.IsNull():
		return kafka.TopicPartition{}, problem.BadRequest("Kafka topic names must be valid strings and may not be null")
	case number.IsNull():
		return kafka.TopicPartition{}, problem.BadRequest("Kafka partitions must be valid numbers and may not be null")
	}
	p, ok := integer(number, 32)
	if !ok {
		return kafka.TopicPartition{}, problem.BadRequest("Failed to parse the following Kafka partition value in the provided offsets: '%s'. Partition values for sink connectors need to be integers.", shown(number))
	}
	return kafka.TopicPartition{Topic: topic.Str(), Partition: int32(p)}, nil
}

func sinkOffset(v connect.Value) (int64, error) {
	at, ok := v.Get("kafka_offset")
	if !ok {
		return 0, problem.BadRequest("The offset for a sink connector should either be null or contain the key 'kafka_offset'")
	}
	n, ok := integer(at, 64)
	if !ok {
		return 0, problem.BadRequest("Failed to parse the following Kafka offset value in the provided offsets: '%s'. Offset values for sink connectors need to be integers.", shown(at))
	}
	return n, nil
}

// integer parses a non-negative number of at most this many bits, also if it is given as a string.
func integer(v connect.Value, bits int) (int64, bool) {
	if v.IsInt() {
		return v.Int(), v.Int() >= 0 && v.Int() <= math.MaxInt64>>(64-bits)
	}
	n, err := strconv.ParseInt(v.Str(), 10, bits)
	return n, err == nil && n >= 0
}

// shown returns a value as JSON, but strings without quotes.
func shown(v connect.Value) string {
	if v.Kind() == connect.KindString {
		return v.Str()
	}
	return string(connectjson.Append(nil, v))
}

// fenceSinks fences the producers of a stateful sink, so that none still writes to its changelogs.
func (e *Editor) fenceSinks(ctx context.Context, s topics.ConnectorState) error {
	n, err := strconv.Atoi(strings.TrimSpace(s.Config["tasks.max"]))
	if err != nil {
		n = 1 // the default
	}
	return FenceTasks(ctx, e.Cluster, e.Catalog.Group, s.Config["name"], min(n, plan.MaxTasks))
}
