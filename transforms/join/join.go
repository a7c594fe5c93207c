// SPDX-License-Identifier: Apache-2.0

package join

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/expr"
	"github.com/connectd/connectd/internal/statecodec"
	"github.com/connectd/connectd/transforms/internal/exprstep"
	"github.com/connectd/connectd/transforms/internal/grouped"
)

// joiner is the transform. All that it keeps across records is in state.
type joiner struct {
	*grouped.Reader
	config        connect.Config
	isLeft        *expr.Program // conditions for the sides of one stream; nil with a side input
	isRight       *expr.Program
	on, withOn    *expr.Program // nil for group.by
	value         *expr.Program
	input, as     string
	kind          string
	before, after int64
	history       int64
	alwaysPads    bool // also records whose group is null
	neither       *connect.DropReason
	records       statecodec.Records
	direct        grouped.Direct // on, or group.by

	env     expr.Env
	sides   [2]connect.Value
	found   grouped.Entries
	entries []entry
	id      []byte
	types   [2]byte // first byte of the latest id of each side, which says its type; 0 if there was none
	key     []byte
	from    []byte
	to      []byte
	buf     []byte
	one     []byte
	ended   []byte
}

var _ connect.Timed = (*joiner)(nil)

func newJoin(t connect.TransformContext) (connect.Transform, error) {
	c := t.Config
	j := &joiner{
		config: c, input: strings.ToLower(c.String("input")), as: strings.ToLower(c.String("as")), kind: strings.ToLower(c.String("kind")),
		before: c.Int64("before.ms"), after: c.Int64("after.ms"), history: c.Int64("history.ms"), records: statecodec.Records{Prefix: []byte{tagSchema}},
		neither: &connect.DropReason{Kind: "records_of_neither_side", Message: "records meet neither left nor right and are dropped; correct the conditions, or put a Filter before"},
	}
	if !c.IsNull("within.ms") {
		j.before, j.after = c.Int64("within.ms"), c.Int64("within.ms")
	}
	err := cmp.Or(
		exprstep.Compile(&j.isLeft, c, "left"),
		exprstep.Compile(&j.isRight, c, "right"),
		exprstep.Compile(&j.on, c, "on"),
		exprstep.Compile(&j.withOn, c, "with.on"),
		exprstep.Compile(&j.value, c, "value", "left", "right"),
	)
	if err != nil {
		return nil, err
	}
	if j.Reader, err = grouped.NewReader(t, "join"); err != nil {
		return nil, err
	}
	j.Grace, j.CloseIdle, j.alwaysPads = c.Int64("grace.ms"), c.Int64("close.idle.ms"), c.IsNull("null.key")
	j.NullIsGroup, j.Group.AnyInteger = true, true // each kind of join decides about a null by itself
	on := j.Group
	if j.on != nil {
		on = grouped.ProgramGroup(j.on)
		on.AnyInteger = true
	}
	j.direct = on.Direct()
	return j, nil
}

// StateSpec names what the stored records depend on. The value may be changed over the same
// state.
func (j *joiner) StateSpec() connect.StateSpec {
	// Where every partition has the whole table, any key finds its row.
	own := j.as == asGlobal || j.Group.ByRecordKey() && j.on == nil && j.withOn == nil
	return connect.StateSpec{
		Version: fmt.Sprintf("join/%d %s with %s kind=%s group.by=%s before=%d after=%d grace=%d history=%d on=%s with.on=%s",
			version, j.input, j.as, j.kind, j.Group, j.before, j.after, j.Grace, j.history, source(j.on), source(j.withOn)),
		Ordered: true, ByRecordKey: own,
	}
}

func source(p *expr.Program) string {
	if p == nil {
		return ""
	}
	return p.Source()
}

