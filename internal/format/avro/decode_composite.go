// SPDX-License-Identifier: Apache-2.0

package avro

import (
	"unsafe"

	"github.com/connectd/connectd/connect"
)

// What the parts of values take, for the memory limit.
const (
	valueSize  = int(unsafe.Sizeof(connect.Value{}))
	entrySize  = int(unsafe.Sizeof(connect.MapEntry{}))
	structSize = int(unsafe.Sizeof(connect.Struct{}))
)

// fieldStep reads one field of the writer's record into a slot, or skips it.
type fieldStep struct {
	decode decoder // nil to skip
	skip   skipper
	slot   int
	name   string
}

// defaultStep fills a slot that the writer does not know. The value is shared by all
// records and lives as long as the plan.
type defaultStep struct {
	slot  int
	value connect.Value
}

// fieldsStep reads a record of the writer into the slots of the reader.
type fieldsStep struct {
	fields   []fieldStep
	defaults []defaultStep
	slots    int
}

func (s *fieldsStep) read(c *cursor, slots []connect.Value) error {
	for i := range s.fields {
		f := &s.fields[i]
		var err error
		if f.decode != nil {
			err = f.decode.decode(c, &slots[f.slot])
		} else {
			err = f.skip.skip(c)
		}
		if err != nil {
			return inField(err, f.name)
		}
	}
	for i := range s.defaults {
		slots[s.defaults[i].slot] = s.defaults[i].value
	}
	return nil
}

// values reads the record into slots that have been charged for.
func (s *fieldsStep) values(c *cursor) ([]connect.Value, error) {
	if err := c.enter(); err != nil {
		return nil, err
	}
	slots := c.arena.Values(s.slots)
	if err := s.read(c, slots); err != nil {
		return nil, err
	}
	c.leave()
	return slots, nil
}

// emptyStep counts a record without bytes inside another one. A schema can nest any number of them.
type emptyStep struct{ record decoder }

func (s emptyStep) decode(c *cursor, out *connect.Value) error {
	if c.empty == 0 {
		return c.fail("more records without bytes than %s allows", keyMaxEmpty)
	}
	c.empty--
	return s.record.decode(c, out)
}

// structStep makes structs of records.
type structStep struct {
	fieldsStep
	schema *connect.Schema
}

func (s *structStep) decode(c *cursor, out *connect.Value) error {
	if err := c.charge(structSize+s.slots*valueSize, 1); err != nil {
		return err
	}
	if err := c.enter(); err != nil {
		return err
	}
	st := c.arena.Struct(s.schema)
	if err := s.read(c, st.Values); err != nil {
		return err
	}
	c.leave()
	*out = connect.StructValue(st)
	return nil
}

// objectStep makes maps with string keys of records, where there is no schema.
type objectStep struct {
	fieldsStep
	names []connect.Value
}

func (s *objectStep) decode(c *cursor, out *connect.Value) error {
	if err := c.charge(valueSize+entrySize, s.slots+1); err != nil {
		return err
	}
	slots, err := s.values(c)
	if err != nil {
		return err
	}
	entries := c.arena.Entries(s.slots)
	for i := range entries {
		entries[i] = connect.MapEntry{Key: s.names[i], Value: slots[i]}
	}
	*out = connect.Map(entries)
	return nil
}

// anythingStep takes the first member that is not null out of the record that stands
// for a value without a schema.
type anythingStep struct{ fieldsStep }

func (s *anythingStep) decode(c *cursor, out *connect.Value) error {
	if err := c.charge(valueSize, s.slots); err != nil {
		return err
	}
	slots, err := s.values(c)
	if err != nil {
		return err
	}
	*out = connect.Null()
	for i := range slots {
		if !slots[i].IsNull() {
			*out = slots[i]
			return nil
		}
	}
	return nil
}

// memberStep puts the value of a branch into its field of the struct that stands for
// a union.
type memberStep struct {
	schema *connect.Schema
	slot   int
	inner  decoder
}

func (s *memberStep) decode(c *cursor, out *connect.Value) error {
	if err := c.charge(structSize+len(s.schema.Fields())*valueSize, 1); err != nil {
		return err
	}
	st := c.arena.Struct(s.schema)
	if err := s.inner.decode(c, &st.Values[s.slot]); err != nil {
		return err
	}
	*out = connect.StructValue(st)
	return nil
}

// branch reads the number of a branch of a union that has this many.
func (c *cursor) branch(of int) (int64, error) {
	n, err := c.long()
	if err == nil && (n < 0 || n >= int64(of)) {
		err = c.fail("branch %d of a union with %d", n, of)
	}
	return n, err
}

