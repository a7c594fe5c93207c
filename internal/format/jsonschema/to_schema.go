// SPDX-License-Identifier: Apache-2.0

package jsonschema

import (
	"cmp"
	"errors"
	"slices"
	"strconv"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/budget"
	"github.com/connectd/connectd/internal/format/avro/avroschema"
	connectjson "github.com/connectd/connectd/internal/format/json"
	"github.com/connectd/connectd/internal/format/jsonschema/jschema"
)

// errRecursive means that a schema contains itself, which Connect schemas cannot.
var errRecursive = errors.New("the schema contains itself")

type toConnect struct {
	Options
	open        map[*jschema.Schema]bool
	referred    map[*jschema.Schema]*connect.Schema // objects that a reference has led to
	unions, ids int
	budget      budget.Budget
}

// usage is what the schema around another one says about it.
type usage struct {
	version  int // below 1 for none
	optional bool
}

// ToConnect returns the Connect schema of a JSON Schema, or nil for values without one: those of a
// schema that contains itself.
func (o Options) ToConnect(s *jschema.Schema, version int) (*connect.Schema, error) {
	t := toConnect{Options: o, open: map[*jschema.Schema]bool{}, referred: map[*jschema.Schema]*connect.Schema{}}
	to, err := t.schema(s, usage{version: version})
	if errors.Is(err, errRecursive) {
		return nil, nil
	}
	return to, err
}

func (t *toConnect) schema(s *jschema.Schema, at usage) (*connect.Schema, error) {
	if t.open[s] {
		return nil, errRecursive
	}
	if !s.Enter(&t.budget) {
		return nil, connect.DataErrorf("JSON Schema: %w", t.budget.Err())
	}
	defer t.budget.Leave()
	t.open[s] = true
	defer delete(t.open, s)
	var b *connect.Builder
	var err error
	switch s.Kind {
	case jschema.Boolean:
		b = connect.NewSchema(connect.TypeBoolean)
	case jschema.Number:
		b, err = number(s)
	case jschema.String:
		b = connect.NewSchema(connect.TypeString)
		if special, _ := s.Text(typeKeyword); special == "bytes" {
			b = connect.NewSchema(connect.TypeBytes)
		}
	case jschema.Const, jschema.Enum:
		b = t.enum(s.Values)
	case jschema.Combined:
		if only, at := t.only(s, at); only != nil {
			return t.schema(only, at)
		}
		if s.Criterion == jschema.AllOf {
			return t.all(s, at)
		}
		b, err = t.union(s)
	case jschema.Array:
		b, err = t.array(s)
	case jschema.Object:
		b, err = t.object(s)
	case jschema.Ref:
		return t.reference(s.Target, at)
	default:
		err = connect.DataErrorf("a JSON Schema without a type has no Connect form: %s", s)
	}
	if err != nil {
		return nil, err
	}
	return t.finish(b, s, at)
}

// only returns the schema that a combination stands for, if it has only one besides null. Like
// Confluent's converter, it drops the usage of a combination with one schema.
func (t *toConnect) only(s *jschema.Schema, at usage) (*jschema.Schema, usage) {
	if len(s.Parts) == 1 && t.FlattenSingletonUnions {
		return s.Parts[0], usage{}
	}
	if len(s.Parts) != 2 || s.Criterion == jschema.AllOf {
		return nil, at
	}
	for i, part := range s.Parts {
		if part.Kind == jschema.Null {
			return s.Parts[1-i], usage{at.version, true}
		}
	}
	return nil, at
}

var numberTypes = map[string]connect.Type{
	"int8": connect.TypeInt8, "int16": connect.TypeInt16, "int32": connect.TypeInt32, "int64": connect.TypeInt64,
	"float32": connect.TypeFloat32, "float64": connect.TypeFloat64, "bytes": connect.TypeBytes,
}

func number(s *jschema.Schema) (*connect.Builder, error) {
	special, ok := s.Text(typeKeyword)
	switch {
	case ok && numberTypes[special] == 0:
		return nil, connect.DataErrorf("Unsupported type %s", special)
	case ok:
		return connect.NewSchema(numberTypes[special]), nil
	case s.Integer:
		return connect.NewSchema(connect.TypeInt64), nil
	}
	return connect.NewSchema(connect.TypeFloat64), nil
}

