// SPDX-License-Identifier: Apache-2.0

package debezium

import (
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/debezium"
	"github.com/connectd/connectd/transforms/internal/reshape"
)

// changedFieldsPlugin returns ExtractChangedRecordState.
func changedFieldsPlugin() connect.TransformPlugin {
	name := func(key, doc string) connect.ConfigKey {
		return connect.StringKey(key, "", doc).Nullable().Low()
	}
	return connect.TransformPlugin{
		PluginInfo: connect.PluginInfo{
			Class: "io.debezium.transforms.ExtractChangedRecordState",
			Doc:   "Adds headers with the names of the fields that an update has changed and of those that it has not changed.",
			Config: connect.Define(
				name("header.changed.name", "Header for the names of changed fields. If it is not set, there is none."),
				name("header.unchanged.name", "Header for the names of unchanged fields. If it is not set, there is none."),
			),
		},
		New: func(t connect.TransformContext) (connect.Transform, error) {
			return &changedFields{
				changed: namesHeader(t.Config.String("header.changed.name")), same: namesHeader(t.Config.String("header.unchanged.name")),
			}, nil
		},
	}
}

// namesHeader returns a header for a list of field names, without its value.
func namesHeader(name string) connect.Header {
	if strings.TrimSpace(name) == "" {
		return connect.Header{}
	}
	return connect.Header{Key: name, Schema: connect.NewArray(connect.OptionalStringSchema).Optional().Name(name).MustBuild()}
}

// changedFields is Debezium 3.7's ExtractChangedRecordState.
type changedFields struct{ changed, same connect.Header }

// Apply adds the headers to change events. Both lists are empty if the event lacks before or after,
// and on the tombstone that a source emits after a delete: Debezium's tombstone has the same
// headers as the delete. A tombstone that was read from a topic has its own headers and gets none.
func (f *changedFields) Apply(c *connect.Context, r *connect.Record, emit connect.Emit) error {
	switch {
	case r.Value.IsNull() && r.Partition == connect.NoPartition:
		f.add(c.Arena, r, nil, nil)
	case !r.Value.IsNull() && debezium.IsEnvelope(r.ValueSchema):
		event, err := reshape.RequireStruct(r.Value, "extract changed fields")
		if err != nil {
			return err
		}
		changed, same := compareRows(c.Arena, event)
		f.add(c.Arena, r, changed, same)
	}
	emit(r)
	return nil
}

// add appends the headers that are configured.
func (f *changedFields) add(a *connect.Arena, r *connect.Record, changed, same []connect.Value) {
	headers := reshape.CopyHeaders(a, r.Headers, 2)
	for _, one := range []struct {
		header *connect.Header
		names  []connect.Value
	}{{&f.changed, changed}, {&f.same, same}} {
		if one.header.Key != "" {
			headers = append(headers, connect.Header{Key: one.header.Key, Schema: one.header.Schema, Value: connect.Array(one.names)})
		}
	}
	r.Headers = headers
}

// compareRows returns the names of the fields of after that differ from before, and the names of
// the others.
func compareRows(a *connect.Arena, event *connect.Struct) (changed, same []connect.Value) {
	v, _ := event.Get(debezium.FieldBefore)
	before := v.Struct()
	v, _ = event.Get(debezium.FieldAfter)
	after := v.Struct()
	if before == nil || after == nil {
		return nil, nil
	}
	fields := after.Schema.Fields()
	changed, same = a.Values(len(fields))[:0], a.Values(len(fields))[:0]
	for i := range fields {
		var old connect.Value
		if before.Schema == after.Schema {
			old = before.Values[i]
		} else {
			old, _ = before.Get(fields[i].Name)
		}
		if connect.Equal(old, after.Values[i]) {
			same = append(same, connect.String(fields[i].Name))
			continue
		}
		changed = append(changed, connect.String(fields[i].Name))
	}
	return changed, same
}
