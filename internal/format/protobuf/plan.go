// SPDX-License-Identifier: Apache-2.0

package protobuf

import (
	"errors"
	"fmt"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/budget"
	"github.com/connectd/connectd/internal/format/protobuf/protoschema"
	"github.com/connectd/connectd/internal/format/registered"
)

// readPlan is how messages of one type are read.
type readPlan struct {
	schema *connect.Schema // nil for values without one, which are maps
	slots  []readSlot
	dense  []int32 // index of the slot plus one, by tag
	sparse map[int]int
	lists  int       // number of repeated fields
	raw    *readSlot // the message is a wrapper, and the value that of this field
}

// readSlot is how one field is read.
type readSlot struct {
	name    string
	kind    kind
	to      connect.Kind
	index   int             // in the struct
	union   *connect.Schema // of the oneof around the field
	branch  int
	list    int // ordinal among the repeated fields, or -1
	zero    connect.Value
	inner   *readPlan
	key     *readSlot // of a map
	value   *readSlot
	enum    string
	symbols map[int64]connect.Value
}

// maxPlans limits the plans that are kept for a schema, since messages can have any indexes.
const maxPlans = 256

// Decoder compiles how messages are read: for each type of message when it first occurs.
func (o Options) Decoder(from registered.Schema, version int) (registered.Decoder, error) {
	file, err := link(from)
	if err != nil {
		return nil, err
	}
	type planned struct {
		*readPlan
		err error
	}
	plans, bytes := map[string]planned{}, 0
	return func(a *connect.Arena, data []byte) (*connect.Schema, connect.Value, error) {
		indexes, message, err := splitIndexes(data)
		if err != nil {
			return nil, connect.Null(), err
		}
		p, known := plans[string(indexes)]
		if !known {
			if len(plans) == maxPlans || bytes > budget.Cache {
				clear(plans)
				bytes = 0
			}
			if p.readPlan, p.err = o.plan(file, indexes, version); p.err == nil {
				bytes += budget.SchemaSize(p.schema)
			}
			plans[string(indexes)] = p
		}
		if p.err != nil {
			return nil, connect.Null(), p.err
		}
		v, err := p.message(a, message, 0)
		return p.schema, v, err
	}, nil
}

// plan compiles how messages with these indexes are read.
func (o Options) plan(file *protoschema.Linked, indexes []byte, version int) (*readPlan, error) {
	path := indexList(indexes)
	name, types := file.Package, file.Types
	for _, i := range path {
		messages := protoschema.Messages(types)
		if i < 0 || i >= int64(len(messages)) {
			return nil, fmt.Errorf("the schema has no message with the indexes %d", path)
		}
		name, types = qualified(name, messages[i].Name), messages[i].Types
	}
	m := file.Resolve("."+name, "")
	if of := wrappers[m.Name]; of != "" && o.WrapperForRawPrimitives {
		return o.wrapper(of, version)
	}
	t := toConnect{Options: o, file: file, open: map[string]bool{}}
	b, err := t.message(m)
	c := planner{Options: o, file: file, made: map[string]*readPlan{}, budget: &budget.Budget{}}
	if errors.Is(err, errRecursive) {
		return c.message(m, nil)
	}
	if err != nil {
		return nil, err
	}
	if version > 0 {
		b.Version(int32(version))
	}
	s, err := b.Build()
	if err != nil {
		return nil, err
	}
	return c.message(m, s)
}

func (o Options) wrapper(of string, version int) (*readPlan, error) {
	b := connect.NewSchema(connectTypes[of])
	if version > 0 {
		b.Version(int32(version))
	}
	s, err := b.Build()
	f := &field{Field: &protoschema.Field{Name: valueField, Type: of, Tag: 1}}
	c := planner{Options: o, budget: &budget.Budget{}}
	slot, slotErr := c.slot(f, s)
	return &readPlan{schema: s, raw: &slot}, errors.Join(err, slotErr)
}

type planner struct {
	Options
	file   *protoschema.Linked
	made   map[string]*readPlan // of messages without a schema, which can contain themselves
	budget *budget.Budget
}

// maxDense limits the tags that are looked up by index.
const maxDense = 1024

