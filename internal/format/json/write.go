// SPDX-License-Identifier: Apache-2.0

package connectjson

import (
	"slices"
	"strconv"

	"github.com/connectd/connectd/internal/budget"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/format/payload"
	"github.com/connectd/connectd/internal/java/javanum"
	"github.com/connectd/connectd/internal/java/javatext"
)

const millisPerDay = 86_400_000

// payloadWriter writes values by their schemas.
type payloadWriter struct {
	numeric  bool // decimals as numbers
	defaults bool // null is written as the default

	plans map[*connect.Schema]*structPlan
	bytes int         // of the schemas in plans
	last  *structPlan // consecutive records usually have the same schema
}

// value appends v. It returns dst even with an error.
func (w *payloadWriter) value(dst []byte, s *connect.Schema, v connect.Value) ([]byte, error) {
	if v.IsNull() {
		return w.null(dst, s)
	}
	if s == nil {
		return Append(dst, v), nil
	}
	if connect.KindOf(s) != v.Kind() {
		return dst, wrongKind(s, v)
	}
	switch v.Kind() {
	case connect.KindStruct:
		return w.structure(dst, s, v.Struct())
	case connect.KindArray:
		return w.array(dst, s, v.Array())
	case connect.KindMap:
		return w.mapping(dst, s, v.Map())
	case connect.KindDecimal:
		return w.decimal(dst, s, v.Decimal())
	case connect.KindTime:
		if v.Int() < 0 || v.Int() > millisPerDay {
			return dst, payload.Errorf("Kafka Connect Time type should not have any date fields set to non-zero values.")
		}
	}
	return Append(dst, v), nil
}

func (w *payloadWriter) null(dst []byte, s *connect.Schema) ([]byte, error) {
	if s == nil {
		return append(dst, "null"...), nil
	}
	if def, ok := s.Default(); ok && w.defaults {
		return w.value(dst, s, def)
	}
	if s.Optional() {
		return append(dst, "null"...), nil
	}
	return dst, payload.Errorf("Conversion error: null value for field that is required and has no default value")
}

func wrongKind(s *connect.Schema, v connect.Value) error {
	was := javatext.ClassName(v.Kind())
	switch connect.KindOf(s) {
	case connect.KindDecimal:
		return payload.Errorf("Invalid type for Decimal, expected BigDecimal but was class %s", was)
	case connect.KindDate, connect.KindTime, connect.KindTimestamp:
		return payload.Errorf("Invalid type for %s, expected Date but was class %s", connect.SimpleName(s.Name()), was)
	default:
		return payload.Errorf("Invalid type for %s: class %s", s.Type(), was)
	}
}

func (w *payloadWriter) array(dst []byte, s *connect.Schema, list []connect.Value) ([]byte, error) {
	dst = append(dst, '[')
	for i := range list {
		if i > 0 {
			dst = append(dst, ',')
		}
		var err error
		if dst, err = w.value(dst, s.Elem(), list[i]); err != nil {
			return dst, err
		}
	}
	return append(dst, ']'), nil
}

// mapping appends an object if the keys are strings, else an array of pairs.
func (w *payloadWriter) mapping(dst []byte, s *connect.Schema, m []connect.MapEntry) ([]byte, error) {
	object := s.Key().Type() == connect.TypeString
	opening, closing := byte('['), byte(']')
	if object {
		opening, closing = '{', '}'
	}
	dst = append(dst, opening)
	for i := range m {
		if i > 0 {
			dst = append(dst, ',')
		}
		var err error
		if dst, err = w.entry(dst, s, m[i], object); err != nil {
			return dst, err
		}
	}
	return append(dst, closing), nil
}

func (w *payloadWriter) entry(dst []byte, s *connect.Schema, e connect.MapEntry, object bool) ([]byte, error) {
	var err error
	if object {
		if e.Key.IsNull() {
			e.Key = connect.String("null")
		}
		if dst, err = w.value(dst, s.Key(), e.Key); err != nil {
			return dst, err
		}
		return w.value(append(dst, ':'), s.Elem(), e.Value)
	}
	if dst, err = w.value(append(dst, '['), s.Key(), e.Key); err != nil {
		return dst, err
	}
	if dst, err = w.value(append(dst, ','), s.Elem(), e.Value); err != nil {
		return dst, err
	}
	return append(dst, ']'), nil
}

func (w *payloadWriter) decimal(dst []byte, s *connect.Schema, d *connect.Decimal) ([]byte, error) {
	if w.numeric {
		return javanum.AppendDecimal(dst, d), nil
	}
	scale, err := decimalScale(s)
	if err != nil {
		return dst, err
	}
	if scale != d.Scale {
		return dst, payload.Errorf("Decimal value has mismatching scale for given Decimal schema. Schema has scale %d, value has scale %d.", scale, d.Scale)
	}
	return appendBase64(dst, d.UnscaledBytes()), nil
}

