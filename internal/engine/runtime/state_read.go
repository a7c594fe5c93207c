// SPDX-License-Identifier: Apache-2.0

package runtime

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/state"
)

// Reasons why the state of a task cannot be read.
var (
	// ErrNoStep is returned if no stateful transform has this name.
	ErrNoStep = errors.New("the connector has no stateful transform with this name")
	// ErrNoTime is returned if a query has a time range, but the entries have no time.
	ErrNoTime = errors.New("the entries have no time")
	// ErrStateClosed is returned while the task restores its state, and after it has closed it.
	ErrStateClosed = errors.New("the state is not open")
)

// StateTable describes the state of a transform in one task partition.
type StateTable struct {
	state.Stats
	Name  string // state.name of the transform, or its alias
	Class string // of the transform
}

// StateQuery selects entries in the state of a transform.
type StateQuery struct {
	Step      string // alias or state.name
	Partition int32
	// Key selects the entries of one key, as JSON or as a string without quotes; nil selects all.
	Key *string
	// From and To select entries by their time, in milliseconds; To is exclusive. Nil is no limit.
	From, To *int64
	// After is the cursor of the entry after which to continue; nil starts at the first one.
	After []byte
}

// StateEntry is a committed entry in the state of a transform.
type StateEntry struct {
	connect.StateEntry
	Cursor []byte
	// Only means that the query had a key that has exactly one entry.
	Only bool
}

func (t *Task) setTables(tables *state.Tables) { t.tables.Store(tables) }

// StateSteps returns the names of the stateful transforms in order: the alias, and state.name if it differs. It
// may be called from any goroutine.
func (t *Task) StateSteps() []string {
	var names []string
	for _, s := range t.p.chain.stateSteps() {
		names = append(names, s.Alias)
		if s.Name != "" && s.Name != s.Alias {
			names = append(names, s.Name)
		}
	}
	return names
}

// StateTables describes the committed state of the task, ordered by step, then partition. It may be called from any
// goroutine while Run runs.
func (t *Task) StateTables() ([]StateTable, error) {
	tables := t.tables.Load()
	switch {
	case tables == nil && (t.noState.Load() || len(t.p.chain.stateSteps()) == 0):
		return nil, nil
	case tables == nil:
		return nil, ErrStateClosed
	}
	stats, err := tables.Stats()
	out := make([]StateTable, len(stats))
	for i, s := range stats {
		step := t.p.chain.statefulStep(s.Step)
		out[i] = StateTable{s, step.stateID(), step.class}
	}
	return out, closedState(err)
}

func closedState(err error) error {
	if errors.Is(err, state.ErrClosed) {
		return ErrStateClosed
	}
	return err
}

// ReadState calls fn with the committed entries that a query selects, until fn returns false. Each entry is as of one
// commit, but the pipeline continues: later entries may be of later commits. Values are valid during the call of fn.
// ReadState may be called from any goroutine while Run runs. It returns ErrStateClosed if the task does not own the
// partition.
func (t *Task) ReadState(ctx context.Context, q StateQuery, fn func(StateEntry) bool) error {
	s := t.p.chain.statefulStep(q.Step)
	if s == nil {
		return ErrNoStep
	}
	tables := t.tables.Load()
	if tables == nil {
		return ErrStateClosed
	}
	return connect.Guard(func() error {
		d, closeDescriber, err := t.describer(s)
		if err != nil {
			return err
		}
		defer closeDescriber()
		r := &stateReader{ctx: ctx, tables: tables, step: s.alias, q: q, describer: d, fn: fn}
		r.state.State, r.state.Arena = &r.committed, &r.arena
		if q.Key != nil {
			err = r.readKey(*q.Key)
		} else {
			_, err = r.scan(nil, q.After)
		}
		return closedState(err)
	})
}

// describer creates another instance of a transform, since that of the chain belongs to the pipeline.
func (t *Task) describer(s *step) (*connect.Declaration, func(), error) {
	if s.declared.DescribeState == nil {
		return &connect.Declaration{DescribeState: describeBytes, StateKeys: byteKeys}, func() {}, nil
	}
	o := t.o
	o.Log = slog.New(slog.DiscardHandler)
	o.warnings = connect.NewWarnings(o.Log)
	b := builder{o: &o, p: t.p}
	fresh, _ := b.step(s.alias)
	release := func() {
		closePart(fresh.transform, s.alias, o.Log)
		closePart(fresh.predicate, s.alias, o.Log)
	}
	if fresh.declared.DescribeState == nil {
		release()
		return nil, nil, fmt.Errorf("create transform %s to read its state: %w", s.alias, b.errs.OrNil())
	}
	return &fresh.declared, release, nil
}