// unionStep reads the number of a branch of the writer's union.
type unionStep struct{ branches []decoder }

func (s *unionStep) decode(c *cursor, out *connect.Value) error {
	n, err := c.branch(len(s.branches))
	if err != nil {
		return err
	}
	if err := c.enter(); err != nil {
		return err
	}
	if err := s.branches[n].decode(c, out); err != nil {
		return err
	}
	c.leave()
	return nil
}

// nullableStep is a unionStep of null and one other branch.
type nullableStep struct {
	some  decoder
	which byte // the byte that announces some
}

func (s *nullableStep) decode(c *cursor, out *connect.Value) error {
	if c.pos >= len(c.data) {
		return c.short("a union")
	}
	switch c.data[c.pos] {
	case s.which:
		c.pos++
		return s.some.decode(c, out)
	case s.which ^ 2:
		c.pos++
		*out = connect.Null()
		return nil
	}
	n, err := c.long()
	if err == nil {
		err = c.fail("branch %d of a union with 2", n)
	}
	return err
}

// arrayStep reads an array. least is the number of bytes of its smallest element.
type arrayStep struct {
	elem  decoder
	least int
}

func (s *arrayStep) decode(c *cursor, out *connect.Value) error {
	if err := c.enter(); err != nil {
		return err
	}
	var list []connect.Value
	used := 0
	for {
		n, _, err := c.block(s.least)
		if err != nil {
			return err
		}
		if n == 0 {
			break
		}
		if list, err = c.growValues(list, used, n); err != nil {
			return err
		}
		for range n {
			if err := s.elem.decode(c, &list[used]); err != nil {
				return inElement(err, used)
			}
			used++
		}
	}
	c.leave()
	*out = connect.Array(list[:used:used])
	return nil
}

// room says how long a list becomes that takes n further elements, 0 if it is long enough,
// and charges for it: blocks of one array after the other take memory in proportion to the
// whole.
func (c *cursor) room(length, used, n, each int) (int, error) {
	if used+n <= length {
		return 0, nil
	}
	size := used + n
	if used > 0 {
		size = max(size, 2*used)
	}
	return size, c.charge(size, each)
}

// growValues makes room for n further values.
func (c *cursor) growValues(list []connect.Value, used, n int) ([]connect.Value, error) {
	size, err := c.room(len(list), used, n, valueSize)
	if size == 0 || err != nil {
		return list, err
	}
	grown := c.arena.Values(size)
	copy(grown, list[:used])
	return grown, nil
}

func (c *cursor) growEntries(list []connect.MapEntry, used, n int) ([]connect.MapEntry, error) {
	size, err := c.room(len(list), used, n, entrySize)
	if size == 0 || err != nil {
		return list, err
	}
	grown := c.arena.Entries(size)
	copy(grown, list[:used])
	return grown, nil
}

// mapStep reads an Avro map.
type mapStep struct {
	elem  decoder
	least int
}

func (s *mapStep) decode(c *cursor, out *connect.Value) error {
	if err := c.enter(); err != nil {
		return err
	}
	var list []connect.MapEntry
	used := 0
	for {
		n, _, err := c.block(s.least)
		if err != nil {
			return err
		}
		if n == 0 {
			break
		}
		if list, err = c.growEntries(list, used, n); err != nil {
			return err
		}
		for range n {
			key, err := c.bytes("a map key")
			if err != nil {
				return inElement(err, used)
			}
			list[used].Key = connect.StringOf(key)
			if err := s.elem.decode(c, &list[used].Value); err != nil {
				return inElement(err, used)
			}
			used++
		}
	}
	c.leave()
	*out = connect.Map(list[:used:used])
	return nil
}

// entriesStep reads a map whose keys are no strings: an array of records of a key and
// a value.
type entriesStep struct {
	fieldsStep
	key, value int // slots
	least      int
}

func (s *entriesStep) decode(c *cursor, out *connect.Value) error {
	if err := c.enter(); err != nil {
		return err
	}
	var list []connect.MapEntry
	slots := c.arena.Values(s.slots)
	used := 0
	for {
		n, _, err := c.block(s.least)
		if err != nil {
			return err
		}
		if n == 0 {
			break
		}
		if list, err = c.growEntries(list, used, n); err != nil {
			return err
		}
		for range n {
			if err := s.read(c, slots); err != nil {
				return inElement(err, used)
			}
			list[used] = connect.MapEntry{Key: slots[s.key], Value: slots[s.value]}
			used++
		}
	}
	c.leave()
	*out = connect.Map(list[:used:used])
	return nil
}