func decimalScale(s *connect.Schema) (int32, error) {
	text, ok := s.Param(connect.DecimalScale)
	if !ok {
		return 0, payload.Errorf("Invalid Decimal schema: scale parameter not found.")
	}
	n, err := strconv.ParseInt(text, 10, 32)
	if err != nil {
		return 0, payload.Errorf("Invalid scale parameter found in Decimal schema: %s", text)
	}
	return int32(n), nil
}

// structPlan is the part of a struct's JSON that only depends on the schema.
type structPlan struct {
	schema *connect.Schema
	fields []fieldPlan
}

// fieldPlan is one field of a struct.
type fieldPlan struct {
	// lead is the text before the value: the brace or comma, and the name.
	lead   []byte
	schema *connect.Schema
	kind   connect.Kind
	inner  *structPlan // of a struct
}

// mostPlans limits the number of cached plans, in case schemas are created continuously.
const mostPlans = 1000

// plan returns the plan of a struct's schema.
func (w *payloadWriter) plan(s *connect.Schema) *structPlan {
	if w.last != nil && w.last.schema == s {
		return w.last
	}
	p := w.plans[s]
	if p == nil {
		p = newStructPlan(s)
		if w.plans == nil || len(w.plans) >= mostPlans || w.bytes+s.Size() > budget.Cache {
			w.plans, w.bytes = make(map[*connect.Schema]*structPlan), 0
		}
		w.plans[s], w.bytes = p, w.bytes+s.Size()
	}
	w.last = p
	return p
}

func newStructPlan(s *connect.Schema) *structPlan {
	p := &structPlan{schema: s, fields: make([]fieldPlan, len(s.Fields()))}
	opening := byte('{')
	for i, f := range s.Fields() {
		lead := append(appendText([]byte{opening}, f.Name), ':')
		p.fields[i] = fieldPlan{lead: lead, schema: f.Schema, kind: connect.KindOf(f.Schema)}
		if p.fields[i].kind == connect.KindStruct {
			p.fields[i].inner = newStructPlan(f.Schema)
		}
		opening = ','
	}
	return p
}

func (w *payloadWriter) structure(dst []byte, s *connect.Schema, st *connect.Struct) ([]byte, error) {
	return w.planned(dst, w.plan(s), st)
}

func (w *payloadWriter) planned(dst []byte, p *structPlan, st *connect.Struct) ([]byte, error) {
	if !st.Schema.Equal(p.schema) {
		return dst, payload.Errorf("Mismatching schema.")
	}
	if len(p.fields) == 0 {
		return append(dst, "{}"...), nil
	}
	for i := range p.fields {
		f := &p.fields[i]
		dst = append(dst, f.lead...)
		var err error
		if dst, err = w.field(dst, f, st.Values[i]); err != nil {
			return dst, payload.InField(err, p.schema.Fields()[i].Name)
		}
	}
	return append(dst, '}'), nil
}

// field appends the value of a field, with a fast path for common kinds.
func (w *payloadWriter) field(dst []byte, f *fieldPlan, v connect.Value) ([]byte, error) {
	kind := v.Kind()
	if kind != f.kind {
		return w.value(dst, f.schema, v)
	}
	switch kind {
	case connect.KindString:
		return AppendString(dst, v.Bytes()), nil
	case connect.KindInt8, connect.KindInt16, connect.KindInt32, connect.KindInt64:
		return appendInt(dst, v.Int()), nil
	case connect.KindStruct:
		return w.planned(dst, f.inner, v.Struct())
	}
	return w.value(dst, f.schema, v)
}

const digitPairs = "00010203040506070809101112131415161718192021222324252627282930313233343536373839404142434445464748495051525354555657585960616263646566676869" +
	"707172737475767778798081828384858687888990919293949596979899"

// longestInt is the length of the longest int64.
const longestInt = 20

// appendInt appends a decimal number directly to dst: a change event has eight numbers of up to 19
// digits.
func appendInt(dst []byte, n int64) []byte {
	u := uint64(n)
	if n < 0 {
		dst, u = append(dst, '-'), -u
	}
	dst = slices.Grow(dst, longestInt)
	end := len(dst) + digits(u)
	i := end
	out := dst[:end]
	for u >= 100 {
		pair := u % 100 * 2
		u /= 100
		i -= 2
		out[i], out[i+1] = digitPairs[pair], digitPairs[pair+1]
	}
	if u >= 10 {
		out[i-2], out[i-1] = digitPairs[u*2], digitPairs[u*2+1]
		return out
	}
	out[i-1] = '0' + byte(u)
	return out
}

// digits returns the number of decimal digits.
func digits(u uint64) int {
	n := 1
	for ; u >= 10_000; u /= 10_000 {
		n += 4
	}
	switch {
	case u >= 1000:
		return n + 3
	case u >= 100:
		return n + 2
	case u >= 10:
		return n + 1
	}
	return n
}
