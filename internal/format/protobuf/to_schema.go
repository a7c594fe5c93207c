// SPDX-License-Identifier: Apache-2.0

package protobuf

import (
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/budget"
	"github.com/connectd/connectd/internal/format/protobuf/protoschema"
)

// errRecursive means that a message contains itself, which Connect schemas cannot.
var errRecursive = errors.New("the message contains itself")

type toConnect struct {
	Options
	file   *protoschema.Linked
	open   map[string]bool // messages by their full names
	budget budget.Budget
}

// field is a field of a message with its type resolved.
type field struct {
	*protoschema.Field
	named    *protoschema.Named // of messages and enums
	key, val *field             // of a map
	member   bool               // of a oneof
	owner    string             // the message around it
	syntax   string
}

// fields resolves the fields of a message: those of each oneof, and the others.
func fields(file *protoschema.Linked, m *protoschema.Named) (oneofs [][]*field, plain []*field, err error) {
	resolve := func(list []*protoschema.Field, member bool) []*field {
		var out []*field
		for _, f := range list {
			r, failed := resolved(file, m, f)
			if failed != nil {
				err = failed
				continue
			}
			r.member = member
			out = append(out, r)
		}
		return out
	}
	for _, o := range m.Oneofs {
		oneofs = append(oneofs, resolve(o.Fields, true))
	}
	return oneofs, resolve(m.Fields, false), err
}

func resolved(file *protoschema.Linked, m *protoschema.Named, f *protoschema.Field) (*field, error) {
	out := &field{Field: f, owner: m.Name, syntax: m.Syntax}
	if key, value, ok := protoschema.MapTypes(f.Type); ok {
		if strings.HasPrefix(value, "map<") {
			return nil, connect.DataErrorf("the values of the map %s are maps, which Protobuf does not allow", f.Name)
		}
		k, err := resolved(file, m, &protoschema.Field{Name: keyField, Type: key, Tag: 1})
		if err != nil {
			return nil, err
		}
		v, err := resolved(file, m, &protoschema.Field{Name: valueField, Type: value, Tag: 2})
		out.key, out.val = k, v
		return out, err
	}
	if protoschema.Scalar(f.Type) {
		return out, nil
	}
	if out.named = file.Resolve(f.Type, m.Name); out.named == nil {
		return nil, connect.DataErrorf("Could not resolve type: %s", f.Type)
	}
	return out, out.asMap(file)
}

// asMap recognizes the messages that Confluent's converter writes for maps.
func (f *field) asMap(file *protoschema.Linked) error {
	n := f.named
	if f.Label != "repeated" || n.Enum || !strings.HasSuffix(n.Type.Name, entry) || len(n.Fields) != 2 || len(n.Oneofs) > 0 ||
		n.Fields[0].Name != keyField || n.Fields[1].Name != valueField || n.Fields[0].Label == "repeated" || n.Fields[1].Label == "repeated" {
		return nil
	}
	var err error
	if f.key, err = resolved(file, n, n.Fields[0]); err == nil {
		f.val, err = resolved(file, n, n.Fields[1])
	}
	return err
}

// cost is that of resolving and compiling the field, without the fields of its message.
func (f *field) cost() int {
	n := len(f.owner) + len(f.Type) + budget.Step*len(f.Options)
	if f.named != nil {
		n += budget.Step / 4 * len(f.named.Constants)
	}
	return n
}

func (f *field) repeated() bool { return f.Label == "repeated" || f.key != nil }

// keyword reports whether the field has the label optional with a meaning for null.
func (f *field) keyword() bool { return f.Label == "optional" && !f.member }

