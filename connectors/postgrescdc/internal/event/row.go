// SPDX-License-Identifier: Apache-2.0

package event

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/offset"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/table"
	"github.com/connectd/connectd/connectors/postgrescdc/pgoutput"
)

// columnUnsent is a column kind that the protocol does not have: the server did not send the old value.
const columnUnsent = '-'

// rowEvent is the change of one row, with its old and new tuple.
type rowEvent struct {
	relation uint32
	// before has the values of all columns if full is set, else only those of the replica identity. It
	// is nil if the server sent no old tuple.
	before, after []pgoutput.Column
	full          bool
	raw           []byte
}

// complete marks the columns of a partial old row that the server did not send, which would otherwise
// pass for null. It also copies unchanged TOAST values, which the new row lacks even in the key, from
// the old row.
func (ev *rowEvent) complete() {
	for i := range ev.before {
		old := &ev.before[i]
		if !ev.full && old.Kind == pgoutput.ColumnNull { // columns of a replica identity are never null
			old.Kind = columnUnsent
		}
		if i < len(ev.after) && ev.after[i].Kind == pgoutput.ColumnUnchanged && old.Kind != columnUnsent {
			ev.after[i] = *old
		}
	}
}

// Headers of rows.
const (
	headerNewKey      = "__debezium.newkey"
	headerOldKey      = "__debezium.oldkey"
	headerUnavailable = "__connectd.unavailable.columns" // columns whose large values PostgreSQL did not send; on change events
)

var namesSchema = connect.NewArray(connect.StringSchema).MustBuild()

// errRelationUnknown is an error of the stream, not of a row.
var errRelationUnknown = errors.New("no relation message has been received for the table")

// rowSize is the size, for the limits of a batch, of a record in addition to its message.
const rowSize = 200

// row handles an insert, update or delete.
func (e *Emitter) row(ctx context.Context, what offset.Change, at lsn, ev *rowEvent) error {
	if err := e.beforeRow(ctx, ev.relation); err != nil {
		return err
	}
	t := e.Relations.Plans[ev.relation]
	if t != nil && len(t.Partitions) > 0 { // a tuple marked as full may have only the key of a partition's row
		ev.full = false
	}
	if t != nil && t.Relation.Projection != nil {
		ev.before, ev.after = project(&e.projected[0], t, ev.before), project(&e.projected[1], t, ev.after)
	}
	ev.complete()
	if t != nil && t.Captured {
		if e.Relations.CanConfirm(t, e.tx.commit) {
			if err := e.Relations.Confirm(ctx, t, e.tx.commit); err != nil {
				return err
			}
		}
		var err error
		if t, err = e.matchingPlan(ctx, t, ev.after); err == nil && ev.full {
			t, err = e.Relations.AllowNulls(t, ev.before)
		}
		if err != nil {
			return err
		}
	}
	if !e.beginChange(what, at) {
		return nil
	}
	defer e.endChange()
	if t == nil {
		return fmt.Errorf("read %s at %s: relation %d: %w", what, at, ev.relation, errRelationUnknown)
	}
	if !t.Captured || e.tx.commit < e.snapshotLSN(t) || e.isMuted(t) {
		return nil
	}
	if n := max(len(ev.before), len(ev.after)); n > len(t.Columns) && !t.SignalTable {
		return fmt.Errorf("read %s at %s: a row of %s has %d columns, but the table has %d", what, at, t.Name, n, len(t.Columns))
	}
	if t.SignalTable {
		e.handleSignalRow(what, ev)
	}
	if e.Window != nil {
		e.Window.note(t, ev)
	}
	e.reportSchema(t)
	switch what {
	case offset.ChangeInsert:
		return e.insert(t, ev)
	case offset.ChangeUpdate:
		return e.update(t, ev)
	}
	return e.delete(t, ev)
}

// matchingPlan returns a plan that matches the tuple. The catalog may have been newer than the tuple, which
// can then have a null in a column that is now NOT NULL, and an enum may have new labels.
func (e *Emitter) matchingPlan(ctx context.Context, t *table.Plan, tuple []pgoutput.Column) (*table.Plan, error) {
	var err error
	for i := range min(len(tuple), len(t.Columns)) {
		c := &t.Columns[i]
		switch {
		case tuple[i].Kind == pgoutput.ColumnNull && c.ForbidsNull():
			t, err = e.Relations.AllowNull(t, i)
		case c.Labels != nil && tuple[i].Kind == pgoutput.ColumnText && !slices.Contains(c.Labels, string(tuple[i].Data)):
			if t, err = e.Relations.Refresh(ctx, t); err == nil {
				t.AddLabel(i, tuple[i].Data)
			}
		}
		if err != nil {
			return nil, err
		}
	}
	return t, nil
}