// stateReader runs one query.
type stateReader struct {
	ctx       context.Context
	tables    *state.Tables
	step      string
	q         StateQuery
	describer *connect.Declaration
	fn        func(StateEntry) bool

	arena     connect.Arena
	state     connect.Context
	committed committedState
	only      bool
	stopped   bool // fn has returned false
}

// committedState is a connect.State that can only be read.
type committedState struct {
	connect.State
	get func(key []byte) ([]byte, bool)
}

// Get implements connect.State.
func (s *committedState) Get(key []byte) ([]byte, bool) { return s.get(key) }

// readKey reads the entries of the first interpretation of a key that has any.
func (r *stateReader) readKey(text string) error {
	for _, candidate := range keysOf(text) {
		keys := r.describer.StateKeys(candidate)
		if len(r.q.After) > 0 { // continue with the key that the last page ended in
			at := slices.IndexFunc(keys, func(k connect.StateKey) bool { return bytes.HasPrefix(state.CursorKey(r.q.After), k.Key) })
			if at < 0 {
				continue
			}
			keys = keys[at:]
		}
		found := false
		after := r.q.After
		for _, k := range keys {
			var some bool
			var err error
			if r.only = !k.Prefix; r.only {
				some, err = r.visit(k.Key)
			} else {
				some, err = r.scan(k.Key, after)
			}
			if err != nil {
				return err
			}
			found, after = found || some, nil
		}
		if found || len(r.q.After) > 0 {
			return nil
		}
	}
	return nil
}

// scan reads the entries whose keys begin with prefix, and reports whether there are any.
func (r *stateReader) scan(prefix, cursor []byte) (found bool, err error) {
	for !r.stopped {
		keys, next, err := r.tables.Keys(r.step, r.q.Partition, prefix, cursor)
		if err != nil {
			return found, err
		}
		for _, key := range keys {
			some, err := r.visit(key)
			if err != nil || r.stopped {
				return true, err
			}
			found = found || some
		}
		if next == nil {
			break
		}
		if cursor, err = next, r.ctx.Err(); err != nil {
			return found, err
		}
	}
	return found, nil
}

// visit passes the entry under a key to fn, if the query selects it.
func (r *stateReader) visit(key []byte) (found bool, err error) {
	if r.stopped {
		return false, nil
	}
	r.arena.Reset()
	e := StateEntry{Only: r.only}
	err = r.tables.View(r.step, r.q.Partition, func(get func([]byte) ([]byte, bool)) error {
		value, ok := get(key)
		if !ok {
			return nil
		}
		r.committed.get = get
		var err error
		if e.StateEntry, found, err = r.describer.DescribeState(&r.state, key, value); err != nil {
			return fmt.Errorf("describe the entry with the key %x: %w", key, err)
		}
		return nil
	})
	if err != nil || !found {
		return false, err
	}
	if r.q.From != nil || r.q.To != nil {
		if e.Start == 0 && e.End == 0 {
			return false, ErrNoTime
		}
		if r.q.From != nil && e.End <= *r.q.From || r.q.To != nil && e.Start >= *r.q.To {
			return false, nil
		}
	}
	if e.Cursor, err = r.tables.CursorAfter(r.step, r.q.Partition, key); err != nil {
		return false, err
	}
	r.stopped = !r.fn(e)
	return true, nil
}

// describeBytes shows the state of transforms that cannot describe it.
func describeBytes(c *connect.Context, key, value []byte) (connect.StateEntry, bool, error) {
	return connect.StateEntry{Key: connect.Bytes(c.Arena.Copy(key)), Members: []connect.MapEntry{connect.Member("value", connect.Bytes(c.Arena.Copy(value)))}}, true, nil
}

// byteKeys finds a key in such state.
func byteKeys(key connect.Value) []connect.StateKey {
	if k := key.Kind(); k != connect.KindString && k != connect.KindBytes {
		return nil
	}
	return []connect.StateKey{{Key: key.Bytes()}}
}