// message returns the Connect schema of a message.
func (t *toConnect) message(m *protoschema.Named) (*connect.Builder, error) {
	if t.open[m.Name] {
		return nil, errRecursive
	}
	t.open[m.Name] = true
	defer delete(t.open, m.Name)
	oneofs, plain, err := fields(t.file, m)
	if err != nil {
		return nil, err
	}
	b := connect.NewStruct(t.name(m))
	for i, members := range oneofs {
		if len(members) == 0 {
			continue
		}
		if t.FlattenUnions {
			if err := t.add(b, members); err != nil {
				return nil, err
			}
			continue
		}
		union := connect.NewStruct("").Optional()
		name := m.Oneofs[i].Name
		switch {
		case t.GeneralizedSumType:
			union.Name(name).Param(generalUnion, name)
		case t.Enhanced:
			union.Name(unionName + "." + m.Name + "." + name)
		default:
			union.Name(unionName + "." + name)
		}
		if err := t.add(union, members); err != nil {
			return nil, err
		}
		s, err := union.Build()
		if err != nil {
			return nil, err
		}
		b.Field(t.unionField(name, i), s)
	}
	return b, t.add(b, plain)
}

func (o Options) unionField(name string, index int) string {
	if o.IndexForUnions {
		return name + "_" + strconv.Itoa(index)
	}
	return name
}

func (o Options) name(n *protoschema.Named) string {
	if o.Enhanced {
		return n.Name
	}
	return n.Type.Name
}

func (t *toConnect) add(b *connect.Builder, list []*field) error {
	for _, f := range list {
		s, err := t.field(f)
		if err != nil {
			return err
		}
		b.Field(f.Name, s)
	}
	return nil
}

func (t *toConnect) field(f *field) (*connect.Schema, error) {
	if !t.budget.Spend(f.cost()) || !t.budget.Enter() {
		return nil, connect.DataErrorf("Protobuf schema: %w", t.budget.Err())
	}
	defer t.budget.Leave()
	b, err := t.base(f)
	if err != nil {
		return nil, err
	}
	if f.Label == "repeated" && f.key == nil {
		elem, err := t.budget.Schema(b.Optional())
		if err != nil {
			return nil, err
		}
		b = connect.NewArray(elem).Optional()
	}
	switch {
	case f.member:
		b.Optional()
		if t.WrapperForNullables && f.named != nil && wrappers[f.named.Name] != "" {
			b.Param(wrapperParam, "true")
		}
	case t.OptionalForNullables:
		if f.keyword() {
			b.Optional()
		}
	case !t.WrapperForNullables:
		b.Optional()
	}
	return t.budget.Schema(b.Param(tagParam, strconv.Itoa(f.Tag)))
}

// connectTypes are the Connect types of Protobuf's scalars.
var connectTypes = map[string]connect.Type{
	"int32": connect.TypeInt32, "sint32": connect.TypeInt32, "sfixed32": connect.TypeInt32,
	"uint32": connect.TypeInt64, "fixed32": connect.TypeInt64, "int64": connect.TypeInt64, "uint64": connect.TypeInt64,
	"sint64": connect.TypeInt64, "fixed64": connect.TypeInt64, "sfixed64": connect.TypeInt64,
	"float": connect.TypeFloat32, "double": connect.TypeFloat64, "bool": connect.TypeBoolean, "string": connect.TypeString, "bytes": connect.TypeBytes,
}

func (t *toConnect) base(f *field) (*connect.Builder, error) {
	switch {
	case f.key != nil:
		return t.mapping(f)
	case f.named == nil:
		return scalar(f), nil
	case f.named.Enum:
		return t.enum(f.named), nil
	}
	switch f.named.Name {
	case decimalType:
		return decimal(f), nil
	case dateType:
		return connect.NewSchema(connect.TypeInt32).Name(connect.DateName).Version(1).Optional(), nil
	case timeType:
		return connect.NewSchema(connect.TypeInt32).Name(connect.TimeName).Version(1).Optional(), nil
	case timestampType:
		return connect.NewSchema(connect.TypeInt64).Name(connect.TimestampName).Version(1).Optional(), nil
	}
	if of := wrappers[f.named.Name]; of != "" && (t.WrapperForNullables || t.WrapperForRawPrimitives) {
		return connect.NewSchema(connectTypes[of]).Optional(), nil
	}
	b, err := t.message(f.named)
	if err != nil {
		return nil, err
	}
	return b.Optional(), nil
}