func (e *Emitter) insert(t *table.Plan, ev *rowEvent) error {
	if e.s.Filter.Skips('c') {
		return nil
	}
	d := e.decode(t, ev.after)
	r := e.record(rowSize+len(ev.raw), true)
	e.fillChange(r, t, opCreate, connect.Null(), d.row, d.key, nil, d)
	if d.err == nil {
		e.noteIncomplete(r, t, ev.after, d.row)
	}
	return e.handleRowError(r, t, ev, d.err)
}

func (e *Emitter) update(t *table.Plan, ev *rowEvent) error {
	// A change of the key is a delete and a create, and is skipped like these.
	moved := ev.before != nil && keyChanged(t, ev)
	if !moved && e.s.Filter.Skips('u') || e.s.Format.SkipUnchangedUpdate && ev.full && unchanged(t, ev) {
		return nil
	}
	d := e.decode(t, ev.after)
	before := decoded{row: connect.Null()}
	if ev.before != nil {
		before = e.decodeRow(t, ev.before, moved)
	}
	err := errors.Join(d.err, before.err)
	if err == nil && moved {
		return e.keyChange(t, ev, before, d)
	}
	r := e.record(rowSize+len(ev.raw), true)
	e.fillChange(r, t, opUpdate, before.row, d.row, d.key, nil, d)
	if err == nil {
		e.noteIncomplete(r, t, ev.after, d.row)
	}
	return e.handleRowError(r, t, ev, err)
}

// keyChange writes an update that changes the key as a delete of the old key and a create of the new
// one, each with a header that has the other key.
func (e *Emitter) keyChange(t *table.Plan, ev *rowEvent, before, after decoded) error {
	if !e.s.Filter.Skips('d') {
		newKey := &connect.Header{Key: headerNewKey, Schema: after.key.schema, Value: after.key.value}
		r := e.record(rowSize+len(ev.raw), false)
		e.fillChange(r, t, opDelete, before.row, connect.Null(), before.key, newKey, before)
		if e.s.Format.Tombstones {
			tombstone(e.record(rowSize, false), r, t, before.key)
		}
	}
	if e.s.Filter.Skips('c') {
		return nil
	}
	oldKey := &connect.Header{Key: headerOldKey, Schema: before.key.schema, Value: before.key.value}
	r := e.record(rowSize+len(ev.raw), true)
	e.fillChange(r, t, opCreate, connect.Null(), after.row, after.key, oldKey, after)
	e.noteIncomplete(r, t, ev.after, after.row)
	return nil
}

func (e *Emitter) delete(t *table.Plan, ev *rowEvent) error {
	if e.s.Filter.Skips('d') {
		return nil
	}
	d := e.decode(t, ev.before)
	r := e.record(rowSize+len(ev.raw), !e.s.Format.Tombstones || d.err != nil)
	e.fillChange(r, t, opDelete, d.row, connect.Null(), d.key, nil, d)
	if e.s.Format.Tombstones && d.err == nil {
		headers := r.Headers
		tomb := e.record(rowSize, true)
		tombstone(tomb, &connect.Record{Headers: headers}, t, d.key)
	}
	return e.handleRowError(r, t, ev, d.err)
}

// tombstone fills in the tombstone of a key. of is the record of the delete, whose headers it shares.
func tombstone(r, of *connect.Record, t *table.Plan, key rowKey) {
	r.Topic, r.Headers = t.Topic, of.Headers
	r.KeySchema, r.Key = key.schema, key.value
}

// fillChange fills in the record of a change from the stream, with its headers.
func (e *Emitter) fillChange(r *connect.Record, t *table.Plan, op, before, after connect.Value, key rowKey, first *connect.Header, d decoded) {
	o := e.sourceInfo()
	e.fillEnvelope(r, t, &o, op, before, after, key)
	r.Headers = e.rowHeaders(first, d)
}

// fillEnvelope fills in the record of a change event with the context headers.
func (e *Emitter) fillEnvelope(r *connect.Record, t *table.Plan, o *SourceInfo, op, before, after connect.Value, key rowKey) {
	a := &e.b.Arena
	now := e.stamp
	st := a.Struct(t.Envelope)
	v := st.Values
	v[envelopeBefore], v[envelopeAfter] = before, after
	v[envelopeSource] = e.sourceBlock(a, o, t.Schema, t.Table)
	if e.s.Format.Transactions {
		v[envelopeTransaction] = e.transactionBlock(a, t.Name)
	}
	v[envelopeOp] = op
	v[envelopeMillis] = connect.Int64(now.UnixMilli())
	v[envelopeMicros] = connect.Int64(now.UnixMicro())
	v[envelopeNanos] = connect.Int64(now.UnixNano())
	r.Topic = t.Topic
	r.ValueSchema, r.Value = t.Envelope, connect.StructValue(st)
	r.KeySchema, r.Key = key.schema, key.value
	r.Headers = e.headers
}

