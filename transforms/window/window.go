// SPDX-License-Identifier: Apache-2.0

package window

import (
	"fmt"
	"hash/maphash"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/expr"
	"github.com/connectd/connectd/transforms/internal/grouped"
)

// window is the transform. All that it keeps across records is in state; its fields are
// settings and memory that is used again.
type window struct {
	*grouped.Reader
	kind       kind
	aggregates []aggregate
	rows       rows
	having     *expr.Program
	updates    bool
	finals     bool
	direct     grouped.Direct // group.by

	env   expr.Env
	maths *maths
	items []item
	group []byte // of the record, while stream time moves
	entry entry
	key   []byte
	buf   []byte
	topic string
	row   connect.Record
}

var _ connect.Timed = (*window)(nil)

// span is one window: its start and its end in milliseconds. Whether the end is part of it
// depends on the kind.
type span struct{ start, end int64 }

// kind is a kind of window.
type kind interface {
	// apply adds a record to its windows. Group, time and items of w are those of the record.
	apply(w *window, c *connect.Context, r *connect.Record, emit connect.Emit) error
	// onTimer ends what is due under a key.
	onTimer(w *window, c *connect.Context, at int64, key []byte, emit connect.Emit) error
	// version names all that the stored entries depend on.
	version() string
	// explain names the windows for people; "" if there are none.
	explain() string
}

// item is what a record adds to one aggregate.
type item struct {
	value connect.Value
	ok    bool
}

func newWindow(t connect.TransformContext) (connect.Transform, error) {
	c := t.Config
	w := &window{
		kind: newKind(t), rows: newRows(c),
		updates: !strings.EqualFold(c.String("emit"), emitFinal), finals: !strings.EqualFold(c.String("emit"), emitUpdate),
	}
	var err error
	if w.aggregates, err = parseAggregates(c.String("aggregates"), isTable(c)); err != nil {
		return nil, fmt.Errorf("configure aggregates: %w", err)
	}
	if text := c.String("having"); text != "" {
		if w.having, err = expr.CompileCondition(text); err != nil {
			return nil, fmt.Errorf("configure having: %w", err)
		}
	}
	if w.maths, err = newMaths(); err != nil {
		return nil, err
	}
	if w.Reader, err = grouped.NewReader(t, "window"); err != nil {
		return nil, err
	}
	if !c.IsNull("by") {
		if w.Group, err = grouped.ParseGroup(groupOf[strings.ToLower(c.String("by"))]); err != nil {
			return nil, err
		}
	}
	w.Grace, w.CloseIdle = c.Int64("grace.ms"), c.Int64("close.idle.ms")
	w.rows.single, w.direct = w.Group.Single(), w.Group.Direct()
	w.items = make([]item, len(w.aggregates))
	w.entry.accs = make([]accumulator, len(w.aggregates))
	for i := range w.aggregates {
		w.rows.names = append(w.rows.names, connect.String(w.aggregates[i].name))
	}
	return w, nil
}

// newKind makes the kind of window that the settings ask for.
func newKind(t connect.TransformContext) kind {
	c := t.Config
	size, grace := c.Int64("size.ms"), c.Int64("grace.ms")
	switch strings.ToLower(c.String("window")) {
	case kindHopping:
		return &aligned{size: size, advance: c.Int64("advance.ms"), offset: c.Int64("offset.ms"), grace: grace}
	case kindSliding:
		return &sliding{size: size, grace: grace}
	case kindSession:
		return &session{gap: c.Int64("gap.ms"), grace: grace, ahead: t.Repartitioned, seed: maphash.MakeSeed()}
	case kindCount:
		return &counted{size: size}
	case kindNone:
		return &total{table: isTable(c)}
	default:
		return &aligned{size: size, advance: size, offset: c.Int64("offset.ms"), grace: grace}
	}
}

// StateSpec names what the entries depend on: the kind of window, the group, and the
// aggregates. Names of columns, emit and having may be changed over the same state.
func (w *window) StateSpec() connect.StateSpec {
	var columns []string
	for _, a := range w.aggregates {
		columns = append(columns, a.fn+"("+a.source+")")
	}
	return connect.StateSpec{
		Version: fmt.Sprintf("window/%d %s group.by=%s aggregates=%s", version, w.kind.version(), w.Group, strings.Join(columns, ",")),
		Ordered: isOrdered(w.kind), ByRecordKey: w.Group.ByRecordKey(),
	}
}

// isOrdered reports whether a kind looks for neighbouring windows.
func isOrdered(k kind) bool {
	switch k.(type) {
	case *session, *sliding:
		return true
	}
	return false
}

