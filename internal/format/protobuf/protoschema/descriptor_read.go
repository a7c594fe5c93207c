// SPDX-License-Identifier: Apache-2.0

package protoschema

import (
	"encoding/base64"
	"errors"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	pb "google.golang.org/protobuf/types/descriptorpb"
)

var errDescriptor = errors.New("this is neither a Protobuf schema nor a FileDescriptorProto in base64")

// Deserialize reads a FileDescriptorProto in base64, which some clients register in place of the
// text. Options of your own, extensions and services are left out.
func Deserialize(text string) (*File, error) {
	var d pb.FileDescriptorProto
	// Besides the messages, the levels are the file, an enum, its value, and the options of that.
	reader := proto.UnmarshalOptions{AllowPartial: true, DiscardUnknown: true, RecursionLimit: maxDepth + 4}
	data, err := base64.StdEncoding.DecodeString(text)
	if err != nil || len(data) == 0 || reader.Unmarshal(data, &d) != nil {
		return nil, errDescriptor
	}
	f := &File{Syntax: d.GetSyntax(), Package: d.GetPackage(), Options: optionsFrom(d.Options, fileOptions)}
	slices.Sort(d.PublicDependency)
	for i, name := range d.Dependency {
		if _, public := slices.BinarySearch(d.PublicDependency, int32(i)); public {
			f.Public = append(f.Public, name)
		} else {
			f.Imports = append(f.Imports, name)
		}
	}
	if f.Types, err = typesFrom(d.MessageType, d.EnumType, f.Syntax, 1); err != nil {
		return nil, err
	}
	return f, nil
}

func optionsFrom(options proto.Message, known []string) (list []*Option) {
	m := options.ProtoReflect()
	for _, name := range known {
		if field := m.Descriptor().Fields().ByTextName(name); m.Has(field) {
			v := Value{Kind: Word, Text: m.Get(field).String()}
			if field.Kind() == protoreflect.StringKind {
				v.Kind = String
			}
			list = append(list, &Option{Name: name, Value: v})
		}
	}
	return list
}

func typesFrom(messages []*pb.DescriptorProto, enums []*pb.EnumDescriptorProto, syntax string, level int) (types []*Type, err error) {
	if level > maxDepth && len(messages)+len(enums) > 0 {
		return nil, errDescriptor
	}
	for _, d := range messages {
		t, err := messageFrom(d, syntax, level)
		if err != nil {
			return nil, err
		}
		types = append(types, t)
	}
	for _, d := range enums {
		t := &Type{Name: d.GetName(), Enum: true, Options: optionsFrom(d.Options, enumOptions), Reserved: rangesFrom(d.ReservedRange, 0, d.ReservedName)}
		for _, v := range d.Value {
			t.Constants = append(t.Constants, &Constant{v.GetName(), int(v.GetNumber()), optionsFrom(v.Options, valueOptions)})
		}
		types = append(types, t)
	}
	return types, nil
}

type rangeDescriptor interface {
	GetStart() int32
	GetEnd() int32
}

// rangesFrom returns a statement for each range and name. after is 1 if the end of a range is not in it.
func rangesFrom[R rangeDescriptor](ranges []R, after int, names []string) (list []*Ranges) {
	for _, r := range ranges {
		list = append(list, &Ranges{List: []Range{{From: int(r.GetStart()), To: int(r.GetEnd()) - after}}})
	}
	for _, name := range names {
		list = append(list, &Ranges{List: []Range{{Name: name}}})
	}
	return list
}

func messageFrom(d *pb.DescriptorProto, syntax string, level int) (t *Type, err error) {
	t = &Type{
		Name: d.GetName(), Options: optionsFrom(d.Options, messageOptions),
		Reserved: rangesFrom(d.ReservedRange, 1, d.ReservedName), Extensions: rangesFrom(d.ExtensionRange, 1, nil),
	}
	for _, o := range d.OneofDecl {
		t.Oneofs = append(t.Oneofs, &Oneof{Name: o.GetName()})
	}
	for _, field := range d.Field {
		switch f, oneof := fieldFrom(field, syntax), int(field.GetOneofIndex()); {
		case field.OneofIndex == nil || oneof < 0 || field.GetProto3Optional():
			t.Fields = append(t.Fields, f)
		case oneof >= len(t.Oneofs):
			return nil, errDescriptor
		default:
			f.Label, t.Oneofs[oneof].Fields = "", append(t.Oneofs[oneof].Fields, f)
		}
	}
	t.Oneofs = slices.DeleteFunc(t.Oneofs, func(o *Oneof) bool { return len(o.Fields) == 0 }) // of optional fields
	t.Types, err = typesFrom(d.NestedType, d.EnumType, syntax, level+1)
	return t, err
}

func fieldFrom(d *pb.FieldDescriptorProto, syntax string) *Field {
	f := &Field{Name: d.GetName(), Type: d.GetTypeName(), Tag: int(d.GetNumber()), Options: optionsFrom(d.Options, fieldOptions)}
	if d.TypeName == nil && d.Type != nil {
		f.Type = strings.ToLower(strings.TrimPrefix(pb.FieldDescriptorProto_Type_name[int32(*d.Type)], "TYPE_"))
	}
	if d.GetLabel() != pb.FieldDescriptorProto_LABEL_OPTIONAL || d.GetProto3Optional() || syntax != "proto3" {
		f.Label = strings.ToLower(strings.TrimPrefix(pb.FieldDescriptorProto_Label_name[int32(d.GetLabel())], "LABEL_"))
	}
	if d.JsonName != nil {
		f.JSON = &Option{Name: "json_name", Value: Value{Kind: String, Text: *d.JsonName}}
	}
	if d.DefaultValue != nil && syntax != "proto3" {
		f.Default = &Option{Name: "default", Value: Value{Kind: Word, Text: *d.DefaultValue}}
		if f.Type == "string" || f.Type == "bytes" {
			f.Default.Value.Kind = String
		}
	}
	return f
}
