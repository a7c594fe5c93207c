// SPDX-License-Identifier: Apache-2.0

package types

import (
	"encoding/binary"
	"math"
	"strconv"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/pgvalue"
)

const variableScaleName = "io.debezium.data.VariableScaleDecimal"

// numeric returns the form of numeric according to decimal.handling.mode. The modifier contains
// precision and scale; the scale is a signed number of eleven bits since PostgreSQL 15.
func (r resolver) numeric(typmod int32) form {
	switch r.modes.Decimal {
	case "double":
		return scalarForm(connect.TypeFloat64, numericDouble{}, "0.0")
	case "string":
		scale := -1
		if typmod >= 4 {
			_, scale = precisionScale(typmod)
		}
		return scalarForm(connect.TypeString, numericString{scale: scale}, "0.0")
	}
	if typmod < 4 {
		return structForm(connect.NewStruct(variableScaleName).Version(1).Doc("Variable scaled decimal").
			Field("scale", connect.Int32Schema).Field("value", connect.BytesSchema),
			func(s *connect.Schema) decoder { return variableScale{schema: s} })
	}
	precision, scale := precisionScale(typmod)
	f := scalarForm(connect.TypeBytes, newDecimal(scale), "0.0")
	f.begin = func() *connect.Builder {
		return connect.DecimalSchema(int32(scale)).Param("connect.decimal.precision", strconv.Itoa(precision))
	}
	return f
}

// precisionScale returns precision and scale of a modifier. A negative scale becomes 0 with a
// larger precision, since Avro and most consumers do not support it. A scale above the precision is
// kept, as in Debezium.
func precisionScale(typmod int32) (precision, scale int) {
	precision = int((typmod-4)>>16) & 0xffff
	scale = int((typmod-4)&0x7ff^1024) - 1024
	if scale < 0 {
		return precision - scale, 0
	}
	return precision, scale
}

// noDecimal returns why a number that could not be parsed has no decimal.
func noDecimal(err error) error {
	if err == pgvalue.ErrNotFinite {
		return errNoDecimal
	}
	return err
}

// decimal reads numeric with a scale.
type decimal struct {
	scale  int
	source *pgvalue.Decimals
}

func newDecimal(scale int) decimal { return decimal{scale: scale, source: new(pgvalue.Decimals)} }

func (d decimal) text(_ *connect.Arena, data []byte) (connect.Value, error) {
	n, err := pgvalue.ParseNumber(data)
	if err != nil {
		return connect.Null(), noDecimal(err)
	}
	return connect.DecimalValue(d.source.Make(n, d.scale)), nil
}

func (d decimal) binary(a *connect.Arena, data []byte) (connect.Value, error) {
	text, err := pgvalue.NumericText(a, data)
	if err != nil {
		return connect.Null(), err
	}
	return d.text(a, text)
}

// variableScale reads numeric without a scale into a struct that carries it.
type variableScale struct{ schema *connect.Schema }

func (d variableScale) text(a *connect.Arena, data []byte) (connect.Value, error) {
	n, err := pgvalue.ParseNumber(data)
	if err != nil {
		return connect.Null(), noDecimal(err)
	}
	for len(n.Fraction) > 0 && n.Fraction[len(n.Fraction)-1] == '0' {
		n.Fraction = n.Fraction[:len(n.Fraction)-1]
	}
	st := a.Struct(d.schema)
	st.Values[0] = connect.Int32(int32(len(n.Fraction)))
	st.Values[1] = connect.Bytes(n.UnscaledBytes(a))
	return connect.StructValue(st), nil
}

func (d variableScale) binary(a *connect.Arena, data []byte) (connect.Value, error) {
	text, err := pgvalue.NumericText(a, data)
	if err != nil {
		return connect.Null(), err
	}
	return d.text(a, text)
}

// numericDouble reads numeric into the nearest float64.
type numericDouble struct{}

