// SPDX-License-Identifier: Apache-2.0

package jsonschema

import (
	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/budget"
	connectjson "github.com/connectd/connectd/internal/format/json"
	"github.com/connectd/connectd/internal/format/payload"
	"github.com/connectd/connectd/internal/format/registered"
)

// readPlan is how JSON values are read as values of one schema.
type readPlan struct {
	schema *connect.Schema
	name   string // of a field
	def    connect.Value
	fields []*readPlan
	key    *readPlan
	elem   *readPlan
	object bool // a map is an object
	union  bool
	// lookups is how many members of the current message may still be looked up in the branches of
	// unions. All parts of a plan share it.
	lookups *int
}

// lookupsFor returns the lookups that a text may take. They suffice for unions of hundreds of
// objects in a text of any size.
func lookupsFor(text []byte) int { return 1<<22 + 16*len(text) }

// fewFields is the number of fields up to which searching the members for each is faster than
// looking up each member.
const fewFields = 16

// decoder compiles how messages with a schema are read. Without a schema, objects become maps.
func (o Options) decoder(s *connect.Schema) registered.Decoder {
	if s == nil {
		d := new(connectjson.Decoder)
		return func(a *connect.Arena, data []byte) (*connect.Schema, connect.Value, error) {
			v, err := d.Decode(a, data)
			return nil, v, err
		}
	}
	p, d := o.readPlan(s, new(int)), connectjson.NewScalarDecoder()
	return func(a *connect.Arena, data []byte) (*connect.Schema, connect.Value, error) {
		v, err := d.Decode(a, data)
		if err == nil {
			*p.lookups = lookupsFor(data)
			v, err = p.value(a, v)
		}
		return s, v, err
	}
}

func (o Options) readPlan(s *connect.Schema, lookups *int) *readPlan {
	p := &readPlan{schema: s, union: isUnion(s), lookups: lookups}
	p.def, _ = s.Default()
	for _, f := range s.Fields() {
		field := o.readPlan(f.Schema, lookups)
		field.name = f.Name
		p.fields = append(p.fields, field)
	}
	if s.Elem() != nil {
		p.elem = o.readPlan(s.Elem(), lookups)
	}
	if s.Key() != nil {
		p.key, p.object = o.readPlan(s.Key(), lookups), stringKeys(s)
	}
	return p
}

func (p *readPlan) value(a *connect.Arena, v connect.Value) (connect.Value, error) {
	if v.IsNull() {
		if p.def.IsNull() && !p.schema.Optional() {
			return v, payload.Errorf("Invalid null value for required %s field", p.schema.Type())
		}
		return p.def, nil
	}
	switch p.schema.Type() {
	case connect.TypeStruct:
		if p.union {
			return p.branch(a, v)
		}
		return p.structure(a, v)
	case connect.TypeArray:
		return p.array(a, v)
	case connect.TypeMap:
		return p.mapping(a, v)
	}
	return connectjson.ReadScalar(a, p.schema, v)
}

// structure first looks for each field at its own index, since members usually have the order of
// the schema. Fields that are missing get the default or null. Members without a field are ignored.
func (p *readPlan) structure(a *connect.Arena, v connect.Value) (connect.Value, error) {
	if v.Kind() != connect.KindMap {
		return v, payload.Errorf("Structs should be encoded as JSON objects, but found %s", connectjson.NodeType(v))
	}
	members := v.Map()
	st := a.Struct(p.schema)
	var finder connectjson.Finder
	for i, f := range p.fields {
		at := i
		if i >= len(members) || members[i].Key.Str() != f.name {
			at = finder.Find(a, members, p.schema, i)
		}
		if at < 0 {
			st.Values[i] = f.def
			continue
		}
		var err error
		if st.Values[i], err = f.value(a, members[at].Value); err != nil {
			return v, payload.InField(err, f.name)
		}
	}
	return connect.StructValue(st), nil
}

func find(members []connect.MapEntry, name string) int {
	for i := range members {
		if members[i].Key.Str() == name {
			return i
		}
	}
	return -1
}

