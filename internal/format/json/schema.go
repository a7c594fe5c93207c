// SPDX-License-Identifier: Apache-2.0

package connectjson

import (
	"strconv"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/budget"
	"github.com/connectd/connectd/internal/format/payload"
)

// jsonTypes are the names of the types in the schemas of envelopes.
var jsonTypes = map[connect.Type]string{
	connect.TypeBoolean: "boolean", connect.TypeInt8: "int8", connect.TypeInt16: "int16", connect.TypeInt32: "int32",
	connect.TypeInt64: "int64", connect.TypeFloat32: "float", connect.TypeFloat64: "double", connect.TypeBytes: "bytes",
	connect.TypeString: "string", connect.TypeArray: "array", connect.TypeMap: "map", connect.TypeStruct: "struct",
}

// schema appends the description of s, with the members in Kafka Connect's order. For the field of
// a struct the name comes last.
func (w *payloadWriter) schema(dst []byte, s *connect.Schema, field *string) ([]byte, error) {
	dst = append(dst, `{"type":"`...)
	dst = append(append(dst, jsonTypes[s.Type()]...), '"')
	dst, err := w.inner(dst, s)
	if err != nil {
		return dst, err
	}
	dst = strconv.AppendBool(append(dst, `,"optional":`...), s.Optional())
	if s.Name() != "" {
		dst = appendText(append(dst, `,"name":`...), s.Name())
	}
	if version, ok := s.Version(); ok {
		dst = strconv.AppendInt(append(dst, `,"version":`...), int64(version), 10)
	}
	if s.Doc() != "" {
		dst = appendText(append(dst, `,"doc":`...), s.Doc())
	}
	if len(s.Params()) > 0 {
		dst = appendParams(append(dst, `,"parameters":`...), s.Params())
	}
	// The JsonConverter of Kafka Connect cannot read a default that is a struct (KAFKA-12694).
	if def, ok := s.Default(); ok && s.Type() != connect.TypeStruct {
		if dst, err = w.value(append(dst, `,"default":`...), s, def); err != nil {
			return dst, err
		}
	}
	if field != nil {
		dst = appendText(append(dst, `,"field":`...), *field)
	}
	return append(dst, '}'), nil
}

// inner appends the schemas of elements or fields.
func (w *payloadWriter) inner(dst []byte, s *connect.Schema) ([]byte, error) {
	var err error
	switch s.Type() {
	case connect.TypeArray:
		return w.schema(append(dst, `,"items":`...), s.Elem(), nil)
	case connect.TypeMap:
		if dst, err = w.schema(append(dst, `,"keys":`...), s.Key(), nil); err != nil {
			return dst, err
		}
		return w.schema(append(dst, `,"values":`...), s.Elem(), nil)
	case connect.TypeStruct:
		dst = append(dst, `,"fields":[`...)
		for i, f := range s.Fields() {
			if i > 0 {
				dst = append(dst, ',')
			}
			if dst, err = w.schema(dst, f.Schema, &f.Name); err != nil {
				return dst, payload.InField(err, f.Name)
			}
		}
		return append(dst, ']'), nil
	}
	return dst, nil
}

func appendParams(dst []byte, params []connect.Param) []byte {
	for i, p := range params {
		sep := byte(',')
		if i == 0 {
			sep = '{'
		}
		dst = append(appendText(append(dst, sep), p.Key), ':')
		dst = appendText(dst, p.Value)
	}
	return append(dst, '}')
}

// typesByName is the inverse of jsonTypes.
var typesByName = func() map[string]connect.Type {
	m := make(map[string]connect.Type, len(jsonTypes))
	for t, name := range jsonTypes {
		m[name] = t
	}
	return m
}()

// schemaReader reads one schema. A default is expanded by the fields and defaults below it, so a short
// text can stand for any size.
type schemaReader struct {
	payloadReader
	arena  connect.Arena // for all defaults
	budget budget.Budget
}

// readSchema builds the schema described by v, an object from an envelope. With defaults, null in a
// default is read as the default of its own schema.
func readSchema(v connect.Value, defaults bool) (s *connect.Schema, err error) {
	defer func() {
		if x := recover(); x != nil {
			if stack, _ := budget.Recovered(x); stack != nil {
				panic(x)
			}
			err = payload.Errorf("%v: the defaults of the schema take more than %d MiB", budget.ErrExceeded, budget.Work>>20)
		}
	}()
	r := schemaReader{payloadReader: payloadReader{defaults: defaults}}
	r.arena.Allow(budget.Work)
	return r.schema(v)
}