// Apply handles a record of the left side, or of both if they come in one stream.
func (j *joiner) Apply(c *connect.Context, r *connect.Record, emit connect.Emit) error {
	if j.isLeft == nil {
		return j.apply(c, r, left, emit)
	}
	j.env.Record, j.env.Arena = r, c.Arena
	isLeft, err := j.isLeft.Test(&j.env)
	if err != nil {
		return fmt.Errorf("join: left: %w", err)
	}
	isRight, err := j.isRight.Test(&j.env)
	if err != nil {
		return fmt.Errorf("join: right: %w", err)
	}
	if !isLeft && !isRight && c.ReportDropped != nil {
		c.ReportDropped(1, j.neither)
	}
	if isLeft {
		in := *r // a record of both sides joins with itself
		if err := j.apply(c, &in, left, emit); err != nil {
			return err
		}
	}
	if isRight {
		return j.apply(c, r, right, emit)
	}
	return nil
}

// applyRight handles a record of the right side.
func (j *joiner) applyRight(c *connect.Context, r *connect.Record, emit connect.Emit) error {
	return j.apply(c, r, right, emit)
}

func (j *joiner) apply(c *connect.Context, r *connect.Record, s side, emit connect.Emit) error {
	j.env.Record, j.env.Arena = r, c.Arena
	switch {
	case j.as == asStream:
		return j.stream(c, r, s, emit)
	case j.input == asStream && s == left:
		return j.lookup(c, r, emit)
	case j.input == asStream:
		return j.setRow(c, r)
	case j.on == nil && j.withOn == nil:
		return j.table(c, r, s, emit)
	case s == left:
		return j.foreignLeft(c, r, emit)
	default:
		return j.foreignRight(c, r, emit)
	}
}

// OnTimer ends the window of records, or the time that a record waits for a table.
func (j *joiner) OnTimer(c *connect.Context, _ int64, key []byte, emit connect.Emit) error {
	if key[0] == tagWaiting {
		return j.waited(c, key, emit)
	}
	return j.expire(c, key, false, emit)
}

// release ends the wait. Records that have met another one stay, and can meet more.
func (j *joiner) release(c *connect.Context, at int64, key []byte, emit connect.Emit) (bool, error) {
	if key[0] == tagWaiting {
		c.State.DeleteTimer(at, key)
		return false, j.waited(c, key, emit)
	}
	return false, j.expire(c, key, true, emit)
}

// row sets the value of a result. A side without a match is nil.
func (j *joiner) row(c *connect.Context, out *connect.Record, l, r *entry) error {
	j.sides = [2]connect.Value{}
	if l != nil {
		j.sides[left] = l.value
	}
	if r != nil {
		j.sides[right] = r.value
	}
	j.env.Record, j.env.Arena, j.env.Extra = out, c.Arena, j.sides[:]
	v, err := j.value.Eval(&j.env)
	j.env.Extra = nil
	if err != nil {
		return fmt.Errorf("join: value: %w", err)
	}
	out.Value, out.ValueSchema = expr.Schemaless(c.Arena, v), expr.SchemaOf(v)
	return nil
}

// reference appends the key in the right table that a record refers to by on or with.on, or by its
// group without them. ok is false if that is null.
func (j *joiner) reference(c *connect.Context, dst []byte, r *connect.Record, on *expr.Program) (id []byte, ok bool, err error) {
	j.env.Record, j.env.Arena = r, c.Arena
	if on == nil {
		k, err := j.Group.Of(&j.env)
		return j.Group.AppendID(dst, k), !k.IsNull() || j.Group.Single(), err
	}
	v, err := on.Eval(&j.env)
	if err != nil {
		return dst, false, fmt.Errorf("join: %w", err)
	}
	return statecodec.AppendKey(dst, v), !v.IsNull(), nil
}

// rekey gives the record the key of its group, which is that of the result.
func (j *joiner) rekey(c *connect.Context, r *connect.Record, k connect.Value) {
	if !j.Group.ByRecordKey() {
		r.Key, r.KeySchema = expr.Schemaless(c.Arena, k), expr.SchemaOf(k)
	}
}
