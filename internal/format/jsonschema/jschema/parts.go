// SPDX-License-Identifier: Apache-2.0

package jschema

import (
	"fmt"
	"slices"

	"github.com/connectd/connectd/internal/format/avro/avroschema"
	"github.com/connectd/connectd/internal/java/javamap"
	"github.com/connectd/connectd/internal/java/javaregex"
)

// parts collects what the keywords of one object describe.
type parts struct {
	*loader
	*document
	v     *JSON
	found []*Schema
	done  map[Kind]bool // kinds whose keywords belong to the type
}

// keywords by which a schema without a type is recognized, in the order of everit-json-schema.
var keywords = []struct {
	kind  Kind
	names []string
}{
	{Array, []string{"items", "additionalItems", "minItems", "maxItems", "uniqueItems", "contains", "prefixItems", "unevaluatedItems"}},
	{Object, []string{"properties", "required", "minProperties", "maxProperties", "dependencies", "patternProperties", "additionalProperties", "propertyNames", "dependentRequired", "dependentSchemas", "unevaluatedProperties"}},
	{Number, []string{"minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum", "multipleOf"}},
	{String, []string{"minLength", "maxLength", "pattern", "format"}},
	{Conditional, []string{"if", "then", "else"}},
}

func (p *parts) collect() error {
	p.done = map[Kind]bool{}
	if ref := p.v.Get("$ref"); ref != nil {
		if ref.Kind != avroschema.JSONString {
			return fmt.Errorf("$ref must be a string, not %s", kindName(ref))
		}
		target, err := p.reference(ref.Text, p.document)
		if err != nil {
			return err
		}
		p.add(&Schema{Kind: Ref, Target: target})
		if !p.modern {
			return nil
		}
	}
	if err := p.general(); err != nil {
		return err
	}
	if err := p.types(); err != nil {
		return err
	}
	for _, k := range keywords {
		if p.done[k.kind] || !slices.ContainsFunc(k.names, func(name string) bool { return p.v.Get(name) != nil }) {
			continue
		}
		s, err := p.typed(k.kind)
		if err != nil {
			return err
		}
		p.add(s)
	}
	return nil
}

func (p *parts) add(s *Schema) {
	s.source = p.v
	p.found = append(p.found, s)
}

// general collects the keywords that apply to all types.
func (p *parts) general() error {
	if v := p.v.Get("enum"); v != nil {
		if v.Kind != avroschema.JSONArray {
			return fmt.Errorf("enum must be an array, not %s", kindName(v))
		}
		p.add(&Schema{Kind: Enum, Values: v.Items})
	}
	for _, criterion := range [...]string{AllOf, AnyOf, OneOf} {
		v := p.v.Get(criterion)
		if v == nil {
			continue
		}
		list, err := p.list(criterion, v)
		if err != nil {
			return err
		}
		p.add(&Schema{Kind: Combined, Criterion: criterion, Parts: list})
	}
	if v := p.v.Get("not"); v != nil {
		inner, err := p.load(v, p.document)
		if err != nil {
			return err
		}
		p.add(&Schema{Kind: Not, Inner: inner})
	}
	if v := p.v.Get("const"); v != nil && !p.legacy {
		p.add(&Schema{Kind: Const, Values: []*JSON{v}})
	}
	return nil
}

func (p *parts) list(name string, v *JSON) ([]*Schema, error) {
	if v.Kind != avroschema.JSONArray {
		return nil, fmt.Errorf("%s must be an array, not %s", name, kindName(v))
	}
	var list []*Schema
	for _, item := range v.Items {
		s, err := p.load(item, p.document)
		if err != nil {
			return nil, err
		}
		list = append(list, s)
	}
	return list, nil
}

var typeKinds = map[string]Kind{"string": String, "integer": Number, "number": Number, "boolean": Boolean, "null": Null, "array": Array, "object": Object}

// types collects the type, or the anyOf that several types are.
func (p *parts) types() error {
	v := p.v.Get("type")
	if v == nil {
		return nil
	}
	names := []*JSON{v}
	if v.Kind == avroschema.JSONArray {
		names = v.Items
	}
	var list []*Schema
	for _, name := range names {
		kind, known := typeKinds[textOf(name)]
		if !known {
			return fmt.Errorf("unknown type: %s", Canonical(name))
		}
		p.done[kind] = true
		s, err := p.typed(kind)
		if err != nil {
			return err
		}
		s.Integer, s.source = name.Text == "integer", p.v
		list = append(list, s)
	}
	if v.Kind == avroschema.JSONArray {
		p.add(&Schema{Kind: Combined, Criterion: AnyOf, Parts: list})
		return nil
	}
	p.add(list[0])
	return nil
}

