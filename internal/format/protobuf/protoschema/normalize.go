// SPDX-License-Identifier: Apache-2.0

package protoschema

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
)

// normalizer writes a file so that schemas with the same meaning have the same text: sorted, with
// full names of types, and with maps instead of the messages that stand for their entries.
type normalizer struct {
	*Linked
	err error
}

// Normalize returns the normal form. The order of types is kept, since messages refer to it.
func (l *Linked) Normalize() (*File, error) {
	n := normalizer{Linked: l}
	f := *l.File
	if f.Syntax == "proto2" {
		f.Syntax = "" // the default
	}
	f.Imports, f.Public = sortedNames(f.Imports), sortedNames(f.Public)
	f.Options = n.options(f.Options, f.Package)
	f.Types = n.types(f.Types, f.Package)
	f.Extends = n.extends(f.Extends, f.Package)
	f.Services = n.services(f.Services)
	return &f, n.err
}

func sortedNames(names []string) []string {
	sorted := slices.Clone(names)
	slices.Sort(sorted)
	return slices.Compact(sorted)
}

func (n *normalizer) types(types []*Type, within string) []*Type {
	var list []*Type
	for _, t := range types {
		if key, _ := t.MapEntry(); key == nil {
			list = append(list, n.oneType(t, join(within, t.Name)))
		}
	}
	return list
}

func (n *normalizer) oneType(t *Type, name string) *Type {
	out := *t
	out.Options = n.options(t.Options, name)
	out.Reserved, out.Extensions = n.ranges(t.Reserved, name), n.ranges(t.Extensions, name)
	out.Fields, out.Groups = n.fields(t.Fields, name), n.fields(t.Groups, name)
	out.Oneofs = nil
	for _, o := range t.Oneofs {
		if len(o.Fields) > 0 {
			out.Oneofs = append(out.Oneofs, &Oneof{o.Name, n.options(o.Options, name), n.fields(o.Fields, name), n.fields(o.Groups, name)})
		}
	}
	slices.SortStableFunc(out.Oneofs, func(a, b *Oneof) int { return cmp.Compare(a.Fields[0].Tag, b.Fields[0].Tag) })
	out.Extends = n.extends(t.Extends, name)
	out.Types = n.types(t.Types, name)
	out.Constants = nil
	for _, c := range t.Constants {
		out.Constants = append(out.Constants, &Constant{c.Name, c.Tag, n.options(c.Options, name)})
	}
	slices.SortStableFunc(out.Constants, func(a, b *Constant) int { return cmp.Or(cmp.Compare(a.Tag, b.Tag), cmp.Compare(a.Name, b.Name)) })
	return &out
}

// ranges writes each range as a statement of its own, and names last.
func (n *normalizer) ranges(list []*Ranges, within string) []*Ranges {
	var out []*Ranges
	for _, r := range list {
		for _, one := range r.List {
			out = append(out, &Ranges{[]Range{one}, n.options(r.Options, within)})
		}
	}
	from := func(r *Ranges) int {
		if r.List[0].Name != "" {
			return math.MaxInt32
		}
		return r.List[0].From
	}
	slices.SortStableFunc(out, func(a, b *Ranges) int {
		return cmp.Or(cmp.Compare(from(a), from(b)), cmp.Compare(a.List[0].Name, b.List[0].Name))
	})
	return out
}

func (n *normalizer) fields(fields []*Field, within string) []*Field {
	var list []*Field
	for _, f := range fields {
		out := *f
		if f.Type == "" {
			out.Fields = n.fields(f.Fields, within)
		} else if out.Type = n.fieldType(f.Type, within); strings.HasPrefix(out.Type, "map<") {
			out.Label = ""
		}
		options := slices.Clone(f.Options)
		for _, special := range [...]*Option{f.Default, f.JSON} {
			if special != nil {
				options = append(options, special)
			}
		}
		out.Options, out.Default, out.JSON = n.options(options, within), nil, nil
		list = append(list, &out)
	}
	slices.SortStableFunc(list, func(a, b *Field) int { return cmp.Compare(a.Tag, b.Tag) })
	return list
}

// fieldType returns the full name of a type, or the map that a repeated message stands for.
func (n *normalizer) fieldType(name, within string) string {
	if Scalar(name) {
		return name
	}
	key, value, isMap := MapTypes(name)
	if !isMap {
		t := n.Resolve(name, within)
		if t == nil {
			n.err = cmp.Or(n.err, fmt.Errorf("Could not resolve type: %s", name)) //lint:ignore ST1005 the text is Confluent's
			return name
		}
		k, v := t.MapEntry()
		if k == nil || v == nil {
			return "." + t.Name
		}
		key, value, within = k.Type, v.Type, t.Name
	}
	if t := n.Resolve(value, within); t != nil && !Scalar(value) {
		value = "." + t.Name
	}
	return "map<" + key + ", " + value + ">"
}

