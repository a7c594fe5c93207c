// SPDX-License-Identifier: Apache-2.0

package types

import (
	"fmt"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/pgvalue"
	"github.com/connectd/connectd/internal/budget"
)

// composite returns the form of a composite type: unknown, as in Debezium, or a struct named after
// the type with optional fields. Fields without a mapping are omitted.
func (r resolver) composite(t *Type, depth int) (form, error) {
	if !r.modes.CompositeStructs {
		return r.unknown(), nil
	}
	b := connect.NewStruct(t.Namespace + "." + t.Name)
	d := composite{fields: make([]decoder, len(t.Fields))}
	var spent budget.Budget
	for i, field := range t.Fields {
		f, err := r.resolve(field.OID, field.TypMod, 0, depth+1)
		if err != nil {
			return form{}, fmt.Errorf("field %s of %s: %w", field.Name, t.Name, err)
		}
		if f.drop {
			continue
		}
		s, err := f.begin().Optional().Build()
		if err != nil {
			return form{}, fmt.Errorf("field %s of %s: %w", field.Name, t.Name, err)
		}
		if !spent.Spend(s.Size()) { // types can share their parts
			return form{}, fmt.Errorf("type %s: %w", t.Name, spent.Err())
		}
		b.Field(field.Name, s)
		d.fields[i] = f.bound(s)
	}
	if _, err := b.Build(); err != nil {
		return form{}, fmt.Errorf("type %s: %w", t.Name, err)
	}
	f := structForm(b, func(s *connect.Schema) decoder {
		d.schema = s
		return d
	})
	f.hasBinary = false
	return f, nil
}

// composite decodes ("1 Main, St",12345). Fields without a decoder are skipped.
type composite struct {
	noBinary
	schema *connect.Schema
	fields []decoder
}

func (d composite) text(a *connect.Arena, data []byte) (connect.Value, error) {
	if len(data) < 2 || data[0] != '(' {
		return connect.Null(), pgvalue.ErrRow
	}
	st := a.Struct(d.schema)
	rest, next := data[1:], 0
	for i, field := range d.fields {
		raw, after, null, err := pgvalue.RowField(a, rest)
		if err != nil {
			return connect.Null(), err
		}
		if end := i == len(d.fields)-1; len(after) == 0 || (after[0] == ')') != end {
			return connect.Null(), pgvalue.ErrRow
		}
		rest = after[1:]
		if field == nil {
			continue
		}
		if !null {
			if st.Values[next], err = field.text(a, raw); err != nil {
				return connect.Null(), err
			}
		}
		next++
	}
	if len(rest) != 0 && len(d.fields) != 0 {
		return connect.Null(), pgvalue.ErrTrailing
	}
	return connect.StructValue(st), nil
}
