// SPDX-License-Identifier: Apache-2.0

package smt

import (
	"errors"
	"fmt"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/transforms/internal/compat"
	"github.com/connectd/connectd/transforms/internal/reshape"
	"github.com/connectd/connectd/transforms/internal/setting"
)

// castPlugins returns Cast.
func castPlugins() []connect.TransformPlugin {
	return keyAndValue(connect.PluginInfo{
		Class: smtPackage + "Cast",
		Doc:   "Converts fields, or the whole key or value, to a different type.",
		Config: connect.Define(
			connect.ListKey("spec", "",
				"List of field:type, or a single type for the whole key or value. Types are int8, int16, int32, int64, float32, float64, boolean and string. Bytes can only be cast to string, in base64.").
				Require().Validate(setting.Parses(parseCasts)).High(),
			compat.ReplaceNullKey(),
		),
	}, newCast)
}

// castTypes are the valid target types.
var castTypes = map[string]*connect.Schema{
	"int8": connect.Int8Schema, "int16": connect.Int16Schema, "int32": connect.Int32Schema, "int64": connect.Int64Schema,
	"float32": connect.Float32Schema, "float64": connect.Float64Schema, "boolean": connect.BooleanSchema, "string": connect.StringSchema,
}

// fieldCast is one element of spec.
type fieldCast struct {
	field string // "" is the whole key or value
	to    *connect.Schema
}

func parseCasts(list []string) ([]fieldCast, error) {
	if len(list) == 0 {
		return nil, errors.New("must specify at least one field to cast")
	}
	var out []fieldCast
	for _, text := range list {
		field, name, named := strings.Cut(text, ":")
		if !named {
			field, name = "", text
		}
		if strings.Contains(name, ":") {
			return nil, fmt.Errorf("invalid cast: %s; want field:type", text)
		}
		to := castTypes[strings.ToLower(strings.TrimSpace(name))]
		if to == nil {
			return nil, fmt.Errorf("invalid type found in casting spec: %s; supported are int8, int16, int32, int64, float32, float64, boolean, string", strings.TrimSpace(name))
		}
		if !named && len(list) > 1 {
			return nil, errors.New("a type without a field must be the only element")
		}
		out = append(out, fieldCast{strings.TrimSpace(field), to})
	}
	return out, nil
}

// cast is Kafka Connect 4's Cast.
type cast struct {
	side        side
	casts       []fieldCast
	whole       *connect.Schema // nil to cast fields
	replaceNull bool
	known       reshape.Cache[*castPlan]
}

// castPlan is the new schema and the target type of each field, or nil for fields that are not
// cast.
type castPlan struct {
	schema *connect.Schema
	to     []*connect.Schema
}

func newCast(t connect.TransformContext, p side) (connect.Transform, error) {
	casts, err := parseCasts(t.Config.List("spec"))
	if err != nil {
		return nil, fmt.Errorf("configure spec: %w", err)
	}
	c := &cast{side: p, casts: casts, replaceNull: t.Config.Bool("replace.null.with.default")}
	if casts[0].field == "" && len(casts) == 1 {
		c.whole = casts[0].to
	}
	return c, nil
}

const castPurpose = "cast types"

// Apply casts the key or value, unless it is null. In a schemaless value, a missing field is added
// as null.
func (t *cast) Apply(c *connect.Context, r *connect.Record, emit connect.Emit) error {
	s, v := t.side.of(r)
	switch {
	case v.IsNull():
	case s == nil:
		out, err := t.schemaless(c.Arena, v)
		if err != nil {
			return err
		}
		t.side.set(r, nil, out)
	default:
		plan, err := t.known.Of(s, t.plan)
		if err != nil {
			return err
		}
		out, err := t.withSchema(c.Arena, plan, v)
		if err != nil {
			return err
		}
		t.side.set(r, plan.schema, out)
	}
	emit(r)
	return nil
}

