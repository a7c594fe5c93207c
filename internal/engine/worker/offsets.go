// SPDX-License-Identifier: Apache-2.0

package worker

import (
	"context"
	"fmt"
	"math"
	"strconv"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/problem"
	"github.com/connectd/connectd/internal/engine/runtime"
	"github.com/connectd/connectd/internal/engine/topics"
	connectjson "github.com/connectd/connectd/internal/format/json"
	"github.com/connectd/connectd/internal/kafka"
)

// Messages of Kafka Connect 4.3.
const (
	mustBeStopped  = "Connectors must be in the STOPPED state before their %s can be modified. This can be done for the specified connector by issuing a 'PUT' request to the '/connectors/%s/stop' endpoint"
	offsetsNeeded  = "Partitions / offsets need to be provided for an alter offsets request"
	offsetsAltered = "The offsets for this connector have been altered successfully"
	offsetsReset   = "The offsets for this connector have been reset successfully"
)

// Positions returns the stored offsets of a connector.
func (w *Worker) Positions(ctx context.Context, name string) ([]connect.Position, error) {
	s, ok := w.config.Connector(name)
	if !ok {
		return nil, problem.NotFound("Connector %s not found", name)
	}
	if w.typeOf(s.Config["connector.class"]) != typeSink {
		ps, err := w.offsets.Load(ctx, name)
		if err != nil {
			return nil, problem.Internal("%v", err)
		}
		return ps, nil
	}
	found, err := w.o.Cluster.GroupOffsets(ctx, groupOf(s), nil)
	if err != nil {
		return nil, problem.Internal("%v", err)
	}
	out := make([]connect.Position, len(found))
	for i, o := range found {
		out[i] = connect.Position{
			Partition: object("kafka_partition", connect.Int64(int64(o.Partition)), "kafka_topic", connect.String(o.Topic)),
			Offset:    object("kafka_offset", connect.Int64(o.Offset)),
		}
	}
	return out, nil
}

// object returns a map with these names and values.
func object(members ...any) connect.Value {
	var entries []connect.MapEntry
	for i := 0; i+1 < len(members); i += 2 {
		entries = append(entries, connect.MapEntry{Key: connect.String(members[i].(string)), Value: members[i+1].(connect.Value)})
	}
	return connect.Map(entries)
}

func groupOf(s topics.ConnectorState) string {
	if g := s.Config["consumer.override.group.id"]; g != "" {
		return g
	}
	return "connect-" + s.Config["name"]
}

// stopped returns the configuration of a connector whose offsets can be modified, that is, one in state STOPPED.
func (w *Worker) stopped(name, what string) (topics.ConnectorState, error) {
	s, ok := w.config.Connector(name)
	if !ok {
		return s, problem.NotFound("Connector %s not found", name)
	}
	st, _ := w.status.Connector(name)
	if s.Target != topics.Stopped || len(s.Tasks) > 0 || st.State != topics.StateStopped {
		return s, problem.BadRequest(mustBeStopped, what, name)
	}
	return s, nil
}

// AlterPositions stores offsets; a null offset resets its partition. If the connector has stateful
// transforms, state must be StateKeep or StateReset; a reset is part of the same transaction.
func (w *Worker) AlterPositions(ctx context.Context, name string, ps []connect.Position, state string) (string, error) {
	if len(ps) == 0 {
		return "", problem.BadRequest(offsetsNeeded)
	}
	defer w.changes.lock(name)()
	s, err := w.stopped(name, "offsets")
	if err != nil {
		return "", err
	}
	steps, err := w.statefulSteps(s)
	if err != nil {
		return "", err
	}
	if err := checkStateChoice(name, steps, state); err != nil {
		return "", err
	}
	if w.typeOf(s.Config["connector.class"]) == typeSink {
		return offsetsAltered, w.alterGroup(ctx, s, ps, state == StateReset)
	}
	if err := w.checkPositions(s, ps); err != nil {
		return "", err
	}
	var logs []kafka.TopicPartition
	if state == StateReset {
		if logs, ps, err = w.resetWith(ctx, s, ps); err != nil {
			return "", err
		}
	}
	return offsetsAltered, w.write(ctx, s, ps, logs)
}

