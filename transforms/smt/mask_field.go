// SPDX-License-Identifier: Apache-2.0

package smt

import (
	"fmt"
	"math/big"
	"slices"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/transforms/internal/compat"
	"github.com/connectd/connectd/transforms/internal/reshape"
)

// maskFieldPlugins returns MaskField.
func maskFieldPlugins() []connect.TransformPlugin {
	return keyAndValue(connect.PluginInfo{
		Class: smtPackage + "MaskField",
		Doc:   "Replaces fields by the zero value of their type or by a fixed number or text.",
		Config: connect.Define(
			connect.ListKey("fields", "", "Fields to mask.").Require().Validate(connect.NonEmpty).High(),
			connect.StringKey("replacement", "",
				"Replacement for numbers and strings. If it is not set, each field becomes the zero value of its type: 0, an empty string, false, 1970-01-01, an empty list or map.").
				Nullable().Validate(connect.NonEmpty).Low(),
			compat.ReplaceNullKey(),
		),
	}, newMaskField)
}

// maskField is Kafka Connect 4's MaskField.
type maskField struct {
	side        side
	fields      []string
	replaceNull bool
	// fixed is the replacement converted to each kind that can represent it. If it is nil, fields
	// are replaced by the zero value of their type.
	fixed map[connect.Kind]connect.Value
	text  string
	known reshape.Cache[[]bool]
}

func newMaskField(t connect.TransformContext, p side) (connect.Transform, error) {
	m := &maskField{side: p, fields: t.Config.List("fields"), replaceNull: t.Config.Bool("replace.null.with.default")}
	if !t.Config.IsNull("replacement") {
		m.text = t.Config.String("replacement")
		m.fixed = replacements(m.text)
	}
	return m, nil
}

// replacements converts the replacement to all kinds, like Kafka Connect: integers are truncated to
// the size of the type.
func replacements(text string) map[connect.Kind]connect.Value {
	out := map[connect.Kind]connect.Value{connect.KindString: connect.String(text)}
	d, err := connect.ParseDecimal(text)
	if err != nil {
		return out
	}
	n := lowBits(d)
	out[connect.KindInt8], out[connect.KindInt16] = connect.Int8(int8(n)), connect.Int16(int16(n))
	out[connect.KindInt32], out[connect.KindInt64] = connect.Int32(int32(n)), connect.Int64(n)
	out[connect.KindFloat32], out[connect.KindFloat64] = connect.Float32(float32(d.Float())), connect.Float64(d.Float())
	out[connect.KindDecimal] = connect.DecimalValue(d)
	return out
}

// lowBits is Java's BigDecimal.longValue: the lowest 64 bits of the integer part.
func lowBits(d *connect.Decimal) int64 {
	// With a scale this large or small, the result is always 0: either the integer part is 0, or the
	// number is a multiple of 10^64, whose lowest 64 bits are 0.
	if d.Scale <= -64 || int64(d.Scale) > int64(d.Unscaled.BitLen()) {
		return 0
	}
	whole := new(big.Int).Set(d.Unscaled)
	scale := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(max(d.Scale, -d.Scale))), nil)
	if d.Scale >= 0 {
		whole.Quo(whole, scale)
	} else {
		whole.Mul(whole, scale)
	}
	low := new(big.Int).And(whole, new(big.Int).SetUint64(1<<64-1))
	return int64(low.Uint64())
}

const maskPurpose = "mask fields"

// Apply masks the fields. Null fields remain null. A null key or value is an error, as in Kafka
// Connect.
func (m *maskField) Apply(c *connect.Context, r *connect.Record, emit connect.Emit) error {
	s, v := m.side.of(r)
	apply := m.schemaless
	if s != nil {
		apply = m.withSchema
	}
	out, err := apply(c.Arena, v)
	if err != nil {
		return err
	}
	m.side.set(r, s, out)
	emit(r)
	return nil
}

