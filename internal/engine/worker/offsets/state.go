// SPDX-License-Identifier: Apache-2.0

package offsets

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/commit"
	"github.com/connectd/connectd/internal/engine/inputs"
	"github.com/connectd/connectd/internal/engine/problem"
	"github.com/connectd/connectd/internal/engine/state"
	"github.com/connectd/connectd/internal/engine/state/taskstate"
	"github.com/connectd/connectd/internal/engine/topics"
	"github.com/connectd/connectd/internal/engine/worker/catalog"
	connectjson "github.com/connectd/connectd/internal/format/json"
	"github.com/connectd/connectd/internal/kafka"
)

// Values of the query parameter state of PATCH /connectors/{name}/offsets.
const (
	// StateKeep keeps the state, for example after skipping a single record.
	StateKeep = "keep"
	// StateReset clears the state, so that the connector starts with empty state at the new offsets.
	StateReset = "reset"
)

// Crash points of this package; see Editor.Crash.
const (
	// crashInReset is passed after state and offsets have been written, before the commit.
	crashInReset = "in-reset"
	// crashAfterReset is passed after the commit, before offsets of a consumer group are deleted.
	crashAfterReset = "after-reset"
)

const stateReset = "The state for this connector has been reset successfully"

// ResetState clears the state of all stateful transforms of a connector, or of one, including stream time, and keeps the
// connector's offsets. step is an alias or a state.name; empty for all.
func (e *Editor) ResetState(ctx context.Context, name, step string) (string, error) {
	defer e.Catalog.Lock(name)()
	s, err := e.stopped(name, "state")
	if err != nil {
		return "", err
	}
	steps, err := e.Catalog.StatefulSteps(s.Config)
	if err != nil {
		return "", err
	}
	logs, err := e.changelogs(ctx, s)
	if err != nil {
		return "", err
	}
	done := stateReset
	if step != "" {
		i := slices.IndexFunc(steps, func(o state.Step) bool { return o.Alias == step || o.Name == step })
		if i < 0 {
			return "", catalog.NoStep(name, step, namesOf(steps))
		}
		step = steps[i].Alias
		topic := steps[i].Changelog(e.Catalog.Group, name)
		logs = slices.DeleteFunc(logs, func(tp kafka.TopicPartition) bool { return tp.Topic != topic })
		done = fmt.Sprintf("The state of transform %s for this connector has been reset successfully", step)
	}
	if len(logs) == 0 {
		if len(steps) == 0 {
			err = problem.BadRequest("Connector %s has no state: none of its transforms is stateful", name)
		}
		return done, err
	}
	if e.Catalog.Type(s.Config) == catalog.Sink {
		if err := e.writeGroup(ctx, s, nil, logs); err != nil {
			return "", problem.Internal("%v", err)
		}
		return done, nil
	}
	stored, err := e.Offsets.Load(ctx, name)
	if err != nil {
		return "", problem.Internal("%v", err)
	}
	tables, err := e.resetTopicInputs(ctx, s, stored, false, step)
	if err != nil {
		return "", err
	}
	return done, e.write(ctx, s, tables, logs)
}

func namesOf(steps []state.Step) []string {
	names := make([]string, len(steps))
	for i, s := range steps {
		names[i] = s.Alias
	}
	return names
}

// resetTopicInputs returns new offsets for the topics that transforms read; see
// inputs.Reset.
func (e *Editor) resetTopicInputs(ctx context.Context, s topics.ConnectorState, stored []connect.Position, all bool, only string) ([]connect.Position, error) {
	if len(catalog.Transforms(s.Config)) == 0 {
		return nil, nil
	}
	resolved, hidden, err := e.Catalog.Resolve(s.Config)
	if err != nil {
		return nil, err
	}
	var ps []connect.Position
	p, err := e.Catalog.Describe(s.Config["name"], resolved)
	if err == nil {
		ps, err = inputs.Reset(ctx, p, e.Cluster, stored, all, only)
	}
	if err != nil {
		return nil, problem.Internal("%v", hidden.HideInError(err))
	}
	return ps, nil
}

// withOffsets returns ps and those of more that are of other source partitions.
func withOffsets(ps, more []connect.Position) []connect.Position {
	for _, m := range more {
		if !slices.ContainsFunc(ps, func(p connect.Position) bool { return commit.SamePartition(p.Partition, m.Partition) }) {
			ps = append(ps, m)
		}
	}
	return ps
}

