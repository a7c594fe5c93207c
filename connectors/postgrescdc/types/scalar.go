// SPDX-License-Identifier: Apache-2.0

package types

import (
	"encoding/binary"
	"math"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/pgvalue"
)

// boolean reads t and f.
type boolean struct{}

func (boolean) text(_ *connect.Arena, data []byte) (connect.Value, error) {
	if len(data) != 1 || data[0] != 't' && data[0] != 'f' {
		return connect.Null(), pgvalue.Malformed("must be t or f")
	}
	return connect.Bool(data[0] == 't'), nil
}

func (boolean) binary(_ *connect.Arena, data []byte) (connect.Value, error) {
	if len(data) != 1 {
		return connect.Null(), pgvalue.ErrBinary
	}
	return connect.Bool(data[0] != 0), nil
}

// integer reads int2, int4 and int8.
type integer struct{ bits uint8 }

func (d integer) text(_ *connect.Arena, data []byte) (connect.Value, error) {
	n, err := pgvalue.ParseInt(data)
	if err != nil {
		return connect.Null(), err
	}
	return d.value(n)
}

func (d integer) binary(_ *connect.Arena, data []byte) (connect.Value, error) {
	if len(data) != int(d.bits/8) {
		return connect.Null(), pgvalue.ErrBinary
	}
	switch d.bits {
	case 16:
		return connect.Int16(int16(binary.BigEndian.Uint16(data))), nil
	case 32:
		return connect.Int32(int32(binary.BigEndian.Uint32(data))), nil
	}
	return connect.Int64(int64(binary.BigEndian.Uint64(data))), nil
}

func (d integer) value(n int64) (connect.Value, error) {
	switch d.bits {
	case 16:
		if int64(int16(n)) != n {
			return connect.Null(), pgvalue.ErrIntRange
		}
		return connect.Int16(int16(n)), nil
	case 32:
		if int64(int32(n)) != n {
			return connect.Null(), pgvalue.ErrIntRange
		}
		return connect.Int32(int32(n)), nil
	}
	return connect.Int64(n), nil
}

// objectID decodes oid, an unsigned 32-bit number.
type objectID struct{}

func (objectID) text(_ *connect.Arena, data []byte) (connect.Value, error) {
	n, err := pgvalue.ParseInt(data)
	if err != nil {
		return connect.Null(), err
	}
	if n < 0 || n > math.MaxUint32 {
		return connect.Null(), pgvalue.ErrIntRange
	}
	return connect.Int64(n), nil
}

func (objectID) binary(_ *connect.Arena, data []byte) (connect.Value, error) {
	if len(data) != 4 {
		return connect.Null(), pgvalue.ErrBinary
	}
	return connect.Int64(int64(binary.BigEndian.Uint32(data))), nil
}

// float reads float4 and float8.
type float struct{ bits uint8 }

func (d float) text(_ *connect.Arena, data []byte) (connect.Value, error) {
	f, err := pgvalue.ParseFloat(data, int(d.bits))
	if err != nil {
		return connect.Null(), err
	}
	return d.value(f), nil
}

func (d float) binary(_ *connect.Arena, data []byte) (connect.Value, error) {
	if len(data) != int(d.bits/8) {
		return connect.Null(), pgvalue.ErrBinary
	}
	if d.bits == 32 {
		return connect.Float32(math.Float32frombits(binary.BigEndian.Uint32(data))), nil
	}
	return connect.Float64(math.Float64frombits(binary.BigEndian.Uint64(data))), nil
}

func (d float) value(f float64) connect.Value {
	if d.bits == 32 {
		return connect.Float32(float32(f))
	}
	return connect.Float64(f)
}

// plain reads a type whose text and binary forms are its value.
type plain struct{}

func (plain) text(a *connect.Arena, data []byte) (connect.Value, error) {
	return a.CopyString(data), nil
}

func (plain) binary(a *connect.Arena, data []byte) (connect.Value, error) {
	return a.CopyString(data), nil
}

// plainWithoutBinary is plain for types with a binary form of their own.
type plainWithoutBinary struct{ plain }

func (plainWithoutBinary) binary(*connect.Arena, []byte) (connect.Value, error) {
	return connect.Null(), errNoBinary
}

// jsonb is text in the binary format, too, after a version byte.
type jsonb struct{ plain }

func (jsonb) binary(a *connect.Arena, data []byte) (connect.Value, error) {
	if len(data) == 0 || data[0] != 1 {
		return connect.Null(), pgvalue.Malformed("must be jsonb of version 1")
	}
	return a.CopyString(data[1:]), nil
}

// uuid reads uuid, whose text is in lower case.
type uuid struct{}

func (uuid) text(a *connect.Arena, data []byte) (connect.Value, error) {
	if err := pgvalue.CheckUUID(data); err != nil {
		return connect.Null(), err
	}
	return a.CopyString(data), nil
}

func (uuid) binary(a *connect.Arena, data []byte) (connect.Value, error) {
	if len(data) != 16 {
		return connect.Null(), pgvalue.ErrBinary
	}
	return connect.StringOf(pgvalue.AppendUUID(a.Bytes(pgvalue.UUIDLength)[:0], data)), nil
}
