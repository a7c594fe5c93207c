// SPDX-License-Identifier: Apache-2.0

package debezium

import (
	"fmt"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/debezium"
	"github.com/connectd/connectd/transforms/internal/compat"
	"github.com/connectd/connectd/transforms/internal/reshape"
)

const deleteModeKey = "delete.tombstone.handling.mode"

// unwrapPlugin returns ExtractNewRecordState.
func unwrapPlugin() connect.TransformPlugin {
	return connect.TransformPlugin{
		PluginInfo: connect.PluginInfo{
			Class: "io.debezium.transforms.ExtractNewRecordState",
			Doc:   "Replaces a change event by the row after the change, without the envelope.",
			Config: connect.Define(
				connect.StringKey(deleteModeKey, string(deleteTombstone),
					"What happens to deletes and the tombstones after them. drop: both are dropped. tombstone: the delete becomes a null value with the schema of the row, and the tombstone is dropped. "+
						"rewrite: the delete becomes the row before the delete, with the field __deleted, and the tombstone is dropped. rewrite-with-tombstone: the same, but the tombstone is kept. delete-to-tombstone: the delete becomes a tombstone, and the tombstone after it is dropped.").
					Validate(connect.OneOf(string(deleteDrop), string(deleteTombstone), string(deleteRewrite), string(deleteRewriteWithTombstone), string(deleteToTombstone))),
				connect.StringKey("route.by.field", "", "Column that contains the topic of the record. If it is empty, the topic is not changed.").
					Low(),
				connect.ListKey("add.fields", "", "Fields of the event to add to the row, such as op, table, source.ts_ms or lsn:position.").
					Validate(checkEventFields).Low(),
				connect.StringKey("add.fields.prefix", "__", "Prefix for the names of added fields.").Low(),
				connect.ListKey("add.headers", "", "Fields of the event to add as headers, in the format of add.fields.").
					Validate(checkEventFields).Low(),
				connect.StringKey("add.headers.prefix", "__", "Prefix for the names of added headers.").Low(),
				connect.StringKey("drop.fields.header.name", "", "Header that contains a list of fields to remove from the row.").Nullable().Low(),
				connect.BoolKey("drop.fields.from.key", false, "Whether to remove these fields from the key as well.").Low(),
				connect.BoolKey("drop.fields.keep.schema.compatible", true, "Whether to remove optional fields only.").Low(),
				compat.ReplaceNullKey(),
				compat.RemovedKey("drop.tombstones", deleteModeKey),
				compat.RemovedKey("delete.handling.mode", deleteModeKey),
			),
			Validate: func(c connect.Config) connect.ConfigErrors {
				const rule, hint = "was removed in Debezium 3", "use " + deleteModeKey + ": drop, tombstone, rewrite, rewrite-with-tombstone or delete-to-tombstone"
				return append(compat.RefuseRemoved(c, "drop.tombstones", deleteModeKey, rule, hint), compat.RefuseRemoved(c, "delete.handling.mode", deleteModeKey, rule, hint)...)
			},
		},
		Routes: true,
		New:    newUnwrap,
	}
}

// deleteMode is a value of delete.tombstone.handling.mode, which controls what happens to deletes
// and the tombstones that follow them.
type deleteMode string

const (
	deleteDrop                 deleteMode = "drop"
	deleteTombstone            deleteMode = "tombstone"
	deleteRewrite              deleteMode = "rewrite"
	deleteRewriteWithTombstone deleteMode = "rewrite-with-tombstone"
	deleteToTombstone          deleteMode = "delete-to-tombstone"
)

// deletedField is the field that the rewrite modes add to mark deleted rows.
const deletedField = "__deleted"

// unwrap is Debezium 3.7's ExtractNewRecordState. It prepares a plan for each schema.
type unwrap struct {
	mode            deleteMode
	rewrite         bool // mode is one of the two that rewrite
	replaceNull     bool
	routeBy         string
	fields, headers []eventField
	drop            fieldDropper
	plans           reshape.Cache[*unwrapPlan]
}

// unwrapPlan is how change events of one schema are converted.
type unwrapPlan struct {
	before, after *connect.Field
	// row and old are the new schemas for after and for before.
	row, old unwrapRow
	fields   []eventFieldAt
	headers  []eventFieldAt
}

