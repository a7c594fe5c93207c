// SPDX-License-Identifier: Apache-2.0

package protobuf

import (
	"encoding/binary"
	"fmt"
	"math"
	"time"
	"unicode/utf8"

	"github.com/connectd/connectd/internal/budget"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/format/payload"
)

func indexList(indexes []byte) []int64 {
	count, n := binary.Varint(indexes)
	if count == 0 {
		return []int64{0}
	}
	var list []int64
	for len(indexes) > n {
		indexes = indexes[n:]
		var i int64
		i, n = binary.Varint(indexes)
		list = append(list, i)
	}
	return list
}

func integer(to connect.Kind, n int64) connect.Value { return payload.Integer(to, n) }

// slot returns the slot of a tag, and nil for unknown fields.
func (p *readPlan) slot(tag int) *readSlot {
	i := 0
	if tag < len(p.dense) {
		i = int(p.dense[tag])
	} else if tag >= maxDense {
		i = p.sparse[tag]
	}
	if i == 0 {
		return nil
	}
	return &p.slots[i-1]
}

// fewLists is the number of repeated fields whose lengths need no allocation.
const fewLists = 16

// message reads a message. Strings and bytes alias data.
func (p *readPlan) message(a *connect.Arena, data []byte, depth int) (connect.Value, error) {
	if depth > maxDepth {
		return connect.Null(), payload.Errorf("messages are nested deeper than %d", maxDepth)
	}
	if p.raw != nil {
		return p.wrapped(a, data, depth)
	}
	var values []connect.Value
	var st *connect.Struct
	if p.schema != nil {
		st = a.Struct(p.schema)
		values = st.Values
	} else {
		values = a.Values(len(p.slots))
	}
	for i := range p.slots {
		if s := &p.slots[i]; s.union == nil {
			values[s.index] = s.zero
		}
	}
	var few [fewLists]int
	used := few[:]
	if p.lists > 0 {
		if p.lists > fewLists {
			used = make([]int, p.lists)
		}
		if err := p.reserve(a, data, values, used); err != nil {
			return connect.Null(), err
		}
	}
	for len(data) > 0 {
		tag, wire, number, inner, rest, err := next(data)
		if err != nil {
			return connect.Null(), payload.Errorf("%v", err)
		}
		data = rest
		s := p.slot(tag)
		if s == nil {
			continue
		}
		if err := s.read(a, values, used, wire, number, inner, depth); err != nil {
			return connect.Null(), payload.InField(err, s.name)
		}
	}
	if st == nil {
		return p.asMap(a, values), nil
	}
	return connect.StructValue(st), nil
}

// asMap returns the fields that are set.
func (p *readPlan) asMap(a *connect.Arena, values []connect.Value) connect.Value {
	entries := a.Entries(len(p.slots))
	n := 0
	for i := range p.slots {
		if v := values[i]; !v.IsNull() {
			entries[n] = connect.MapEntry{Key: connect.String(p.slots[i].name), Value: v}
			n++
		}
	}
	return connect.Map(entries[:n:n])
}

// wrapped reads the only field of a wrapper message.
func (p *readPlan) wrapped(a *connect.Arena, data []byte, depth int) (connect.Value, error) {
	out := p.raw.zero
	for len(data) > 0 {
		tag, wire, number, inner, rest, err := next(data)
		if err == nil && tag == 1 {
			out, err = p.raw.one(a, wire, number, inner, depth)
		}
		if err != nil {
			return connect.Null(), payload.Errorf("%v", err)
		}
		data = rest
	}
	return out, nil
}

// reserve counts the elements of the repeated fields and reserves memory for them.
func (p *readPlan) reserve(a *connect.Arena, data []byte, values []connect.Value, counts []int) error {
	for len(data) > 0 {
		tag, wire, _, inner, rest, err := next(data)
		if err != nil {
			return payload.Errorf("%v", err)
		}
		data = rest
		if s := p.slot(tag); s != nil && s.list >= 0 {
			counts[s.list] += s.elements(wire, inner)
		}
	}
	for i := range p.slots {
		s := &p.slots[i]
		if s.list < 0 || counts[s.list] == 0 {
			continue
		}
		if s.key != nil {
			values[s.index] = connect.Map(a.Entries(counts[s.list]))
		} else {
			values[s.index] = connect.Array(a.Values(counts[s.list]))
		}
		counts[s.list] = 0
	}
	return nil
}

// elements returns how many elements one occurrence of a repeated field has.
func (s *readSlot) elements(wire protowire.Type, inner []byte) int {
	if wire != protowire.BytesType || s.kind.wire() == protowire.BytesType {
		return 1
	}
	switch s.kind.wire() {
	case protowire.Fixed32Type:
		return len(inner) / 4
	case protowire.Fixed64Type:
		return len(inner) / 8
	}
	n := 0
	for _, b := range inner {
		if b < 0x80 {
			n++
		}
	}
	return n
}

