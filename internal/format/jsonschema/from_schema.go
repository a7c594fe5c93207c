// SPDX-License-Identifier: Apache-2.0

package jsonschema

import (
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/format/avro/avroschema"
	"github.com/connectd/connectd/internal/format/jsonschema/jschema"
	"github.com/connectd/connectd/internal/java/javamap"
)

// Names that the Confluent converter uses.
const (
	namespace    = "io.confluent.connect.json"
	idParam      = namespace + ".Id"
	enumParam    = namespace + ".Enum"
	oneOfName    = namespace + ".OneOf"
	nullSymbol   = "<NULL>"
	generalEnum  = "org.apache.kafka.connect.data.Enum"
	generalUnion = "org.apache.kafka.connect.data.Union"
	unionPrefix  = "connect_union_"
	fieldPrefix  = unionPrefix + "field_"

	typeKeyword    = "connect.type"
	versionKeyword = "connect.version"
	paramsKeyword  = "connect.parameters"
	indexKeyword   = "connect.index"

	keyField   = "key"
	valueField = "value"
)

type (
	node   = *avroschema.JSON
	member = avroschema.Member
)

func text(s string) node { return avroschema.StringJSON(s) }

func object(members ...member) node {
	return &avroschema.JSON{Kind: avroschema.JSONObject, Members: members}
}

func array(items ...node) node { return &avroschema.JSON{Kind: avroschema.JSONArray, Items: items} }

func isUnion(s *connect.Schema) bool {
	_, general := s.Param(generalUnion)
	return s.Type() == connect.TypeStruct && (general || s.Name() == oneOfName)
}

// stringKeys reports whether a map is a JSON object; others are arrays of entries.
func stringKeys(s *connect.Schema) bool {
	return s.Key().Type() == connect.TypeString && !s.Key().Optional()
}

// fromConnect writes one schema. The order of members is that of everit-json-schema, in which the
// Confluent converter builds its schemas; where that has a HashMap, it is the order of the map.
type fromConnect struct {
	Options
	ids map[string]bool // of the schemas so far, which can be referred to
}

// FromConnect returns the JSON Schema of a Connect schema.
func (o Options) FromConnect(s *connect.Schema) (node, error) {
	f := fromConnect{Options: o, ids: map[string]bool{}}
	return f.schema(s, -1, false)
}

// schema returns the JSON Schema of a field with an index, or of something else with index -1. The
// branches of a union are optional, but not written so.
func (f *fromConnect) schema(s *connect.Schema, index int, branch bool) (node, error) {
	if id, ok := s.Param(idParam); ok {
		if f.ids[id] {
			return object(member{Name: "$ref", Value: text(id)}), nil
		}
		f.ids[id] = true
	}
	switch {
	case isUnion(s):
		return f.union(s, index)
	case s.Optional() && !branch:
		plain, err := f.plain(s, -1)
		if err != nil {
			return nil, err
		}
		return oneOf(index, object(member{Name: "type", Value: text("null")}), plain), nil
	}
	return f.plain(s, index)
}

func oneOf(index int, parts ...node) node {
	var members []member
	if index >= 0 {
		members = append(members, member{Name: indexKeyword, Value: avroschema.IntJSON(int64(index))})
	}
	return object(append(members, member{Name: jschema.OneOf, Value: array(parts...)})...)
}

func (f *fromConnect) union(s *connect.Schema, index int) (node, error) {
	var parts []node
	if s.Optional() {
		parts = append(parts, object(member{Name: "type", Value: text("null")}))
	}
	for _, field := range s.Fields() {
		part, err := f.schema(field.Schema, field.Index, true)
		if err != nil {
			return nil, err
		}
		parts = append(parts, part)
	}
	return oneOf(index, parts...), nil
}

// plain returns the schema without regard to null.
func (f *fromConnect) plain(s *connect.Schema, index int) (node, error) {
	special := ""
	name := ""
	switch s.Type() {
	case connect.TypeInt8, connect.TypeInt16, connect.TypeInt32, connect.TypeInt64:
		name, special = "integer", strings.ToLower(s.Type().String())
	case connect.TypeFloat32, connect.TypeFloat64:
		name, special = "number", strings.ToLower(s.Type().String())
	case connect.TypeBytes:
		name, special = "string", "bytes"
		if f.NumericDecimals && s.Name() == connect.DecimalName {
			name = "number"
		}
	case connect.TypeBoolean:
		common, err := f.common(s, index, "")
		return object(append(common, member{Name: "type", Value: text("boolean")})...), err
	case connect.TypeString:
		if symbols := f.symbols(s); symbols != nil {
			common, err := f.common(s, index, "")
			return object(append([]member{{Name: "enum", Value: symbols}}, common...)...), err
		}
		name = "string"
	default:
		return f.composite(s, index)
	}
	common, err := f.common(s, index, special)
	return object(append([]member{{Name: "type", Value: text(name)}}, common...)...), err
}

// symbols returns the values of an enum, and nil for other strings.
func (f *fromConnect) symbols(s *connect.Schema) node {
	_, own := s.Param(enumParam)
	_, general := s.Param(generalEnum)
	if !own && !general {
		return nil
	}
	prefix := enumParam + "."
	if f.GeneralizedSumType {
		prefix = generalEnum + "."
	}
	var names []string
	for _, p := range s.Params() {
		if name, ok := strings.CutPrefix(p.Key, prefix); ok {
			names = append(names, name)
		}
	}
	javamap.Sort(names, javamap.DefaultBuckets, func(name string) string { return name })
	list := array()
	for _, name := range names {
		if name == nullSymbol {
			list.Items = append(list.Items, avroschema.NullJSON())
			continue
		}
		list.Items = append(list.Items, text(name))
	}
	return list
}

