// SPDX-License-Identifier: Apache-2.0

package offsets

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/inputs"
	"github.com/connectd/connectd/internal/engine/problem"
	"github.com/connectd/connectd/internal/engine/topics"
	"github.com/connectd/connectd/internal/engine/worker/catalog"
	"github.com/connectd/connectd/internal/kafka"
)

// Editor reads and changes the offsets of connectors, and the state that belongs to them.
type Editor struct {
	Catalog  *catalog.Catalog
	Cluster  *kafka.Cluster
	Offsets  *topics.Offsets
	Statuses *topics.Status
	// Consumer are the worker's settings for the consumers of sinks.
	Consumer map[string]string
	Log      *slog.Logger
	Now      func() time.Time
	// Crash is called at each crash point; it can be nil.
	Crash func(point string)
}

// Messages of Kafka Connect 4.3.
const (
	mustBeStopped  = "Connectors must be in the STOPPED state before their %s can be modified. This can be done for the specified connector by issuing a 'PUT' request to the '/connectors/%s/stop' endpoint"
	offsetsNeeded  = "Partitions / offsets need to be provided for an alter offsets request"
	offsetsAltered = "The offsets for this connector have been altered successfully"
	offsetsReset   = "The offsets for this connector have been reset successfully"
)

// Positions returns the stored offsets of a connector.
func (e *Editor) Positions(ctx context.Context, name string) ([]connect.Position, error) {
	s, err := e.Catalog.Find(name)
	if err != nil {
		return nil, err
	}
	if e.Catalog.Type(s.Config) != catalog.Sink {
		ps, err := e.Offsets.Load(ctx, name)
		if err != nil {
			return nil, problem.Internal("%v", err)
		}
		return ps, nil
	}
	found, err := e.Cluster.GroupOffsets(ctx, groupOf(s), nil)
	if err != nil {
		return nil, problem.Internal("%v", err)
	}
	out := make([]connect.Position, len(found))
	for i, o := range found {
		out[i] = connect.Position{
			Partition: connect.Map([]connect.MapEntry{connect.Member("kafka_partition", connect.Int64(int64(o.Partition))), connect.Member("kafka_topic", connect.String(o.Topic))}),
			Offset:    connect.Map([]connect.MapEntry{connect.Member("kafka_offset", connect.Int64(o.Offset))}),
		}
	}
	return out, nil
}

// stopped returns the configuration of a connector whose offsets can be modified, that is, one in state STOPPED.
func (e *Editor) stopped(name, what string) (topics.ConnectorState, error) {
	s, err := e.Catalog.Find(name)
	if err != nil {
		return s, err
	}
	st, _ := e.Statuses.Connector(name)
	if s.Target != topics.Stopped || len(s.Tasks) > 0 || st.State != topics.StateStopped {
		return s, problem.BadRequest(mustBeStopped, what, name)
	}
	return s, nil
}

// AlterPositions stores offsets; a null offset resets its partition. If the connector has stateful
// transforms, state must be StateKeep or StateReset; a reset is part of the same transaction.
func (e *Editor) AlterPositions(ctx context.Context, name string, ps []connect.Position, state string) (string, error) {
	if len(ps) == 0 {
		return "", problem.BadRequest(offsetsNeeded)
	}
	defer e.Catalog.Lock(name)()
	s, err := e.stopped(name, "offsets")
	if err != nil {
		return "", err
	}
	steps, err := e.Catalog.StatefulSteps(s.Config)
	if err != nil {
		return "", err
	}
	if err := checkStateChoice(name, steps, state); err != nil {
		return "", err
	}
	if e.Catalog.Type(s.Config) == catalog.Sink {
		return offsetsAltered, e.alterGroup(ctx, s, ps, state == StateReset)
	}
	if err := e.checkPositions(s, ps); err != nil {
		return "", err
	}
	var logs []kafka.TopicPartition
	if state == StateReset {
		if logs, ps, err = e.resetWith(ctx, s, ps); err != nil {
			return "", err
		}
	}
	return offsetsAltered, e.write(ctx, s, ps, logs)
}

// checkPositions rejects offsets that are invalid for the connector.
func (e *Editor) checkPositions(s topics.ConnectorState, ps []connect.Position) error {
	check := e.Catalog.Plugins.Source(s.Config["connector.class"]).CheckOffset
	for _, p := range ps {
		if p.Partition.IsNull() {
			return problem.Internal("Partition objects cannot be null")
		}
		if inputs.IsTopicInput(p.Partition) {
			if err := inputs.CheckOffset(p); err != nil {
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
func (e *Editor) write(ctx context.Context, s topics.ConnectorState, ps []connect.Position, logs []kafka.TopicPartition) error {
	if len(ps) == 0 && len(logs) == 0 {
		return nil
	}
	name := s.Config["name"]
	if err := FenceTasks(ctx, e.Cluster, e.Catalog.Group, name, s.FencingCount); err != nil {
		return problem.Internal("%v", err)
	}
	also := func(ctx context.Context, p *kafka.Producer) error { return e.emptyLogs(ctx, p, logs) }
	if err := e.Offsets.Write(ctx, e.adminID(name), name, ps, also); err != nil {
		return problem.Internal("%v", err)
	}
	e.crash(crashAfterReset)
	return nil
}

// ResetPositions deletes all offsets of a connector, together with its state.
func (e *Editor) ResetPositions(ctx context.Context, name string) (string, error) {
	defer e.Catalog.Lock(name)()
	s, err := e.stopped(name, "offsets")
	if err != nil {
		return "", err
	}
	return offsetsReset, e.Discard(ctx, s)
}

// Discard is ResetPositions without its lock and its checks, for a connector that does not exist.
func (e *Editor) Discard(ctx context.Context, s topics.ConnectorState) error {
	logs, err := e.changelogs(ctx, s)
	if err != nil {
		return err
	}
	if e.Catalog.Type(s.Config) == catalog.Sink {
		return e.resetGroup(ctx, s, logs)
	}
	ps, err := e.Offsets.Load(ctx, s.Config["name"])
	if err != nil {
		return problem.Internal("%v", err)
	}
	reset, err := e.resetTopicInputs(ctx, s, ps, true, "")
	if err != nil {
		return err
	}
	for i := range ps {
		ps[i].Offset = connect.Null()
	}
	return e.write(ctx, s, withOffsets(reset, ps), logs)
}

// StartAt stores the first offsets of a connector that does not exist yet. Nothing changes if they are invalid.
func (e *Editor) StartAt(ctx context.Context, s topics.ConnectorState, ps []connect.Position) error {
	if e.Catalog.Type(s.Config) != catalog.Sink {
		if err := e.checkPositions(s, ps); err != nil {
			return err
		}
		if err := e.Discard(ctx, s); err != nil {
			return err
		}
		return e.write(ctx, s, ps, nil)
	}
	set, _, err := sinkPositions(ps)
	if err != nil {
		return err
	}
	if err := e.checkPartitions(ctx, set); err != nil {
		return err
	}
	if err := e.Discard(ctx, s); err != nil {
		return err
	}
	return e.alterGroup(ctx, s, ps, false)
}

// adminID is the transactional id for changes made by operators.
func (e *Editor) adminID(name string) string { return e.Catalog.Group + "-" + name + "-offsets" }

// FenceTasks fences the producers of the first n tasks of a connector, in case some are still running elsewhere.
func FenceTasks(ctx context.Context, cluster *kafka.Cluster, group, name string, n int) error {
	var ids []string
	for i := range max(n, 0) {
		ids = append(ids, fmt.Sprintf("%s-%s-%d", group, name, i))
	}
	return cluster.Fence(ctx, ids)
}
