// SPDX-License-Identifier: Apache-2.0

package debezium

import (
	"slices"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/transforms/internal/reshape"
)

// fieldDropper removes the fields that are listed in a header of the record.
type fieldDropper struct {
	header       string // "" if not configured
	fromKey      bool
	optionalOnly bool // remove only optional fields

	key, value reshape.Cache[*droppedFields]
	scratch    []byte
}

// droppedFields are the schemas that one schema becomes, by the list of removed fields. The number
// is limited because the lists come from records.
type droppedFields struct {
	by map[string]*reshape.KeptFields
}

const maxDropLists = 256

// apply removes fields from the key and from the first limit fields of the value.
func (d *fieldDropper) apply(a *connect.Arena, r *connect.Record, limit int) error {
	if d.header == "" {
		return nil
	}
	i := slices.IndexFunc(r.Headers, func(h connect.Header) bool { return h.Key == d.header })
	if i < 0 || r.Headers[i].Value.IsNull() {
		return nil
	}
	list := r.Headers[i].Value
	if list.Kind() != connect.KindArray {
		return connect.DataErrorf("drop fields: header %s is %s, not an array", d.header, list.Kind())
	}
	if list.Len() == 0 {
		return nil
	}
	if st := r.Key.Struct(); d.fromKey && st != nil {
		out, err := d.without(a, st, list.Array(), len(st.Values), &d.key)
		if err != nil {
			return err
		}
		r.Key, r.KeySchema = connect.StructValue(out), out.Schema
	}
	if st := r.Value.Struct(); st != nil {
		out, err := d.without(a, st, list.Array(), limit, &d.value)
		if err != nil {
			return err
		}
		r.Value, r.ValueSchema = connect.StructValue(out), out.Schema
	}
	return nil
}

// without returns a copy of a struct without these fields, or the struct itself if it has none of
// them.
func (d *fieldDropper) without(a *connect.Arena, st *connect.Struct, names []connect.Value, limit int, cache *reshape.Cache[*droppedFields]) (*connect.Struct, error) {
	kept, err := d.kept(st.Schema, names, limit, cache)
	if err != nil || kept.Len() == len(st.Values) {
		return st, err
	}
	return kept.Of(a, st, true), nil
}

func (d *fieldDropper) kept(s *connect.Schema, names []connect.Value, limit int, cache *reshape.Cache[*droppedFields]) (*reshape.KeptFields, error) {
	of, ok := cache.Get(s)
	if !ok {
		of = &droppedFields{by: map[string]*reshape.KeptFields{}}
		cache.Put(s, of)
	}
	d.scratch = append(d.scratch[:0], byte(limit), byte(limit>>8))
	for _, n := range names {
		d.scratch = append(append(d.scratch, 0), n.Bytes()...)
	}
	if kept := of.by[string(d.scratch)]; kept != nil {
		return kept, nil
	}
	kept, err := d.build(s, names, limit)
	if err != nil {
		return nil, err
	}
	if len(of.by) >= maxDropLists {
		clear(of.by)
	}
	of.by[string(d.scratch)] = kept
	return kept, nil
}

func (d *fieldDropper) build(s *connect.Schema, names []connect.Value, limit int) (*reshape.KeptFields, error) {
	return reshape.KeepFields(s, func(name string) (string, bool) {
		f := s.Field(name)
		named := slices.ContainsFunc(names, func(n connect.Value) bool { return n.Str() == name })
		return name, !named || f.Index >= limit || d.optionalOnly && !f.Schema.Optional()
	})
}
