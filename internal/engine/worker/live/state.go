// SPDX-License-Identifier: Apache-2.0

package live

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math"
	"slices"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/problem"
	"github.com/connectd/connectd/internal/engine/state"
	"github.com/connectd/connectd/internal/engine/state/taskstate"
	"github.com/connectd/connectd/internal/engine/worker/catalog"
	connectjson "github.com/connectd/connectd/internal/format/json"
)

// StateReader is a task whose state can be queried; *task.Task is one.
type StateReader interface {
	StateSteps() []string
	StateTables() ([]taskstate.Table, error)
	ReadState(ctx context.Context, q taskstate.Query, fn func(taskstate.Entry) bool) error
}

// StateStore describes the committed state of a transform.
type StateStore struct {
	Step       string           `json:"step"`
	Type       string           `json:"type"`
	Changelog  string           `json:"changelog"`
	Partitions []PartitionState `json:"partitions"`
}

// PartitionState describes the state in one task partition.
type PartitionState struct {
	Partition int32 `json:"partition"`
	Task      int   `json:"task"`
	// Entries is nil if the store does not know it.
	Entries *int64 `json:"entries"`
	Bytes   int64  `json:"bytes"`
	// StreamTime is nil before the first record with a time.
	StreamTime *int64 `json:"stream_time"`
}

// StateQuery selects entries of a transform; see taskstate.Query.
type StateQuery struct {
	Step     string
	Key      *string
	From, To *int64
	// After is the Cursor of a StateEntry.
	After *StateCursor
}

// StateCursor is the position of an entry in the state of a transform.
type StateCursor struct {
	Partition int32
	Position  []byte
}

// StateEntry is a committed entry in the state of a transform.
type StateEntry struct {
	Task   int
	Cursor StateCursor
	// Only means that the query had a key that has exactly one entry.
	Only bool
	// JSON is the entry as an object.
	JSON []byte
}

// statePart is the state of a transform in one task partition, and the task that has it.
type statePart struct {
	taskstate.Table
	task   int
	reader StateReader
}

// StateHere is the state of a connector on one worker.
type StateHere struct {
	// Tasks are those whose state is available.
	Tasks  []int        `json:"tasks"`
	Stores []StateStore `json:"stores"`
}

// StateStores describes the state of all transforms of a connector, in their order. The status of the error is
// 409 while a task does not run on this worker or restores its state.
func (t *Tasks) StateStores(name string) ([]StateStore, error) {
	here, err := t.StateHere(name)
	if err != nil {
		return nil, err
	}
	if !t.complete(name, here.Tasks) {
		return nil, StateClosed(name)
	}
	return here.Stores, nil
}

// StateHere describes the state of the tasks that run on this worker.
func (t *Tasks) StateHere(name string) (StateHere, error) {
	parts, open, err := t.stateParts(name)
	return StateHere{open, storesOf(parts)}, err
}

func storesOf(parts []statePart) []StateStore {
	stores := []StateStore{}
	for _, p := range parts {
		i := slices.IndexFunc(stores, func(s StateStore) bool { return s.Step == p.Step })
		if i < 0 {
			i = len(stores)
			stores = append(stores, StateStore{Step: p.Step, Type: connect.SimpleName(p.Class), Changelog: p.Topic})
		}
		one := PartitionState{Partition: p.Partition, Task: p.task, Bytes: p.Bytes}
		if p.Entries >= 0 {
			one.Entries = &p.Entries
		}
		if p.StreamTime != math.MinInt64 {
			one.StreamTime = &p.StreamTime
		}
		stores[i].Partitions = append(stores[i].Partitions, one)
	}
	return stores
}

// complete reports whether the state of all tasks of a connector is available, if it is that of these tasks.
func (t *Tasks) complete(name string, open []int) bool {
	s, _ := t.Catalog.Connector(name)
	return len(open) > 0 && len(open) >= len(s.Tasks)
}

// stateParts returns the open state of the tasks that run on this worker, by step and partition, and their numbers. Tasks
// that restore their state are left out.
func (t *Tasks) stateParts(name string) (parts []statePart, open []int, err error) {
	if _, err := t.Catalog.Find(name); err != nil {
		return nil, nil, err
	}
	readers := able[StateReader](t.Running(name))
	var order []string
	for _, id := range slices.Sorted(maps.Keys(readers)) {
		order = readers[id].StateSteps()
		tables, err := readers[id].StateTables()
		if errors.Is(err, taskstate.ErrClosed) {
			continue
		}
		if err != nil {
			return nil, nil, problem.Internal("Cannot read the state of connector %s: %v", name, err)
		}
		open = append(open, id)
		for _, table := range tables {
			parts = append(parts, statePart{table, id, readers[id]})
		}
	}
	slices.SortStableFunc(parts, func(a, b statePart) int {
		return cmp.Or(slices.Index(order, a.Step)-slices.Index(order, b.Step), int(a.Partition-b.Partition))
	})
	return parts, open, nil
}

