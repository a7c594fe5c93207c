// SPDX-License-Identifier: Apache-2.0

package jsonschema

import (
	"github.com/connectd/connectd/connect"
	connectjson "github.com/connectd/connectd/internal/format/json"
	"github.com/connectd/connectd/internal/format/payload"
	"github.com/connectd/connectd/internal/format/registered"
)

// writePlan is how values of one schema are written.
type writePlan struct {
	*writeShared
	schema *connect.Schema
	def    connect.Value // null for none
	label  []byte        // of a field: its name and the colon
	name   string
	fields []*writePlan // of a struct
	key    *writePlan   // of a map
	elem   *writePlan   // of an array or map
	object bool         // a map is an object
	union  bool
}

type writeShared struct {
	scalar func(dst []byte, s *connect.Schema, v connect.Value) ([]byte, error)
}

// encoder compiles how values of a schema are written. Without a schema, values are written as
// they are.
func (o Options) encoder(s *connect.Schema) registered.Encoder {
	if s == nil {
		return func(dst []byte, v connect.Value) ([]byte, bool, error) { return connectjson.Append(dst, v), false, nil }
	}
	p := o.writePlan(s, &writeShared{connectjson.ScalarWriter(o.NumericDecimals)})
	return func(dst []byte, v connect.Value) ([]byte, bool, error) {
		out, present, err := p.append(dst, v)
		return out, !present, err
	}
}

func (o Options) writePlan(s *connect.Schema, shared *writeShared) *writePlan {
	p := &writePlan{writeShared: shared, schema: s, union: isUnion(s)}
	if def, ok := s.Default(); ok && !o.IgnoreDefaultForNullables {
		p.def = def
	}
	for _, f := range s.Fields() {
		field := o.writePlan(f.Schema, shared)
		field.name, field.label = f.Name, append(connectjson.AppendString(nil, []byte(f.Name)), ':')
		p.fields = append(p.fields, field)
	}
	if s.Elem() != nil {
		p.elem = o.writePlan(s.Elem(), shared)
	}
	if s.Key() != nil {
		p.key, p.object = o.writePlan(s.Key(), shared), stringKeys(s)
	}
	return p
}

// append appends a value. A null that the schema does not allow is not present: it is left out of
// structs, and is a tombstone otherwise.
func (p *writePlan) append(dst []byte, v connect.Value) (out []byte, present bool, err error) {
	if v.IsNull() {
		switch {
		case !p.def.IsNull():
			v = p.def
		case p.schema.Optional():
			return append(dst, "null"...), true, nil
		default:
			return dst, false, nil
		}
	}
	if p.fields == nil && p.elem == nil {
		dst, err = p.scalar(dst, p.schema, v)
		return dst, true, err
	}
	if kind := connect.KindOf(p.schema); v.Kind() != kind {
		return dst, true, payload.Errorf("Invalid type for %s: %s", p.schema.Type(), v.Kind())
	}
	switch {
	case p.union:
		return p.branch(dst, v.Struct())
	case v.Kind() == connect.KindStruct:
		dst, err = p.structure(dst, v.Struct())
	case v.Kind() == connect.KindArray:
		dst, err = p.array(dst, v.Array())
	default:
		dst, err = p.mapping(dst, v.Map())
	}
	return dst, true, err
}

// branch appends the field of a union that is set.
func (p *writePlan) branch(dst []byte, st *connect.Struct) ([]byte, bool, error) {
	for i, f := range p.fields {
		if !st.Values[i].IsNull() {
			return f.append(dst, st.Values[i])
		}
	}
	return p.append(dst, connect.Null())
}

func (p *writePlan) structure(dst []byte, st *connect.Struct) ([]byte, error) {
	if !st.Schema.Equal(p.schema) {
		return dst, payload.Errorf("Mismatching schema.")
	}
	dst = append(dst, '{')
	empty := len(dst)
	for i, f := range p.fields {
		start := len(dst)
		if start > empty {
			dst = append(dst, ',')
		}
		out, present, err := f.append(append(dst, f.label...), st.Values[i])
		if err != nil {
			return dst, payload.InField(err, f.name)
		}
		if dst = out; !present {
			dst = dst[:start]
		}
	}
	return append(dst, '}'), nil
}

// inner appends an element of an array or map, in which a null is never left out.
func (p *writePlan) inner(dst []byte, v connect.Value) ([]byte, error) {
	out, present, err := p.append(dst, v)
	if !present {
		out = append(out, "null"...)
	}
	return out, err
}

func (p *writePlan) array(dst []byte, list []connect.Value) (_ []byte, err error) {
	dst = append(dst, '[')
	for i := range list {
		if i > 0 {
			dst = append(dst, ',')
		}
		if dst, err = p.elem.inner(dst, list[i]); err != nil {
			return dst, err
		}
	}
	return append(dst, ']'), nil
}

func (p *writePlan) mapping(dst []byte, entries []connect.MapEntry) (_ []byte, err error) {
	opening, before, between, after, closing := "[", `{"key":`, `,"value":`, "}", "]"
	if p.object {
		opening, before, between, after, closing = "{", "", ":", "", "}"
	}
	dst = append(dst, opening...)
	for i := range entries {
		if i > 0 {
			dst = append(dst, ',')
		}
		if dst, err = p.key.inner(append(dst, before...), entries[i].Key); err != nil {
			return dst, err
		}
		if dst, err = p.elem.inner(append(dst, between...), entries[i].Value); err != nil {
			return dst, err
		}
		dst = append(dst, after...)
	}
	return append(dst, closing...), nil
}
