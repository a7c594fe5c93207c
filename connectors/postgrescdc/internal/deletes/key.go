// SPDX-License-Identifier: Apache-2.0

package deletes

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"strconv"

	"github.com/connectd/connectd/internal/budget"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/table"
	"github.com/connectd/connectd/internal/postgres"
)

// ReadKey deserializes the key of a table's record. It is an error if the key would be serialized to
// different bytes now, because a new record of the row would then have another key.
func ReadKey(keys connect.Converter, a *connect.Arena, plan *table.Plan, raw []byte) (connect.Value, error) {
	_, v, err := keys.ToConnect(a, plan.Topic, raw)
	if err != nil {
		return v, fmt.Errorf("read key: %w", err)
	}
	key, err := convert(a, plan.KeySchema, v)
	if err != nil {
		return v, fmt.Errorf("read key: %w", err)
	}
	again, _, err := keys.FromConnect(nil, plan.Topic, plan.KeySchema, key)
	if err == nil && !bytes.Equal(again, raw) {
		err = errors.New("the current schema serializes it to different bytes")
	}
	return key, postgres.Wrap("write key", err)
}

// convert converts a value to the types of a schema: converters without schemas return only objects,
// strings and numbers.
func convert(a *connect.Arena, s *connect.Schema, v connect.Value) (connect.Value, error) {
	if v.IsNull() {
		return v, nil
	}
	switch t := s.Type(); {
	case t == connect.TypeStruct:
		st := a.Struct(s)
		for i := range s.Fields() {
			f := &s.Fields()[i]
			member, ok := v.Get(f.Name)
			if !ok {
				return v, fmt.Errorf("missing field %q", f.Name)
			}
			var err error
			if st.Values[i], err = convert(a, f.Schema, member); err != nil {
				return v, fmt.Errorf("field %q: %w", f.Name, err)
			}
		}
		return connect.StructValue(st), nil
	case v.IsInt():
		return convertInt(s, v)
	case t == connect.TypeFloat32 && v.Kind() == connect.KindFloat64:
		return connect.Float32(float32(v.Float())), nil
	case t == connect.TypeBytes && v.Kind() == connect.KindString:
		b, err := base64.StdEncoding.DecodeString(v.Str())
		if scale, ok := s.Param(connect.DecimalScale); ok && err == nil {
			n, err := strconv.Atoi(scale)
			if err != nil {
				return v, err
			}
			return budget.DecimalOf(b, int32(n))
		}
		return connect.Bytes(b), err
	}
	return v, nil
}

// convertInt converts an integer to the type of a schema.
func convertInt(s *connect.Schema, v connect.Value) (connect.Value, error) {
	n := v.Int()
	switch s.Name() {
	case connect.DateName:
		return connect.Date(int32(n)), nil
	case connect.TimeName:
		return connect.Time(int32(n)), nil
	case connect.TimestampName:
		return connect.Timestamp(n), nil
	}
	switch s.Type() {
	case connect.TypeInt8:
		return connect.Int8(int8(n)), nil
	case connect.TypeInt16:
		return connect.Int16(int16(n)), nil
	case connect.TypeInt32:
		return connect.Int32(int32(n)), nil
	case connect.TypeInt64:
		return connect.Int64(n), nil
	case connect.TypeFloat32:
		return connect.Float32(float32(n)), nil
	case connect.TypeFloat64:
		return connect.Float64(float64(n)), nil
	}
	return v, fmt.Errorf("integer where %s is expected", s.Type())
}
