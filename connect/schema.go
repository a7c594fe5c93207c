// SPDX-License-Identifier: Apache-2.0

package connect

import (
	"fmt"
	"slices"
	"strings"
)

// Type is the type of a schema, one of the twelve of Kafka Connect's Schema.Type. Logical types are
// one of these with a name.
type Type uint8

// The schema types.
const (
	TypeInt8 Type = iota + 1
	TypeInt16
	TypeInt32
	TypeInt64
	TypeFloat32
	TypeFloat64
	TypeBoolean
	TypeString
	TypeBytes
	TypeArray
	TypeMap
	TypeStruct
)

var typeNames = [...]string{
	"", "INT8", "INT16", "INT32", "INT64", "FLOAT32", "FLOAT64", "BOOLEAN", "STRING", "BYTES", "ARRAY", "MAP", "STRUCT",
}

// String returns the name of Kafka Connect's Schema.Type, such as INT8 or STRUCT.
func (t Type) String() string {
	if int(t) < len(typeNames) && t != 0 {
		return typeNames[t]
	}
	return fmt.Sprintf("TYPE(%d)", t)
}

// Names of the logical types that have a [Kind] of their own.
const (
	DecimalName   = "org.apache.kafka.connect.data.Decimal"
	DateName      = "org.apache.kafka.connect.data.Date"
	TimeName      = "org.apache.kafka.connect.data.Time"
	TimestampName = "org.apache.kafka.connect.data.Timestamp"
	// DecimalScale is the schema parameter that holds the scale of a Decimal.
	DecimalScale = "scale"
)

// Param is a parameter of a schema. Parameters are ordered.
type Param struct{ Key, Value string }

// Field is a field of a struct schema. Index is its index in Struct.Values.
type Field struct {
	Name   string
	Index  int
	Schema *Schema
}

// Schema describes the type of a value. Schemas are immutable and shared by records, goroutines and
// caches. Use a [Builder] to create one, and Equal to compare two. A nil *Schema means
// "schemaless".
type Schema struct {
	typ      Type
	optional bool
	name     string
	version  int32
	hasVer   bool
	doc      string
	params   []Param
	def      Value
	hasDef   bool
	fields   []Field
	byName   map[string]int
	key      *Schema
	elem     *Schema
	hash     uint64
	size     int
	depth    int
}

// Type returns the schema type.
func (s *Schema) Type() Type { return s.typ }

// Optional reports whether values may be null.
func (s *Schema) Optional() bool { return s.optional }

// Name returns the name of the struct or logical type, or "".
func (s *Schema) Name() string { return s.name }

// Version returns the version, and false if there is none.
func (s *Schema) Version() (int32, bool) { return s.version, s.hasVer }

// Doc returns the documentation, or "".
func (s *Schema) Doc() string { return s.doc }

// Params returns the parameters in order. The caller must not modify them.
func (s *Schema) Params() []Param { return s.params }

// Param returns the value of a parameter, and false if it is not set.
func (s *Schema) Param(key string) (string, bool) {
	for _, p := range s.params {
		if p.Key == key {
			return p.Value, true
		}
	}
	return "", false
}

// Default returns the default value, and false if there is none. As in Kafka Connect, a schema
// whose default is null has none.
func (s *Schema) Default() (Value, bool) { return s.def, s.hasDef }

// Fields returns the fields of a struct in order. The caller must not modify them.
func (s *Schema) Fields() []Field { return s.fields }

// Field returns the struct field with this name, or nil.
func (s *Schema) Field(name string) *Field {
	if i, ok := s.byName[name]; ok {
		return &s.fields[i]
	}
	return nil
}

// Key returns the schema of a map's keys, or nil for any other type.
func (s *Schema) Key() *Schema { return s.key }

// Elem returns the schema of an array's elements or a map's values, or nil for any other type.
func (s *Schema) Elem() *Schema { return s.elem }

// Hash returns a hash that is equal for equal schemas. It differs between processes.
func (s *Schema) Hash() uint64 { return s.hash }

// Equal reports whether two schemas have the same attributes; the order of parameters does not
// matter. Comparing a schema with itself is cheap. A nil schema equals only nil.
func (s *Schema) Equal(o *Schema) bool {
	if s == o {
		return true
	}
	if s == nil || o == nil || s.hash != o.hash {
		return false
	}
	if s.typ != o.typ || s.optional != o.optional || s.name != o.name || s.version != o.version ||
		s.hasVer != o.hasVer || s.doc != o.doc || s.hasDef != o.hasDef ||
		len(s.params) != len(o.params) || len(s.fields) != len(o.fields) {
		return false
	}
	if s.hasDef && !Equal(s.def, o.def) {
		return false
	}
	if !equalParams(s.params, o.params) {
		return false
	}
	for i := range s.fields {
		if s.fields[i].Name != o.fields[i].Name || !s.fields[i].Schema.Equal(o.fields[i].Schema) {
			return false
		}
	}
	return s.key.Equal(o.key) && s.elem.Equal(o.elem)
}

// equalParams compares parameters of the same number in any order.
func equalParams(a, b []Param) bool {
	if slices.Equal(a, b) {
		return true
	}
	byKey := func(x, y Param) int { return strings.Compare(x.Key, y.Key) }
	return slices.Equal(slices.SortedFunc(slices.Values(a), byKey), slices.SortedFunc(slices.Values(b), byKey))
}

// String returns a short description for error messages: the type, followed by the name if there is
// one.
func (s *Schema) String() string {
	switch {
	case s == nil:
		return "no schema"
	case s.name != "":
		return s.typ.String() + " " + s.name
	default:
		return s.typ.String()
	}
}
