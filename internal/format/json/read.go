// SPDX-License-Identifier: Apache-2.0

package connectjson

import (
	"encoding/base64"
	"math"
	"strconv"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/budget"
	"github.com/connectd/connectd/internal/format/payload"
)

// payloadReader converts the output of a Decoder with rawNumbers, in which numbers are int64 or
// bytes with their text, to values of a schema.
type payloadReader struct {
	defaults bool // null is read as the default
	// keys is the size of the current message's map keys that are not strings, when they are
	// written out to be compared.
	keys int
}

func (r *payloadReader) value(a *connect.Arena, s *connect.Schema, v connect.Value) (connect.Value, error) {
	if v.IsNull() {
		if def, ok := s.Default(); ok && r.defaults {
			return def, nil
		}
		if s.Optional() {
			return v, nil
		}
		return v, payload.Errorf("Invalid null value for required %s field", s.Type())
	}
	kind := connect.KindOf(s)
	switch kind {
	case connect.KindBool, connect.KindString:
		if v.Kind() != kind {
			return v, unfit(s, v)
		}
		return v, nil
	case connect.KindFloat32, connect.KindFloat64:
		return readFloat(s, v, kind)
	case connect.KindBytes:
		return readBytes(a, s, v)
	case connect.KindDecimal:
		return readDecimal(a, s, v)
	case connect.KindArray:
		return r.array(a, s, v)
	case connect.KindMap:
		return r.mapping(a, s, v)
	case connect.KindStruct:
		return r.structure(a, s, v)
	default:
		return readInteger(s, v, kind)
	}
}

// unfit returns the error for a JSON value that does not match its schema.
func unfit(s *connect.Schema, v connect.Value) error {
	return payload.Errorf("Invalid type for %s, found %s", s, NodeType(v))
}

// NodeType returns Jackson's name for the type of a JSON value.
func NodeType(v connect.Value) string {
	switch v.Kind() {
	case connect.KindNull:
		return "NULL"
	case connect.KindBool:
		return "BOOLEAN"
	case connect.KindString:
		return "STRING"
	case connect.KindArray:
		return "ARRAY"
	case connect.KindMap:
		return "OBJECT"
	default:
		return "NUMBER"
	}
}

func isNumber(v connect.Value) bool {
	return v.Kind() == connect.KindInt64 || v.Kind() == connect.KindBytes
}

var intRange = map[connect.Kind][2]int64{
	connect.KindInt8: {math.MinInt8, math.MaxInt8}, connect.KindInt16: {math.MinInt16, math.MaxInt16},
	connect.KindInt32: {math.MinInt32, math.MaxInt32}, connect.KindInt64: {math.MinInt64, math.MaxInt64},
	connect.KindDate: {math.MinInt32, math.MaxInt32}, connect.KindTime: {0, millisPerDay},
	connect.KindTimestamp: {math.MinInt64, math.MaxInt64},
}

func readInteger(s *connect.Schema, v connect.Value, kind connect.Kind) (connect.Value, error) {
	n, ok := integral(v)
	limit := intRange[kind]
	fits := ok && n >= limit[0] && n <= limit[1]
	switch {
	case fits:
		return payload.Integer(kind, n), nil
	case kind == connect.KindTimestamp:
		return v, payload.Errorf("Invalid type for Timestamp, underlying representation should be integral but was %s", NodeType(v))
	case kind == connect.KindTime && ok && n == int64(int32(n)):
		return v, payload.Errorf("Time values must use number of milliseconds greater than 0 and less than 86400000")
	case kind == connect.KindDate || kind == connect.KindTime:
		return v, payload.Errorf("Invalid type for %s, underlying representation should be integer but was %s", connect.SimpleName(s.Name()), NodeType(v))
	case isNumber(v):
		return v, payload.Errorf("Invalid value for %s: %q is not an integer of its range", s, numberText(v))
	default:
		return v, unfit(s, v)
	}
}

