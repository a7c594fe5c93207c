// SPDX-License-Identifier: Apache-2.0

package protoschema

import (
	"fmt"
	"strings"

	"github.com/connectd/connectd/internal/budget"
)

// Named is a type with its full name.
type Named struct {
	*Type
	Name    string
	Package string
	// Local reports whether the type is of the file itself, not of one that it imports.
	Local  bool
	Syntax string
}

// Local name of a type, without its package.
func (n *Named) localName() string {
	if n.Package == "" {
		return n.Name
	}
	return strings.TrimPrefix(n.Name, n.Package+".")
}

// MapEntry returns the fields of a message that stands for the entries of a map.
func (t *Type) MapEntry() (key, value *Field) {
	for _, o := range t.Options {
		if o.Name != "map_entry" || o.Value.Text != "true" {
			continue
		}
		for _, f := range t.Fields {
			switch f.Name {
			case "key":
				key = f
			case "value":
				value = f
			}
		}
	}
	return key, value
}

// scope has types and extensions by their full names.
type scope struct {
	outer      *scope
	types      map[string]*Named
	extensions map[string]*Field
}

func newScope(outer *scope) *scope {
	return &scope{outer: outer, types: map[string]*Named{}, extensions: map[string]*Field{}}
}

func (s *scope) add(f *File, local bool) {
	s.addTypes(f, f.Package, f.Types, local)
	s.addExtensions(f.Package, f.Extends)
}

func (s *scope) addTypes(f *File, within string, types []*Type, local bool) {
	for _, t := range types {
		name := join(within, t.Name)
		s.types[name] = &Named{t, name, f.Package, local, f.Syntax}
		s.addTypes(f, name, t.Types, local)
		s.addExtensions(name, t.Extends)
	}
}

func (s *scope) addExtensions(within string, list []*Extend) {
	for _, e := range list {
		for _, f := range e.Fields {
			s.extensions[join(within, f.Name)] = f
		}
	}
}

func join(within, name string) string {
	if within == "" {
		return name
	}
	return within + "." + name
}

func (s *scope) typeNamed(name string) *Named {
	for ; s != nil; s = s.outer {
		if t := s.types[name]; t != nil {
			return t
		}
	}
	return nil
}

func (s *scope) extension(name string) *Field {
	for ; s != nil; s = s.outer {
		if f := s.extensions[name]; f != nil {
			return f
		}
	}
	return nil
}

// resolve calls found for the full names that a name can stand for within a type or package, from
// the inside to the outside, until that returns true.
func resolve(name, within string, found func(full string) bool) bool {
	if full, ok := strings.CutPrefix(name, "."); ok {
		return found(full)
	}
	for within != "" {
		if found(within + "." + name) {
			return true
		}
		within = within[:max(strings.LastIndexByte(within, '.'), 0)]
	}
	return found(name)
}

// Linked is a file with the types of its references.
type Linked struct {
	*File
	scope *scope
}

// Link finds the types that a file uses. references are the texts of the files that it imports,
// directly or indirectly, by their names.
func Link(f *File, references map[string]string) (*Linked, error) {
	l := &Linked{f, newScope(knownScope())}
	var spent budget.Budget
	for name, text := range references {
		ref, err := Parse(text)
		if err == nil {
			err = ref.spend(&spent)
		}
		if err != nil {
			return nil, fmt.Errorf("reference %s: %w", name, err)
		}
		l.scope.add(ref, false)
	}
	if err := f.spend(&spent); err != nil {
		return nil, err
	}
	l.scope.add(f, true)
	if _, err := l.Normalize(); err != nil {
		return nil, err
	}
	return l, nil
}

// spend spends for the full names of the types in a file, and for resolving the names that they use.
func (f *File) spend(b *budget.Budget) error {
	all := &Type{Types: f.Types, Extends: f.Extends}
	all.spend(b, len(f.Package), strings.Count(f.Package, ".")+1)
	return b.Err()
}

// spend is the same for a type within a name of this length and number of parts. Each part is a scope to look into.
func (t *Type) spend(b *budget.Budget, length, parts int) {
	length += len(t.Name) + 1
	names := 1 + len(t.Fields) + len(t.Constants) + len(t.Options)
	for _, o := range t.Oneofs {
		names += len(o.Fields)
	}
	for _, e := range t.Extends {
		names += 1 + len(e.Fields)
	}
	if b.Spend(names * length * parts / 2) {
		for _, inner := range t.Types {
			inner.spend(b, length, parts+1)
		}
	}
}

// With returns another form of the file, whose types are the same.
func (l *Linked) With(f *File) *Linked { return &Linked{f, l.scope} }

// Resolve returns the type that a name stands for within a type or package, and nil if there is
// none.
func (l *Linked) Resolve(name, within string) (found *Named) {
	resolve(name, within, func(full string) bool {
		found = l.scope.typeNamed(full)
		return found != nil
	})
	return found
}

// MapTypes returns the types of a field's keys and values, if the field is a map.
func MapTypes(t string) (key, value string, ok bool) {
	inner, ok := strings.CutPrefix(t, "map<")
	if !ok {
		return "", "", false
	}
	key, value, _ = strings.Cut(strings.TrimSuffix(inner, ">"), ", ")
	return key, value, true
}

// Scalar reports whether a type is built into Protobuf.
func Scalar(t string) bool {
	switch t {
	case "double", "float", "int32", "int64", "uint32", "uint64", "sint32", "sint64", "fixed32", "fixed64", "sfixed32", "sfixed64", "bool", "string", "bytes":
		return true
	}
	return false
}

// Messages returns the messages among types, which are those that message indexes count.
func Messages(types []*Type) []*Type {
	var list []*Type
	for _, t := range types {
		if !t.Enum {
			list = append(list, t)
		}
	}
	return list
}
