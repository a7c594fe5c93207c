// SPDX-License-Identifier: Apache-2.0

package smt

import (
	"math"
	"strconv"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/format"
	"github.com/connectd/connectd/internal/java/javanum"
	"github.com/connectd/connectd/internal/java/javatext"
)

// castValue converts a value by Java's rules: integers are truncated to the size of the target
// type, floats outside the range of int32 or int64 become its minimum or maximum, and strings must
// be valid numbers.
func castValue(a *connect.Arena, v connect.Value, to connect.Type) (connect.Value, error) {
	if v.IsNull() {
		return v, nil
	}
	switch v.Kind() {
	case connect.KindArray, connect.KindMap, connect.KindStruct:
		return v, connect.DataErrorf("casting from %s is not supported", v.Kind())
	case connect.KindBytes:
		if to != connect.TypeString {
			return v, connect.DataErrorf("bytes can only be cast to a string, not to %s", to)
		}
	}
	switch to {
	case connect.TypeString:
		return castToText(a, v)
	case connect.TypeBoolean:
		return castToBool(v), nil
	case connect.TypeFloat32, connect.TypeFloat64:
		return castToFloat(v, to)
	}
	return castToInt(v, to)
}

// castToText formats a value like Java's toString, except for dates and times (ISO 8601) and bytes
// (base64).
func castToText(a *connect.Arena, v connect.Value) (connect.Value, error) {
	if v.Kind() == connect.KindString {
		return v, nil
	}
	var room [64]byte
	text := room[:0]
	switch v.Kind() {
	case connect.KindDate, connect.KindTime, connect.KindTimestamp, connect.KindBytes:
		var err error
		if text, _, err = (format.SimpleHeader{}).FromConnectHeader(text, "", "", nil, v); err != nil {
			return v, err
		}
	default:
		text = javatext.Append(text, v)
	}
	return a.CopyString(text), nil
}

func castToBool(v connect.Value) connect.Value {
	switch v.Kind() {
	case connect.KindBool:
		return v
	case connect.KindString:
		return connect.Bool(strings.EqualFold(v.Str(), "true"))
	}
	return connect.Bool(longOf(v) != 0)
}

// longOf is Java's Number.longValue.
func longOf(v connect.Value) int64 {
	switch v.Kind() {
	case connect.KindBool:
		if v.Bool() {
			return 1
		}
		return 0
	case connect.KindFloat32, connect.KindFloat64:
		return javanum.Saturate(v.Float(), math.MinInt64, math.MaxInt64)
	case connect.KindDecimal:
		return lowBits(v.Decimal())
	}
	return v.Int()
}

func castToInt(v connect.Value, to connect.Type) (connect.Value, error) {
	n := longOf(v)
	switch v.Kind() {
	case connect.KindString:
		var err error
		if n, err = strconv.ParseInt(v.Str(), 10, sizeOf[to]); err != nil {
			return v, outOfRange(v)
		}
	case connect.KindFloat32, connect.KindFloat64:
		if to != connect.TypeInt64 {
			n = javanum.Saturate(v.Float(), math.MinInt32, math.MaxInt32)
		}
	}
	switch to {
	case connect.TypeInt8:
		return connect.Int8(int8(n)), nil
	case connect.TypeInt16:
		return connect.Int16(int16(n)), nil
	case connect.TypeInt32:
		return connect.Int32(int32(n)), nil
	}
	return connect.Int64(n), nil
}

// sizeOf has the number of bits of each type.
var sizeOf = map[connect.Type]int{
	connect.TypeInt8: 8, connect.TypeInt16: 16, connect.TypeInt32: 32, connect.TypeInt64: 64,
	connect.TypeFloat32: 32, connect.TypeFloat64: 64,
}

func outOfRange(v connect.Value) error {
	return connect.DataErrorf("value (%s) was out of range for requested data type", v.Str())
}

func castToFloat(v connect.Value, to connect.Type) (connect.Value, error) {
	var f float64
	switch v.Kind() {
	case connect.KindFloat32, connect.KindFloat64:
		f = v.Float()
	case connect.KindDecimal:
		f = v.Decimal().Float()
	case connect.KindString:
		var ok bool
		if f, ok = javanum.ParseFloat(v.Str(), sizeOf[to]); !ok {
			return v, outOfRange(v)
		}
	default:
		n := longOf(v)
		if f = float64(n); to == connect.TypeFloat32 {
			return connect.Float32(float32(n)), nil // not by way of float64, which would round twice
		}
	}
	if to == connect.TypeFloat32 {
		return connect.Float32(float32(f)), nil
	}
	return connect.Float64(f), nil
}