func (numericDouble) text(_ *connect.Arena, data []byte) (connect.Value, error) {
	f, err := pgvalue.ParseFloat(data, 64)
	if err != nil {
		if _, err := pgvalue.ParseNumber(data); err == nil {
			return connect.Float64(math.Inf(sign(data))), nil // out of range, as in Java
		}
		return connect.Null(), err
	}
	return connect.Float64(f), nil
}

func (d numericDouble) binary(a *connect.Arena, data []byte) (connect.Value, error) {
	text, err := pgvalue.NumericText(a, data)
	if err != nil {
		return connect.Null(), err
	}
	return d.text(a, text)
}

func sign(data []byte) int {
	if len(data) > 0 && data[0] == '-' {
		return -1
	}
	return 1
}

// numericString represents numeric in plain notation, with the column's scale if it has one.
type numericString struct{ scale int }

func (d numericString) text(a *connect.Arena, data []byte) (connect.Value, error) {
	n, err := pgvalue.ParseNumber(data)
	if err == pgvalue.ErrNotFinite {
		return specialName(data), nil
	}
	if err != nil {
		return connect.Null(), err
	}
	if d.scale < 0 || len(n.Fraction) == d.scale {
		return a.CopyString(data), nil
	}
	return connect.String(newDecimal(d.scale).source.Make(n, d.scale).String()), nil
}

func (d numericString) binary(a *connect.Arena, data []byte) (connect.Value, error) {
	text, err := pgvalue.NumericText(a, data)
	if err != nil {
		return connect.Null(), err
	}
	return d.text(a, text)
}

// specialName returns the name of NaN and infinities in Debezium.
func specialName(data []byte) connect.Value {
	switch string(data) {
	case "Infinity":
		return connect.String("POSITIVE_INFINITY")
	case "-Infinity":
		return connect.String("NEGATIVE_INFINITY")
	}
	return connect.String("NAN")
}

// moneyDigits is the number of fraction digits under lc_monetary=C.
const moneyDigits = 2

// money returns the form of money according to decimal.handling.mode. As in Debezium, the schema
// has no precision.
func (r resolver) money() form {
	switch r.modes.Decimal {
	case "double":
		return withoutDefaults(scalarForm(connect.TypeFloat64, money{as: numericDouble{}}, ""))
	case "string":
		return withoutDefaults(scalarForm(connect.TypeString, money{as: numericString{scale: -1}}, ""))
	}
	scale := r.modes.MoneyDigits
	f := withoutDefaults(scalarForm(connect.TypeBytes, money{as: newDecimal(scale)}, ""))
	f.begin = func() *connect.Builder { return connect.DecimalSchema(int32(scale)) }
	return f
}

// money reads money as a number.
type money struct{ as decoder }

// text decodes -$92,233,720.08, the format of lc_monetary=C. Other locales are ambiguous: a comma
// may separate thousands or the fraction.
func (d money) text(a *connect.Arena, data []byte) (connect.Value, error) {
	plain := a.Bytes(len(data))[:0]
	for i, c := range data {
		switch {
		case c == '$' && i <= 1, c == ',':
		case c == '-' && i == 0, c == '.', c >= '0' && c <= '9':
			plain = append(plain, c)
		default:
			return connect.Null(), pgvalue.Malformed("must be money as -$1,234.56, the format of lc_monetary=C")
		}
	}
	return d.as.text(a, plain)
}

// binary decodes the number of smallest units, which are hundredths under lc_monetary=C.
func (d money) binary(a *connect.Arena, data []byte) (connect.Value, error) {
	if len(data) != 8 {
		return connect.Null(), pgvalue.ErrBinary
	}
	cents := int64(binary.BigEndian.Uint64(data))
	u := uint64(cents)
	plain := a.Bytes(24)[:0]
	if cents < 0 {
		u, plain = -u, append(plain, '-')
	}
	plain = append(strconv.AppendUint(plain, u/100, 10), '.')
	plain = append(plain, byte(u%100/10)+'0', byte(u%10)+'0')
	return d.as.text(a, plain)
}