// unwrapRow is the new schema of a row: its columns, __deleted in the rewrite modes, and the added
// fields.
type unwrapRow struct {
	schema *connect.Schema
	// kept is the number of columns, including __deleted.
	kept int
}

func newUnwrap(t connect.TransformContext) (connect.Transform, error) {
	c := t.Config
	u := &unwrap{
		mode: deleteMode(strings.ToLower(c.String("delete.tombstone.handling.mode"))), replaceNull: c.Bool("replace.null.with.default"),
		routeBy: c.String("route.by.field"),
		drop: fieldDropper{
			header: strings.TrimSpace(c.String("drop.fields.header.name")), fromKey: c.Bool("drop.fields.from.key"),
			optionalOnly: c.Bool("drop.fields.keep.schema.compatible"),
		},
	}
	u.rewrite = u.mode == deleteRewrite || u.mode == deleteRewriteWithTombstone
	var err error
	if u.fields, err = parseEventFields(c.String("add.fields.prefix"), c.List("add.fields")); err != nil {
		return nil, err
	}
	if u.headers, err = parseEventFields(c.String("add.headers.prefix"), c.List("add.headers")); err != nil {
		return nil, err
	}
	return u, nil
}

// Apply emits the row of a change event. Truncations are dropped. Records that are neither change
// events nor tombstones are passed on unchanged.
func (u *unwrap) Apply(c *connect.Context, r *connect.Record, emit connect.Emit) error {
	if r.Value.IsNull() {
		u.tombstone(c, r, emit)
		return nil
	}
	if !debezium.IsEnvelope(r.ValueSchema) {
		emit(r)
		return nil
	}
	event, err := reshape.RequireStruct(r.Value, "extract new record state")
	if err != nil {
		return err
	}
	plan, ok := u.plans.Get(event.Schema)
	if !ok {
		if plan, err = u.plan(event.Schema); err != nil {
			return err
		}
		u.plans.Put(event.Schema, plan)
	}
	before, after := fieldOf(event, plan.before), fieldOf(event, plan.after)
	if before.IsNull() && after.IsNull() || after.IsNull() && u.mode == deleteDrop {
		return nil
	}
	if len(plan.headers) > 0 {
		u.addHeaders(c, r, event, plan)
	}
	if after.IsNull() {
		return u.deleted(c, r, event, plan, emit)
	}
	return u.changed(c, r, event, plan, emit)
}

// tombstone handles the record that follows a delete.
func (u *unwrap) tombstone(c *connect.Context, r *connect.Record, emit connect.Emit) {
	if u.mode != deleteRewriteWithTombstone {
		return
	}
	if len(u.headers) > 0 {
		headers := reshape.CopyHeaders(c.Arena, r.Headers, len(u.headers))
		for i := range u.headers {
			if u.headers[i].field == "op" {
				headers = append(headers, connect.Header{Key: u.headers[i].name, Schema: connect.StringSchema, Value: connect.String("d")})
			}
		}
		r.Headers = headers
	}
	emit(r)
}

func (u *unwrap) addHeaders(c *connect.Context, r *connect.Record, event *connect.Struct, plan *unwrapPlan) {
	headers := reshape.CopyHeaders(c.Arena, r.Headers, len(plan.headers))
	for i := range plan.headers {
		h := &plan.headers[i]
		headers = append(headers, connect.Header{Key: h.name, Schema: h.schema, Value: h.of(event)})
	}
	r.Headers = headers
}

// changed emits the new row after an insert, update or snapshot read.
func (u *unwrap) changed(c *connect.Context, r *connect.Record, event *connect.Struct, plan *unwrapPlan, emit connect.Emit) error {
	after, err := reshape.RequireStruct(event.Values[plan.after.Index], "extract new record state")
	if err != nil {
		return err
	}
	if err := u.route(r, after); err != nil {
		return err
	}
	row := u.rewritten(c, after, &plan.row, "false")
	u.addFields(row, event, plan, &plan.row)
	r.Value, r.ValueSchema = connect.StructValue(row), row.Schema
	if err := u.drop.apply(c.Arena, r, len(row.Values)); err != nil {
		return err
	}
	emit(r)
	return nil
}

