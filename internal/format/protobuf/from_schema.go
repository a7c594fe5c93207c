// SPDX-License-Identifier: Apache-2.0

package protobuf

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/format/protobuf/protoschema"
	"github.com/connectd/connectd/internal/java/javamap"
)

// made is the schema of a Connect schema, and how values are written.
type made struct {
	text string
	name string // of the message
	plan *writePlan
}

type fromConnect struct {
	Options
	file    *protoschema.File
	unnamed int
}

func (o Options) fromConnect(s *connect.Schema) (*made, error) {
	f := fromConnect{Options: o, file: &protoschema.File{Syntax: "proto3"}}
	if s.Type() != connect.TypeStruct {
		return f.primitive(s)
	}
	names := strings.Split(f.nameOr(s.Name()), ".")
	for i := range names {
		names[i] = f.scrub(names[i])
	}
	last := len(names) - 1
	f.file.Package = strings.Join(names[:last], ".")
	m := &protoschema.Type{Name: names[last]}
	f.file.Types = []*protoschema.Type{m}
	plan, err := f.message(m, s)
	if err != nil {
		return nil, err
	}
	return &made{f.file.String(), strings.Join(names, "."), plan}, nil
}

// primitive writes a value without fields as one of the wrapper messages.
func (f *fromConnect) primitive(s *connect.Schema) (*made, error) {
	scalar, ok := scalars[s.Type()]
	if !ok {
		return nil, connect.DataErrorf("Unsupported root schema of type %s", s.Type())
	}
	for name, of := range wrappers {
		if of == scalar {
			inner := &writeField{tag: 1, kind: kinds[scalar], schema: s, name: valueField}
			inner.finish()
			return &made{wrapperFile, name, &writePlan{schema: s, fields: []*writeField{inner}, raw: true}}, nil
		}
	}
	return nil, connect.DataErrorf("Unsupported root schema of type %s", s.Type())
}

// scalars are the Protobuf types of Connect types.
var scalars = map[connect.Type]string{
	connect.TypeInt8: "int32", connect.TypeInt16: "int32", connect.TypeInt32: "int32", connect.TypeInt64: "int64",
	connect.TypeFloat32: "float", connect.TypeFloat64: "double", connect.TypeBoolean: "bool", connect.TypeString: "string", connect.TypeBytes: "bytes",
}

// logical are the messages of logical types.
var logical = map[string]string{
	connect.DecimalName: decimalType, connect.DateName: dateType, connect.TimeName: timeType, connect.TimestampName: timestampType,
}

func (f *fromConnect) nameOr(name string) string {
	if name != "" {
		return name
	}
	f.unnamed++
	return defaultName + strconv.Itoa(f.unnamed)
}

// simple returns a name without its package.
func (f *fromConnect) simple(name string) string {
	name = f.nameOr(name)
	return f.scrub(name[strings.LastIndexByte(name, '.')+1:])
}

func isUnion(s *connect.Schema) bool {
	_, general := s.Param(generalUnion)
	return s.Type() == connect.TypeStruct && (general || strings.HasPrefix(s.Name(), unionName))
}

// message adds the fields of a struct to a message.
func (f *fromConnect) message(m *protoschema.Type, s *connect.Schema) (*writePlan, error) {
	p := &writePlan{schema: s}
	free := 1
	for i, field := range s.Fields() {
		tag, given := tagOf(field.Schema)
		if !given {
			tag = free
			free++
		}
		if !isUnion(field.Schema) {
			w, proto, err := f.field(m, field.Schema, f.scrub(field.Name), tag, false)
			if err != nil {
				return nil, err
			}
			m.Fields = append(m.Fields, proto)
			w.index, w.branch = i, -1
			p.fields = append(p.fields, w)
			continue
		}
		one := &protoschema.Oneof{Name: f.unionName(field.Schema)}
		m.Oneofs = append(m.Oneofs, one)
		for b, member := range field.Schema.Fields() {
			if own, ok := tagOf(member.Schema); ok {
				tag = own
			} else if b > 0 {
				tag = free
				free++
			}
			w, proto, err := f.field(m, member.Schema, f.scrub(member.Name), tag, true)
			if err != nil {
				return nil, err
			}
			one.Fields = append(one.Fields, proto)
			w.index, w.branch, w.explicit = i, b, true
			p.fields = append(p.fields, w)
		}
	}
	slices.SortStableFunc(p.fields, func(a, b *writeField) int { return cmp.Compare(a.tag, b.tag) })
	return p, nil
}

func tagOf(s *connect.Schema) (int, bool) {
	text, ok := s.Param(tagParam)
	tag, err := strconv.Atoi(text)
	return tag, ok && err == nil && tag > 0
}

