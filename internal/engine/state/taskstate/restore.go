// SPDX-License-Identifier: Apache-2.0

package taskstate

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/connectd/connectd/internal/engine/control"
	"github.com/connectd/connectd/internal/engine/plan"
	"github.com/connectd/connectd/internal/engine/state"
	"github.com/connectd/connectd/internal/kafka"
)

// State is the state of a task. Open, Owned, OwnNothing and Close are for the goroutine of the task, the other methods for
// any.
type State struct {
	plan   *plan.Plan
	m      *control.Monitor
	dir    string
	tables atomic.Pointer[state.Tables] // nil while the state is not open
	none   atomic.Bool                  // the task owns no task partitions
	owned  []int32
}

// New returns state that is not open yet. dir is the connector's directory for local copies; "" for none.
func New(p *plan.Plan, m *control.Monitor, dir string) *State { return &State{plan: p, m: m, dir: dir} }

// Tables returns the tables; nil unless they are open.
func (s *State) Tables() *state.Tables { return s.tables.Load() }

// Owned returns the task partitions of the first stage whose state is open.
func (s *State) Owned() []int32 { return s.owned }

// OwnNothing notes that the task has no task partitions, so that queries need not wait for them.
func (s *State) OwnNothing() { s.none.Store(true) }

// Open restores the state of the task partitions of each stage, and closes what was open before. total is the number
// of task partitions of the connector, 0 if it is not known. Without stateful transforms, Open does nothing.
func (s *State) Open(ctx context.Context, cluster *kafka.Cluster, stages []state.Ownership, total int32) error {
	steps := s.plan.StateSteps()
	if len(steps) == 0 {
		return nil
	}
	known, first := total > 0, &stages[0]
	for _, p := range first.Partitions {
		total = max(total, p+1)
	}
	for i := range stages {
		if s.plan.KeepState {
			stages[i].LacksOffsets = nil
		}
	}
	for i := range steps {
		if stage := s.plan.StatefulStep(steps[i].Alias).Stage; stage > 0 {
			steps[i].Own = &stages[stage]
		}
	}
	if errs := s.plan.CheckKeyed(total); len(errs) > 0 {
		return errs
	}
	s.none.Store(total == 0)
	if total == 0 {
		s.Close(ctx) // the topics do not exist yet
		return nil
	}
	for i, n := range s.plan.Totals(total) {
		if err := s.ensureChangelog(ctx, cluster, steps[i], n, known || steps[i].Own != nil); err != nil {
			return err
		}
	}
	s.Close(ctx)
	slices.Sort(first.Partitions)
	tables, err := state.Open(ctx, state.Options{
		Group: s.plan.Group, Connector: s.plan.Connector, Steps: steps, Partitions: first.Partitions, Changelog: changelog{cluster},
		HasOffsets: first.HasOffsets, LacksOffsets: first.LacksOffsets, Kind: s.plan.StateStore, Dir: s.dir,
		Now: s.m.Now, Log: s.m.Log, Warnings: s.m.Warnings, Crash: s.m.OnCrash,
	})
	if err != nil {
		return fmt.Errorf("open state: %w", err)
	}
	s.owned = first.Partitions
	s.tables.Store(tables)
	return nil
}

// ensureChangelog creates the changelog topic of a step. An existing one without state may get more
// partitions, and so may that of a connector whose number of partitions is not known.
func (s *State) ensureChangelog(ctx context.Context, cluster *kafka.Cluster, step state.Step, total int32, known bool) error {
	topic := s.plan.Changelog(step)
	spec := kafka.TopicSpec{Name: topic, Partitions: total, Replication: s.plan.Worker.Replication, Configs: state.TopicConfig()}
	if _, err := cluster.EnsureTopic(ctx, spec); err != nil {
		return fmt.Errorf("create the changelog: %w", err)
	}
	if known {
		if err := s.checkPartitions(ctx, cluster, step, total); err != nil {
			return fmt.Errorf("check the changelog: %w", err)
		}
	}
	n, err := cluster.Partitions(ctx, topic)
	if err != nil || n >= total {
		return err
	}
	if err := cluster.GrowTopic(ctx, topic, total); err != nil {
		// Another task may have done it already.
		if n, again := cluster.Refresh(ctx, topic); again == nil && n >= total {
			return nil
		}
		return fmt.Errorf("grow the changelog: %w", err)
	}
	return nil
}

// checkPartitions refuses a changelog with another number of partitions than the input, since keys are then
// in other partitions than their state. A changelog without state is accepted, and grows.
func (s *State) checkPartitions(ctx context.Context, cluster *kafka.Cluster, step state.Step, total int32) error {
	topic := s.plan.Changelog(step)
	n, err := cluster.Partitions(ctx, topic)
	if err == nil && n != total {
		n, err = cluster.Refresh(ctx, topic) // another task may have let it grow
	}
	if err != nil || n == total {
		return err
	}
	from := int32(0) // a key may move from any partition to a new one
	if n > total {
		from = total // what is beyond the input is out of reach
	}
	for p := from; p < n; p++ {
		holds, err := state.HasState(ctx, changelog{cluster}, topic, p)
		if err != nil {
			return err
		}
		if !holds {
			continue
		}
		return &state.RefusedError{
			Reason: state.ErrPartitions, Step: step.Alias, Topic: topic, Partition: p,
			Found: fmt.Sprintf("state of %d partitions", n), Want: fmt.Sprint(total),
			Hint: fmt.Sprintf("read a topic with %d partitions, or stop the connector and run `connectd state reset %s` to continue with empty state for all keys", n, s.plan.Connector),
		}
	}
	return nil
}

// Close writes the local copy of the state and closes it, if it is open.
func (s *State) Close(ctx context.Context) {
	tables := s.tables.Swap(nil)
	if s.owned = nil; tables == nil {
		return
	}
	if err := tables.Close(ctx); err != nil {
		s.m.Warnings.Note(state.WarnNotSaved, s.plan.Connector, state.NotSaved+": "+err.Error())
	}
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