// checkStateChoice requires a valid state parameter if the connector is stateful.
func checkStateChoice(name string, steps []state.Step, choice string) error {
	const choices = "state=keep keeps the state, for example to skip a single record; state=reset clears it, to start with empty state at the new offsets"
	switch {
	case choice != "" && choice != StateKeep && choice != StateReset:
		return problem.BadRequest("Invalid query parameter state=%s: %s", choice, choices)
	case choice == "" && len(steps) > 0:
		return problem.BadRequest("Connector %s has state in its transform %s, so the query parameter state is required: %s", name, steps[0].Alias, choices)
	case choice == StateReset && len(steps) == 0:
		return problem.BadRequest("Connector %s has no state to reset", name)
	}
	return nil
}

// changelogs returns all changelog partitions of a connector, including those of transforms that
// have been removed from its configuration.
func (e *Editor) changelogs(ctx context.Context, s topics.ConnectorState) ([]kafka.TopicPartition, error) {
	steps, err := e.Catalog.StatefulSteps(s.Config)
	if err != nil {
		return nil, err
	}
	all, err := e.Cluster.Topics(ctx)
	if err != nil {
		return nil, problem.Internal("%v", err)
	}
	name := s.Config["name"]
	var own []string
	for _, step := range steps {
		own = append(own, step.Changelog(e.Catalog.Group, name))
	}
	var out []kafka.TopicPartition
	for _, topic := range all {
		mine := slices.Contains(own, topic)
		if !mine && state.MayBeChangelog(e.Catalog.Group, name, topic) {
			group, connector, ok, err := state.Owner(ctx, taskstate.Changelogs(e.Cluster), topic)
			if err != nil {
				return nil, problem.Internal("Failed to read changelog %s: %v", topic, err)
			}
			mine = ok && group == e.Catalog.Group && connector == name
		}
		if !mine {
			continue
		}
		n, err := e.Cluster.Refresh(ctx, topic)
		if errors.Is(err, kafka.ErrUnknownTopic) {
			continue
		}
		if err != nil {
			return nil, problem.Internal("%v", err)
		}
		for p := range n {
			out = append(out, kafka.TopicPartition{Topic: topic, Partition: p})
		}
	}
	return out, nil
}

// resetWith returns the changelog partitions of these source partitions, and ps with the offsets that
// have to change with them. It fails if other source partitions, whose offsets are not altered,
// contribute to the same state. Where transforms read further topics, all of them do.
func (e *Editor) resetWith(ctx context.Context, s topics.ConnectorState, ps []connect.Position) ([]kafka.TopicPartition, []connect.Position, error) {
	stored, err := e.Offsets.Load(ctx, s.Config["name"])
	if err != nil {
		return nil, nil, problem.Internal("%v", err)
	}
	whole := slices.ContainsFunc(stored, func(p connect.Position) bool { return inputs.IsTopicInput(p.Partition) })
	numbers := map[int32]bool{}
	for _, p := range ps {
		numbers[inputs.TaskPartition(p.Partition)] = true
	}
	for _, o := range stored {
		moved := slices.ContainsFunc(ps, func(p connect.Position) bool { return commit.SamePartition(p.Partition, o.Partition) })
		if !moved && !inputs.IsTopicInput(o.Partition) && (whole || numbers[inputs.TaskPartition(o.Partition)]) {
			return nil, nil, sharedState(string(connectjson.Append(nil, o.Partition)))
		}
	}
	logs, err := e.changelogs(ctx, s)
	if err != nil || !whole {
		return ofPartitions(logs, numbers), ps, err
	}
	more, err := e.resetTopicInputs(ctx, s, stored, true, "")
	return logs, withOffsets(ps, more), err
}

// ofPartitions selects changelog partitions by number.
func ofPartitions(logs []kafka.TopicPartition, numbers map[int32]bool) []kafka.TopicPartition {
	return slices.DeleteFunc(logs, func(tp kafka.TopicPartition) bool { return !numbers[tp.Partition] })
}

func sharedState(other string) error {
	return problem.BadRequest("state=reset would also clear the state of source partition %s, whose offset is not altered: "+
		"alter its offset in the same request, or reset all offsets with DELETE", other)
}

// emptyLogs adds records to a transaction that reset changelog partitions.
func (e *Editor) emptyLogs(ctx context.Context, p *kafka.Producer, logs []kafka.TopicPartition) error {
	now := e.Now().UnixMilli()
	for _, tp := range logs {
		c := state.Reset()
		p.Send(tp, []kafka.Record{{Key: c.Key, Value: c.Value, Timestamp: now}})
	}
	if err := p.Flush(ctx); err != nil {
		return fmt.Errorf("reset state: %w", err)
	}
	e.crash(crashInReset)
	return nil
}

func (e *Editor) crash(point string) {
	if e.Crash != nil {
		e.Crash(point)
	}
}