// read reads one occurrence of a field.
func (s *readSlot) read(a *connect.Arena, values []connect.Value, used []int, wire protowire.Type, number uint64, inner []byte, depth int) error {
	if s.list < 0 {
		v, err := s.one(a, wire, number, inner, depth)
		if s.union == nil || err != nil {
			values[s.index] = v
			return err
		}
		st := a.Struct(s.union)
		st.Values[s.branch] = v
		values[s.index] = connect.StructValue(st)
		return nil
	}
	if s.key != nil {
		entries := values[s.index].Map()
		e, err := s.entry(a, wire, inner, depth)
		at := used[s.list]
		for i := 0; i < at && at <= fewLists; i++ { // a repeated key replaces the value
			if connect.Equal(entries[i].Key, e.Key) {
				entries[i].Value = e.Value
				values[s.index] = connect.Map(entries[: len(entries)-1 : len(entries)-1])
				return err
			}
		}
		entries[at] = e
		used[s.list]++
		return err
	}
	list := values[s.index].Array()
	if wire != protowire.BytesType || s.kind.wire() == protowire.BytesType {
		v, err := s.one(a, wire, number, inner, depth)
		list[used[s.list]] = v
		used[s.list]++
		return err
	}
	for len(inner) > 0 {
		number, n := packed(inner, s.kind.wire())
		if n <= 0 {
			return payload.Errorf("%v", errTruncated)
		}
		inner = inner[n:]
		v, err := s.one(a, s.kind.wire(), number, nil, depth)
		if err != nil {
			return err
		}
		list[used[s.list]] = v
		used[s.list]++
	}
	return nil
}

// packed returns the first number of a packed field, and its length.
func packed(data []byte, wire protowire.Type) (number uint64, n int) {
	switch wire {
	case protowire.VarintType:
		return binary.Uvarint(data)
	case protowire.Fixed64Type:
		return protowire.ConsumeFixed64(data)
	}
	small, n := protowire.ConsumeFixed32(data)
	return uint64(small), n
}

func (s *readSlot) entry(a *connect.Arena, wire protowire.Type, data []byte, depth int) (connect.MapEntry, error) {
	e := connect.MapEntry{Key: s.key.zero, Value: s.value.zero}
	if wire != protowire.BytesType {
		return e, payload.Errorf("the field has wire type %d, which does not fit its type", wire)
	}
	if e.Value.IsNull() && s.value.inner != nil { // an absent message in a map is an empty one
		var err error
		if e.Value, err = s.value.one(a, protowire.BytesType, 0, nil, depth); err != nil {
			return e, err
		}
	}
	for len(data) > 0 {
		tag, wire, number, inner, rest, err := next(data)
		switch {
		case err != nil:
			err = payload.Errorf("%v", err)
		case tag == 1:
			e.Key, err = s.key.one(a, wire, number, inner, depth)
		case tag == 2:
			e.Value, err = s.value.one(a, wire, number, inner, depth)
		}
		if err != nil {
			return e, err
		}
		data = rest
	}
	return e, nil
}

// one reads a single value.
func (s *readSlot) one(a *connect.Arena, wire protowire.Type, number uint64, inner []byte, depth int) (connect.Value, error) {
	if wire != s.kind.wire() {
		return connect.Null(), payload.Errorf("the field has wire type %d, which does not fit its type", wire)
	}
	switch s.kind {
	case kindUnsigned:
		return integer(s.to, int64(uint32(number))), nil
	case kindZigzag:
		return integer(s.to, protowire.DecodeZigZag(number)), nil
	case kindSigned32:
		return integer(s.to, int64(int32(number))), nil
	case kindFloat:
		return connect.Float32(math.Float32frombits(uint32(number))), nil
	case kindDouble:
		return connect.Float64(math.Float64frombits(number)), nil
	case kindBool:
		return connect.Bool(number != 0), nil
	case kindString:
		if !utf8.Valid(inner) {
			return connect.Null(), payload.Errorf("Protocol message had invalid UTF-8.")
		}
		return connect.StringOf(inner), nil
	case kindBytes:
		return connect.Bytes(inner), nil
	case kindEnum:
		if v, ok := s.symbols[int64(int32(number))]; ok || len(s.symbols) == 0 {
			if ok {
				return v, nil
			}
			return connect.Int32(int32(number)), nil
		}
		return connect.String(fmt.Sprintf("UNKNOWN_ENUM_VALUE_%s_%d", s.enum, int32(number))), nil
	case kindMessage, kindWrapper:
		return s.inner.message(a, inner, depth+1)
	case kindDecimal, kindDate, kindTime, kindTimestamp:
		return readLogical(s.kind, inner)
	}
	return integer(s.to, int64(number)), nil
}

// readLogical reads the messages for decimals, dates and times.
func readLogical(k kind, data []byte) (connect.Value, error) {
	var n [5]int64
	var unscaled []byte
	for len(data) > 0 {
		tag, wire, number, inner, rest, err := next(data)
		if err != nil {
			return connect.Null(), payload.Errorf("%v", err)
		}
		if data = rest; wire == protowire.BytesType && tag == 1 {
			unscaled = inner
		} else if tag < len(n) {
			n[tag] = int64(number)
		}
	}
	switch k {
	case kindDecimal:
		if len(unscaled) == 0 {
			unscaled = []byte{0}
		}
		v, err := budget.DecimalOf(unscaled, int32(n[3]))
		if err != nil {
			return v, payload.Errorf("%v", err)
		}
		return v, nil
	case kindDate:
		t := time.Date(int(n[1]), time.Month(n[2]), int(n[3]), 0, 0, 0, 0, time.UTC)
		if t.Year() != int(n[1]) || int64(t.Month()) != n[2] || int64(t.Day()) != n[3] {
			return connect.Null(), payload.Errorf("%d-%d-%d is not a date", n[1], n[2], n[3])
		}
		return connect.Date(int32(t.Unix() / 86400)), nil
	case kindTime:
		if n[1] < 0 || n[1] > 23 || n[2] < 0 || n[2] > 59 || n[3] < 0 || n[3] > 59 || n[4] < 0 || n[4] >= 1e9 {
			return connect.Null(), payload.Errorf("%d:%d:%d is not a time of day", n[1], n[2], n[3])
		}
		return connect.Time(int32(n[1]*3_600_000 + n[2]*60_000 + n[3]*1000 + n[4]/1_000_000)), nil
	}
	return connect.Timestamp(n[1]*1000 + n[2]/1_000_000), nil
}
