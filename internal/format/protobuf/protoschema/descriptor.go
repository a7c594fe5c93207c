// SPDX-License-Identifier: Apache-2.0

package protoschema

import (
	"encoding/base64"
	"encoding/binary"
	"slices"
	"strings"
)

// standard are the options that descriptors keep, in the order in which they are read, with their
// field numbers in FileOptions, MessageOptions, FieldOptions, EnumOptions and EnumValueOptions.
type standard []struct {
	name   string
	number int
	text   bool
}

var (
	fileOptions = standard{
		{"java_package", 1, true}, {"java_outer_classname", 8, true}, {"java_multiple_files", 10, false}, {"java_generate_equals_and_hash", 20, false},
		{"java_string_check_utf8", 27, false}, {"go_package", 11, true}, {"cc_generic_services", 16, false}, {"java_generic_services", 17, false},
		{"py_generic_services", 18, false}, {"deprecated", 23, false}, {"cc_enable_arenas", 31, false}, {"objc_class_prefix", 36, true},
		{"csharp_namespace", 37, true}, {"swift_prefix", 39, true}, {"php_class_prefix", 40, true}, {"php_namespace", 41, true},
		{"php_metadata_namespace", 44, true}, {"ruby_package", 45, true},
	}
	messageOptions = standard{{"no_standard_descriptor_accessor", 2, false}, {"deprecated", 3, false}, {"map_entry", 7, false}}
	fieldOptions   = standard{{"packed", 2, false}, {"deprecated", 3, false}}
	enumOptions    = standard{{"allow_alias", 2, false}, {"deprecated", 3, false}}
	valueOptions   = standard{{"deprecated", 1, false}}
)

// scalars are the types by their numbers in a FieldDescriptorProto.
var scalars = []string{
	1: "double", "float", "int64", "uint64", "int32", "fixed64", "fixed32", "bool", "string", "group", "message", "bytes", "uint32", "enum",
	"sfixed32", "sfixed64", "sint32", "sint64",
}

const (
	messageNumber = 11
	enumNumber    = 14
)

// numbers are the values of FieldDescriptorProto.Label.
var numbers = map[string]int{"optional": 1, "required": 2, "repeated": 3}

// message is a Protobuf message being written.
type message []byte

func (m *message) number(field, v int) {
	*m = binary.AppendUvarint(binary.AppendUvarint(*m, uint64(field)<<3), uint64(int64(v)))
}

func (m *message) text(field int, s string) {
	*m = binary.AppendUvarint(binary.AppendUvarint(*m, uint64(field)<<3|2), uint64(len(s)))
	*m = append(*m, s...)
}

func (m *message) inner(field int, in message) { m.text(field, string(in)) }

func (m *message) options(field int, all []*Option, known standard) {
	known = slices.Clone(known)
	slices.SortFunc(known, func(a, b struct {
		name   string
		number int
		text   bool
	}) int {
		return a.number - b.number
	})
	var in message
	for _, k := range known {
		for _, o := range all {
			switch {
			case o.Name != k.name || o.Custom:
			case k.text:
				in.text(k.number, o.Value.Text)
			case o.Value.Text == "true":
				in.number(k.number, 1)
			default:
				in.number(k.number, 0)
			}
		}
	}
	if len(in) > 0 {
		m.inner(field, in)
	}
}

// Serialized returns the file as a FileDescriptorProto in base64, which is the format "serialized"
// of Confluent Schema Registry. Options of your own, extensions and services are left out.
func (l *Linked) Serialized() string {
	var m message
	m.text(1, "default")
	if l.Package != "" {
		m.text(2, l.Package)
	}
	for _, name := range slices.Concat(l.Imports, l.Public) {
		m.text(3, name)
	}
	l.types(&m, 4, 5, l.Package, l.Types)
	m.options(8, l.Options, fileOptions)
	for i := range l.Public {
		m.number(10, len(l.Imports)+i)
	}
	if l.Syntax != "" {
		m.text(12, l.Syntax)
	}
	return base64.StdEncoding.EncodeToString(m)
}

func (l *Linked) types(m *message, messages, enums int, within string, types []*Type) {
	for _, t := range types {
		if !t.Enum {
			m.inner(messages, l.message(t, join(within, t.Name)))
		}
	}
	for _, t := range types {
		if t.Enum {
			m.inner(enums, enumOf(t))
		}
	}
}

