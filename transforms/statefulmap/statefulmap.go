// SPDX-License-Identifier: Apache-2.0

// Package statefulmap is the transform StatefulMap, which keeps a value for each group, and computes the next one and its
// output with expressions.
package statefulmap

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/expr"
	"github.com/connectd/connectd/internal/statecodec"
	"github.com/connectd/connectd/transforms/internal/exprstep"
	"github.com/connectd/connectd/transforms/internal/grouped"
)

// version is the first byte of each stored state.
const version = 1

// Plugin returns StatefulMap.
func Plugin() connect.TransformPlugin {
	return connect.TransformPlugin{
		PluginInfo: connect.PluginInfo{
			Class: "StatefulMap",
			Doc:   "Maintains a state for each key, updates it with each record, and emits the result of an expression.",
			Config: connect.Define(grouped.Keys(
				grouped.GroupBy(),
				connect.StringKey("key", "key", "Older name for group.by, which takes a single expression.").
					Validate(expr.Check()).Low(),
				connect.StringKey("initial", "nil", "Expression for the initial state of a key.").Validate(expr.Check()),
				connect.StringKey("next", "", "Expression for the new state. The variable state is the old one. Null deletes the state.").
					Require().Validate(expr.Check("state")).High(),
				connect.StringKey("emit", "state", "Expression for the value of the output. The variable state is the new state, previous the old one. If the result is null, nothing is emitted.").
					Validate(expr.Check("state", "previous")).High(),
				connect.BoolKey("each", false, "Whether emit results in a list, of which each element becomes a record."),
				connect.DurationKey("ttl.ms", 0, "Deletes the state of a key that had no record for this long in stream time. 0 keeps it.").
					Validate(connect.Between(0, grouped.MaxMillis)),
				connect.StringKey("wake", "", "Expression for a time at which the key emits again without a record, in stream time. Null cancels the time that was set.").
					Nullable().Validate(expr.Check("state", "previous")),
				connect.StringKey("woken", "", "Expression for the value that is emitted then. The variable state is the state of the key.").
					Nullable().Validate(expr.Check("state")),
				grouped.CloseIdle("Wakes and expires the keys that are left once no input of the task has had records for this long."),
				grouped.NullKey("error", "What happens to records whose group is null. error: they are record errors. drop: they are counted and reported."),
			)...),
			Validate: validateStatefulMap,
		},
		New: newStatefulMap,
	}
}

func validateStatefulMap(c connect.Config) connect.ConfigErrors {
	errs := append(grouped.Validate(c), grouped.CheckAlias(c, "key")...)
	if c.IsNull("wake") != c.IsNull("woken") {
		errs = append(errs, connect.ConfigError{Key: "wake", Value: c.String("wake"), Rule: "wake and woken have to be set together"})
	}
	if !c.IsNull("close.idle.ms") && c.IsNull("wake") && c.Int64("ttl.ms") == 0 {
		errs = append(errs, connect.ConfigError{Key: "close.idle.ms", Value: c.Raw()["close.idle.ms"], Rule: "means nothing without wake or ttl.ms", Hint: "remove it"})
	}
	return append(errs, grouped.CheckIdle(c, c.Int64("ttl.ms"), "ttl.ms")...)
}

// statefulMap is StatefulMap.
type statefulMap struct {
	*grouped.Reader
	initial, next, emit *expr.Program
	wake, woken         *expr.Program // nil for none
	each                bool
	ttl                 int64 // milliseconds; 0 for none
	dates               dates
	direct              grouped.Direct // group.by

	env  expr.Env
	in   connect.Record   // the record with its event time
	vars [2]connect.Value // state, previous
	id   []byte
	buf  []byte
}

var _ connect.Timed = (*statefulMap)(nil)

func newStatefulMap(t connect.TransformContext) (connect.Transform, error) {
	c := t.Config
	m := &statefulMap{each: c.Bool("each"), ttl: c.Int64("ttl.ms")}
	err := cmp.Or(
		exprstep.Compile(&m.initial, c, "initial"),
		exprstep.Compile(&m.next, c, "next", "state"),
		exprstep.Compile(&m.emit, c, "emit", "state", "previous"),
		exprstep.Compile(&m.wake, c, "wake", "state", "previous"),
		exprstep.Compile(&m.woken, c, "woken", "state"),
	)
	if err != nil {
		return nil, err
	}
	if m.Reader, err = grouped.NewReader(t, "stateful map"); err != nil {
		return nil, err
	}
	if c.Has("key") {
		if m.Group, err = grouped.ExpressionGroup(c.String("key")); err != nil {
			return nil, fmt.Errorf("configure key: %w", err)
		}
	}
	m.CloseIdle, m.direct = c.Int64("close.idle.ms"), m.Group.Direct()
	m.dates = newDates(t, m.isTimed())
	return m, nil
}

