// SPDX-License-Identifier: Apache-2.0

package format

import (
	"slices"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/budget"
	connectjson "github.com/connectd/connectd/internal/format/json"
)

// list parses the elements of a list after its opening bracket.
func (p *headerParser) list() (typed, error) {
	var values []connect.Value
	var common merger
	for p.more() {
		if p.accept("]") {
			return common.list(values)
		}
		if p.accept(",") {
			return typed{}, errNotComposite
		}
		e, err := p.parse(true)
		if err != nil {
			return typed{}, err
		}
		common.add(e)
		values = append(values, e.value)
		here := p.mark()
		if p.accept("]") {
			p.rewind(here)
		} else if !p.accept(",") {
			return typed{}, errNotComposite
		}
	}
	return typed{}, errNotComposite
}

// mapping parses the entries of a map after its opening brace.
func (p *headerParser) mapping() (typed, error) {
	entries := entryList{budget: &p.budget}
	var keys, values merger
	for p.more() {
		if p.accept("}") {
			return p.mapOf(&keys, &values, entries.all)
		}
		if p.accept(",") {
			return typed{}, errNotComposite
		}
		k, err := p.parse(true)
		if err != nil {
			return typed{}, err
		}
		if k.value.IsNull() || !p.accept(":") {
			return typed{}, errNotComposite
		}
		v, err := p.parse(true)
		if err != nil {
			return typed{}, err
		}
		entries.put(k.value, v.value)
		p.accept(",")
		keys.add(k)
		values.add(v)
	}
	return typed{}, errNotComposite
}

// manyKeys is the number of entries from which on a repeated key is found with an index.
const manyKeys = 24

// entryList collects the entries of a map. A repeated key keeps its first position and gets the last value.
type entryList struct {
	all []connect.MapEntry
	// index has the positions of the keys by their kind and text, once there are many.
	index map[string]int
	// budget pays for these texts: a map in a key is written once for each map around it.
	budget *budget.Budget
}

func (l *entryList) put(k, v connect.Value) {
	if at := l.find(k); at >= 0 {
		l.all[at].Value = v
		return
	}
	l.all = append(l.all, connect.MapEntry{Key: k, Value: v})
}

// find returns the position of a key, or -1 if it is to be appended.
func (l *entryList) find(k connect.Value) int {
	if len(l.all) < manyKeys {
		return slices.IndexFunc(l.all, func(e connect.MapEntry) bool { return connect.Equal(e.Key, k) })
	}
	text := func(k connect.Value) string {
		if l.budget.Err() != nil || (k.Kind() == connect.KindMap || k.Kind() == connect.KindArray) && !l.budget.Spend(connect.SizeOf(k, budget.Work)) {
			return ""
		}
		return string(connectjson.Append([]byte{byte(k.Kind())}, k))
	}
	if l.index == nil {
		l.index = map[string]int{}
		for i, e := range l.all {
			l.index[text(e.Key)] = i
		}
	}
	key := text(k)
	if at, known := l.index[key]; known && connect.Equal(l.all[at].Key, k) {
		return at
	}
	l.index[key] = len(l.all)
	return -1
}

// merger determines the common type of the elements of a list: their own, or the widest number
// type.
type merger struct {
	common *connect.Schema
	broken bool
}

func (m *merger) add(t typed) {
	if t.schema == nil || m.broken {
		return
	}
	if m.common == nil {
		m.common = t.schema
		return
	}
	m.common = widen(m.common, t.schema)
	m.broken = m.common == nil
}

// width orders number types; other types have 0.
var width = map[connect.Type]int{
	connect.TypeInt8: 1, connect.TypeInt16: 2, connect.TypeInt32: 3, connect.TypeInt64: 4,
	connect.TypeFloat32: 5, connect.TypeFloat64: 6,
}

func widen(a, b *connect.Schema) *connect.Schema {
	x, y := width[a.Type()], width[b.Type()]
	switch {
	case a.Type() == b.Type():
		return b
	case x == 0 || y == 0:
		return nil
	case x > y:
		return a
	default:
		return b
	}
}

// list returns a list with its schema, and converts the elements to the common type. As in Kafka
// Connect, a text with both null and typed elements is not a list.
func (m *merger) list(values []connect.Value) (typed, error) {
	if m.common == nil {
		return typed{value: connect.Array(values)}, nil
	}
	for i := range values {
		var err error
		if values[i], err = align(m.common, values[i]); err != nil {
			return typed{}, err
		}
	}
	s, err := connect.NewArray(m.common).Build()
	return typed{s, connect.Array(values)}, err
}

func (p *headerParser) mapOf(keys, values *merger, entries []connect.MapEntry) (typed, error) {
	if keys.common == nil {
		return typed{value: connect.Map(entries)}, nil
	}
	out := entryList{budget: &p.budget}
	for _, e := range entries {
		k, err := align(keys.common, e.Key)
		if err != nil {
			return typed{}, err
		}
		v := e.Value
		if values.common != nil {
			if v, err = align(values.common, v); err != nil {
				return typed{}, err
			}
		}
		out.put(k, v)
	}
	if values.common == nil {
		return typed{value: connect.Map(out.all)}, nil
	}
	s, err := connect.NewMap(keys.common, values.common).Build()
	return typed{s, connect.Map(out.all)}, err
}

// align converts a number to the common type.
func align(s *connect.Schema, v connect.Value) (connect.Value, error) {
	if v.IsNull() {
		return v, errNotComposite
	}
	want := connect.KindOf(s)
	if want == v.Kind() || width[s.Type()] == 0 {
		return v, nil
	}
	if !v.IsInt() && v.Kind() != connect.KindFloat32 && v.Kind() != connect.KindFloat64 {
		return v, errNotComposite // a date among plain numbers
	}
	f := v.Float()
	if v.IsInt() {
		f = float64(v.Int())
	}
	switch want {
	case connect.KindInt16:
		return connect.Int16(int16(v.Int())), nil
	case connect.KindInt32:
		return connect.Int32(int32(v.Int())), nil
	case connect.KindInt64:
		return connect.Int64(v.Int()), nil
	case connect.KindDate:
		return connect.Date(int32(v.Int())), nil
	case connect.KindTime:
		return connect.Time(int32(v.Int())), nil
	case connect.KindTimestamp:
		return connect.Timestamp(v.Int()), nil
	case connect.KindFloat32:
		return connect.Float32(float32(f)), nil
	default:
		return connect.Float64(f), nil
	}
}