func (t *toConnect) enum(values []node) *connect.Builder {
	param := enumParam
	if t.GeneralizedSumType {
		param = generalEnum
	}
	b := connect.NewSchema(connect.TypeString).Param(param, "")
	for i, v := range values {
		symbol := v.Text
		switch {
		case v.Kind == avroschema.JSONNull:
			symbol = nullSymbol
		case v.Kind != avroschema.JSONString:
			symbol = v.String()
		}
		if t.GeneralizedSumType {
			b.Param(param+"."+symbol, strconv.Itoa(i))
			continue
		}
		b.Param(param+"."+symbol, symbol)
	}
	return b
}

func (t *toConnect) union(s *jschema.Schema) (*connect.Builder, error) {
	name, prefix := oneOfName, oneOfName+".field."
	b := connect.NewStruct(name)
	if t.GeneralizedSumType {
		name, prefix = unionPrefix+strconv.Itoa(t.unions), fieldPrefix
		t.unions++
		b.Name(name).Param(generalUnion, name)
	}
	index := 0
	for _, part := range s.Parts {
		if part.Kind == jschema.Null {
			b.Optional()
			continue
		}
		field, err := t.schema(part, usage{optional: true})
		if err != nil {
			return nil, err
		}
		b.Field(prefix+strconv.Itoa(index), field)
		index++
	}
	return b, nil
}

func (t *toConnect) array(s *jschema.Schema) (*connect.Builder, error) {
	if s.Inner == nil {
		return nil, connect.DataErrorf("Array schema did not specify the items type")
	}
	if special, _ := s.Text(typeKeyword); special != "map" || s.Inner.Kind != jschema.Object {
		elem, err := t.schema(s.Inner, usage{})
		if err != nil {
			return nil, err
		}
		return connect.NewArray(elem), nil
	}
	key, value := s.Inner.Property(keyField), s.Inner.Property(valueField)
	if key == nil || value == nil {
		return nil, connect.DataErrorf("a map's items need the properties key and value")
	}
	k, err := t.schema(key, usage{})
	if err != nil {
		return nil, err
	}
	v, err := t.schema(value, usage{})
	if err != nil {
		return nil, err
	}
	return connect.NewMap(k, v), nil
}

func (t *toConnect) object(s *jschema.Schema) (*connect.Builder, error) {
	if special, _ := s.Text(typeKeyword); special == "map" {
		if s.Rest == nil {
			return nil, connect.DataErrorf("a map needs a schema in additionalProperties")
		}
		elem, err := t.schema(s.Rest, usage{})
		if err != nil {
			return nil, err
		}
		return connect.NewMap(connect.StringSchema, elem), nil
	}
	return t.structure(indexed(s.Properties), s.Required)
}

func (t *toConnect) structure(properties []jschema.Property, required map[string]bool) (*connect.Builder, error) {
	b := connect.NewStruct("")
	for _, p := range properties {
		field, err := t.schema(p.Schema, usage{optional: t.OptionalForNonRequired && !required[p.Name]})
		if err != nil {
			return nil, err
		}
		b.Field(p.Name, field)
	}
	return b, nil
}

// indexed sorts properties by connect.index. Those without one keep their position.
func indexed(properties []jschema.Property) []jschema.Property {
	type at struct {
		jschema.Property
		index int
	}
	all := make([]at, len(properties))
	for i, p := range properties {
		all[i] = at{p, i}
		if n, ok := p.Schema.Keyword(indexKeyword).Int(); ok {
			all[i].index = int(n)
		}
	}
	slices.SortStableFunc(all, func(a, b at) int { return cmp.Compare(a.index, b.index) })
	sorted := make([]jschema.Property, len(all))
	for i := range all {
		sorted[i] = all[i].Property
	}
	return sorted
}

// reference returns the schema that a reference leads to. From the second reference to an object on
// it has an id, by which the object can be written as a reference again.
func (t *toConnect) reference(target *jschema.Schema, at usage) (*connect.Schema, error) {
	known := t.referred[target]
	if known == nil {
		s, err := t.schema(target, at)
		if err == nil && (target.Kind == jschema.Object || target.Kind == jschema.Combined) && s.Type() == connect.TypeStruct {
			t.referred[target] = s
		}
		return s, err
	}
	t.ids++
	b := connect.Like(known, false).Required().Param(idParam, "#id"+strconv.Itoa(t.ids))
	if at.optional {
		b.Optional()
	}
	return t.budget.Schema(b)
}

