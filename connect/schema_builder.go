// SPDX-License-Identifier: Apache-2.0

package connect

import (
	"fmt"
	"hash/maphash"
	"slices"
	"strconv"
)

// Builder creates a schema. Its methods return the builder itself, so that calls can be chained up
// to Build. It must not be used by two goroutines at once.
type Builder struct {
	s   Schema
	err error
	// params has the indexes of the parameters once there are many, such as the symbols of an enum.
	params map[string]int
}

// fewParams is the number of parameters that are searched without an index.
const fewParams = 16

// Schemas of the primitive and logical types without further attributes.
var (
	Int8Schema    = NewSchema(TypeInt8).MustBuild()
	Int16Schema   = NewSchema(TypeInt16).MustBuild()
	Int32Schema   = NewSchema(TypeInt32).MustBuild()
	Int64Schema   = NewSchema(TypeInt64).MustBuild()
	Float32Schema = NewSchema(TypeFloat32).MustBuild()
	Float64Schema = NewSchema(TypeFloat64).MustBuild()
	BooleanSchema = NewSchema(TypeBoolean).MustBuild()
	StringSchema  = NewSchema(TypeString).MustBuild()
	BytesSchema   = NewSchema(TypeBytes).MustBuild()

	OptionalInt8Schema    = NewSchema(TypeInt8).Optional().MustBuild()
	OptionalInt16Schema   = NewSchema(TypeInt16).Optional().MustBuild()
	OptionalInt32Schema   = NewSchema(TypeInt32).Optional().MustBuild()
	OptionalInt64Schema   = NewSchema(TypeInt64).Optional().MustBuild()
	OptionalFloat32Schema = NewSchema(TypeFloat32).Optional().MustBuild()
	OptionalFloat64Schema = NewSchema(TypeFloat64).Optional().MustBuild()
	OptionalBooleanSchema = NewSchema(TypeBoolean).Optional().MustBuild()
	OptionalStringSchema  = NewSchema(TypeString).Optional().MustBuild()
	OptionalBytesSchema   = NewSchema(TypeBytes).Optional().MustBuild()

	// The logical types have version 1, as in Kafka Connect.
	DateSchema      = NewSchema(TypeInt32).Name(DateName).Version(1).MustBuild()
	TimeSchema      = NewSchema(TypeInt32).Name(TimeName).Version(1).MustBuild()
	TimestampSchema = NewSchema(TypeInt64).Name(TimestampName).Version(1).MustBuild()
)

// DecimalSchema returns a builder for decimals with this scale.
func DecimalSchema(scale int32) *Builder {
	return NewSchema(TypeBytes).Name(DecimalName).Version(1).Param(DecimalScale, strconv.Itoa(int(scale)))
}

// NewSchema returns a builder for a schema of type t. For arrays and maps, use NewArray and NewMap.
func NewSchema(t Type) *Builder { return &Builder{s: Schema{typ: t}} }

// NewStruct returns a builder for a struct. Add its fields with Field.
func NewStruct(name string) *Builder { return NewSchema(TypeStruct).Name(name) }

// NewArray returns a builder for an array with elements of schema elem.
func NewArray(elem *Schema) *Builder {
	b := NewSchema(TypeArray)
	b.s.elem = elem
	return b
}

// NewMap returns a builder for a map.
func NewMap(key, elem *Schema) *Builder {
	b := NewSchema(TypeMap)
	b.s.key, b.s.elem = key, elem
	return b
}

// Like returns a builder that starts with all attributes of s, including its fields unless
// withoutFields is true.
func Like(s *Schema, withoutFields bool) *Builder {
	b := &Builder{s: *s}
	b.s.params = append([]Param(nil), s.params...)
	b.s.fields, b.s.byName, b.s.hash = nil, nil, 0
	if !withoutFields {
		for _, f := range s.fields {
			b.Field(f.Name, f.Schema)
		}
	}
	return b
}

// Optional allows null.
func (b *Builder) Optional() *Builder { b.s.optional = true; return b }

// Required disallows null, which is the default.
func (b *Builder) Required() *Builder { b.s.optional = false; return b }

// Name sets the name; "" removes it.
func (b *Builder) Name(n string) *Builder { b.s.name = n; return b }

// Version sets the version.
func (b *Builder) Version(v int32) *Builder { b.s.version, b.s.hasVer = v, true; return b }

// NoVersion removes the version.
func (b *Builder) NoVersion() *Builder { b.s.version, b.s.hasVer = 0, false; return b }

