// SPDX-License-Identifier: Apache-2.0

package state

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/cockroachdb/pebble/v2"

	"github.com/connectd/connectd/internal/engine/state/changelog"
	"github.com/connectd/connectd/internal/engine/state/layer"
)

// Tables is the state of one task: a Table for each of its stateful transforms and task partitions. It is
// used by two goroutines. The pipeline's goroutine reads and writes through the Table handles, sets
// savepoints and freezes. The committer's goroutine serializes a frozen Batch and reports its commit: the
// methods of Batch can run concurrently with those of the pipeline. Committed is safe for concurrent use.
// All other methods must not be called concurrently.
type Tables struct {
	hasher layer.Hasher
	o      Options
	tables []*Table      // by step, then partition, as in the options
	cache  *pebble.Cache // the block cache that disk stores share; nil for memory stores

	undo    []undo
	pending int64
	memory  int64        // see Memory
	scratch layer.Blocks // values read from disk stores for the current record
	batch   *Batch       // frozen and not yet applied; nil if none
	err     error

	// mu is held for writing while overlays are swapped, once per commit, and for reading by queries of
	// committed values and by the snapshot writer.
	mu     sync.RWMutex
	closed bool

	snapshots snapshots
}

// undo is one write that can be rolled back: the previous value of a key in the active overlay. The keys
// undoStream and undoClosed stand for the table's stream time and close time, undoFired for the last timer that has fired.
type undo struct {
	table *Table
	key   layer.Ref
	old   layer.Ref
}

const (
	undoStream = layer.None
	undoClosed = layer.Tombstone
	undoFired  = layer.Reserved
)

// Table returns the table of a step, by its index in Options.Steps, and a task partition. It returns nil if
// the task does not own the partition. The table is valid as long as the Tables, so callers look it up once,
// not for each record.
func (t *Tables) Table(step int, partition int32) *Table {
	for _, table := range t.tables {
		if table.step == step && table.partition == partition {
			return table
		}
	}
	return nil
}

// Mark is a savepoint.
type Mark int

// Begin starts an input record and returns the savepoint before it. Earlier writes can no longer be rolled
// back, and bytes returned by earlier calls of Get are no longer valid.
func (t *Tables) Begin() Mark {
	if t.batch != nil && t.batch.committed.Load() {
		t.apply()
	}
	t.forget()
	return 0
}

// forget releases all savepoints, and the memory of overwritten values.
func (t *Tables) forget() {
	for _, u := range t.undo {
		if u.key > undoFired {
			u.table.active.FreeValue(u.old)
		}
	}
	t.undo = t.undo[:0]
	t.scratch.Reset()
}

// Mark sets a savepoint within the current record. Savepoints nest.
func (t *Tables) Mark() Mark { return Mark(len(t.undo)) }

// Rollback undoes all writes since the savepoint, in all tables: values, timers and times. The savepoint stays
// valid, later ones do not. Bytes that Get has returned since the savepoint are no longer valid.
func (t *Tables) Rollback(m Mark) {
	for i := len(t.undo) - 1; i >= int(m); i-- {
		t.undo[i].roll()
	}
	t.undo = t.undo[:m]
}

func (u undo) roll() {
	t := u.table
	switch u.key {
	case undoStream:
		t.now.Stream = int64(u.old)
		return
	case undoClosed:
		t.now.Closed = int64(u.old)
		return
	case undoFired:
		t.active.UndoFire(u.old)
		t.last[changelog.TagTimer&1].tag = 0
		return
	}
	o := t.active
	before := o.Size()
	v := o.Value(u.key)
	o.Replace(u.key, v, u.old)
	o.FreeValue(v)
	if v != layer.None { // see write
		t.tables.pending += o.Size() - before
	}
	if key := o.KeyAt(u.key); key[0] == changelog.TagTimer {
		at, _ := changelog.DecodeTimer(key[1:])
		t.low.isSet = false
		t.low.lower(at, key, false) // the rollback may have restored the timer
	}
}

// Err returns the first error of a store. After an error the values that were read may be wrong, so the task
// must fail without committing.
func (t *Tables) Err() error {
	return t.err
}

// Pending returns the approximate size of the uncommitted changes that are not frozen yet, in bytes.
func (t *Tables) Pending() int64 { return t.pending }