// rowHeaders returns the context headers, preceded by first and followed by the list of columns whose
// values the server did not send.
func (e *Emitter) rowHeaders(first *connect.Header, d decoded) []connect.Header {
	lacks := len(d.unavailable) > 0 && e.s.Format.ContextHeaders
	if first == nil && !lacks {
		return e.headers
	}
	a := &e.b.Arena
	h := a.Headers(len(e.headers) + 2)[:0]
	if first != nil {
		h = append(h, *first)
	}
	h = append(h, e.headers...)
	if lacks {
		h = append(h, connect.Header{Key: headerUnavailable, Schema: namesSchema, Value: connect.Array(d.unavailable)})
	}
	return h
}

// handleRowError handles a row that could not be decoded. Depending on
// event.processing.failure.handling.mode, the record goes to error handling or is skipped.
func (e *Emitter) handleRowError(r *connect.Record, t *table.Plan, ev *rowEvent, err error) error {
	if err == nil || r == &e.scratch {
		return nil
	}
	err = fmt.Errorf("read change at %s: table %s: %w", e.tx.at, t.Relation.Name, err)
	if e.s.Runtime.EventFailure != "fail" {
		e.countWarning(table.WarnLeftOut, t, -1, err)
		e.b.Records = e.b.Records[:len(e.b.Records)-1]
		e.tx.last = len(e.b.Records) - 1
		return nil
	}
	r.Err, r.RawValue = err, e.b.Arena.Copy(ev.raw)
	r.Key, r.Value, r.KeySchema, r.ValueSchema = connect.Null(), connect.Null(), nil, nil
	return nil
}

// keyChanged reports whether the key columns of the tuples differ. It is false if the old tuple lacks
// key columns.
func keyChanged(t *table.Plan, ev *rowEvent) bool {
	if len(t.Key) == 0 || !ev.full && !t.KeyInIdentity {
		return false
	}
	return slices.ContainsFunc(t.Key, func(i int) bool { return differs(ev, i) })
}

func differs(ev *rowEvent, i int) bool {
	if i >= len(ev.before) || i >= len(ev.after) || ev.after[i].Kind == pgoutput.ColumnUnchanged || ev.before[i].Kind == columnUnsent {
		return false
	}
	a, b := ev.before[i], ev.after[i]
	return a.Kind != b.Kind || !bytes.Equal(a.Data, b.Data)
}

// unchanged reports whether no captured column of the row differs.
func unchanged(t *table.Plan, ev *rowEvent) bool {
	for i := range t.Columns {
		if t.Columns[i].Field >= 0 && differs(ev, i) {
			return false
		}
	}
	return true
}

// ReadRow writes the record of a snapshot row; raw is its text. A row may have a null in a column that
// has become NOT NULL since: the returned plan allows the nulls of the row.
func (e *Emitter) ReadRow(p *table.Planner, t *table.Plan, tuple []pgoutput.Column, raw []byte, o *SourceInfo) *table.Plan {
	t, err := p.AllowNulls(t, tuple)
	d := decoded{err: err}
	if err == nil {
		d = e.decode(t, tuple)
	}
	r := e.recordAt(rowSize+len(raw), e.Offset)
	if d.err != nil {
		what := "snapshot"
		if o.Snapshot.Str() == SnapshotIncremental.Str() {
			what = "incremental snapshot"
		}
		r.Topic, r.Err, r.RawValue = t.Topic, fmt.Errorf("read %s of %s: %w", what, t.Name, d.err), e.b.Arena.Copy(raw)
		return t
	}
	e.fillEnvelope(r, t, o, opRead, connect.Null(), d.row, d.key)
	return t
}

// DeleteByKey writes a delete for a row of which only the key is known, outside of transactions. size
// is that of the key in bytes.
func (e *Emitter) DeleteByKey(t *table.Plan, key connect.Value, size int) {
	o := SourceInfo{Snapshot: snapshotFalse, Micros: e.Offset.Micros, LSN: e.Offset.End, LastCommit: e.Offset.LastCommit}
	e.fillEnvelope(e.recordAt(rowSize+size, e.Offset), t, &o, opDelete, rowOfKey(&e.b.Arena, t, key), connect.Null(), rowKey{schema: t.KeySchema, value: key})
}

// TombstoneByKey writes the tombstone that follows DeleteByKey.
func (e *Emitter) TombstoneByKey(t *table.Plan, key connect.Value) {
	tombstone(e.recordAt(rowSize, e.Offset), &connect.Record{Headers: e.headers}, t, rowKey{schema: t.KeySchema, value: key})
}

// rowOfKey returns a row that has only the key, like the old row under REPLICA IDENTITY DEFAULT.
func rowOfKey(a *connect.Arena, plan *table.Plan, key connect.Value) connect.Value {
	row := a.Struct(plan.Row)
	for i := range plan.Columns {
		c := &plan.Columns[i]
		if c.Field < 0 {
			continue
		}
		v := c.Null
		if c.Key >= 0 && !c.TextKey {
			v = key.Struct().Values[c.Key]
		}
		if c.Mask != nil {
			v = c.Mask(a, v)
		}
		row.Values[c.Field] = v
	}
	return connect.StructValue(row)
}
