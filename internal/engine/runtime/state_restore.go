// SPDX-License-Identifier: Apache-2.0

package runtime

import (
	"context"
	"fmt"
	"slices"

	"github.com/connectd/connectd/internal/engine/state"
	"github.com/connectd/connectd/internal/kafka"
)

// stateRestorer opens the state of a task from its changelogs, and closes it.
type stateRestorer struct {
	t       *Task
	p       *pipeline
	cluster *kafka.Cluster
	owned   []int32 // task partitions whose state is open
}

func (t *Task) changelog(s state.Step) string { return s.Changelog(t.o.Group, t.o.Connector) }

// open restores the state of these task partitions and closes what was open before. total is the number
// of partitions of the connector, 0 if it is not known. hasOffsets reports whether an offset is
// committed for a partition, which then must have state; lacksOffsets whether none can belong to it, so that it must
// have none. Without stateful transforms, open does nothing.
func (s *stateRestorer) open(ctx context.Context, partitions []int32, total int32, hasOffsets, lacksOffsets func(partition int32) bool) error {
	steps := s.t.p.chain.stateSteps()
	if len(steps) == 0 {
		return nil
	}
	known := total > 0
	for _, p := range partitions {
		total = max(total, p+1)
	}
	totals := s.t.p.chain.totals(total)
	keep := s.t.p.framework.String(keyOffsetsMissing) == keepState
	if keep {
		lacksOffsets = nil
	}
	for i := range steps {
		steps[i].Own = s.p.topics.ownership(s.t.p.chain.statefulStep(steps[i].Alias))
		if keep && steps[i].Own != nil {
			steps[i].Own.LacksOffsets = nil
		}
	}
	if errs := checkKeyed(steps, s.t.p.props, totals); len(errs) > 0 {
		return errs
	}
	s.t.noState.Store(total == 0)
	if total == 0 {
		s.close(ctx) // the topics do not exist yet
		return nil
	}
	for i, step := range steps {
		if err := s.ensureChangelog(ctx, step, totals[i], known || step.Own != nil); err != nil {
			return err
		}
	}
	s.close(ctx)
	slices.Sort(partitions)
	tables, err := state.Open(ctx, state.Options{
		Group: s.t.o.Group, Connector: s.t.o.Connector, Steps: steps, Partitions: partitions, Changelog: changelog{s.cluster},
		HasOffsets: hasOffsets, LacksOffsets: lacksOffsets, Kind: state.Kind(s.t.p.framework.String(keyStateStore)), Dir: s.t.o.StateDir,
		Now: s.t.o.Now, Log: s.t.o.Log, Warnings: s.t.o.warnings, Crash: s.t.o.Crash,
	})
	if err != nil {
		return fmt.Errorf("open state: %w", err)
	}
	s.p.tables, s.owned = tables, partitions
	s.t.setTables(tables)
	s.p.chain.attach(tables)
	return nil
}

// ensureChangelog creates the changelog topic of a step. An existing one without state may get more
// partitions, and so may that of a connector whose number of partitions is not known.
func (s *stateRestorer) ensureChangelog(ctx context.Context, step state.Step, total int32, known bool) error {
	topic := s.t.changelog(step)
	spec := kafka.TopicSpec{Name: topic, Partitions: total, Replication: s.t.o.Worker.Replication, Configs: state.TopicConfig()}
	if _, err := s.cluster.EnsureTopic(ctx, spec); err != nil {
		return fmt.Errorf("create the changelog: %w", err)
	}
	if known {
		if err := s.checkPartitions(ctx, step, total); err != nil {
			return fmt.Errorf("check the changelog: %w", err)
		}
	}
	n, err := s.cluster.Partitions(ctx, topic)
	if err != nil || n >= total {
		return err
	}
	if err := s.cluster.GrowTopic(ctx, topic, total); err != nil {
		// Another task may have done it already.
		if n, again := s.cluster.Refresh(ctx, topic); again == nil && n >= total {
			return nil
		}
		return fmt.Errorf("grow the changelog: %w", err)
	}
	return nil
}

// checkPartitions refuses a changelog with another number of partitions than the input, since keys are then
// in other partitions than their state. A changelog without state is accepted, and grows.
func (s *stateRestorer) checkPartitions(ctx context.Context, step state.Step, total int32) error {
	topic := s.t.changelog(step)
	n, err := s.cluster.Partitions(ctx, topic)
	if err == nil && n != total {
		n, err = s.cluster.Refresh(ctx, topic) // another task may have let it grow
	}
	if err != nil || n == total {
		return err
	}
	from := int32(0) // a key may move from any partition to a new one
	if n > total {
		from = total // what is beyond the input is out of reach
	}
	for p := from; p < n; p++ {
		holds, err := state.HasState(ctx, changelog{s.cluster}, topic, p)
		if err != nil {
			return err
		}
		if !holds {
			continue
		}
		return &state.RefusedError{
			Reason: state.ErrPartitions, Step: step.Alias, Topic: topic, Partition: p,
			Found: fmt.Sprintf("state of %d partitions", n), Want: fmt.Sprint(total),
			Hint: fmt.Sprintf("read a topic with %d partitions, or stop the connector and run `connectd state reset %s` to continue with empty state for all keys", n, s.t.o.Connector),
		}
	}
	return nil
}

// close writes the local copy of the state and closes it.
func (s *stateRestorer) close(ctx context.Context) {
	if s.p.tables == nil {
		return
	}
	s.t.setTables(nil)
	if err := s.p.tables.Close(ctx); err != nil {
		s.p.warnings.Note(state.WarnNotSaved, s.t.o.Connector, state.NotSaved+": "+err.Error())
	}
	s.p.tables, s.owned = nil, nil
}

// changelog is read access to changelog topics.
type changelog struct{ cluster *kafka.Cluster }

// Changelogs gives read access to the changelog topics of a cluster.
func Changelogs(c *kafka.Cluster) state.Changelog { return changelog{c} }

// Bounds implements state.Changelog.
func (c changelog) Bounds(ctx context.Context, topic string, partition int32) (start, end int64, err error) {
	ends, err := c.cluster.ListOffsets(ctx, topic, []int32{partition}, kafka.Latest, kafka.ReadUncommitted)
	if err != nil {
		return 0, 0, err
	}
	starts, err := c.cluster.ListOffsets(ctx, topic, []int32{partition}, kafka.Earliest, kafka.ReadUncommitted)
	if err != nil {
		return 0, 0, err
	}
	return starts[partition], ends[partition], nil
}

// Replay implements state.Changelog.
func (c changelog) Replay(ctx context.Context, topic string, partition int32, from int64, fn func(offset int64, key, value []byte) error) (int64, error) {
	ends, err := c.cluster.Replay(ctx, topic, []int32{partition}, map[int32]int64{partition: from}, func(_ int32, r *kafka.Record) error {
		return fn(r.Offset, r.Key, r.Value)
	})
	if err != nil {
		return 0, err
	}
	return ends[partition], nil
}
