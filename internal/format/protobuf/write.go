// SPDX-License-Identifier: Apache-2.0

package protobuf

import (
	"encoding/binary"
	"math"
	"slices"
	"strconv"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/format/payload"
	"github.com/connectd/connectd/internal/format/registered"
)

// writePlan is how values of one struct are written as messages.
type writePlan struct {
	schema *connect.Schema
	fields []*writeField // by tag
	raw    bool          // the value is that of the only field
}

// writeField is how a field of a struct, or one in a union, is written.
type writeField struct {
	tag     int
	key     []byte // tag and wire type
	name    string
	schema  *connect.Schema
	index   int // in the struct
	branch  int // in the union at this index, or -1
	def     connect.Value
	kind    kind
	wrapped kind // of the scalar in a wrapper

	repeated, packed bool
	// explicit fields are written even if they have the value that absent ones have.
	explicit bool
	elem     *connect.Schema // of an array
	inner    *writePlan      // of a message
	entry    *[2]*writeField // key and value of a map
	symbols  map[string]int  // of an enum
}

func encoder(indexes []byte, p *writePlan) registered.Encoder {
	return func(dst []byte, v connect.Value) ([]byte, bool, error) {
		if v.IsNull() {
			return dst, true, nil
		}
		out, err := p.append(append(dst, indexes...), v)
		return out, false, err
	}
}

func (p *writePlan) append(dst []byte, v connect.Value) ([]byte, error) {
	if p.raw {
		return p.fields[0].append(dst, v)
	}
	if v.Kind() != connect.KindStruct || !v.Struct().Schema.Equal(p.schema) {
		return dst, payload.Errorf("Mismatching struct schema")
	}
	values := v.Struct().Values
	for _, f := range p.fields {
		value := values[f.index]
		if f.branch >= 0 && !value.IsNull() {
			value = value.Struct().Values[f.branch]
		}
		var err error
		if dst, err = f.append(dst, value); err != nil {
			return dst, payload.InField(err, f.name)
		}
	}
	return dst, nil
}

// append appends a field, unless it is null or has the value that absent fields have.
func (f *writeField) append(dst []byte, v connect.Value) ([]byte, error) {
	if v.IsNull() {
		if v = f.def; v.IsNull() || f.branch >= 0 {
			return dst, nil
		}
	}
	if !f.repeated {
		if err := f.check(f.schema, v); err != nil {
			return dst, err
		}
		if !f.explicit && f.absent(v) {
			return dst, nil
		}
		return f.one(append(dst, f.key...), v)
	}
	if f.entry != nil {
		return f.mapping(dst, v)
	}
	return f.array(dst, v)
}

func (f *writeField) check(s *connect.Schema, v connect.Value) error {
	if v.Kind() != connect.KindOf(s) {
		return payload.Errorf("Invalid type for %s: %s", s, v.Kind())
	}
	return nil
}

// absent reports whether a value is the one that an absent field has.
func (f *writeField) absent(v connect.Value) bool {
	switch f.kind {
	case kindMessage, kindWrapper, kindDecimal, kindDate, kindTime, kindTimestamp:
		return false
	case kindString, kindBytes:
		return v.Len() == 0
	case kindBool:
		return !v.Bool()
	case kindFloat, kindDouble:
		return math.Float64bits(v.Float()) == 0
	case kindEnum:
		n, ok := f.symbol(v)
		return ok && n == 0
	}
	return v.Int() == 0
}

func (f *writeField) symbol(v connect.Value) (int, bool) {
	if v.Kind() != connect.KindString {
		return int(v.Int()), true
	}
	n, ok := f.symbols[v.Str()]
	return n, ok
}

func (f *writeField) array(dst []byte, v connect.Value) ([]byte, error) {
	if err := f.check(f.schema, v); err != nil {
		return dst, err
	}
	list := v.Array()
	if len(list) == 0 {
		return dst, nil
	}
	start := 0
	if f.packed {
		dst, start = open(append(dst, f.key...))
	}
	for i := range list {
		err := f.check(f.elem, list[i])
		if list[i].IsNull() {
			err = payload.Errorf("Protobuf has no null in a repeated field")
		}
		if err == nil {
			if !f.packed {
				dst = append(dst, f.key...)
			}
			dst, err = f.one(dst, list[i])
		}
		if err != nil {
			return dst, payload.InField(err, "["+strconv.Itoa(i)+"]")
		}
	}
	if f.packed {
		dst = closeLength(dst, start)
	}
	return dst, nil
}