// checkPositions rejects offsets that are invalid for the connector.
func (w *Worker) checkPositions(s topics.ConnectorState, ps []connect.Position) error {
	check := w.o.Plugins.Source(s.Config["connector.class"]).CheckOffset
	for _, p := range ps {
		if p.Partition.IsNull() {
			return problem.Internal("Partition objects cannot be null")
		}
		if runtime.IsTopicInput(p.Partition) {
			if err := runtime.CheckTopicInputOffset(p); err != nil {
				return problem.BadRequest("%v", err)
			}
			continue
		}
		if check == nil {
			continue
		}
		if err := check(p); err != nil {
			return problem.Internal("%v", err)
		}
	}
	return nil
}

// write stores source offsets and clears changelogs in one transaction.
func (w *Worker) write(ctx context.Context, s topics.ConnectorState, ps []connect.Position, logs []kafka.TopicPartition) error {
	if len(ps) == 0 && len(logs) == 0 {
		return nil
	}
	name := s.Config["name"]
	if err := w.fenceTasks(ctx, name, s); err != nil {
		return problem.Internal("%v", err)
	}
	also := func(ctx context.Context, p *kafka.Producer) error { return w.emptyLogs(ctx, p, logs) }
	if err := w.offsets.Write(ctx, w.adminID(name), name, ps, also); err != nil {
		return problem.Internal("%v", err)
	}
	w.crash(crashAfterReset)
	return nil
}

// ResetPositions deletes all offsets of a connector, together with its state.
func (w *Worker) ResetPositions(ctx context.Context, name string) (string, error) {
	defer w.changes.lock(name)()
	s, err := w.stopped(name, "offsets")
	if err != nil {
		return "", err
	}
	return offsetsReset, w.reset(ctx, s)
}

func (w *Worker) reset(ctx context.Context, s topics.ConnectorState) error {
	logs, err := w.changelogs(ctx, s)
	if err != nil {
		return err
	}
	if w.typeOf(s.Config["connector.class"]) == typeSink {
		return w.resetGroup(ctx, s, logs)
	}
	ps, err := w.offsets.Load(ctx, s.Config["name"])
	if err != nil {
		return problem.Internal("%v", err)
	}
	reset, err := w.resetTopicInputs(ctx, s, ps, true, "")
	if err != nil {
		return err
	}
	for i := range ps {
		ps[i].Offset = connect.Null()
	}
	return w.write(ctx, s, withOffsets(reset, ps), logs)
}

// startAt stores the first offsets of a connector that does not exist yet. Nothing changes if they are invalid.
func (w *Worker) startAt(ctx context.Context, s topics.ConnectorState, ps []connect.Position) error {
	if w.typeOf(s.Config["connector.class"]) != typeSink {
		if err := w.checkPositions(s, ps); err != nil {
			return err
		}
		if err := w.reset(ctx, s); err != nil {
			return err
		}
		return w.write(ctx, s, ps, nil)
	}
	set, _, err := sinkPositions(ps)
	if err != nil {
		return err
	}
	if err := w.checkPartitions(ctx, set); err != nil {
		return err
	}
	if err := w.reset(ctx, s); err != nil {
		return err
	}
	return w.alterGroup(ctx, s, ps, false)
}

// adminID is the transactional id for changes made by operators.
func (w *Worker) adminID(name string) string { return w.o.Group + "-" + name + "-offsets" }

// fenceTasks fences all producers of the connector's tasks, in case some are still running elsewhere.
func (w *Worker) fenceTasks(ctx context.Context, name string, s topics.ConnectorState) error {
	var ids []string
	for i := range max(s.FencingCount, 0) {
		ids = append(ids, fmt.Sprintf("%s-%s-%d", w.o.Group, name, i))
	}
	return w.o.Cluster.Fence(ctx, ids)
}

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
