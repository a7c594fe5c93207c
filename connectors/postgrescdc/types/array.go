// SPDX-License-Identifier: Apache-2.0

package types

import (
	"encoding/binary"
	"fmt"

	"github.com/connectd/connectd/internal/budget"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/pgvalue"
)

// array returns the form of an array type. Elements may be null except for enums, whose elements
// Debezium declares as required.
func (r resolver) array(t *Type, typmod int32, dims, depth int) (form, error) {
	elem, err := r.resolve(t.Elem, typmod, 0, depth+1)
	if err != nil || elem.drop {
		return elem, err
	}
	b := elem.begin()
	if et := r.cat.Type(t.Elem); et.Kind != 'e' || r.modes.NestedArrays {
		b.Optional()
	}
	s, err := b.Build()
	if err != nil {
		return form{}, fmt.Errorf("element of %s: %w", t.Name, err)
	}
	d := array{elem: elem.bound(s), required: !s.Optional(), delimiter: t.Delimiter, binaryElem: elem.hasBinary}
	if d.delimiter == 0 {
		d.delimiter = ','
	}
	if r.modes.NestedArrays {
		for d.levels = 1; d.levels < dims; d.levels++ {
			if s, err = connect.NewArray(s).Optional().Build(); err != nil {
				return form{}, fmt.Errorf("%d dimensions of %s: %w", dims, t.Name, err)
			}
		}
	}
	return form{
		begin:   func() *connect.Builder { return connect.NewArray(s) },
		decoder: d, hasBinary: elem.hasBinary,
		extra: elem.extra || extraElement(r.cat.Type(t.Elem)),
		flat:  d.levels == 0,
		codes: t.Elem == oidInt4 || t.Elem == oidInt8 || t.Elem == oidDate,
	}, nil
}

// extraElement reports whether Debezium omits arrays of a type although it supports the type
// itself.
func extraElement(t *Type) bool {
	switch t.OID {
	case oidMoney, oidName, oidInterval, oidVarbit, oidXML, oidPoint:
		return true
	}
	return t.Kind == 'd'
}

// array decodes arrays. With levels, it decodes that many dimensions as arrays of arrays; otherwise
// elements that are arrays become null.
type array struct {
	elem       decoder
	required   bool
	binaryElem bool
	delimiter  byte
	levels     int
}

const (
	errArray      = pgvalue.Malformed("must be an array as {a,b}")
	errDimensions = unfit("has a different number of dimensions than the column declares")
)

func (d array) text(a *connect.Arena, data []byte) (connect.Value, error) {
	if len(data) > 0 && data[0] == '[' { // bounds: [2:3]={…}
		for len(data) > 0 && data[0] != '=' {
			data = data[1:]
		}
		if len(data) == 0 {
			return connect.Null(), errArray
		}
		data = data[1:]
	}
	v, rest, err := d.level(a, data, 1)
	if err == nil && len(rest) != 0 {
		err = pgvalue.ErrTrailing
	}
	return v, err
}

// level decodes one pair of braces and returns the rest after it.
func (d array) level(a *connect.Arena, data []byte, depth int) (connect.Value, []byte, error) {
	if len(data) == 0 || data[0] != '{' {
		return connect.Null(), nil, errArray
	}
	_, n, ok := d.measure(data)
	if !ok {
		return connect.Null(), nil, errArray
	}
	values := a.Values(n)
	rest := data[1:]
	for i := range values {
		v, after, err := d.item(a, rest, depth)
		if err != nil {
			return connect.Null(), nil, err
		}
		if i < n-1 {
			if len(after) == 0 || after[0] != d.delimiter {
				return connect.Null(), nil, errArray
			}
			after = after[1:]
		}
		values[i], rest = v, after
	}
	if len(rest) == 0 || rest[0] != '}' {
		return connect.Null(), nil, errArray
	}
	return connect.Array(values), rest[1:], nil
}

// measure returns the length of a pair of braces with its content, and the number of its items. ok
// is false if the braces are not closed.
func (d array) measure(data []byte) (length, items int, ok bool) {
	depth, n, quoted := 0, 1, false
	for i := 0; i < len(data); i++ {
		switch c := data[i]; {
		case c == '\\':
			i++
		case c == '"':
			quoted = !quoted
		case quoted:
		case c == '{':
			depth++
		case c == '}':
			if depth--; depth == 0 {
				if i == 1 {
					n = 0
				}
				return i + 1, n, true
			}
		case c == d.delimiter && depth == 1:
			n++
		}
	}
	return 0, 0, false
}

// item decodes one item and returns the rest, which starts with a delimiter or a brace.
func (d array) item(a *connect.Arena, data []byte, depth int) (connect.Value, []byte, error) {
	if len(data) > 0 && data[0] == '{' {
		return d.nested(a, data, depth)
	}
	raw, rest, quoted, err := d.word(a, data)
	if err != nil {
		return connect.Null(), nil, err
	}
	if !quoted && isNull(raw) {
		if d.required {
			return connect.Null(), nil, errNullElement
		}
		return connect.Null(), rest, nil
	}
	if d.levels > depth {
		return connect.Null(), nil, errDimensions
	}
	v, err := d.elem.text(a, raw)
	return v, rest, err
}