func (f *writeField) mapping(dst []byte, v connect.Value) ([]byte, error) {
	if err := f.check(f.schema, v); err != nil {
		return dst, err
	}
	for _, e := range v.Map() {
		var start int
		dst, start = open(append(dst, f.key...))
		var err error
		if dst, err = f.entry[0].append(dst, e.Key); err == nil {
			dst, err = f.entry[1].append(dst, e.Value)
		}
		if err != nil {
			return dst, err
		}
		dst = closeLength(dst, start)
	}
	return dst, nil
}

// one appends a value without its key.
func (f *writeField) one(dst []byte, v connect.Value) ([]byte, error) {
	switch f.kind {
	case kindEnum:
		n, ok := f.symbol(v)
		if !ok {
			return dst, payload.Errorf("the enum has no value %s", v.Str())
		}
		return binary.AppendUvarint(dst, uint64(n)), nil
	case kindMessage:
		dst, start := open(dst)
		dst, err := f.inner.append(dst, v)
		return closeLength(dst, start), err
	case kindWrapper:
		dst, start := open(dst)
		scalar := writeField{kind: f.wrapped}
		if !scalar.absent(v) {
			dst = appendScalar(append(dst, byte(protowire.EncodeTag(1, f.wrapped.wire()))), f.wrapped, v)
		}
		return closeLength(dst, start), nil
	case kindDecimal, kindDate, kindTime, kindTimestamp:
		dst, start := open(dst)
		dst, err := appendLogical(dst, f.kind, v)
		return closeLength(dst, start), err
	}
	return appendScalar(dst, f.kind, v), nil
}

// open reserves one byte for a length, which is that of everything up to closeLength.
func open(dst []byte) ([]byte, int) { return append(dst, 0), len(dst) + 1 }

func closeLength(dst []byte, start int) []byte {
	length := len(dst) - start
	if length < 0x80 {
		dst[start-1] = byte(length)
		return dst
	}
	var buf [binary.MaxVarintLen64]byte
	n := binary.PutUvarint(buf[:], uint64(length))
	return slices.Replace(dst, start-1, start, buf[:n]...)
}

func appendScalar(dst []byte, k kind, v connect.Value) []byte {
	switch k {
	case kindUnsigned:
		return binary.AppendUvarint(dst, uint64(uint32(v.Int())))
	case kindZigzag:
		return binary.AppendUvarint(dst, protowire.EncodeZigZag(v.Int()))
	case kindFixed32, kindSigned32:
		return binary.LittleEndian.AppendUint32(dst, uint32(v.Int()))
	case kindFixed64:
		return binary.LittleEndian.AppendUint64(dst, uint64(v.Int()))
	case kindFloat:
		return binary.LittleEndian.AppendUint32(dst, math.Float32bits(v.Float32()))
	case kindDouble:
		return binary.LittleEndian.AppendUint64(dst, math.Float64bits(v.Float()))
	case kindBool:
		if v.Bool() {
			return append(dst, 1)
		}
		return append(dst, 0)
	case kindString, kindBytes:
		return append(binary.AppendUvarint(dst, uint64(v.Len())), v.Bytes()...)
	}
	return binary.AppendUvarint(dst, uint64(v.Int()))
}

// appendLogical appends the fields of the messages for decimals, dates and times.
func appendLogical(dst []byte, k kind, v connect.Value) ([]byte, error) {
	number := func(tag byte, n int64) {
		if n != 0 {
			dst = binary.AppendUvarint(append(dst, tag<<3), uint64(n))
		}
	}
	switch k {
	case kindDecimal:
		d := v.Decimal()
		unscaled := d.UnscaledBytes()
		dst = protowire.AppendBytes(protowire.AppendTag(dst, 1, protowire.BytesType), unscaled)
		digits := len(d.Unscaled.Text(10))
		if d.Unscaled.Sign() < 0 {
			digits--
		}
		number(2, int64(digits))
		number(3, int64(d.Scale))
	case kindDate:
		year, month, day := time.Unix(v.Int()*86400, 0).UTC().Date()
		number(1, int64(year))
		number(2, int64(month))
		number(3, int64(day))
	case kindTime:
		ms := v.Int()
		if ms < 0 || ms > 86_400_000 {
			return dst, payload.Errorf("Time values must use number of millis greater than 0 and less than 86400000")
		}
		number(1, ms/3_600_000%24)
		number(2, ms/60_000%60)
		number(3, ms/1000%60)
		number(4, ms%1000*1_000_000)
	default:
		t := time.UnixMilli(v.Int())
		number(1, t.Unix())
		number(2, int64(t.Nanosecond()))
	}
	return dst, nil
}