func (p *readPlan) array(a *connect.Arena, v connect.Value) (connect.Value, error) {
	if v.Kind() != connect.KindArray {
		return v, payload.Errorf("Invalid type for %s, found %s", p.schema, connectjson.NodeType(v))
	}
	in := v.Array()
	out := a.Values(len(in))
	for i := range in {
		var err error
		if out[i], err = p.elem.value(a, in[i]); err != nil {
			return v, err
		}
	}
	return connect.Array(out), nil
}

func (p *readPlan) mapping(a *connect.Arena, v connect.Value) (connect.Value, error) {
	if p.object {
		if v.Kind() != connect.KindMap {
			return v, payload.Errorf("Maps with string fields should be encoded as JSON objects, but found %s", connectjson.NodeType(v))
		}
		in := v.Map()
		out := a.Entries(len(in))
		for i := range in {
			elem, err := p.elem.value(a, in[i].Value)
			if err != nil {
				return v, payload.InField(err, in[i].Key.Str())
			}
			out[i] = connect.MapEntry{Key: in[i].Key, Value: elem}
		}
		return connect.Map(out), nil
	}
	if v.Kind() != connect.KindArray {
		return v, payload.Errorf("Maps with non-string fields should be encoded as JSON array of objects, but found %s", connectjson.NodeType(v))
	}
	in := v.Array()
	out := a.Entries(len(in))
	for i := range in {
		entry := in[i].Map()
		key, value := find(entry, keyField), find(entry, valueField)
		if len(entry) != 2 || key < 0 || value < 0 {
			return v, payload.Errorf("Found invalid map entry: it must be an object with %s and %s", keyField, valueField)
		}
		var err error
		if out[i].Key, err = p.key.value(a, entry[key].Value); err != nil {
			return v, err
		}
		if out[i].Value, err = p.elem.value(a, entry[value].Value); err != nil {
			return v, err
		}
	}
	return connect.Map(out), nil
}

// branch finds the first field of a union that can have the type of the value, or else the struct
// with the most members in common.
func (p *readPlan) branch(a *connect.Arena, v connect.Value) (connect.Value, error) {
	best, most := -1, 0
	for i, f := range p.fields {
		if f.accepts(v) {
			best = i
			break
		}
		if n := f.common(v); n > most {
			best, most = i, n
		}
	}
	if *p.lookups < 0 {
		return v, payload.Errorf("%v: the objects are compared with too many branches of oneOf or anyOf; use fewer branches, or split the record", budget.ErrExceeded)
	}
	if best < 0 {
		return v, payload.Errorf("Did not find matching oneof field for data")
	}
	st := a.Struct(p.schema)
	var err error
	st.Values[best], err = p.fields[best].value(a, v)
	return connect.StructValue(st), err
}

// accepts reports whether a value has a type that a schema other than a struct can have.
func (p *readPlan) accepts(v connect.Value) bool {
	switch p.schema.Type() {
	case connect.TypeInt8, connect.TypeInt16, connect.TypeInt32, connect.TypeInt64:
		return v.Kind() == connect.KindInt64
	case connect.TypeFloat32, connect.TypeFloat64:
		return v.Kind() == connect.KindInt64 || v.Kind() == connect.KindBytes
	case connect.TypeBoolean:
		return v.Kind() == connect.KindBool
	case connect.TypeString:
		return v.Kind() == connect.KindString
	case connect.TypeBytes: // Confluent only accepts a decimal here, so that it cannot read what it has written
		return v.Kind() == connect.KindBytes || v.Kind() == connect.KindString
	case connect.TypeArray:
		return v.Kind() == connect.KindArray
	case connect.TypeMap:
		return v.Kind() == connect.KindMap || v.Kind() == connect.KindArray
	}
	return false
}

// common returns the number of members that a struct has fields for, also in inner structs.
func (p *readPlan) common(v connect.Value) int {
	if p.schema.Type() != connect.TypeStruct || v.Kind() != connect.KindMap {
		return 0
	}
	n := 0
	members := v.Map()
	if *p.lookups -= len(members); *p.lookups < 0 {
		return 0
	}
	if len(p.fields) > fewFields {
		for i := range members {
			if f := p.schema.Field(members[i].Key.Str()); f != nil {
				n += 1 + p.fields[f.Index].common(members[i].Value)
			}
		}
		return n
	}
	for _, f := range p.fields {
		if at := find(members, f.name); at >= 0 {
			n += 1 + f.common(members[at].Value)
		}
	}
	return n
}