// integral returns a number without a fraction as an int64, in any notation: 1, 1.0, 1e0.
func integral(v connect.Value) (int64, bool) {
	if v.Kind() == connect.KindInt64 {
		return v.Int(), true
	}
	if v.Kind() != connect.KindBytes {
		return 0, false
	}
	f, err := strconv.ParseFloat(alias(v.Bytes()), 64)
	if err != nil || f != math.Trunc(f) || math.Abs(f) > 1<<53 {
		return 0, false
	}
	return int64(f), true
}

// readFloat also accepts the strings for NaN and infinities.
func readFloat(s *connect.Schema, v connect.Value, kind connect.Kind) (connect.Value, error) {
	bits := 64
	if kind == connect.KindFloat32 {
		bits = 32
	}
	var f float64
	switch v.Kind() {
	case connect.KindInt64:
		f = float64(v.Int())
		if bits == 32 {
			return connect.Float32(float32(v.Int())), nil
		}
	case connect.KindBytes:
		f, _ = strconv.ParseFloat(alias(v.Bytes()), bits) // out of range: infinity, as in Kafka Connect
	case connect.KindString:
		switch v.Str() {
		case "NaN":
			f = math.NaN()
		case "Infinity":
			f = math.Inf(1)
		case "-Infinity":
			f = math.Inf(-1)
		default:
			return v, unfit(s, v)
		}
	default:
		return v, unfit(s, v)
	}
	if bits == 32 {
		return connect.Float32(float32(f)), nil
	}
	return connect.Float64(f), nil
}

func readBytes(a *connect.Arena, s *connect.Schema, v connect.Value) (connect.Value, error) {
	if v.Kind() != connect.KindString {
		return v, unfit(s, v)
	}
	b, ok := decodeBase64(a, v)
	if !ok {
		return v, payload.Errorf("Invalid bytes field")
	}
	return connect.Bytes(b), nil
}

func decodeBase64(a *connect.Arena, v connect.Value) ([]byte, bool) {
	out := a.Bytes(base64.StdEncoding.DecodedLen(v.Len()))
	n, err := base64.StdEncoding.Decode(out, v.Bytes())
	return out[:n:n], err == nil
}

// readDecimal accepts both formats, whatever decimal.format says.
func readDecimal(a *connect.Arena, s *connect.Schema, v connect.Value) (connect.Value, error) {
	switch v.Kind() {
	case connect.KindInt64, connect.KindBytes:
		d, err := connect.ParseDecimal(numberText(v))
		if err != nil {
			return v, payload.Errorf("Invalid number for Decimal field: %v", err)
		}
		return connect.DecimalValue(d), nil
	case connect.KindString:
		scale, err := decimalScale(s)
		if err != nil {
			return v, payload.Errorf("Invalid bytes for Decimal field: %v", err)
		}
		b, ok := decodeBase64(a, v)
		if !ok || len(b) == 0 {
			return v, payload.Errorf("Invalid bytes for Decimal field")
		}
		if len(b) > budget.Decimal {
			return v, payload.Errorf("a decimal of %d bytes, at most %d", len(b), budget.Decimal)
		}
		return connect.DecimalValue(connect.DecimalFromBytes(b, scale)), nil
	}
	return v, payload.Errorf("Invalid type for Decimal, underlying representation should be numeric or bytes but was %s", NodeType(v))
}

func (r *payloadReader) array(a *connect.Arena, s *connect.Schema, v connect.Value) (connect.Value, error) {
	if v.Kind() != connect.KindArray {
		return v, unfit(s, v)
	}
	in := v.Array()
	out := a.Values(len(in))
	for i := range in {
		var err error
		if out[i], err = r.value(a, s.Elem(), in[i]); err != nil {
			return v, err
		}
	}
	return connect.Array(out), nil
}

// structure first looks for each field at its own index, since members usually have the order of
// the schema. As in Kafka Connect, other members are ignored.
func (r *payloadReader) structure(a *connect.Arena, s *connect.Schema, v connect.Value) (connect.Value, error) {
	if v.Kind() != connect.KindMap {
		return v, payload.Errorf("Structs should be encoded as JSON objects, but found %s", NodeType(v))
	}
	members := v.Map()
	st := a.Struct(s)
	fields := s.Fields()
	var finder Finder
	for i := range fields {
		at := i
		if i >= len(members) || members[i].Key.Str() != fields[i].Name {
			at = finder.Find(a, members, s, i)
		}
		var member connect.Value
		if at >= 0 {
			member = members[at].Value
		}
		var err error
		if st.Values[i], err = r.value(a, fields[i].Schema, member); err != nil {
			return v, payload.InField(err, fields[i].Name)
		}
	}
	return connect.StructValue(st), nil
}

