// SPDX-License-Identifier: Apache-2.0

package protoschema

import (
	"encoding/base64"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	pb "google.golang.org/protobuf/types/descriptorpb"
)

// The options that descriptors keep, in the order in which they are read. Each is a string or a boolean.
var (
	fileOptions = []string{
		"java_package", "java_outer_classname", "java_multiple_files", "java_generate_equals_and_hash", "java_string_check_utf8", "go_package",
		"cc_generic_services", "java_generic_services", "py_generic_services", "deprecated", "cc_enable_arenas", "objc_class_prefix",
		"csharp_namespace", "swift_prefix", "php_class_prefix", "php_namespace", "php_metadata_namespace", "ruby_package",
	}
	messageOptions = []string{"no_standard_descriptor_accessor", "deprecated", "map_entry"}
	fieldOptions   = []string{"packed", "deprecated"}
	enumOptions    = []string{"allow_alias", "deprecated"}
	valueOptions   = []string{"deprecated"}
)

// withOptions sets the known options in an empty message, and returns it. It returns nil if there are none.
func withOptions[M proto.Message](empty M, all []*Option, known []string) (filled M) {
	m := empty.ProtoReflect()
	for _, o := range all {
		if o.Custom || !slices.Contains(known, o.Name) {
			continue
		}
		if field := m.Descriptor().Fields().ByTextName(o.Name); field.Kind() == protoreflect.StringKind {
			m.Set(field, protoreflect.ValueOfString(o.Value.Text))
		} else {
			m.Set(field, protoreflect.ValueOfBool(o.Value.Text == "true"))
		}
		filled = empty
	}
	return filled
}

// Serialized returns the file as a FileDescriptorProto in base64, which is the format "serialized"
// of Confluent Schema Registry. Options of your own, extensions and services are left out.
func (l *Linked) Serialized() string {
	d := &pb.FileDescriptorProto{
		Name: new("default"), Dependency: slices.Concat(l.Imports, l.Public), Options: withOptions(&pb.FileOptions{}, l.Options, fileOptions),
	}
	if l.Package != "" {
		d.Package = &l.Package
	}
	if l.Syntax != "" {
		d.Syntax = &l.Syntax
	}
	for i := range l.Public {
		d.PublicDependency = append(d.PublicDependency, int32(len(l.Imports)+i))
	}
	d.MessageType, d.EnumType = l.types(l.Package, l.Types)
	data, _ := proto.Marshal(d) // it fails for required fields and for strings of proto3, and d has neither
	return base64.StdEncoding.EncodeToString(data)
}

func (l *Linked) types(within string, types []*Type) (messages []*pb.DescriptorProto, enums []*pb.EnumDescriptorProto) {
	for _, t := range types {
		if t.Enum {
			enums = append(enums, enumOf(t))
		} else {
			messages = append(messages, l.message(t, join(within, t.Name)))
		}
	}
	return messages, enums
}

func enumOf(t *Type) *pb.EnumDescriptorProto {
	d := &pb.EnumDescriptorProto{Name: &t.Name, Options: withOptions(&pb.EnumOptions{}, t.Options, enumOptions)}
	for _, c := range t.Constants {
		d.Value = append(d.Value, &pb.EnumValueDescriptorProto{
			Name: &c.Name, Number: new(int32(c.Tag)), Options: withOptions(&pb.EnumValueOptions{}, c.Options, valueOptions),
		})
	}
	d.ReservedName = eachRange(t.Reserved, func(from, to int32) {
		d.ReservedRange = append(d.ReservedRange, &pb.EnumDescriptorProto_EnumReservedRange{Start: &from, End: &to})
	})
	return d
}

// eachRange calls add for the ranges of numbers, and returns the names. In a descriptor, the end is in the range for enums
// and after it for messages.
func eachRange(list []*Ranges, add func(from, to int32)) (names []string) {
	for _, ranges := range list {
		for _, r := range ranges.List {
			if r.Name != "" {
				names = append(names, r.Name)
			} else {
				add(int32(r.From), int32(r.To))
			}
		}
	}
	return names
}

func (l *Linked) message(t *Type, name string) *pb.DescriptorProto {
	d := &pb.DescriptorProto{Name: &t.Name, Options: withOptions(&pb.MessageOptions{}, t.Options, messageOptions)}
	addOneof := func(name string) (index *int32) {
		d.OneofDecl = append(d.OneofDecl, &pb.OneofDescriptorProto{Name: &name, Options: &pb.OneofOptions{}})
		return new(int32(len(d.OneofDecl) - 1))
	}
	for _, o := range t.Oneofs {
		index := addOneof(o.Name)
		for _, f := range o.Fields {
			field := l.field(f, name)
			field.Label, field.OneofIndex = pb.FieldDescriptorProto_LABEL_OPTIONAL.Enum(), index
			d.Field = append(d.Field, field)
		}
	}
	var entries []*Type
	for _, f := range t.Fields {
		if key, value, ok := MapTypes(f.Type); ok {
			entry := entryOf(f.Name, key, value)
			entries = append(entries, entry)
			f = &Field{Label: "repeated", Type: entry.Name, Name: f.Name, Tag: f.Tag, Options: f.Options, JSON: f.JSON}
		}
		field := l.field(f, name)
		if f.Label == "optional" && l.Syntax == "proto3" {
			field.OneofIndex, field.Proto3Optional = addOneof("_"+f.Name), new(true)
		}
		d.Field = append(d.Field, field)
	}
	d.NestedType, d.EnumType = l.types(name, slices.Concat(t.Types, entries))
	eachRange(t.Extensions, func(from, to int32) {
		d.ExtensionRange = append(d.ExtensionRange, &pb.DescriptorProto_ExtensionRange{Start: &from, End: new(to + 1), Options: &pb.ExtensionRangeOptions{}})
	})
	d.ReservedName = eachRange(t.Reserved, func(from, to int32) {
		d.ReservedRange = append(d.ReservedRange, &pb.DescriptorProto_ReservedRange{Start: &from, End: new(to + 1)})
	})
	return d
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

func (l *Linked) field(f *Field, within string) *pb.FieldDescriptorProto {
	d := &pb.FieldDescriptorProto{Name: &f.Name, Number: new(int32(f.Tag)), Options: withOptions(&pb.FieldOptions{}, f.Options, fieldOptions)}
	if f.Label != "" {
		d.Label = pb.FieldDescriptorProto_Label(pb.FieldDescriptorProto_Label_value["LABEL_"+strings.ToUpper(f.Label)]).Enum()
	}
	if Scalar(f.Type) {
		d.Type = pb.FieldDescriptorProto_Type(pb.FieldDescriptorProto_Type_value["TYPE_"+strings.ToUpper(f.Type)]).Enum()
	} else {
		d.TypeName = &f.Type
		if named := l.Resolve(f.Type, within); named != nil && named.Enum {
			d.Type = pb.FieldDescriptorProto_TYPE_ENUM.Enum()
		} else if named != nil {
			d.Type = pb.FieldDescriptorProto_TYPE_MESSAGE.Enum()
		}
	}
	if f.Default != nil {
		d.DefaultValue = &f.Default.Value.Text
	}
	if f.JSON != nil {
		d.JsonName = &f.JSON.Value.Text
	}
	return d
}
