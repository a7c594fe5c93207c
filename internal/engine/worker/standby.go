// SPDX-License-Identifier: Apache-2.0

package worker

import (
	"cmp"
	"context"
	"errors"
	"hash/fnv"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/connectd/connectd/internal/backoff"
	"github.com/connectd/connectd/internal/engine/plan"
	"github.com/connectd/connectd/internal/engine/state"
	"github.com/connectd/connectd/internal/engine/state/taskstate"
	"github.com/connectd/connectd/internal/engine/topics"
	"github.com/connectd/connectd/internal/kafka"
)

// standbyInterval is the default of Options.StandbyInterval.
const standbyInterval = 5 * time.Second

// homes returns the workers that keep the state of a connector: one more than its standby replicas, so that there are enough
// if one of them runs the tasks. All workers of a group compute the same ones; nil if there are no standby replicas.
func (w *Worker) homes(s topics.ConnectorState) []string {
	replicas, err := strconv.Atoi(s.Config[plan.StandbyReplicas])
	if err != nil || replicas <= 0 {
		return nil
	}
	workers := []string{w.o.ID}
	w.mu.Lock()
	for _, member := range w.share.Workers {
		if member.ID != w.o.ID {
			workers = append(workers, member.ID)
		}
	}
	w.mu.Unlock()
	rank := func(worker string) uint64 {
		h := fnv.New64a()
		_, _ = h.Write([]byte(s.Config["name"] + "\n" + worker)) // never fails
		return h.Sum64()
	}
	slices.SortFunc(workers, func(a, b string) int { return cmp.Compare(rank(a), rank(b)) })
	return workers[:min(len(workers), replicas+1)]
}

// startStandby keeps the standby copies of this worker up to date, and removes unused state, until the returned function is
// called.
func (w *Worker) startStandby() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		ends := map[kafka.TopicPartition]int64{}
		for backoff.Wait(ctx, cmp.Or(w.o.StandbyInterval, standbyInterval)) {
			removal := w.removeUnusedState(ctx, func() { clear(ends) })
			w.o.Warnings.Check(warnStateNotRemoved, w.o.StateDir, "The local state of a deleted connector still takes space", removal)
			for _, name := range w.config.Names() {
				s, _ := w.config.Connector(name)
				var err error
				if slices.Contains(w.homes(s), w.o.ID) && ctx.Err() == nil {
					err = w.refreshStandby(ctx, s, ends)
				}
				if ctx.Err() == nil {
					w.warningsOf(name).Check(warnStandby, w.o.ID, "The standby copy of the state on "+w.o.ID+" is out of date, so a task that moves there takes longer to start", err)
				}
			}
		}
	}()
	return func() {
		cancel()
		<-done
	}
}

// refreshStandby updates the copies of a connector's state whose changelogs have grown. ends are the ends of the changelogs at
// the last refresh.
func (w *Worker) refreshStandby(ctx context.Context, s topics.ConnectorState, ends map[kafka.TopicPartition]int64) error {
	steps, err := w.catalog.StatefulSteps(s.Config)
	if err != nil {
		return err
	}
	name := s.Config["name"]
	for _, step := range steps {
		topic := step.Changelog(w.o.Group, name)
		n, err := w.o.Cluster.Partitions(ctx, topic)
		if errors.Is(err, kafka.ErrUnknownTopic) {
			continue
		}
		if err != nil {
			return err
		}
		for p := range n {
			tp := kafka.TopicPartition{Topic: topic, Partition: p}
			end, err := w.o.Cluster.ListOffsets(ctx, topic, []int32{p}, kafka.Latest, kafka.ReadCommitted)
			if err != nil {
				return err
			}
			if end[p] == ends[tp] {
				continue
			}
			err = state.Refresh(ctx, state.Options{
				Group: w.o.Group, Connector: name, Steps: []state.Step{step}, Partitions: []int32{p}, Changelog: taskstate.Changelogs(w.o.Cluster),
				Kind: state.Kind(cmp.Or(s.Config["state.store"], string(state.Memory))), Dir: filepath.Join(w.o.StateDir, stateName(name)), Now: w.o.Now, Log: w.log, Warnings: w.warningsOf(name),
			})
			if errors.Is(err, state.ErrInUse) {
				continue
			}
			if err != nil {
				return err
			}
			ends[tp] = end[p]
		}
	}
	return nil
}