// Finder finds the members of one object for the fields of one struct, in time that is linear in
// their numbers whatever their order. The zero value is ready for use.
type Finder struct {
	positions []connect.Value // by field; null if it has no member
}

// Find returns the index of the member for a field of s, or -1.
func (f *Finder) Find(a *connect.Arena, members []connect.MapEntry, s *connect.Schema, field int) int {
	fields := s.Fields()
	if len(members) < manyMembers || len(fields) < manyMembers {
		return indexOf(members, fields[field].Name)
	}
	if f.positions == nil {
		f.positions = a.Values(len(fields))
		for i := range members {
			if own := s.Field(members[i].Key.Str()); own != nil {
				f.positions[own.Index] = connect.Int64(int64(i))
			}
		}
	}
	if f.positions[field].IsNull() {
		return -1
	}
	return int(f.positions[field].Int())
}

// numberText returns the text of a number in the document.
func numberText(v connect.Value) string {
	if v.Kind() == connect.KindInt64 {
		return strconv.FormatInt(v.Int(), 10)
	}
	return string(v.Bytes())
}

// mapping parses an object if the keys are strings, else an array of pairs. A repeated key keeps
// the first position and the last value.
func (r *payloadReader) mapping(a *connect.Arena, s *connect.Schema, v connect.Value) (connect.Value, error) {
	if s.Key().Type() != connect.TypeString {
		return r.pairs(a, s, v)
	}
	if v.Kind() != connect.KindMap {
		return v, payload.Errorf("Maps with string fields should be encoded as JSON objects, but found %s", NodeType(v))
	}
	in := v.Map()
	out := a.Entries(len(in))
	for i := range in {
		e, err := r.value(a, s.Elem(), in[i].Value)
		if err != nil {
			return v, err
		}
		out[i] = connect.MapEntry{Key: in[i].Key, Value: e}
	}
	return connect.Map(out), nil
}

func (r *payloadReader) pairs(a *connect.Arena, s *connect.Schema, v connect.Value) (connect.Value, error) {
	if v.Kind() != connect.KindArray {
		return v, payload.Errorf("Maps with non-string fields should be encoded as JSON array of tuples, but found %s", NodeType(v))
	}
	in := v.Array()
	out := a.Entries(len(in))[:0]
	seen := make(map[string]int, len(in)) // keys by their JSON text
	for i := range in {
		e, err := r.pair(a, s, in[i])
		if err != nil {
			return v, err
		}
		if r.keys += connect.SizeOf(e.Key, budget.Record-r.keys); r.keys > budget.Record {
			return v, payload.Errorf("%v: with the names and defaults of their schema, the keys of maps take more than %d MiB", budget.ErrExceeded, budget.Record>>20)
		}
		text := string(Append(nil, e.Key))
		if at, dup := seen[text]; dup {
			out[at].Value = e.Value
			continue
		}
		seen[text] = len(out)
		out = append(out, e)
	}
	return connect.Map(out), nil
}

func (r *payloadReader) pair(a *connect.Arena, s *connect.Schema, v connect.Value) (connect.MapEntry, error) {
	var e connect.MapEntry
	if v.Kind() != connect.KindArray {
		return e, payload.Errorf("Found invalid map entry instead of array tuple: %s", NodeType(v))
	}
	in := v.Array()
	if len(in) != 2 {
		return e, payload.Errorf("Found invalid map entry, expected length 2 but found :%d", len(in))
	}
	var err error
	if e.Key, err = r.value(a, s.Key(), in[0]); err != nil {
		return e, err
	}
	e.Value, err = r.value(a, s.Elem(), in[1])
	return e, err
}