// deleted emits the record that represents a deleted row.
func (u *unwrap) deleted(c *connect.Context, r *connect.Record, event *connect.Struct, plan *unwrapPlan, emit connect.Emit) error {
	before, err := reshape.RequireStruct(event.Values[plan.before.Index], "extract new record state")
	if err != nil {
		return err
	}
	if err := u.route(r, before); err != nil {
		return err
	}
	switch {
	case u.rewrite:
		row := u.rewritten(c, before, &plan.old, "true")
		u.addFields(row, event, plan, &plan.old)
		r.Value, r.ValueSchema = connect.StructValue(row), row.Schema
	case u.mode == deleteToTombstone:
		r.Value, r.ValueSchema = connect.Null(), nil
	default:
		// A null with the schema of the row: a converter with schemas does not write a tombstone, but
		// sinks still see a null value.
		r.Value, r.ValueSchema = connect.Null(), plan.after.Schema
	}
	if err := u.drop.apply(c.Arena, r, plan.old.kept); err != nil {
		return err
	}
	emit(r)
	return nil
}

// rewritten copies a row into its new schema.
func (u *unwrap) rewritten(c *connect.Context, row *connect.Struct, to *unwrapRow, deleted string) *connect.Struct {
	out := c.Arena.Struct(to.schema)
	n := copy(out.Values, row.Values)
	if !u.rewrite {
		return out
	}
	if u.replaceNull {
		fields := row.Schema.Fields()
		for i := range fields {
			out.Values[i] = reshape.OrDefault(&fields[i], out.Values[i], true)
		}
	}
	out.Values[n] = connect.String(deleted)
	return out
}

func (u *unwrap) addFields(row, event *connect.Struct, plan *unwrapPlan, to *unwrapRow) {
	for i := range plan.fields {
		row.Values[to.kept+i] = plan.fields[i].of(event)
	}
}

// route sets the topic to the value of a column, unless it is null or blank.
func (u *unwrap) route(r *connect.Record, row *connect.Struct) error {
	if u.routeBy == "" {
		return nil
	}
	f := row.Schema.Field(u.routeBy)
	if f == nil {
		return &connect.DataError{Rule: "route.by.field", Field: u.routeBy,
			Err: fmt.Errorf("route by field: %s is not a valid field name", u.routeBy)}
	}
	v := reshape.OrDefault(f, row.Values[f.Index], true)
	if v.Kind() != connect.KindString && !v.IsNull() {
		return &connect.DataError{Rule: "route.by.field", Field: u.routeBy,
			Err: fmt.Errorf("route by field: field %s is %s, not a string", u.routeBy, v.Kind())}
	}
	if topic := v.Str(); strings.TrimSpace(topic) != "" {
		r.Topic = topic
	}
	return nil
}

// plan prepares the conversion of change events of a schema.
func (u *unwrap) plan(s *connect.Schema) (*unwrapPlan, error) {
	p := &unwrapPlan{before: s.Field(debezium.FieldBefore), after: s.Field(debezium.FieldAfter), fields: fieldsAt(s, u.fields), headers: fieldsAt(s, u.headers)}
	if p.after == nil || p.after.Schema.Type() != connect.TypeStruct {
		return nil, connect.DataErrorf("extract new record state: unknown field: after, in %s", s)
	}
	var err error
	if p.row, err = u.rowSchema(p.after.Schema, p.fields); err != nil {
		return nil, err
	}
	p.old = p.row
	if p.before == nil || p.before.Schema == p.after.Schema || p.before.Schema.Type() != connect.TypeStruct {
		return p, nil
	}
	p.old, err = u.rowSchema(p.before.Schema, p.fields)
	return p, err
}

func (u *unwrap) rowSchema(s *connect.Schema, added []eventFieldAt) (unwrapRow, error) {
	b := reshape.CopySchemaBasics(s)
	for _, f := range s.Fields() {
		b.Field(f.Name, f.Schema)
	}
	out := unwrapRow{kept: len(s.Fields())}
	if u.rewrite {
		b.Field(deletedField, connect.OptionalStringSchema)
		out.kept++
	}
	for i := range added {
		b.Field(added[i].name, added[i].schema)
	}
	var err error
	out.schema, err = reshape.BuildSchema(b, "extract new record state")
	return out, err
}

// fieldOf returns a field of a struct, or null if the schema does not have it.
func fieldOf(st *connect.Struct, f *connect.Field) connect.Value {
	if f == nil {
		return connect.Null()
	}
	return st.Values[f.Index]
}