// Doc sets the documentation.
func (b *Builder) Doc(d string) *Builder { b.s.doc = d; return b }

// Param sets a parameter. Setting it again replaces the value but keeps the position.
func (b *Builder) Param(key, value string) *Builder {
	if i := b.paramIndex(key); i >= 0 {
		b.s.params[i].Value = value
		return b
	}
	b.s.params = append(b.s.params, Param{key, value})
	return b
}

// paramIndex returns the index of a parameter, or -1.
func (b *Builder) paramIndex(key string) int {
	if len(b.s.params) <= fewParams {
		return slices.IndexFunc(b.s.params, func(p Param) bool { return p.Key == key })
	}
	if b.params == nil {
		b.params = map[string]int{}
	}
	for i := len(b.params); i < len(b.s.params); i++ {
		b.params[b.s.params[i].Key] = i
	}
	if i, ok := b.params[key]; ok {
		return i
	}
	return -1
}

// Default sets the default value; null removes it. The value is cloned. Build checks that it
// matches the schema.
func (b *Builder) Default(v Value) *Builder {
	if SizeOf(v, maxSchemaSize) > maxSchemaSize { // a clone has a copy for each use of a shared part
		b.fail(fmt.Errorf("build schema: the default takes more than %d MiB when it is written out; use a smaller one", maxSchemaSize>>20))
		return b
	}
	b.s.def, b.s.hasDef = Clone(v), !v.IsNull()
	return b
}

// Field appends a field to a struct.
func (b *Builder) Field(name string, s *Schema) *Builder {
	switch {
	case b.s.typ != TypeStruct:
		b.fail(fmt.Errorf("build schema: %s has no fields, cannot add %q", b.s.typ, name))
	case s == nil:
		b.fail(fmt.Errorf("build schema: field %q has no schema", name))
	default:
		if b.s.byName == nil {
			b.s.byName = make(map[string]int, 8)
		}
		if _, dup := b.s.byName[name]; dup {
			b.fail(fmt.Errorf("build schema: duplicate field %q", name))
			return b
		}
		b.s.byName[name] = len(b.s.fields)
		b.s.fields = append(b.s.fields, Field{Name: name, Index: len(b.s.fields), Schema: s})
	}
	return b
}

func (b *Builder) fail(err error) {
	if b.err == nil {
		b.err = err
	}
}

// Build returns the schema, or the first error: a duplicate field, an array or map without the
// schemas of its elements, a default value that does not match, or a schema that is too large (see
// [Schema.Size]) or nested deeper than 1000.
func (b *Builder) Build() (*Schema, error) {
	if b.err != nil {
		return nil, b.err
	}
	s := b.s
	switch {
	case s.typ == TypeArray && s.elem == nil:
		return nil, fmt.Errorf("build schema: array without element schema")
	case s.typ == TypeMap && (s.key == nil || s.elem == nil):
		return nil, fmt.Errorf("build schema: map without key or value schema")
	}
	if err := s.measure(); err != nil {
		return nil, err
	}
	if s.hasDef {
		plain := s // the schema of a default struct has no default itself
		plain.def, plain.hasDef, plain.hash = Null(), false, hashSchema(&s)
		if err := Check(&plain, s.def); err != nil {
			return nil, fmt.Errorf("build schema: default: %w", err)
		}
	}
	s.hash = hashSchema(&s)
	return &s, nil
}

// MustBuild is like Build but panics on an error. Use it for schemas that are constants of the
// program.
func (b *Builder) MustBuild() *Schema {
	s, err := b.Build()
	if err != nil {
		panic(err)
	}
	return s
}

var schemaSeed = maphash.MakeSeed()

// hashSchema covers the attributes that are cheap to hash and usually differ. Equal compares all of
// them.
func hashSchema(s *Schema) uint64 {
	var h maphash.Hash
	h.SetSeed(schemaSeed)
	h.WriteByte(byte(s.typ))
	if s.optional {
		h.WriteByte(1)
	}
	h.WriteString(s.name)
	h.WriteByte(byte(len(s.params)))
	h.WriteString(strconv.Itoa(int(s.version)))
	sum := func(c *Schema) {
		if c != nil {
			h.WriteString(strconv.FormatUint(c.hash, 16))
		}
	}
	for _, f := range s.fields {
		h.WriteString(f.Name)
		h.WriteByte(0)
		sum(f.Schema)
	}
	sum(s.key)
	sum(s.elem)
	return h.Sum64()
}
