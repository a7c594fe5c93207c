// SPDX-License-Identifier: Apache-2.0

package protoschema

import (
	"encoding/base64"
	"encoding/binary"
	"errors"
	"slices"
)

var errDescriptor = errors.New("this is neither a Protobuf schema nor a FileDescriptorProto in base64")

// part is a field of a message: number for varints, text for everything with a length.
type part struct {
	field, number int
	text          string
}

// parts splits a message. It panics with errDescriptor; see Deserialize.
func parts(data string) []part {
	var out []part
	in := []byte(data)
	varint := func() uint64 {
		v, n := binary.Uvarint(in)
		if n <= 0 {
			panic(errDescriptor)
		}
		in = in[n:]
		return v
	}
	for len(in) > 0 {
		tag := varint()
		m := part{field: int(tag >> 3)}
		switch tag & 7 {
		case 0:
			m.number = int(int32(varint()))
		case 2:
			n := varint()
			if n > uint64(len(in)) {
				panic(errDescriptor)
			}
			m.text, in = string(in[:n]), in[n:]
		default:
			panic(errDescriptor)
		}
		out = append(out, m)
	}
	return out
}

// Deserialize reads a FileDescriptorProto in base64, which some clients register in place of the
// text. Options of your own, extensions and services are left out.
func Deserialize(text string) (f *File, err error) {
	data, err := base64.StdEncoding.DecodeString(text)
	if err != nil || len(data) == 0 {
		return nil, errDescriptor
	}
	defer func() {
		if r := recover(); r != nil {
			if r != any(errDescriptor) {
				panic(r)
			}
			f, err = nil, errDescriptor
		}
	}()
	f = &File{}
	var files, enums, public = []string{}, []*Type{}, []int{}
	all := parts(string(data))
	for _, m := range all {
		if m.field == 12 {
			f.Syntax = m.text
		}
	}
	for _, m := range all {
		switch m.field {
		case 2:
			f.Package = m.text
		case 3:
			files = append(files, m.text)
		case 4:
			f.Types = append(f.Types, messageFrom(m.text, f.Syntax, 0))
		case 5:
			enums = append(enums, enumFrom(m.text))
		case 8:
			f.Options = optionsFrom(m.text, fileOptions)
		case 10:
			public = append(public, m.number)
		}
	}
	f.Types = append(f.Types, enums...)
	for i, name := range files {
		if slices.Contains(public, i) {
			f.Public = append(f.Public, name)
		} else {
			f.Imports = append(f.Imports, name)
		}
	}
	return f, nil
}

func optionsFrom(data string, known standard) []*Option {
	var out []*Option
	in := parts(data)
	for _, k := range known {
		for _, m := range in {
			if m.field != k.number {
				continue
			}
			v := Value{Kind: String, Text: m.text}
			if !k.text {
				v = Value{Kind: Word, Text: "false"}
				if m.number != 0 {
					v.Text = "true"
				}
			}
			out = append(out, &Option{Name: k.name, Value: v})
		}
	}
	return out
}

func enumFrom(data string) *Type {
	t := &Type{Enum: true}
	for _, m := range parts(data) {
		switch m.field {
		case 1:
			t.Name = m.text
		case 2:
			c := &Constant{}
			for _, m := range parts(m.text) {
				switch m.field {
				case 1:
					c.Name = m.text
				case 2:
					c.Tag = m.number
				case 3:
					c.Options = optionsFrom(m.text, valueOptions)
				}
			}
			t.Constants = append(t.Constants, c)
		case 3:
			t.Options = optionsFrom(m.text, enumOptions)
		case 4:
			t.Reserved = append(t.Reserved, rangeFrom(m.text, 0))
		case 5:
			t.Reserved = append(t.Reserved, &Ranges{List: []Range{{Name: m.text}}})
		}
	}
	return t
}

func rangeFrom(data string, after int) *Ranges {
	r := Range{To: -after}
	for _, m := range parts(data) {
		switch m.field {
		case 1:
			r.From = m.number
		case 2:
			r.To = m.number - after
		}
	}
	return &Ranges{List: []Range{r}}
}

// mostLevels limits how deep messages contain the declarations of others.
const mostLevels = 100

func messageFrom(data, syntax string, level int) *Type {
	if level > mostLevels {
		panic(errDescriptor)
	}
	t := &Type{}
	var enums []*Type
	all := parts(data)
	for _, m := range all {
		if m.field == 8 {
			o := &Oneof{}
			for _, m := range parts(m.text) {
				if m.field == 1 {
					o.Name = m.text
				}
			}
			t.Oneofs = append(t.Oneofs, o)
		}
	}
	for _, m := range all {
		switch m.field {
		case 1:
			t.Name = m.text
		case 2:
			f, oneof := fieldFrom(m.text, syntax)
			switch {
			case oneof < 0:
				t.Fields = append(t.Fields, f)
			case oneof >= len(t.Oneofs):
				panic(errDescriptor)
			default:
				t.Oneofs[oneof].Fields = append(t.Oneofs[oneof].Fields, f)
			}
		case 3:
			t.Types = append(t.Types, messageFrom(m.text, syntax, level+1))
		case 4:
			enums = append(enums, enumFrom(m.text))
		case 5:
			t.Extensions = append(t.Extensions, rangeFrom(m.text, 1))
		case 7:
			t.Options = optionsFrom(m.text, messageOptions)
		case 9:
			t.Reserved = append(t.Reserved, rangeFrom(m.text, 1))
		case 10:
			t.Reserved = append(t.Reserved, &Ranges{List: []Range{{Name: m.text}}})
		}
	}
	t.Types = append(t.Types, enums...)
	t.Oneofs = slices.DeleteFunc(t.Oneofs, func(o *Oneof) bool { return len(o.Fields) == 0 }) // of optional fields
	return t
}

// fieldFrom returns a field and the position of its oneof, or -1.
func fieldFrom(data, syntax string) (f *Field, oneof int) {
	f, oneof = &Field{}, -1
	label, optional := 1, false
	var fallback *string
	for _, m := range parts(data) {
		switch m.field {
		case 1:
			f.Name = m.text
		case 3:
			f.Tag = m.number
		case 4:
			label = m.number
		case 5:
			if m.number > 0 && m.number < len(scalars) && f.Type == "" {
				f.Type = scalars[m.number]
			}
		case 6:
			f.Type = m.text
		case 7:
			fallback = &m.text
		case 8:
			f.Options = optionsFrom(m.text, fieldOptions)
		case 9:
			oneof = m.number
		case 10:
			f.JSON = &Option{Name: "json_name", Value: Value{Kind: String, Text: m.text}}
		case 17:
			optional = m.number != 0
		}
	}
	if fallback != nil && syntax != "proto3" {
		f.Default = &Option{Name: "default", Value: Value{Kind: Word, Text: *fallback}}
		if f.Type == "string" || f.Type == "bytes" {
			f.Default.Value.Kind = String
		}
	}
	if optional {
		oneof = -1
	}
	if oneof < 0 && (label != 1 || optional || syntax != "proto3") {
		for name, n := range numbers {
			if n == label {
				f.Label = name
			}
		}
	}
	return f, oneof
}
