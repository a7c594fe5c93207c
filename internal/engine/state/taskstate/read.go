// SPDX-License-Identifier: Apache-2.0

package taskstate

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/plan"
	"github.com/connectd/connectd/internal/engine/state"
	connectjson "github.com/connectd/connectd/internal/format/json"
)

// Reader is the part of a State that answers queries.
type Reader interface {
	StateSteps() []string
	StateTables() ([]Table, error)
	ReadState(ctx context.Context, q Query, fn func(Entry) bool) error
}

// Reasons why the state of a task cannot be read.
var (
	// ErrNoStep is returned if no stateful transform has this name.
	ErrNoStep = errors.New("the connector has no stateful transform with this name")
	// ErrNoTime is returned if a query has a time range, but the entries have no time.
	ErrNoTime = errors.New("the entries have no time")
	// ErrClosed is returned while the task restores its state, and after it has closed it.
	ErrClosed = errors.New("the state is not open")
)

// Table describes the state of a transform in one task partition.
type Table struct {
	state.Stats
	Name  string // state.name of the transform, or its alias
	Class string // of the transform
}

// Query selects entries in the state of a transform.
type Query struct {
	Step      string // alias or state.name
	Partition int32
	// Key selects the entries of one key, as JSON or as a string without quotes; nil selects all.
	Key *string
	// From and To select entries by their time, in milliseconds; To is exclusive. Nil is no limit.
	From, To *int64
	// After is the cursor of the entry after which to continue; nil starts at the first one.
	After []byte
}

// Entry is a committed entry in the state of a transform.
type Entry struct {
	connect.StateEntry
	Cursor []byte
	// Only means that the query had a key that has exactly one entry.
	Only bool
}

// StateSteps returns the names of the stateful transforms in order: the alias, and state.name if it differs.
func (s *State) StateSteps() []string {
	var names []string
	for _, step := range s.plan.StateSteps() {
		names = append(names, step.Alias)
		if step.Name != "" && step.Name != step.Alias {
			names = append(names, step.Name)
		}
	}
	return names
}

// StateTables describes the committed state of the task, ordered by step, then partition.
func (s *State) StateTables() ([]Table, error) {
	tables := s.tables.Load()
	switch {
	case tables == nil && (s.none.Load() || !s.plan.Stateful()):
		return nil, nil
	case tables == nil:
		return nil, ErrClosed
	}
	stats, err := tables.Stats()
	out := make([]Table, len(stats))
	for i := range stats {
		step := s.plan.StatefulStep(stats[i].Step)
		out[i] = Table{stats[i], step.StateName(), step.Class}
	}
	return out, closedState(err)
}

func closedState(err error) error {
	if errors.Is(err, state.ErrClosed) {
		return ErrClosed
	}
	return err
}

// ReadState calls fn with the committed entries that a query selects, until fn returns false. Each entry is as of one
// commit, but the pipeline continues: later entries may be of later commits. Values are valid during the call of fn.
// It returns ErrClosed if the task does not own the
// partition.
func (s *State) ReadState(ctx context.Context, q Query, fn func(Entry) bool) error {
	step := s.plan.StatefulStep(q.Step)
	if step == nil {
		return ErrNoStep
	}
	tables := s.tables.Load()
	if tables == nil {
		return ErrClosed
	}
	return connect.Guard(func() error {
		d, closeDescriber, err := s.describer(step)
		if err != nil {
			return err
		}
		defer closeDescriber()
		r := &stateReader{ctx: ctx, tables: tables, step: step.Alias, q: q, describer: d, fn: fn}
		r.state.State, r.state.Arena = &r.committed, &r.arena
		if q.Key != nil {
			err = r.readKey(*q.Key)
		} else {
			_, err = r.scan(nil, q.After)
		}
		return closedState(err)
	})
}

// stateReader runs one query.
type stateReader struct {
	ctx       context.Context
	tables    *state.Tables
	step      string
	q         Query
	describer *connect.Declaration
	fn        func(Entry) bool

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
	e := Entry{Only: r.only}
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

// describer creates another instance of a transform, since that of the plan belongs to the pipeline.
func (s *State) describer(step *plan.Step) (d *connect.Declaration, release func(), err error) {
	if step.DescribeState == nil {
		return &connect.Declaration{DescribeState: describeBytes, StateKeys: byteKeys}, func() {}, nil
	}
	fresh, err := s.plan.Copy(step.Alias)
	if err != nil {
		return nil, nil, fmt.Errorf("create transform %s to read its state: %w", step.Alias, err)
	}
	return &fresh.Steps[0].Declaration, fresh.Close, nil
}

// keysOf returns the keys that a text can stand for, most likely first: JSON, with integers in each width that a
// schema can have, and the text itself.
func keysOf(text string) []connect.Value {
	var keys []connect.Value
	v, err := connectjson.Parse(&connect.Arena{}, []byte(text))
	if err == nil && !v.IsNull() {
		keys = append(keys, v)
		for _, width := range []func(int64) (connect.Value, bool){
			func(n int64) (connect.Value, bool) { return connect.Int32(int32(n)), int64(int32(n)) == n },
			func(n int64) (connect.Value, bool) { return connect.Int16(int16(n)), int64(int16(n)) == n },
			func(n int64) (connect.Value, bool) { return connect.Int8(int8(n)), int64(int8(n)) == n },
		} {
			if narrow, changed := narrowed(v, width); changed {
				keys = append(keys, narrow)
			}
		}
	}
	return append(keys, connect.String(text))
}

// narrowed returns v with all integers in one width, where they fit, and reports whether it has any.
func narrowed(v connect.Value, width func(int64) (connect.Value, bool)) (connect.Value, bool) {
	switch v.Kind() {
	case connect.KindInt64:
		if n, fits := width(v.Int()); fits {
			return n, true
		}
	case connect.KindArray:
		out, changed := make([]connect.Value, v.Len()), false
		for i, e := range v.Array() {
			var some bool
			out[i], some = narrowed(e, width)
			changed = changed || some
		}
		return connect.Array(out), changed
	case connect.KindMap:
		out, changed := make([]connect.MapEntry, v.Len()), false
		for i, e := range v.Map() {
			var some bool
			out[i].Key = e.Key
			out[i].Value, some = narrowed(e.Value, width)
			changed = changed || some
		}
		return connect.Map(out), changed
	}
	return v, false
}