// finish adds what the keywords and the usage of a schema say.
func (t *toConnect) finish(b *connect.Builder, s *jschema.Schema, at usage) (*connect.Schema, error) {
	if title, ok := s.Text("title"); ok && !(s.Kind == jschema.Combined) {
		b.Name(title)
	}
	if n, ok := s.Keyword(versionKeyword).Int(); ok {
		b.Version(int32(n))
	} else if at.version > 0 {
		b.Version(int32(at.version))
	}
	if doc, ok := s.Text("description"); ok {
		b.Doc(doc)
	}
	if params := s.Keyword(paramsKeyword); params != nil {
		for _, m := range params.Members {
			b.Param(m.Name, m.Value.Text)
		}
	}
	if at.optional {
		b.Optional()
	}
	built, err := t.budget.Schema(b)
	if err != nil {
		return nil, connect.DataErrorf("JSON Schema: %w", err)
	}
	def := s.Keyword("default")
	if def == nil || def.Kind == avroschema.JSONNull {
		return built, nil
	}
	if !t.budget.Spend(def.Size() * built.Size() / budget.Step) { // each element can be a struct with all its fields
		return nil, connect.DataErrorf("JSON Schema: default: %w", t.budget.Err())
	}
	var arena connect.Arena
	text := def.Append(nil)
	lookups := lookupsFor(text)
	v, err := connectjson.NewScalarDecoder().Decode(&arena, text)
	if err == nil {
		v, err = t.readPlan(built, &lookups).value(&arena, v)
	}
	if err != nil {
		return nil, connect.DataErrorf("default %s: %w", def, err)
	}
	if !t.budget.Spend(connect.SizeOf(v, budget.Work)) {
		return nil, connect.DataErrorf("JSON Schema: default: %w", t.budget.Err())
	}
	return connect.Like(built, false).Default(v).Build()
}

// all returns the schema of an allOf: a struct with the properties of all its objects, or the part
// that says most about the type.
func (t *toConnect) all(s *jschema.Schema, at usage) (*connect.Schema, error) {
	c := collected{required: map[string]bool{}, visited: map[*jschema.Schema]bool{}, at: map[string]int{}, budget: &t.budget}
	if c.add(s); t.budget.Err() != nil {
		return nil, connect.DataErrorf("JSON Schema: %w", t.budget.Err())
	}
	if len(c.properties) > 0 {
		b, err := t.structure(c.properties, c.required)
		if err != nil {
			return nil, err
		}
		if at.optional {
			b.Optional()
		}
		return t.budget.Schema(b)
	}
	last := map[jschema.Kind]*jschema.Schema{}
	for _, part := range s.Parts {
		last[part.Kind] = part
	}
	scalar := last[jschema.String]
	if scalar == nil || last[jschema.Const] == nil && last[jschema.Number] != nil {
		scalar = last[jschema.Number]
	}
	switch {
	case last[jschema.Combined] != nil:
		return t.schema(last[jschema.Combined], at)
	case last[jschema.Enum] != nil && last[jschema.Const] == nil && last[jschema.String] != nil:
		return t.schema(last[jschema.Enum], at)
	case scalar != nil:
		return t.schema(scalar, at)
	case last[jschema.Ref] != nil:
		return t.reference(last[jschema.Ref].Target, at)
	}
	return nil, connect.DataErrorf("Unsupported criterion allOf for %s", s)
}

// collected are the properties of an allOf.
type collected struct {
	properties []jschema.Property
	required   map[string]bool
	visited    map[*jschema.Schema]bool
	at         map[string]int // indexes of the properties
	budget     *budget.Budget
}

func (c *collected) add(s *jschema.Schema) {
	if c.visited[s] || !s.Enter(c.budget) {
		return
	}
	defer c.budget.Leave()
	c.visited[s] = true
	switch {
	case s.Kind == jschema.Ref:
		c.add(s.Target)
	case s.Kind == jschema.Combined && s.Criterion == jschema.AllOf:
		for _, part := range s.Parts {
			c.add(part)
		}
	case s.Kind == jschema.Object:
		for _, p := range s.Properties {
			c.required[p.Name] = s.Required[p.Name]
			if at, known := c.at[p.Name]; known {
				c.properties[at] = p
				continue
			}
			c.at[p.Name], c.properties = len(c.properties), append(c.properties, p)
		}
	}
}