func (c *planner) message(m *protoschema.Named, s *connect.Schema) (*readPlan, error) {
	if s == nil && c.made[m.Name] != nil {
		return c.made[m.Name], nil
	}
	p := &readPlan{schema: s, sparse: map[int]int{}}
	if s == nil {
		c.made[m.Name] = p
	}
	oneofs, plain, err := fields(c.file, m)
	if err != nil {
		return nil, err
	}
	for i, members := range oneofs {
		around := s
		index := -1
		if s != nil && !c.FlattenUnions {
			union := s.Field(c.unionField(m.Oneofs[i].Name, i))
			around, index = union.Schema, union.Index
		}
		if err := c.add(p, members, around, index); err != nil {
			return nil, err
		}
	}
	return p, c.add(p, plain, s, -1)
}

// add adds fields that are in a struct, or in a union at an index of it.
func (c *planner) add(p *readPlan, list []*field, around *connect.Schema, union int) error {
	for _, f := range list {
		var s *connect.Schema
		index := len(p.slots)
		if around != nil {
			at := around.Field(f.Name)
			s, index = at.Schema, at.Index
		}
		slot, err := c.slot(f, s)
		if err != nil {
			return err
		}
		slot.index = index
		if union >= 0 {
			slot.index, slot.branch, slot.union = union, index, around
		}
		if f.repeated() {
			slot.list = p.lists
			p.lists++
		}
		p.slots = append(p.slots, slot)
		if f.Tag < 0 || f.Tag >= maxDense { // registries accept negative numbers, which no record has
			p.sparse[f.Tag] = len(p.slots)
			continue
		}
		for len(p.dense) <= f.Tag {
			p.dense = append(p.dense, 0)
		}
		p.dense[f.Tag] = int32(len(p.slots))
	}
	return nil
}

// slot compiles a field. Its schema is nil if the message has none.
func (c *planner) slot(f *field, s *connect.Schema) (slot readSlot, err error) {
	if !c.budget.Spend(f.cost()) || !c.budget.Enter() {
		return slot, connect.DataErrorf("Protobuf schema: %w", c.budget.Err())
	}
	defer c.budget.Leave()
	slot = readSlot{name: f.Name, list: -1, zero: c.zero(f), kind: kinds[f.Type]}
	elem := s
	if s != nil && f.key == nil && f.repeated() {
		elem = s.Elem()
	}
	switch {
	case f.key != nil:
		var key, value readSlot
		var ks, vs *connect.Schema
		if s != nil {
			ks, vs = s.Key(), s.Elem()
		}
		if key, err = c.slot(f.key, ks); err == nil {
			value, err = c.slot(f.val, vs)
		}
		slot.key, slot.value, slot.kind = &key, &value, kindMessage
		return slot, err
	case f.named == nil:
		slot.to = connect.KindOf(connect.NewSchema(connectTypes[f.Type]).MustBuild())
		if elem != nil {
			slot.to = connect.KindOf(elem)
		}
		if slot.zero.Kind() == connect.KindInt64 {
			slot.zero = integer(slot.to, slot.zero.Int())
		}
		return slot, nil
	case f.named.Enum:
		slot.kind, slot.symbols = kindEnum, map[int64]connect.Value{}
		for _, constant := range f.named.Constants {
			if _, known := slot.symbols[int64(constant.Tag)]; !known && !c.IntForEnums {
				slot.symbols[int64(constant.Tag)] = connect.String(constant.Name)
			}
		}
		slot.enum = f.named.Type.Name
		return slot, nil
	}
	if slot.kind = kinds[f.named.Name]; slot.kind != 0 {
		return slot, nil
	}
	if of := wrappers[f.named.Name]; of != "" && (c.WrapperForNullables || c.WrapperForRawPrimitives) {
		inner, err := c.slot(&field{Field: &protoschema.Field{Name: valueField, Type: of, Tag: 1}}, elem)
		slot.kind, slot.inner = kindWrapper, &readPlan{raw: &inner}
		return slot, err
	}
	slot.kind = kindMessage
	slot.inner, err = c.message(f.named, elem)
	return slot, err
}