func enumOf(t *Type) message {
	var m message
	m.text(1, t.Name)
	for _, c := range t.Constants {
		var v message
		v.text(1, c.Name)
		v.number(2, c.Tag)
		v.options(3, c.Options, valueOptions)
		m.inner(2, v)
	}
	m.options(3, t.Options, enumOptions)
	m.reserved(t, 4, 5, 0)
	return m
}

// reserved writes ranges, whose end is in the range for enums and after it for messages.
func (m *message) reserved(t *Type, ranges, names, after int) {
	var last message
	for _, rs := range t.Reserved {
		for _, r := range rs.List {
			if r.Name != "" {
				last.text(names, r.Name)
				continue
			}
			m.inner(ranges, rangeOf(r, after))
		}
	}
	*m = append(*m, last...)
}

func rangeOf(r Range, after int) message {
	var m message
	m.number(1, r.From)
	m.number(2, r.To+after)
	return m
}

func (l *Linked) message(t *Type, name string) message {
	var m, oneofs, synthetic message
	m.text(1, t.Name)
	count := len(t.Oneofs)
	for i, o := range t.Oneofs {
		oneofs.inner(8, oneofOf(o.Name))
		for _, f := range o.Fields {
			optional := *f
			optional.Label = "optional"
			in := l.field(&optional, name)
			in.number(9, i)
			in.json(f)
			m.inner(2, in)
		}
	}
	var entries []*Type
	for _, f := range t.Fields {
		if key, value, ok := MapTypes(f.Type); ok {
			entry := entryOf(f.Name, key, value)
			entries = append(entries, entry)
			f = &Field{Label: "repeated", Type: entry.Name, Name: f.Name, Tag: f.Tag, Options: f.Options, JSON: f.JSON}
		}
		in := l.field(f, name)
		optional := f.Label == "optional" && l.Syntax == "proto3"
		if optional {
			in.number(9, count)
			synthetic.inner(8, oneofOf("_"+f.Name))
			count++
		}
		in.json(f)
		if optional {
			in.number(17, 1)
		}
		m.inner(2, in)
	}
	l.types(&m, 3, 4, name, slices.Concat(t.Types, entries))
	for _, rs := range t.Extensions {
		for _, r := range rs.List {
			in := rangeOf(r, 1)
			in.inner(3, nil)
			m.inner(5, in)
		}
	}
	m.options(7, t.Options, messageOptions)
	m = slices.Concat(m, oneofs, synthetic)
	m.reserved(t, 9, 10, 1)
	return m
}

func (m *message) json(f *Field) {
	if f.JSON != nil {
		m.text(10, f.JSON.Value.Text)
	}
}

func oneofOf(name string) message {
	var m message
	m.text(1, name)
	m.inner(2, nil)
	return m
}

// entryOf returns the message that stands for the entries of a map.
func entryOf(field, key, value string) *Type {
	name := field
	if strings.Contains(name, "_") {
		name = ""
		for _, word := range strings.Split(strings.ToLower(field), "_") {
			if word != "" {
				name += strings.ToUpper(word[:1]) + word[1:]
			}
		}
	}
	return &Type{
		Name: name + "Entry", Fields: []*Field{{Type: key, Name: "key", Tag: 1}, {Type: value, Name: "value", Tag: 2}},
		Options: []*Option{{Name: "map_entry", Value: Value{Text: "true"}}},
	}
}

func (l *Linked) field(f *Field, within string) message {
	var m message
	m.text(1, f.Name)
	m.number(3, f.Tag)
	if n := numbers[f.Label]; n > 0 {
		m.number(4, n)
	}
	if Scalar(f.Type) {
		m.number(5, slices.Index(scalars, f.Type))
	} else {
		if named := l.Resolve(f.Type, within); named != nil && named.Enum {
			m.number(5, enumNumber)
		} else if named != nil {
			m.number(5, messageNumber)
		}
		m.text(6, f.Type)
	}
	if f.Default != nil {
		m.text(7, f.Default.Value.Text)
	}
	m.options(8, f.Options, fieldOptions)
	return m
}