func (m *maskField) schemaless(a *connect.Arena, v connect.Value) (connect.Value, error) {
	entries, err := reshape.RequireMap(v, maskPurpose)
	if err != nil {
		return v, err
	}
	out := reshape.CopyEntries(a, entries, len(m.fields))
	for _, f := range m.fields {
		masked, err := m.mask(f, nil, reshape.Member(entries, f))
		if err != nil {
			return v, err
		}
		out = reshape.PutMember(out, f, masked)
	}
	return connect.Map(out), nil
}

func (m *maskField) withSchema(a *connect.Arena, v connect.Value) (connect.Value, error) {
	st, err := reshape.RequireStruct(v, maskPurpose)
	if err != nil {
		return v, err
	}
	fields := st.Schema.Fields()
	masked, ok := m.known.Get(st.Schema)
	if !ok {
		for i := range fields {
			masked = append(masked, slices.Contains(m.fields, fields[i].Name))
		}
		m.known.Put(st.Schema, masked)
	}
	out := a.Struct(st.Schema)
	for i := range fields {
		out.Values[i] = reshape.OrDefault(&fields[i], st.Values[i], m.replaceNull)
		if !masked[i] {
			continue
		}
		if out.Values[i], err = m.mask(fields[i].Name, fields[i].Schema, out.Values[i]); err != nil {
			return v, err
		}
	}
	return connect.StructValue(out), nil
}

// mask returns the replacement for a value. Unlike Kafka Connect, it gives decimals the scale of
// their schema, without which no converter accepts them.
func (m *maskField) mask(field string, s *connect.Schema, v connect.Value) (connect.Value, error) {
	if v.IsNull() {
		return v, nil
	}
	out, ok := zeroOf(v.Kind())
	if m.fixed != nil {
		out, ok = m.fixed[v.Kind()]
	}
	if !ok {
		return v, m.refuse(field, v.Kind())
	}
	if d := out.Decimal(); d != nil && s != nil {
		rescaled, exact := rescale(d, v.Decimal().Scale)
		if !exact {
			return v, m.refuse(field, v.Kind())
		}
		out = connect.DecimalValue(rescaled)
	}
	return out, nil
}

func (m *maskField) refuse(field string, k connect.Kind) error {
	err := fmt.Errorf("cannot mask field %s: type %s has no zero value", field, k)
	if m.fixed != nil {
		err = fmt.Errorf("cannot mask field %s: %[3]q is not a valid %[2]s", field, k, m.text)
	}
	return &connect.DataError{Field: field, Err: err}
}

// maxRescale limits the number of zeros that rescale appends.
const maxRescale = 1000

// rescale returns a decimal with the given scale, and false if that would lose digits.
func rescale(d *connect.Decimal, scale int32) (*connect.Decimal, bool) {
	if d.Unscaled.Sign() == 0 {
		return &connect.Decimal{Unscaled: d.Unscaled, Scale: scale}, true
	}
	if d.Scale > scale || int64(scale)-int64(d.Scale) > maxRescale {
		return nil, false
	}
	factor := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(scale-d.Scale)), nil)
	return &connect.Decimal{Unscaled: factor.Mul(factor, d.Unscaled), Scale: scale}, true
}

// zeroOf returns the value that replaces masked values of a kind.
func zeroOf(k connect.Kind) (connect.Value, bool) {
	switch k {
	case connect.KindBool:
		return connect.Bool(false), true
	case connect.KindInt8:
		return connect.Int8(0), true
	case connect.KindInt16:
		return connect.Int16(0), true
	case connect.KindInt32:
		return connect.Int32(0), true
	case connect.KindInt64:
		return connect.Int64(0), true
	case connect.KindFloat32:
		return connect.Float32(0), true
	case connect.KindFloat64:
		return connect.Float64(0), true
	case connect.KindString:
		return connect.String(""), true
	case connect.KindArray:
		return connect.Array(nil), true
	case connect.KindMap:
		return connect.Map(nil), true
	case connect.KindDecimal:
		return connect.DecimalValue(&connect.Decimal{Unscaled: new(big.Int)}), true
	case connect.KindDate:
		return connect.Date(0), true
	case connect.KindTime:
		return connect.Time(0), true
	case connect.KindTimestamp:
		return connect.Timestamp(0), true
	}
	return connect.Null(), false
}