func (r *schemaReader) schema(v connect.Value) (*connect.Schema, error) {
	name, _ := v.Get("type")
	if name.Kind() != connect.KindString {
		return nil, payload.Errorf("Schema must contain 'type' field")
	}
	t, ok := typesByName[name.Str()]
	if !ok {
		return nil, payload.Errorf("Unknown schema type: %s", name.Str())
	}
	b, err := r.builder(t, v)
	if err != nil {
		return nil, err
	}
	if err := describe(b, v); err != nil {
		return nil, err
	}
	s, err := b.Build()
	if err != nil {
		return nil, payload.Errorf("%v", err)
	}
	def, ok := v.Get("default")
	if !ok {
		return s, nil
	}
	return r.withDefault(s, def)
}

// withDefault parses the default like a payload.
func (r *schemaReader) withDefault(s *connect.Schema, def connect.Value) (*connect.Schema, error) {
	v, err := r.value(&r.arena, s, def)
	if err != nil || v.IsNull() {
		return s, err
	}
	if !r.budget.Spend(connect.SizeOf(v, budget.Work)) { // the schema gets a copy
		return nil, payload.Errorf("%v", r.budget.Err())
	}
	if s, err = connect.Like(s, false).Default(v).Build(); err != nil {
		return nil, payload.Errorf("%v", err)
	}
	return s, nil
}

// builder starts a schema of type t, with the schemas of its elements or fields.
func (r *schemaReader) builder(t connect.Type, v connect.Value) (*connect.Builder, error) {
	switch t {
	case connect.TypeArray:
		items, _ := v.Get("items")
		if items.IsNull() {
			return nil, payload.Errorf("Array schema did not specify the element type")
		}
		elem, err := r.schema(items)
		return connect.NewArray(elem), err
	case connect.TypeMap:
		return r.mapBuilder(v)
	case connect.TypeStruct:
		return r.structBuilder(v)
	default:
		return connect.NewSchema(t), nil
	}
}

func (r *schemaReader) mapBuilder(v connect.Value) (*connect.Builder, error) {
	keys, _ := v.Get("keys")
	if keys.IsNull() {
		return nil, payload.Errorf("Map schema did not specify the key type")
	}
	values, _ := v.Get("values")
	if values.IsNull() {
		return nil, payload.Errorf("Map schema did not specify the value type")
	}
	key, err := r.schema(keys)
	if err != nil {
		return nil, err
	}
	elem, err := r.schema(values)
	return connect.NewMap(key, elem), err
}

func (r *schemaReader) structBuilder(v connect.Value) (*connect.Builder, error) {
	fields, _ := v.Get("fields")
	if fields.Kind() != connect.KindArray {
		return nil, payload.Errorf(`Struct schema's "fields" argument is not an array.`)
	}
	b := connect.NewSchema(connect.TypeStruct)
	seen := make(map[string]bool, fields.Len())
	for _, f := range fields.Array() {
		name, _ := f.Get("field")
		if name.Kind() != connect.KindString {
			return nil, payload.Errorf("Struct schema's field name not specified properly")
		}
		if seen[name.Str()] {
			return nil, payload.Errorf("Cannot create field because of field name duplication %s", name.Str())
		}
		seen[name.Str()] = true
		s, err := r.schema(f)
		if err != nil {
			return nil, payload.InField(err, name.Str())
		}
		b.Field(cloneText(name), s)
	}
	return b, nil
}

// describe sets the attributes. As in Kafka Connect, attributes of a wrong type are ignored, except
// for parameters.
func describe(b *connect.Builder, v connect.Value) error {
	if optional, _ := v.Get("optional"); optional.Bool() {
		b.Optional()
	}
	if name, _ := v.Get("name"); name.Kind() == connect.KindString {
		b.Name(cloneText(name))
	}
	if version, _ := v.Get("version"); version.Kind() == connect.KindInt64 && version.Int() == int64(int32(version.Int())) {
		b.Version(int32(version.Int()))
	}
	if doc, _ := v.Get("doc"); doc.Kind() == connect.KindString {
		b.Doc(cloneText(doc))
	}
	params, _ := v.Get("parameters")
	for _, p := range params.Map() {
		if p.Value.Kind() != connect.KindString {
			return payload.Errorf("Schema parameters must have string values.")
		}
		b.Param(cloneText(p.Key), cloneText(p.Value))
	}
	return nil
}

// cloneText copies a string out of the message, since the schema outlives it.
func cloneText(v connect.Value) string { return connect.Clone(v).Str() }