// Apply adds the record to its windows.
func (w *window) Apply(c *connect.Context, r *connect.Record, emit connect.Emit) error {
	w.env.Record, w.env.Arena, w.maths.env.Arena = r, c.Arena, c.Arena
	if t, ok := w.kind.(*total); ok && t.table {
		return t.change(w, c, r, emit)
	}
	if ok, err := w.Read(c, &w.env); !ok {
		return err
	}
	if err := w.rows.check(w.Key); err != nil {
		return err
	}
	w.group = append(w.group[:0], w.ID...)
	if err := w.evaluate(); err != nil {
		return err
	}
	return w.kind.apply(w, c, r, emit)
}

// release lets the window end. A window that has emitted its final row is over.
func (w *window) release(*connect.Context, int64, []byte, connect.Emit) (bool, error) {
	return true, nil
}

// OnTimer ends windows.
func (w *window) OnTimer(c *connect.Context, at int64, key []byte, emit connect.Emit) error {
	w.maths.env.Arena = c.Arena
	return w.kind.onTimer(w, c, at, key, emit)
}

// evaluate works out what the record of w.env adds to each aggregate.
func (w *window) evaluate() error {
	w.maths.ts, w.maths.record = w.Time, &w.env
	for i := range w.aggregates {
		a := &w.aggregates[i]
		var err error
		if w.items[i].value, w.items[i].ok, err = a.of(&w.env); err != nil {
			return fmt.Errorf("window: %s: %w", a.name, err)
		}
	}
	return nil
}

// load reads the entry under a key into w.entry, or begins one; it reports whether it was there.
func (w *window) load(c *connect.Context, key []byte, s span) (found bool, err error) {
	b, ok := c.State.Get(key)
	if !ok {
		w.entry.begin(s)
		return false, nil
	}
	_, err = w.entry.parse(c.Arena, b)
	return true, err
}

// add puts items of a record at ts into w.entry.
func (w *window) add(items []item, ts int64) error {
	e := &w.entry
	e.latest = max(e.latest, ts)
	w.maths.ts = ts
	for i := range w.aggregates {
		if !items[i].ok {
			continue
		}
		a := &w.aggregates[i]
		if err := a.add(w.maths, a, &e.accs[i], items[i].value); err != nil {
			return a.refuse(err)
		}
	}
	return nil
}

// save writes w.entry.
func (w *window) save(c *connect.Context, key []byte, topic string) {
	w.buf = w.entry.appendTo(w.buf[:0], topic)
	c.State.Put(key, w.buf)
}

// update emits the row of w.entry after a record has changed it, and notes whether consumers
// have a row: one that no longer meets having is taken back by a tombstone.
func (w *window) update(c *connect.Context, r *connect.Record, group []byte, s span, emit connect.Emit) error {
	if !w.updates {
		return nil
	}
	row := &w.row
	*row = *r
	row.Headers = nil // those of one record, not of the window
	ok, err := w.fill(c, row, group, s, false)
	if err != nil {
		return err
	}
	if !ok && !w.entry.shown {
		return nil
	}
	if !ok {
		row.Value = connect.Null()
	}
	w.entry.shown = ok
	emit(row)
	return nil
}

// finish emits the final row of w.entry, which is stored under key, and deletes it.
func (w *window) finish(c *connect.Context, topic, key []byte, emit connect.Emit) error {
	group, start, err := splitKey(key)
	if err != nil {
		return err
	}
	if err := w.end(c, topic, group, span{start, w.entry.end}, emit); err != nil {
		return err
	}
	c.State.Delete(key)
	return nil
}

// end emits the final row of w.entry, if finals are wanted.
func (w *window) end(c *connect.Context, topic, group []byte, s span, emit connect.Emit) error {
	if !w.finals {
		return nil
	}
	if w.topic != string(topic) {
		w.topic = string(topic)
	}
	row := &w.row
	*row = connect.Record{Topic: w.topic}
	ok, err := w.fill(c, row, group, s, true)
	if err != nil || !ok && !w.entry.shown {
		return err
	}
	if !ok {
		row.Value = connect.Null()
	}
	emit(row)
	return nil
}

// fill makes row that of w.entry, and reports whether it meets having.
func (w *window) fill(c *connect.Context, row *connect.Record, group []byte, s span, final bool) (bool, error) {
	key, err := w.Group.KeyOf(c.Arena, group)
	if err != nil {
		return false, errCorrupt
	}
	if err := w.rows.fill(c.Arena, row, key, s, &w.entry, w.aggregates, w.maths, final); err != nil {
		return false, err
	}
	if w.having == nil {
		return true, nil
	}
	w.maths.having.Record, w.maths.having.Arena = row, c.Arena
	ok, err := w.having.Test(&w.maths.having)
	if err != nil {
		return false, fmt.Errorf("window: having: %w", err)
	}
	return ok, nil
}