// extends brings the extensions of one message together.
func (n *normalizer) extends(list []*Extend, within string) []*Extend {
	var out []*Extend
	for _, e := range list {
		name := n.fieldType(e.Name, within)
		fields := n.fields(e.Fields, within)
		if i := slices.IndexFunc(out, func(o *Extend) bool { return o.Name == name }); i >= 0 {
			out[i].Fields = append(out[i].Fields, fields...)
			slices.SortStableFunc(out[i].Fields, func(a, b *Field) int { return cmp.Compare(a.Tag, b.Tag) })
		} else if len(fields) > 0 {
			out = append(out, &Extend{name, fields})
		}
	}
	return out
}

func (n *normalizer) services(list []*Service) []*Service {
	var out []*Service
	for _, s := range list {
		service := &Service{Name: s.Name, Options: n.options(s.Options, n.Package)}
		for _, m := range s.Methods {
			method := *m
			method.Request, method.Response = n.fieldType(m.Request, n.Package), n.fieldType(m.Response, n.Package)
			method.Options = n.options(m.Options, n.Package)
			service.Methods = append(service.Methods, &method)
		}
		out = append(out, service)
	}
	return out
}

// options sorts options, and merges the parts of one that is set in several statements.
func (n *normalizer) options(list []*Option, within string) []*Option {
	var out []*Option
	for _, o := range list {
		next := &Option{o.Name, o.Custom, normalValue(o.Value)}
		if o.Custom {
			resolve(o.Name, within, func(full string) bool {
				if n.scope.extension(full) == nil {
					return false
				}
				next.Name, next.Value = full, normalValue(asMap(o.Value))
				return true
			})
		}
		out = append(out, next)
	}
	slices.SortStableFunc(out, func(a, b *Option) int { return cmp.Compare(a.Name, b.Name) })
	merged := out[:0]
	for _, o := range out {
		if last := len(merged) - 1; last >= 0 && merged[last].Name == o.Name && o.Custom {
			if e := n.scope.extension(o.Name); e != nil && e.Label != "repeated" {
				merged[last] = &Option{o.Name, true, normalValue(merge(merged[last].Value, o.Value))}
				continue
			}
		}
		merged = append(merged, o)
	}
	return merged
}

func asMap(v Value) Value {
	if v.Kind != Nested {
		return v
	}
	key := v.Nested.Name
	if v.Nested.Custom {
		key = "[" + key + "]"
	}
	return Value{Kind: Map, Entries: []Entry{{key, asMap(v.Nested.Value)}}}
}

// merge adds the members of b to a, or replaces other values.
func merge(a, b Value) Value {
	if a.Kind != Map || b.Kind != Map {
		return b
	}
	out := Value{Kind: Map, Entries: slices.Clone(a.Entries)}
	for _, e := range b.Entries {
		if known := out.Get(e.Key); known == nil {
			out.Entries = append(out.Entries, e)
		} else if known.Kind == Map && e.Value.Kind == Map {
			*known = merge(*known, e.Value)
		} else {
			*known = joined(*known, e.Value)
		}
	}
	return out
}

func normalValue(v Value) Value {
	switch v.Kind {
	case Number:
		v.Text = normalNumber(v.Text)
	case List:
		if len(v.List) == 1 {
			return normalValue(v.List[0])
		}
		v.List = slices.Clone(v.List)
		for i := range v.List {
			v.List[i] = normalValue(v.List[i])
		}
	case Map:
		entries := v.Entries
		v.Entries = nil
		for _, e := range entries {
			if e.Value.Kind != List || len(e.Value.List) > 0 {
				v.Entries = append(v.Entries, Entry{e.Key, normalValue(e.Value)})
			}
		}
		slices.SortStableFunc(v.Entries, func(a, b Entry) int { return cmp.Compare(a.Key, b.Key) })
	}
	return v
}

// normalNumber writes integers in decimal, and rounds others to three digits, as Confluent does.
func normalNumber(text string) string {
	if i, err := strconv.ParseInt(text, 0, 64); err == nil {
		return strconv.FormatInt(i, 10)
	}
	f, err := strconv.ParseFloat(text, 64)
	if err != nil || math.IsInf(f, 0) || math.IsNaN(f) {
		return text
	}
	return strings.TrimSuffix(strings.TrimRight(strconv.FormatFloat(f, 'f', 3, 64), "0"), ".")
}
