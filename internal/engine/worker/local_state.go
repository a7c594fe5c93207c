// SPDX-License-Identifier: Apache-2.0

package worker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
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

// keepLocalState keeps the standby copies of this worker up to date, and removes unused state, until ctx is done.
func (w *Worker) keepLocalState(ctx context.Context) {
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

const (
	// warnStateNotRemoved is the kind of the warning that the local state of a deleted connector still takes space.
	warnStateNotRemoved = "local_state_not_removed"
	// discarded is the name of a directory while it is being removed. No connector has it, since stateName escapes the dot.
	discarded = ".deleted"
)

// stateNames matches the results of stateName.
var stateNames = regexp.MustCompile(`^([A-Za-z0-9-]|_x[0-9A-F]{2})([A-Za-z0-9.-]|_x[0-9A-F]{2})*$`)

// removeUnusedState removes the local state of connectors that do not exist, whenever they were deleted. It is only a copy: a
// connector that is created again restores it from its changelogs. No standby copy may be refreshed meanwhile. It calls
// removing before it removes any.
func (w *Worker) removeUnusedState(ctx context.Context, removing func()) error {
	entries, err := os.ReadDir(w.o.StateDir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	trash := filepath.Join(w.o.StateDir, discarded)
	if err := os.RemoveAll(trash); err != nil {
		return err
	}
	w.mu.Lock()
	used := w.stateInUse()
	w.mu.Unlock()
	entries = slices.DeleteFunc(entries, func(e fs.DirEntry) bool {
		return !e.IsDir() || !stateNames.MatchString(e.Name()) || used[strings.ToLower(e.Name())]
	})
	if len(entries) == 0 || w.config.Sync(ctx) != nil { // without the end of the config topic, nothing is known to be deleted
		return nil
	}
	removing()
	var errs []error
	for _, e := range entries {
		errs = append(errs, w.discardState(e.Name(), trash), os.RemoveAll(trash))
	}
	return errors.Join(errs...)
}

// discardState renames a directory of state unless it is in use. No connector starts meanwhile.
func (w *Worker) discardState(dir, trash string) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.stateInUse()[strings.ToLower(dir)] {
		return nil
	}
	w.log.Info("removing the local state of a deleted connector", "directory", dir)
	return os.Rename(filepath.Join(w.o.StateDir, dir), trash)
}

// stateInUse returns the directories of the connectors that exist or still stop. They are in lower case, which some file systems
// do not distinguish. The caller holds Worker.mu.
func (w *Worker) stateInUse() map[string]bool {
	used := map[string]bool{}
	for _, name := range w.config.Names() {
		used[strings.ToLower(stateName(name))] = true
	}
	for name := range w.connectors {
		used[strings.ToLower(stateName(name))] = true
	}
	return used
}

// stateName converts a connector name to a directory name.
func stateName(connector string) string {
	out := make([]byte, 0, len(connector))
	for i := range len(connector) {
		b := connector[i]
		if b >= 'a' && b <= 'z' || b >= 'A' && b <= 'Z' || b >= '0' && b <= '9' || b == '-' || b == '.' && i > 0 {
			out = append(out, b)
			continue
		}
		out = append(out, fmt.Sprintf("_x%02X", b)...)
	}
	return string(out)
}