func (t *cast) schemaless(a *connect.Arena, v connect.Value) (connect.Value, error) {
	if t.whole != nil {
		return castValue(a, v, t.whole.Type())
	}
	m, err := reshape.RequireMap(v, castPurpose)
	if err != nil {
		return v, err
	}
	out := reshape.CopyEntries(a, m, len(t.casts))
	for _, one := range t.casts {
		to, err := castValue(a, reshape.Member(m, one.field), one.to.Type())
		if err != nil {
			return v, &connect.DataError{Field: one.field, Err: fmt.Errorf("cast field %s: %w", one.field, err)}
		}
		out = reshape.PutMember(out, one.field, to)
	}
	return connect.Map(out), nil
}

func (t *cast) withSchema(a *connect.Arena, plan *castPlan, v connect.Value) (connect.Value, error) {
	if t.whole != nil {
		return castValue(a, v, t.whole.Type())
	}
	st, err := reshape.RequireStruct(v, castPurpose)
	if err != nil {
		return v, err
	}
	out, fields := a.Struct(plan.schema), st.Schema.Fields()
	for i := range fields {
		out.Values[i] = reshape.OrDefault(&fields[i], st.Values[i], t.replaceNull)
		if plan.to[i] == nil {
			continue
		}
		if out.Values[i], err = castValue(a, out.Values[i], plan.to[i].Type()); err != nil {
			return v, &connect.DataError{Field: fields[i].Name, Err: fmt.Errorf("cast field %s: %w", fields[i].Name, err)}
		}
	}
	return connect.StructValue(out), nil
}

// plan builds the new schema. A field that is cast keeps its default and whether it is optional,
// and loses its name. As in Kafka Connect, a key or value that is cast as a whole keeps the name of
// its schema, except for names of logical types, which no longer apply.
func (t *cast) plan(s *connect.Schema) (*castPlan, error) {
	plan, b := &castPlan{}, reshape.CopySchemaBasics(s)
	switch {
	case t.whole != nil:
		b = wholeSchema(s, t.whole.Type())
		if err := castDefault(b, s, t.whole.Type()); err != nil {
			return nil, err
		}
	case s.Type() != connect.TypeStruct:
		return nil, connect.DataErrorf("only Struct objects supported for [%s], found: %s", castPurpose, s.Type())
	default:
		plan.to = make([]*connect.Schema, len(s.Fields()))
		for i, f := range s.Fields() {
			var err error
			if plan.to[i], err = t.field(b, &f); err != nil {
				return nil, err
			}
		}
	}
	if s.Optional() {
		b.Optional()
	}
	var err error
	plan.schema, err = reshape.BuildSchema(b, castPurpose)
	return plan, err
}

// wholeSchema returns a builder for the schema of a key or value that is cast as a whole.
func wholeSchema(s *connect.Schema, to connect.Type) *connect.Builder {
	b := connect.NewSchema(to).Doc(s.Doc())
	switch s.Name() {
	case connect.DateName, connect.TimeName, connect.TimestampName, connect.DecimalName:
		return b
	}
	b.Name(s.Name())
	if version, ok := s.Version(); ok {
		b.Version(version)
	}
	for _, p := range s.Params() {
		b.Param(p.Key, p.Value)
	}
	return b
}

// field adds a field to the new schema and returns its target type, or nil.
func (t *cast) field(b *connect.Builder, f *connect.Field) (*connect.Schema, error) {
	var to *connect.Schema
	for _, one := range t.casts {
		if one.field == f.Name {
			to = one.to
		}
	}
	if to == nil {
		b.Field(f.Name, f.Schema)
		return nil, nil
	}
	schema := connect.NewSchema(to.Type())
	if f.Schema.Optional() {
		schema.Optional()
	}
	if err := castDefault(schema, f.Schema, to.Type()); err != nil {
		return nil, err
	}
	built, err := reshape.BuildSchema(schema, castPurpose)
	if err != nil {
		return nil, err
	}
	b.Field(f.Name, built)
	return to, nil
}

func castDefault(b *connect.Builder, s *connect.Schema, to connect.Type) error {
	def, ok := s.Default()
	if !ok {
		return nil
	}
	var a connect.Arena
	v, err := castValue(&a, def, to)
	if err != nil {
		return fmt.Errorf("cast default value: %w", err)
	}
	b.Default(v)
	return nil
}
