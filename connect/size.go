// SPDX-License-Identifier: Apache-2.0

package connect

import "fmt"

// Limits of a schema. Parts that a schema shares count each time that they occur, so that code may walk any schema as a tree.
const (
	maxSchemaSize  = 16 << 20
	maxSchemaDepth = 1000
)

// partSize is what a value or a part of a schema counts besides its texts.
const partSize = 32

// Size returns about how many bytes the schema takes when it is written out, with its names, parameters and defaults. Parts
// that are shared count each time. It is at most 16 MiB, and costs no work.
func (s *Schema) Size() int { return s.size }

// measure sets size and depth from those of the parts, and checks them.
func (s *Schema) measure() error {
	s.size, s.depth = 4*partSize+len(s.name)+len(s.doc), 1
	for _, p := range s.params {
		s.size += partSize + len(p.Key) + len(p.Value)
	}
	if s.hasDef {
		s.size += SizeOf(s.def, maxSchemaSize)
	}
	add := func(name string, part *Schema) {
		if part != nil {
			s.size, s.depth = s.size+len(name)+part.size, max(s.depth, part.depth+1)
		}
	}
	for _, f := range s.fields {
		add(f.Name, f.Schema)
	}
	add("", s.key)
	add("", s.elem)
	switch {
	case s.size > maxSchemaSize:
		return fmt.Errorf("build schema: %s takes more than %d MiB when it is written out; use fewer or smaller fields", s, maxSchemaSize>>20)
	case s.depth > maxSchemaDepth:
		return fmt.Errorf("build schema: %s is nested deeper than %d", s, maxSchemaDepth)
	}
	return nil
}

// SizeOf returns about how many bytes v takes when it is written out, with the names of its fields. Parts that are shared count
// each time. It stops counting when the result exceeds most, which therefore limits the work.
func SizeOf(v Value, most int) int {
	n := partSize
	switch v.kind {
	case KindString, KindBytes:
		n += v.Len()
	case KindDecimal:
		d := v.Decimal()
		n += d.Unscaled.BitLen()/3 + int(min(max(int64(d.Scale), -int64(d.Scale)), maxDecimalDigits))
	case KindArray:
		for list := v.Array(); len(list) > 0 && n <= most; list = list[1:] {
			n += SizeOf(list[0], most-n)
		}
	case KindMap:
		for list := v.Map(); len(list) > 0 && n <= most; list = list[1:] {
			n += SizeOf(list[0].Key, most-n) + SizeOf(list[0].Value, most-n)
		}
	case KindStruct:
		st := v.Struct()
		for i := 0; i < min(len(st.Values), len(st.Schema.fields)) && n <= most; i++ {
			f, field := &st.Schema.fields[i], st.Values[i]
			if field.IsNull() {
				field = f.Schema.def // converters write it instead
			}
			n += len(f.Name) + SizeOf(field, most-n)
		}
	}
	return n
}