func (f *fromConnect) unionName(s *connect.Schema) string {
	if name, ok := s.Param(generalUnion); ok && f.GeneralizedSumType {
		return name
	}
	return f.simple(strings.TrimPrefix(strings.TrimPrefix(s.Name(), unionName), "."))
}

// field returns a field, and adds the types that it needs to the message.
func (f *fromConnect) field(m *protoschema.Type, s *connect.Schema, name string, tag int, member bool) (*writeField, *protoschema.Field, error) {
	w := &writeField{tag: tag, schema: s, name: name}
	proto := &protoschema.Field{Name: name, Tag: tag}
	switch {
	case s.Type() == connect.TypeArray:
		w.repeated, proto.Label = true, "repeated"
		s = s.Elem()
		w.elem = s
	case s.Type() == connect.TypeMap:
		w.repeated, proto.Label = true, "repeated"
	case f.OptionalForNullables && s.Optional() && !member:
		w.explicit, proto.Label = true, "optional"
	}
	if !f.IgnoreDefaultForNullables {
		w.def, _ = w.schema.Default()
	}
	err := f.typed(m, s, w, proto, member)
	w.finish()
	return w, proto, err
}

// typed sets the type of a field.
func (f *fromConnect) typed(m *protoschema.Type, s *connect.Schema, w *writeField, proto *protoschema.Field, member bool) error {
	if special := logical[s.Name()]; special != "" {
		f.include(files[special])
		proto.Type, w.kind = special, kinds[special]
		if w.kind == kindDecimal {
			proto.Options = decimalOptions(s)
		}
		return nil
	}
	switch s.Type() {
	case connect.TypeArray:
		return connect.DataErrorf("Array cannot be nested (field %s)", w.name)
	case connect.TypeMap:
		return f.mapping(m, s, w, proto)
	case connect.TypeStruct:
		return f.structure(m, s, w, proto)
	}
	if symbols, name := f.enum(s); symbols != nil {
		proto.Type, w.kind, w.symbols = name, kindEnum, map[string]int{}
		for _, c := range symbols.Constants {
			w.symbols[c.Name] = c.Tag
		}
		if !slices.ContainsFunc(m.Types, func(t *protoschema.Type) bool { return t.Enum && t.Name == symbols.Name }) {
			m.Types = append(m.Types, symbols)
		}
		return nil
	}
	proto.Type = scalars[s.Type()]
	if own, ok := s.Param(typeParam); ok && (s.Type() == connect.TypeInt32 || s.Type() == connect.TypeInt64) && protoschema.Scalar(own) {
		proto.Type = own
	}
	w.kind = kinds[proto.Type]
	switch s.Type() {
	case connect.TypeInt8:
		proto.Options = meta(typeKey, "int8", false)
	case connect.TypeInt16:
		proto.Options = meta(typeKey, "int16", false)
	}
	if marked, _ := s.Param(wrapperParam); f.WrapperForNullables && s.Optional() && (!member || marked == "true") {
		f.wrap(w, proto)
	}
	return nil
}

// wrap writes a scalar as a wrapper message.
func (f *fromConnect) wrap(w *writeField, proto *protoschema.Field) {
	scalar := proto.Type
	switch scalar {
	case "fixed32":
		scalar = "uint32"
	case "fixed64":
		scalar = "uint64"
	case "sint32", "sfixed32":
		scalar = "int32"
	case "sint64", "sfixed64":
		scalar = "int64"
	}
	for name, of := range wrappers {
		if of == scalar {
			proto.Type = name
		}
	}
	w.wrapped, w.kind = kinds[scalar], kindWrapper
	f.include("google/protobuf/wrappers.proto")
}

func (f *fromConnect) include(file string) {
	if !slices.Contains(f.file.Imports, file) {
		f.file.Imports = append(f.file.Imports, file)
	}
}

// enum returns the enum of a string or integer that came from one, and the name of its type.
func (f *fromConnect) enum(s *connect.Schema) (*protoschema.Type, string) {
	own, isOwn := s.Param(enumParam)
	general, isGeneral := s.Param(generalEnum)
	if !isOwn && (!isGeneral || s.Type() != connect.TypeString) {
		return nil, ""
	}
	name, prefix := own, enumParam+"."
	if isGeneral {
		name = general
	}
	if f.GeneralizedSumType {
		prefix = generalEnum + "."
	}
	e := &protoschema.Type{Name: f.simple(s.Name()), Enum: true}
	for _, p := range s.Params() {
		if symbol, ok := strings.CutPrefix(p.Key, prefix); ok {
			if tag, err := strconv.Atoi(p.Value); err == nil {
				e.Constants = append(e.Constants, &protoschema.Constant{Name: symbol, Tag: tag})
			}
		}
	}
	return e, name
}

