// SPDX-License-Identifier: Apache-2.0

package jschema

import (
	"github.com/connectd/connectd/internal/budget"
	"github.com/connectd/connectd/internal/format/avro/avroschema"
	"github.com/connectd/connectd/internal/java/javaregex"
)

// JSON is a JSON value that keeps the order of members.
type JSON = avroschema.JSON

// Kind is the kind of a schema.
type Kind uint8

// The kinds of schemas.
const (
	Any   Kind = iota // true, or {} without keywords for values
	Never             // false
	Null
	Boolean
	Number
	String
	Array
	Object
	Const
	Enum
	Not
	Conditional
	Combined
	Ref
)

// The criteria of a Combined schema.
const (
	AllOf = "allOf"
	AnyOf = "anyOf"
	OneOf = "oneOf"
)

// Schema is a parsed schema. It must not be modified. References make cycles possible.
type Schema struct {
	Kind Kind
	// Keywords is the object that the schema was parsed from. It is nil for parts of one object:
	// title, description and default then belong to the Combined schema around them.
	Keywords *JSON

	Integer bool // of a Number
	// Values are those of an Enum, or the one of a Const.
	Values []*JSON
	// Criterion and Parts describe a Combined schema.
	Criterion string
	Parts     []*Schema
	// Target is the schema that a Ref refers to.
	Target *Schema
	// Inner is the schema of a Not, or of all items of an Array.
	Inner *Schema
	// Tuple are the schemas of the first items of an Array.
	Tuple []*Schema
	// Properties are in the order in which everit-json-schema iterates over them.
	Properties []Property
	Required   map[string]bool
	// Rest is the schema of all other properties or items, if there is one. Closed forbids them.
	Rest   *Schema
	Closed bool
	// Unevaluated is the schema of properties or items that no other part evaluates.
	Unevaluated *Schema

	byName       map[string]*Schema // the properties
	patterns     []patternProperty
	dependencies []dependency
	source       *JSON
}

// Property is a property of an Object.
type Property struct {
	Name   string
	Schema *Schema
}

type patternProperty struct {
	pattern *javaregex.Pattern
	schema  *Schema
	length  int // of the text of the pattern
}

// dependency is what a property requires: other properties, or a schema.
type dependency struct {
	name     string
	required map[string]bool
	schema   *Schema
}

// Keyword returns the value of a keyword, and nil if there is none.
func (s *Schema) Keyword(name string) *JSON { return s.Keywords.Get(name) }

// Text returns the string value of a keyword, and false if there is none.
func (s *Schema) Text(name string) (string, bool) {
	if v := s.Keyword(name); v != nil && v.Kind == avroschema.JSONString {
		return v.Text, true
	}
	return "", false
}

// Property returns the schema of a property, and nil if there is none.
func (s *Schema) Property(name string) *Schema { return s.byName[name] }

// String returns the canonical text that the schema was parsed from.
func (s *Schema) String() string { return Canonical(s.source) }

// cost is that of reading a schema without its parts.
func (s *Schema) cost() int {
	n := budget.Step / 4 * (len(s.Properties) + len(s.Tuple) + len(s.Parts) + len(membersOf(s.source)))
	for _, v := range s.Values {
		n += 4 * v.Size()
	}
	return n
}

// Enter spends the cost of reading the schema without its parts, and enters a level; see [budget.Budget.Enter].
func (s *Schema) Enter(b *budget.Budget) bool { return b.Spend(s.cost()) && b.Enter() }

// same reports whether two schemas have the same text.
func (s *Schema) same(o *Schema) bool { return s.Kind == o.Kind && s.source.Equal(o.source) }