// StateClosed returns the error for a connector whose state is not available on all tasks.
func StateClosed(name string) error {
	return problem.Conflict("The state of connector %s is not available: its tasks are not running or are restoring it", name)
}

// ReadState calls fn with the committed entries that a query selects, in the order of the partitions, until fn
// returns false. The status of the error is 404 for an unknown connector or transform, and 409 while a task does not
// run on this worker or restores its state. A query for a key needs only the task that has it.
func (t *Tasks) ReadState(ctx context.Context, name string, q StateQuery, fn func(StateEntry) bool) error {
	parts, open, err := t.stateParts(name)
	if err != nil {
		return err
	}
	if err := t.checkStep(name, q.Step); err != nil {
		return err
	}
	complete := t.complete(name, open)
	if !complete && q.Key == nil {
		return StateClosed(name)
	}
	found := false
	err = readParts(ctx, name, parts, q, func(e StateEntry) bool {
		found = true
		return fn(e)
	})
	if err == nil && !complete && !found {
		return StateClosed(name)
	}
	return err
}

// ReadStateHere is ReadState for the tasks that run on this worker and whose state is available.
func (t *Tasks) ReadStateHere(ctx context.Context, name string, q StateQuery, fn func(StateEntry) bool) error {
	parts, _, err := t.stateParts(name)
	if err == nil {
		err = t.checkStep(name, q.Step)
	}
	if err != nil {
		return err
	}
	return readParts(ctx, name, parts, q, fn)
}

func readParts(ctx context.Context, name string, parts []statePart, q StateQuery, fn func(StateEntry) bool) error {
	more := true
	for _, p := range parts {
		if p.Step != q.Step && p.Name != q.Step || q.After != nil && p.Partition < q.After.Partition {
			continue
		}
		in := taskstate.Query{Step: p.Step, Partition: p.Partition, Key: q.Key, From: q.From, To: q.To}
		if q.After != nil && p.Partition == q.After.Partition {
			in.After = q.After.Position
		}
		err := p.reader.ReadState(ctx, in, func(e taskstate.Entry) bool {
			more = fn(StateEntry{Task: p.task, Cursor: StateCursor{p.Partition, e.Cursor}, Only: e.Only, JSON: entryJSON(p, &e)})
			return more
		})
		if err != nil {
			return readProblem(ctx, name, q.Step, err)
		}
		if !more {
			return nil
		}
	}
	return nil
}

func readProblem(ctx context.Context, name, step string, err error) error {
	switch {
	case errors.Is(err, taskstate.ErrClosed):
		return StateClosed(name)
	case errors.Is(err, taskstate.ErrNoTime):
		return problem.BadRequest("Transform %s of connector %s has entries without a time: remove the query parameters from and to", step, name)
	case errors.Is(err, state.ErrCursor):
		return problem.BadRequest("Invalid value of query parameter after: the task has been restarted since; start again without it")
	case ctx.Err() != nil:
		return ctx.Err()
	}
	return problem.Internal("Cannot read the state of transform %s of connector %s: %v", step, name, err)
}

// entryJSON returns an entry as an object. The task is part of it only in the response to a query for one entry: it can
// change with a restart, and then two exports would differ.
func entryJSON(p statePart, e *taskstate.Entry) []byte {
	members := []connect.MapEntry{connect.Member("step", connect.String(p.Step))}
	if e.Only {
		members = append(members, connect.Member("task", connect.Int64(int64(p.task))))
	}
	members = append(members, connect.Member("partition", connect.Int64(int64(p.Partition))), connect.Member("key", e.Key))
	return connectjson.Append(nil, connect.Map(append(members, e.Members...)))
}

// checkStep returns an error with status 404 if the connector has no such stateful transform.
func (t *Tasks) checkStep(name, step string) error {
	for _, r := range able[StateReader](t.Running(name)) {
		if steps := r.StateSteps(); !slices.Contains(steps, step) {
			return catalog.NoStep(name, step, steps)
		}
		break // all tasks have the same
	}
	return nil
}
