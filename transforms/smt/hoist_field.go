// SPDX-License-Identifier: Apache-2.0

package smt

import (
	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/transforms/internal/reshape"
)

// hoistFieldPlugins returns HoistField.
func hoistFieldPlugins() []connect.TransformPlugin {
	return keyAndValue(connect.PluginInfo{
		Class: smtPackage + "HoistField",
		Doc:   "Wraps the whole key or value in a struct or map with one field.",
		Config: connect.Define(
			connect.StringKey("field", "", "Name of the field.").Require(),
		),
	}, func(t connect.TransformContext, p side) (connect.Transform, error) {
		return &hoistField{side: p, field: t.Config.String("field")}, nil
	})
}

// hoistField is Kafka Connect 4's HoistField.
type hoistField struct {
	side  side
	field string
	known reshape.Cache[*connect.Schema]
}

// Apply wraps the key or value. A null that its schema does not allow is an error.
func (h *hoistField) Apply(c *connect.Context, r *connect.Record, emit connect.Emit) error {
	s, v := h.side.of(r)
	if s == nil {
		m := c.Arena.Entries(1)
		m[0] = connect.MapEntry{Key: connect.String(h.field), Value: v}
		h.side.set(r, nil, connect.Map(m))
		emit(r)
		return nil
	}
	if h.field == "" {
		return connect.DataErrorf("hoist field: field is empty, but the fields of a struct need names")
	}
	if v.IsNull() && !s.Optional() {
		return connect.DataErrorf("hoist field: null used for required field: %q, schema type: %s", h.field, s.Type())
	}
	outer, ok := h.known.Get(s)
	if !ok {
		outer = connect.NewStruct("").Field(h.field, s).MustBuild()
		h.known.Put(s, outer)
	}
	st := c.Arena.Struct(outer)
	st.Values[0] = v
	h.side.set(r, outer, connect.StructValue(st))
	emit(r)
	return nil
}