// StateSpec depends on the group only: next and emit may be changed without losing the state. The
// version calls the group key, which was the setting's first name.
func (m *statefulMap) StateSpec() connect.StateSpec {
	by := "key=" + m.Group.String()
	if m.Group.Single() {
		by = "group.by=none"
	}
	return connect.StateSpec{Version: fmt.Sprintf("statefulmap/%d %s", version, by), ByRecordKey: m.Group.ByRecordKey()}
}

// Declare implements connect.Declarer.
func (m *statefulMap) Declare() connect.Declaration {
	return connect.Declaration{
		GroupedBy:      m.GroupedBy(),
		AppendStateKey: m.appendStateKey,
		CloseAfter:     m.CloseIdle,
		Explanation:    m.explain(),
		DescribeState:  m.describeState,
		StateKeys:      m.stateKeys,
	}
}

func (m *statefulMap) appendStateKey(dst []byte, r *connect.Record) []byte {
	return m.direct.AppendID(dst, r)
}

func (m *statefulMap) explain() string {
	text := fmt.Sprintf("%s, make the state %s and emit %s", m.Group.Each(), m.next.Source(), m.emit.Source())
	if m.ttl > 0 {
		text += ", and forget it after " + grouped.Span(m.ttl) + " without a record"
	}
	return text
}

// Apply updates the state of the record's group and emits the result.
func (m *statefulMap) Apply(c *connect.Context, r *connect.Record, emit connect.Emit) error {
	m.env.Record, m.env.Arena, m.env.Extra = r, c.Arena, m.vars[:]
	ok, err := m.read(c, r)
	if !ok {
		return err
	}
	if m.dates.field {
		m.in = *r
		m.in.Timestamp = m.Time
		r = &m.in
	}
	m.env.Record, m.env.Arena = r, c.Arena // timers may have changed them
	m.id = m.StateKey()
	old, err := m.load(c)
	if err != nil {
		return err
	}
	m.vars[0], m.vars[1] = old, old
	state, err := m.next.Eval(&m.env)
	if err != nil {
		return fmt.Errorf("stateful map: next: %w", err)
	}
	m.vars[0] = state
	out, err := m.emit.Eval(&m.env)
	if err != nil {
		return fmt.Errorf("stateful map: emit: %w", err)
	}
	if m.isTimed() {
		if err := m.setTimes(c, r, state); err != nil {
			return err
		}
	}
	m.store(c.State, state)
	if out.IsNull() {
		return nil
	}
	if !m.Group.ByRecordKey() {
		r.Key, r.KeySchema, r.Partition = expr.Schemaless(c.Arena, m.Key), expr.SchemaOf(m.Key), connect.NoPartition
	}
	if m.each {
		return exprstep.EmitEach(c.Arena, r, out, emit)
	}
	if m.emit.Name() != "value" {
		r.Value, r.ValueSchema = expr.Schemaless(c.Arena, out), expr.SchemaOf(out)
	}
	emit(r)
	return nil
}

var errState = errors.New("stateful map: stored state is corrupt")

// load returns the stored state, or the initial one.
func (m *statefulMap) load(c *connect.Context) (connect.Value, error) {
	b, ok := c.State.Get(m.id)
	if !ok {
		v, err := m.initial.Eval(&m.env)
		if err != nil {
			return v, fmt.Errorf("stateful map: initial: %w", err)
		}
		return v, nil
	}
	return unpack(c.Arena, b)
}

func (m *statefulMap) store(s connect.State, state connect.Value) {
	if state.IsNull() {
		s.Delete(m.id)
		return
	}
	m.buf = statecodec.Append(append(m.buf[:0], version), state)
	s.Put(m.id, m.buf)
}

// unpack decodes a stored state.
func unpack(a *connect.Arena, b []byte) (connect.Value, error) {
	if len(b) == 0 || b[0] != version {
		return connect.Value{}, errState
	}
	v, rest, err := statecodec.Read(a, b[1:])
	if err != nil || len(rest) != 0 {
		return v, errors.Join(errState, err)
	}
	return v, nil
}
