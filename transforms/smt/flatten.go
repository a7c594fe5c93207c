// SPDX-License-Identifier: Apache-2.0

package smt

import (
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/budget"
	"github.com/connectd/connectd/transforms/internal/reshape"
)

// flattenPlugins returns Flatten.
func flattenPlugins() []connect.TransformPlugin {
	return keyAndValue(connect.PluginInfo{
		Class: smtPackage + "Flatten",
		Doc:   "Flattens nested structs or maps. The names of all levels are joined.",
		Config: connect.Define(
			connect.StringKey("delimiter", ".", "Delimiter between the names of two levels."),
		),
	}, func(t connect.TransformContext, p side) (connect.Transform, error) {
		return &flatten{side: p, delimiter: t.Config.String("delimiter"), names: map[string]int{}}, nil
	})
}

// flatten is Kafka Connect 4's Flatten.
type flatten struct {
	side      side
	delimiter string
	known     reshape.Cache[*flatPlan]
	prefix    []byte
	names     map[string]int // the positions of the flat names of the current map, if they may clash
	budget    budget.Budget  // of the current plan, whose names grow with each level
}

// flatPlan is the flat schema of a nested one.
type flatPlan struct {
	schema *connect.Schema
	root   *flatLevel
}

// flatLevel is a struct of the nested schema. leaves is the number of flat fields that it is
// replaced by.
type flatLevel struct {
	fields []flatField
	leaves int
}

// flatField is a field of a nested struct. below is nil unless the field is a struct itself.
type flatField struct {
	def   connect.Value
	below *flatLevel
}

const flattenPurpose = "flattening"

// keptNames is the size up to which the index of names is reused.
const keptNames = 1024

// Apply flattens the key or value, unless it is null. Arrays are not changed. Maps within structs
// are an error.
func (f *flatten) Apply(c *connect.Context, r *connect.Record, emit connect.Emit) error {
	s, v := f.side.of(r)
	switch {
	case v.IsNull():
	case s == nil:
		m, err := reshape.RequireMap(v, flattenPurpose)
		if err != nil {
			return err
		}
		f.prefix = f.prefix[:0]
		if len(f.names) > keptNames {
			f.names = map[string]int{}
		}
		clear(f.names)
		flat, err := f.entries(c.Arena, c.Arena.Entries(countLeaves(m))[:0], m, f.mayClash(m))
		if err != nil {
			return err
		}
		f.side.set(r, nil, connect.Map(flat))
	default:
		st, err := reshape.RequireStruct(v, flattenPurpose)
		if err != nil {
			return err
		}
		plan, err := f.known.Of(s, f.plan)
		if err != nil {
			return err
		}
		out := c.Arena.Struct(plan.schema)
		plan.root.fill(out.Values, st)
		f.side.set(r, plan.schema, connect.StructValue(out))
	}
	emit(r)
	return nil
}

func countLeaves(m []connect.MapEntry) int {
	n := 0
	for _, e := range m {
		if e.Value.Kind() == connect.KindMap {
			n += countLeaves(e.Value.Map())
			continue
		}
		n++
	}
	return n
}

// mayClash reports whether two fields could get the same flat name, which requires a name that is
// empty or contains the delimiter.
func (f *flatten) mayClash(m []connect.MapEntry) bool {
	for _, e := range m {
		name := e.Key.Str()
		if name == "" || strings.Contains(name, f.delimiter) || e.Value.Kind() == connect.KindMap && f.mayClash(e.Value.Map()) {
			return true
		}
	}
	return false
}

// entries appends the flattened entries of m to out. f.prefix is the name of m.
func (f *flatten) entries(a *connect.Arena, out, m []connect.MapEntry, clash bool) ([]connect.MapEntry, error) {
	top := len(f.prefix)
	defer func() { f.prefix = f.prefix[:top] }()
	for _, e := range m {
		if e.Key.Kind() != connect.KindString {
			return nil, connect.DataErrorf("flatten: map key is %s, not a string", e.Key.Kind())
		}
		f.prefix = f.prefix[:top]
		if top > 0 {
			f.prefix = append(f.prefix, f.delimiter...)
		}
		f.prefix = append(f.prefix, e.Key.Bytes()...)
		switch {
		case e.Value.Kind() == connect.KindMap:
			var err error
			if out, err = f.entries(a, out, e.Value.Map(), clash); err != nil {
				return nil, err
			}
			continue
		case e.Value.Kind() == connect.KindStruct:
			return nil, connect.DataErrorf("flatten: a struct is not supported for a record without schema (for field %s)", f.prefix)
		}
		name := e.Key
		if top > 0 {
			name = a.CopyString(f.prefix)
		}
		if clash {
			if at, known := f.names[name.Str()]; known {
				out[at].Value = e.Value
				continue
			}
			f.names[name.Str()] = len(out)
		}
		out = append(out, connect.MapEntry{Key: name, Value: e.Value})
	}
	return out, nil
}

// plan builds the flat schema. As in Kafka Connect, all fields of an optional struct become
// optional.
func (f *flatten) plan(s *connect.Schema) (*flatPlan, error) {
	b, root := reshape.CopySchemaBasics(s), &flatLevel{}
	f.budget = budget.Budget{}
	if err := f.level(b, root, s, "", s.Optional()); err != nil {
		return nil, err
	}
	schema, err := reshape.BuildSchema(b, "flatten")
	if err != nil {
		return nil, err
	}
	return &flatPlan{schema, root}, nil
}

func (f *flatten) level(b *connect.Builder, to *flatLevel, s *connect.Schema, prefix string, optional bool) error {
	for _, field := range s.Fields() {
		if !f.budget.Spend(len(prefix) + len(f.delimiter)) {
			return connect.DataErrorf("flatten: the schema is %w", f.budget.Err())
		}
		name := field.Name
		if prefix != "" {
			name = prefix + f.delimiter + name
		}
		flat := flatField{}
		flat.def, _ = field.Schema.Default()
		switch field.Schema.Type() {
		case connect.TypeMap:
			return connect.DataErrorf("flatten: a map is not supported for a record with schema (for field %s)", name)
		case connect.TypeStruct:
			flat.below = &flatLevel{}
			if err := f.level(b, flat.below, field.Schema, name, optional || field.Schema.Optional()); err != nil {
				return err
			}
			to.leaves += flat.below.leaves
		default:
			leaf := connect.Like(field.Schema, false)
			if optional {
				leaf.Optional()
			}
			made, err := reshape.BuildSchema(leaf, "flatten")
			if err != nil {
				return err
			}
			b.Field(name, made)
			to.leaves++
		}
		to.fields = append(to.fields, flat)
	}
	return nil
}

// fill sets the flat fields of a struct and returns their number. The fields of a null struct
// remain null.
func (l *flatLevel) fill(out []connect.Value, st *connect.Struct) int {
	n := 0
	for i := range l.fields {
		field, v := &l.fields[i], st.Values[i]
		switch {
		case field.below == nil && v.IsNull():
			out[n] = field.def
			n++
		case field.below == nil:
			out[n] = v
			n++
		case v.Struct() == nil:
			n += field.below.leaves
		default:
			n += field.below.fill(out[n:], v.Struct())
		}
	}
	return n
}