func scalar(f *field) *connect.Builder {
	small := map[string]connect.Type{"int8": connect.TypeInt8, "int16": connect.TypeInt16}
	b := connect.NewSchema(connectTypes[f.Type])
	if connectTypes[f.Type] == connect.TypeInt32 {
		if own := small[metaOf(f, typeKey)]; own != 0 {
			return connect.NewSchema(own)
		}
	}
	if t := connectTypes[f.Type]; t == connect.TypeInt32 && f.Type != "int32" || t == connect.TypeInt64 && f.Type != "int64" {
		b.Param(typeParam, f.Type)
	}
	return b
}

// metaOf returns a parameter that Confluent keeps in the options of a field.
func metaOf(f *field, key string) string {
	for _, o := range f.Options {
		if !o.Custom || strings.TrimPrefix(o.Name, ".") != "confluent.field_meta" {
			continue
		}
		params := o.Value.Get("params")
		if params == nil {
			continue
		}
		list := params.List
		if params.Kind == protoschema.Map {
			list = []protoschema.Value{*params}
		}
		for i := range list {
			if k, v := list[i].Get(keyField), list[i].Get(valueField); k != nil && v != nil && k.Text == key {
				return v.Text
			}
		}
	}
	return ""
}

func decimal(f *field) *connect.Builder {
	scale, _ := strconv.ParseInt(metaOf(f, "scale"), 10, 32)
	b := connect.DecimalSchema(int32(scale)).Optional()
	if precision, err := strconv.Atoi(metaOf(f, "precision")); err == nil {
		b.Param(precisionParam, strconv.Itoa(precision))
	}
	return b
}

func (t *toConnect) enum(n *protoschema.Named) *connect.Builder {
	b := connect.NewSchema(connect.TypeString)
	if t.IntForEnums {
		b = connect.NewSchema(connect.TypeInt32)
	}
	param := enumParam
	if t.GeneralizedSumType {
		param = generalEnum
	}
	b.Name(t.name(n)).Optional().Param(param, n.Type.Name)
	for _, c := range n.Constants {
		b.Param(param+"."+c.Name, strconv.Itoa(c.Tag))
	}
	return b
}

func (t *toConnect) mapping(f *field) (*connect.Builder, error) {
	key, err := t.field(f.key)
	if err != nil {
		return nil, err
	}
	value, err := t.field(f.val)
	if err != nil {
		return nil, err
	}
	name := entryName(f.Name)
	if f.named != nil {
		name = t.name(f.named)
	} else if t.Enhanced {
		name = f.owner + "." + name
	}
	return connect.NewMap(key, value).Name(mapName(name)).Optional(), nil
}

// zero returns the value of a field that is absent, or null if it has presence.
func (o Options) zero(f *field) connect.Value {
	switch {
	case f.key != nil:
		return connect.Map(nil)
	case f.repeated():
		return connect.Array(nil)
	case f.member, f.named != nil && !f.named.Enum, f.keyword() && (f.syntax == "proto3" || o.OptionalForProto2):
		return connect.Null()
	case f.named != nil:
		return o.enumDefault(f)
	}
	text := ""
	if f.Default != nil {
		text = f.Default.Value.Text
	}
	switch connectTypes[f.Type] {
	case connect.TypeString:
		return connect.String(text)
	case connect.TypeBytes:
		return connect.Bytes([]byte(text))
	case connect.TypeBoolean:
		return connect.Bool(text == "true")
	case connect.TypeFloat32:
		n, _ := strconv.ParseFloat(text, 32)
		return connect.Float32(float32(n))
	case connect.TypeFloat64:
		n, _ := strconv.ParseFloat(text, 64)
		return connect.Float64(n)
	}
	n, _ := strconv.ParseInt(text, 0, 64)
	return connect.Int64(n)
}

func (o Options) enumDefault(f *field) connect.Value {
	if len(f.named.Constants) == 0 {
		return connect.Null()
	}
	first := f.named.Constants[0]
	if f.Default != nil {
		if i := slices.IndexFunc(f.named.Constants, func(c *protoschema.Constant) bool { return c.Name == f.Default.Value.Text }); i >= 0 {
			first = f.named.Constants[i]
		}
	}
	if o.IntForEnums {
		return connect.Int32(int32(first.Tag))
	}
	return connect.String(first.Name)
}