func (f *fromConnect) structure(m *protoschema.Type, s *connect.Schema, w *writeField, proto *protoschema.Field) (err error) {
	name := f.simple(s.Name())
	if name == proto.Name {
		name += "Message" // a message cannot have the name of a field
	}
	proto.Type, w.kind = name, kindMessage
	inner := &protoschema.Type{Name: name}
	known := m.Name == name || slices.ContainsFunc(m.Types, func(t *protoschema.Type) bool { return !t.Enum && t.Name == name })
	if !known {
		m.Types = append(m.Types, inner)
	}
	w.inner, err = f.message(inner, s)
	return err
}

// mapping writes a map as a repeated message with a key and a value.
func (f *fromConnect) mapping(m *protoschema.Type, s *connect.Schema, w *writeField, proto *protoschema.Field) error {
	inner := &protoschema.Type{Name: entryName(f.simple(s.Name()))}
	proto.Type, w.kind = inner.Name, kindMessage
	key, k, err := f.field(inner, s.Key(), keyField, 1, false)
	if err != nil {
		return err
	}
	value, v, err := f.field(inner, s.Elem(), valueField, 2, false)
	if err != nil {
		return err
	}
	key.branch, value.branch = -1, -1
	k.Label, v.Label, key.explicit, value.explicit = "", "", false, false
	inner.Fields = []*protoschema.Field{k, v}
	w.entry = &[2]*writeField{key, value}
	m.Types = append(m.Types, inner)
	return nil
}

func decimalOptions(s *connect.Schema) []*protoschema.Option {
	var params []connect.Param
	for _, p := range [...][2]string{{precisionParam, "precision"}, {connect.DecimalScale, "scale"}} {
		if value, ok := s.Param(p[0]); ok {
			params = append(params, connect.Param{Key: p[1], Value: value})
		}
	}
	javamap.Sort(params, javamap.DefaultBuckets, func(p connect.Param) string { return p.Key })
	var options []*protoschema.Option
	for _, p := range params {
		more := meta(p.Key, p.Value, true)
		if options == nil {
			options = more
			continue
		}
		list := &options[0].Value.Entries[0].Value
		list.List = append(list.List, more[0].Value.Entries[0].Value.List...)
	}
	return options
}

// meta returns the option with which Confluent keeps what Protobuf has no words for.
func meta(key, value string, valueFirst bool) []*protoschema.Option {
	text := func(s string) protoschema.Value { return protoschema.Value{Kind: protoschema.String, Text: s} }
	entries := []protoschema.Entry{{Key: keyField, Value: text(key)}, {Key: valueField, Value: text(value)}}
	if valueFirst {
		slices.Reverse(entries)
	}
	params := protoschema.Value{Kind: protoschema.List, List: []protoschema.Value{{Kind: protoschema.Map, Entries: entries}}}
	return []*protoschema.Option{{Name: "confluent.field_meta", Custom: true, Value: protoschema.Value{Kind: protoschema.Map, Entries: []protoschema.Entry{{Key: "params", Value: params}}}}}
}

// finish sets what follows from the type of a field.
func (f *writeField) finish() {
	wire := f.kind.wire()
	if f.packed = f.repeated && wire != protowire.BytesType; f.packed {
		wire = protowire.BytesType
	}
	f.key = protowire.AppendTag(nil, protowire.Number(f.tag), wire)
}

// wrapperFile is the text of google/protobuf/wrappers.proto under which Confluent registers values
// without fields.
const wrapperFile = `syntax = "proto3";
package google.protobuf;

option java_package = "com.google.protobuf";
option java_outer_classname = "WrappersProto";
option java_multiple_files = true;
option go_package = "google.golang.org/protobuf/types/known/wrapperspb";
option cc_enable_arenas = true;
option objc_class_prefix = "GPB";
option csharp_namespace = "Google.Protobuf.WellKnownTypes";

message DoubleValue {
  double value = 1 [json_name = "value"];
}
message FloatValue {
  float value = 1 [json_name = "value"];
}
message Int64Value {
  int64 value = 1 [json_name = "value"];
}
message UInt64Value {
  uint64 value = 1 [json_name = "value"];
}
message Int32Value {
  int32 value = 1 [json_name = "value"];
}
message UInt32Value {
  uint32 value = 1 [json_name = "value"];
}
message BoolValue {
  bool value = 1 [json_name = "value"];
}
message StringValue {
  string value = 1 [json_name = "value"];
}
message BytesValue {
  bytes value = 1 [json_name = "value"];
}
`