// typed returns a schema of a kind with the keywords for it.
func (p *parts) typed(kind Kind) (*Schema, error) {
	if !p.spend(p.v) { // a list of types can repeat one
		return nil, p.budget.Err()
	}
	s := &Schema{Kind: kind}
	var err error
	switch kind {
	case Array:
		err = p.array(s)
	case Object:
		err = p.properties(s)
	case Number:
		err = p.check(avroschema.JSONNumber, "minimum", "maximum", "multipleOf")
		if m := p.v.Get("multipleOf"); err == nil && m != nil && appendsZero(m) {
			err = fmt.Errorf("multipleOf should not be 0")
		}
	case String:
		if err = p.check(avroschema.JSONNumber, "minLength", "maxLength"); err == nil {
			err = p.check(avroschema.JSONString, "pattern", "format")
		}
		if pattern := textOf(p.v.Get("pattern")); err == nil && pattern != "" {
			_, err = p.compile(pattern)
		}
	}
	return s, err
}

// patternCost is the most that a byte of a regular expression usually compiles to.
const patternCost = 256

func (l *loader) compile(pattern string) (*javaregex.Pattern, error) {
	if !l.budget.Spend(len(pattern) * patternCost) {
		return nil, l.budget.Err()
	}
	return javaregex.Compile(pattern)
}

func appendsZero(v *JSON) bool { d := decimal(v); return d != nil && d.Sign() == 0 }

func (p *parts) check(kind avroschema.JSONKind, names ...string) error {
	for _, name := range names {
		if v := p.v.Get(name); v != nil && v.Kind != kind {
			return fmt.Errorf("%s must be %s, not %s", name, kindName(&JSON{Kind: kind}), kindName(v))
		}
	}
	return nil
}

func (p *parts) array(s *Schema) (err error) {
	if err = p.check(avroschema.JSONNumber, "minItems", "maxItems"); err != nil {
		return err
	}
	items, rest := p.v.Get("items"), p.v.Get("additionalItems")
	if prefix := p.v.Get("prefixItems"); p.modern && prefix != nil {
		items, rest = prefix, items
	}
	if items != nil && items.Kind == avroschema.JSONArray {
		if s.Tuple, err = p.list("items", items); err != nil {
			return err
		}
	} else if s.Inner, err = p.optional(items); err != nil {
		return err
	}
	if err = p.rest(s, rest); err != nil {
		return err
	}
	if p.modern {
		s.Unevaluated, err = p.optional(p.v.Get("unevaluatedItems"))
	}
	return err
}

func (p *parts) optional(v *JSON) (*Schema, error) {
	if v == nil {
		return nil, nil
	}
	return p.load(v, p.document)
}

// rest parses additionalProperties and additionalItems.
func (p *parts) rest(s *Schema, v *JSON) (err error) {
	if v != nil && v.Kind == avroschema.JSONBool {
		s.Closed = !v.Bool
		return nil
	}
	s.Rest, err = p.optional(v)
	return err
}

func (p *parts) properties(s *Schema) error {
	err := p.check(avroschema.JSONNumber, "minProperties", "maxProperties")
	if err == nil {
		err = p.check(avroschema.JSONObject, "properties", "patternProperties", "dependencies", "dependentRequired", "dependentSchemas")
	}
	if err == nil {
		err = p.check(avroschema.JSONArray, "required")
	}
	if err != nil {
		return err
	}
	s.Required, s.byName = names(p.v.Get("required")), map[string]*Schema{}
	for _, m := range membersOf(p.v.Get("properties")) {
		property, err := p.load(m.Value, p.document)
		if err != nil {
			return err
		}
		s.Properties, s.byName[m.Name] = append(s.Properties, Property{m.Name, property}), property
	}
	javamap.Sort(s.Properties, javamap.DefaultBuckets, func(p Property) string { return p.Name })
	for _, m := range membersOf(p.v.Get("patternProperties")) {
		pattern, err := p.compile(m.Name)
		if err != nil {
			return err
		}
		property, err := p.load(m.Value, p.document)
		if err != nil {
			return err
		}
		s.patterns = append(s.patterns, patternProperty{pattern, property, len(m.Name)})
	}
	if err := p.dependencies(s); err != nil {
		return err
	}
	if p.modern {
		if s.Unevaluated, err = p.optional(p.v.Get("unevaluatedProperties")); err != nil {
			return err
		}
	}
	return p.rest(s, p.v.Get("additionalProperties"))
}

func (p *parts) dependencies(s *Schema) error {
	for _, keyword := range [...]string{"dependencies", "dependentRequired", "dependentSchemas"} {
		for _, m := range membersOf(p.v.Get(keyword)) {
			if m.Value.Kind == avroschema.JSONArray {
				s.dependencies = append(s.dependencies, dependency{name: m.Name, required: names(m.Value)})
				continue
			}
			needed, err := p.load(m.Value, p.document)
			if err != nil {
				return err
			}
			s.dependencies = append(s.dependencies, dependency{name: m.Name, schema: needed})
		}
	}
	return nil
}

func membersOf(v *JSON) []avroschema.Member {
	if v == nil {
		return nil
	}
	return v.Members
}

func names(v *JSON) map[string]bool {
	set := map[string]bool{}
	if v != nil {
		for _, item := range v.Items {
			set[textOf(item)] = true
		}
	}
	return set
}