func (f *fromConnect) composite(s *connect.Schema, index int) (node, error) {
	special := ""
	if s.Type() == connect.TypeMap {
		special = "map"
	}
	common, err := f.common(s, index, special)
	if err != nil {
		return nil, err
	}
	name, keyword := "object", "properties"
	var inner node
	switch {
	case s.Type() == connect.TypeStruct:
		if inner, err = f.properties(s.Fields()); !f.AdditionalProperties {
			common = append([]member{{Name: "additionalProperties", Value: avroschema.BoolJSON(false)}}, common...)
		}
	case s.Type() == connect.TypeArray:
		name, keyword = "array", "items"
		inner, err = f.schema(s.Elem(), -1, false)
	case stringKeys(s):
		keyword = "additionalProperties"
		inner, err = f.schema(s.Elem(), -1, false)
	default:
		name, keyword = "array", "items"
		inner, err = f.properties([]connect.Field{{Name: keyField, Schema: s.Key()}, {Name: valueField, Index: 1, Schema: s.Elem()}})
		if err == nil {
			inner = object(member{Name: "type", Value: text("object")}, member{Name: "properties", Value: inner})
		}
	}
	if err != nil {
		return nil, err
	}
	members := append([]member{{Name: "type", Value: text(name)}}, common...)
	if s.Type() != connect.TypeStruct || len(s.Fields()) > 0 {
		members = append(members, member{Name: keyword, Value: inner})
	}
	return object(members...), nil
}

func (f *fromConnect) properties(fields []connect.Field) (node, error) {
	all := object()
	for _, field := range fields {
		property, err := f.schema(field.Schema, field.Index, false)
		if err != nil {
			return nil, err
		}
		all.Members = append(all.Members, member{Name: field.Name, Value: property})
	}
	javamap.Sort(all.Members, javamap.DefaultBuckets, func(m member) string { return m.Name })
	return all, nil
}

// common returns the members that schemas of all types can have.
func (f *fromConnect) common(s *connect.Schema, index int, special string) ([]member, error) {
	var members []member
	if s.Name() != "" {
		members = append(members, member{Name: "title", Value: text(s.Name())})
	}
	if s.Doc() != "" {
		members = append(members, member{Name: "description", Value: text(s.Doc())})
	}
	if def, ok := s.Default(); ok {
		value, _, err := f.encoder(s)(nil, def)
		if err != nil {
			return nil, err
		}
		v, err := avroschema.ParseJSON(value)
		if err != nil {
			return nil, err
		}
		members = append(members, member{Name: "default", Value: shortNumbers(v)})
	}
	if id, ok := s.Param(idParam); ok {
		members = append(members, member{Name: "id", Value: text(id)})
	}
	return append(members, extensions(s, index, special)...), nil
}

// extensions returns what JSON Schema has no keywords for.
func extensions(s *connect.Schema, index int, special string) []member {
	var members []member
	if special != "" {
		members = append(members, member{Name: typeKeyword, Value: text(special)})
	}
	if version, ok := s.Version(); ok {
		members = append(members, member{Name: versionKeyword, Value: avroschema.IntJSON(int64(version))})
	}
	params := object()
	for _, p := range s.Params() {
		if !strings.HasPrefix(p.Key, namespace) {
			params.Members = append(params.Members, member{Name: p.Key, Value: text(p.Value)})
		}
	}
	if len(params.Members) > 0 {
		name := func(m member) string { return m.Name }
		javamap.Sort(params.Members, javamap.DefaultBuckets, name)
		buckets := 1
		for buckets < len(params.Members) {
			buckets *= 2
		}
		javamap.Sort(params.Members, buckets, name)
		members = append(members, member{Name: paramsKeyword, Value: params})
	}
	if index >= 0 {
		members = append(members, member{Name: indexKeyword, Value: avroschema.IntJSON(int64(index))})
	}
	copySort(members)
	return members
}

// copySort sorts like the copy constructor of HashMap in Java 17, which chooses its own number of
// buckets.
func copySort(members []member) {
	buckets := 1
	for buckets < int(float32(len(members))/0.75+1) {
		buckets *= 2
	}
	name := func(m member) string { return m.Name }
	javamap.Sort(members, javamap.DefaultBuckets, name)
	javamap.Sort(members, buckets, name)
}

// shortNumbers removes the zeros at the end of fractions, as org.json does: 1.0 becomes 1.
func shortNumbers(v node) node {
	out := *v
	if v.Kind == avroschema.JSONNumber && strings.Contains(v.Text, ".") && !strings.ContainsAny(v.Text, "eE") {
		out.Text = strings.TrimSuffix(strings.TrimRight(v.Text, "0"), ".")
	}
	out.Items, out.Members = nil, nil
	for _, item := range v.Items {
		out.Items = append(out.Items, shortNumbers(item))
	}
	for _, m := range v.Members {
		out.Members = append(out.Members, member{Name: m.Name, Value: shortNumbers(m.Value)})
	}
	javamap.Sort(out.Members, javamap.DefaultBuckets, func(m member) string { return m.Name })
	return &out
}