// nested decodes an item that is an array.
func (d array) nested(a *connect.Arena, data []byte, depth int) (connect.Value, []byte, error) {
	switch {
	case d.levels > depth:
		return d.level(a, data, depth+1)
	case d.levels > 0:
		return connect.Null(), nil, errDimensions
	case d.required:
		return connect.Null(), nil, errNullElement
	}
	n, _, ok := d.measure(data)
	if !ok {
		return connect.Null(), nil, errArray
	}
	return connect.Null(), data[n:], nil
}

// word returns the bytes of a scalar item without quotes and escapes.
func (d array) word(a *connect.Arena, data []byte) (raw, rest []byte, quoted bool, err error) {
	if len(data) > 0 && data[0] == '"' {
		raw, rest, err = pgvalue.Unquote(a, data)
		if err == nil && (len(rest) == 0 || rest[0] != d.delimiter && rest[0] != '}') {
			err = errArray
		}
		return raw, rest, true, err
	}
	for i, c := range data {
		if c == d.delimiter || c == '}' {
			if i == 0 {
				return nil, nil, false, errArray
			}
			return data[:i], data[i:], false, nil
		}
		if c == '"' || c == '{' || c == '\\' {
			break
		}
	}
	return nil, nil, false, errArray
}

func isNull(word []byte) bool {
	return len(word) == 4 && word[0]|0x20 == 'n' && word[1]|0x20 == 'u' && word[2]|0x20 == 'l' && word[3]|0x20 == 'l'
}

// maxDimensions is the limit of PostgreSQL.
const maxDimensions = 6

// A binary numeric of ten bytes can have 147,000 digits. A binary array may therefore take arrayFactor times its length and
// arraySlack of the arena, and all arrays in an arena [budget.Record].
const (
	arrayFactor = 32
	arraySlack  = 16 << 20
	errExpands  = pgvalue.Malformed("takes too much memory when its numbers are written out; use fewer digits, or add the column to column.exclude.list")
)

func (d array) binary(a *connect.Arena, data []byte) (connect.Value, error) {
	if !d.binaryElem {
		return connect.Null(), errNoBinary
	}
	if len(data) < 12 {
		return connect.Null(), pgvalue.ErrBinary
	}
	dims, rest := int(binary.BigEndian.Uint32(data)), data[12:]
	if dims < 0 || dims > maxDimensions || len(rest) < 8*dims {
		return connect.Null(), pgvalue.ErrBinary
	}
	if dims == 0 {
		return connect.Array(nil), nil
	}
	var sizes [maxDimensions]int
	total := int64(1)
	for i := range dims {
		sizes[i] = int(int32(binary.BigEndian.Uint32(rest[8*i:])))
		if total *= int64(sizes[i]); total > int64(len(rest)/4) || sizes[i] <= 0 {
			return connect.Null(), pgvalue.ErrBinary
		}
	}
	if d.levels > 0 && d.levels != dims {
		return connect.Null(), errDimensions
	}
	most := min(a.Grown()+arrayFactor*len(data)+arraySlack, budget.Record)
	v, rest, err := d.binaryLevel(a, rest[8*dims:], sizes[:dims], most)
	if err == nil && len(rest) != 0 {
		err = pgvalue.ErrTrailing
	}
	return v, err
}

func (d array) binaryLevel(a *connect.Arena, data []byte, sizes []int, most int) (connect.Value, []byte, error) {
	values := a.Values(sizes[0])
	for i := range values {
		var v connect.Value
		var err error
		if len(sizes) > 1 {
			v, data, err = d.binaryLevel(a, data, sizes[1:], most)
		} else {
			v, data, err = d.binaryItem(a, data)
		}
		if err == nil && a.Grown() > most {
			err = errExpands
		}
		if err != nil {
			return connect.Null(), nil, err
		}
		if len(sizes) > 1 && d.levels == 0 {
			v = connect.Null()
		}
		if v.IsNull() && d.required {
			return connect.Null(), nil, errNullElement
		}
		values[i] = v
	}
	return connect.Array(values), data, nil
}

func (d array) binaryItem(a *connect.Arena, data []byte) (connect.Value, []byte, error) {
	if len(data) < 4 {
		return connect.Null(), nil, pgvalue.ErrBinary
	}
	n, data := int(int32(binary.BigEndian.Uint32(data))), data[4:]
	if n == -1 {
		return connect.Null(), data, nil
	}
	if n < 0 || n > len(data) {
		return connect.Null(), nil, pgvalue.ErrBinary
	}
	v, err := d.elem.binary(a, data[:n])
	return v, data[n:], err
}