// Memory returns the approximate size of the committed state in memory, in bytes. It changes with Apply.
func (t *Tables) Memory() int64 { return t.memory }

// Freeze returns all changes since the last Freeze as an immutable batch, and starts a new one. Savepoints
// are released. The frozen changes stay visible in the tables. Freeze panics if the previous batch was not
// empty and has not been committed. It returns the same error as Err.
func (t *Tables) Freeze() (*Batch, error) {
	if err := t.Apply(); err != nil {
		return nil, err
	}
	if t.batch != nil {
		panic("state: Freeze before the previous batch is committed")
	}
	t.forget()
	b := &Batch{tables: t}
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, table := range t.tables {
		if p, changed := table.freeze(); changed {
			b.parts = append(b.parts, p)
		}
	}
	t.pending = 0
	if len(b.parts) > 0 {
		t.batch = b
	}
	return b, nil
}

// Apply applies a committed batch to the store. Begin and Freeze do so as well; a pipeline that is waiting
// for input can call it to release the batch's memory. It returns the same error as Err.
func (t *Tables) Apply() error {
	if t.batch != nil && t.batch.committed.Load() {
		t.apply()
	}
	return t.Err()
}

func (t *Tables) apply() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for i := range t.batch.parts {
		p := &t.batch.parts[i]
		t.keep(p.table.apply(p))
		t.crash(CrashInApply)
		p.table.frozen = nil
		p.overlay.Reset()
		p.table.spare = p.overlay
	}
	t.batch = nil
	t.measure()
	t.snapshots.startDue(t)
}

// measure updates the result of Memory.
func (t *Tables) measure() {
	t.memory = 0
	for _, table := range t.tables {
		t.memory += table.store.memory()
	}
}

// keep remembers the first error.
func (t *Tables) keep(err error) {
	if t.err == nil {
		t.err = err
	}
}

// Abort discards all uncommitted changes. The pipeline and the committer must have stopped. Afterwards the
// tables can be used again from the last commit on.
func (t *Tables) Abort() {
	_ = t.Apply() // Err keeps the error
	t.undo = t.undo[:0]
	t.scratch.Reset()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.batch = nil
	for _, table := range t.tables {
		table.abort()
	}
	t.pending = 0
}

// Partitions returns the task partitions of a step that the task owns. It may be called from any
// goroutine; the caller must not change them.
func (t *Tables) Partitions(step string) []int32 {
	i := slices.IndexFunc(t.o.Steps, func(s Step) bool { return s.Alias == step })
	if i < 0 {
		return nil
	}
	return t.o.ownership(i).Partitions
}

// Position is the position of one table in its changelog.
type Position struct {
	Step      string // the alias
	Topic     string
	Partition int32
	// Next is the offset after the last changelog record in the store.
	Next int64
	// Commits is the number of committed batches that have changed the table, since the changelog was created
	// or reset.
	Commits uint64
}

// Positions returns the positions of all tables, ordered by step, then partition.
// It must only be called from the pipeline's goroutine.
func (t *Tables) Positions() []Position {
	list := make([]Position, 0, len(t.tables))
	for _, table := range t.tables {
		p := table.store.position()
		list = append(list, Position{
			Step: t.o.Steps[table.step].Alias, Topic: table.topic, Partition: table.partition,
			Next: p.last + 1, Commits: p.Commits,
		})
	}
	return list
}

// Empty reports whether the task has no committed state yet.
func (t *Tables) Empty() bool {
	return !slices.ContainsFunc(t.tables, func(table *Table) bool {
		return table.store.position().Commits > 0
	})
}

// Close discards uncommitted changes, persists the local stores and closes them. It may be called more than
// once. If ctx ends before the snapshots are written, the next Open replays more of the changelog.
func (t *Tables) Close(ctx context.Context) error {
	if t.closed {
		return nil
	}
	t.Abort()
	t.snapshots.wait()
	var errs []error
	if t.err == nil {
		errs = append(errs, t.snapshots.writeLast(ctx, t))
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.closed = true
	return errors.Join(append(errs, t.release())...)
}

func (t *Tables) crash(point string) {
	if t.o.Crash != nil {
		t.o.Crash(point)
	}
}

func (t *Tables) now() int64 { return t.o.Now().UnixMilli() }
