// SPDX-License-Identifier: Apache-2.0

package protoschema

import (
	"slices"
	"strings"
)

func (p *parser) optionStatement() *Option {
	o := p.option('=')
	p.want(';')
	return o
}

// options reads options in brackets, if there are any.
func (p *parser) options() []*Option {
	if !p.skip('[') {
		return nil
	}
	var list []*Option
	for {
		list = append(list, p.option('='))
		if p.skip(']') {
			return list
		}
		p.want(',')
	}
}

// option reads a name and a value. In (a).b.c, b is an option within a, and c within b.
func (p *parser) option(separator byte) *Option {
	o := &Option{}
	rest := ""
	if p.skip('(') {
		o.Name, o.Custom = p.word(), true
		p.want(')')
		if p.next.kind == word && strings.HasPrefix(p.next.text, ".") {
			rest = p.word()[1:]
		}
	} else {
		o.Name, rest, _ = strings.Cut(p.word(), ".")
	}
	p.want(separator)
	value := p.value()
	names := strings.Split(rest, ".")
	for _, name := range slices.Backward(names) {
		if rest != "" {
			value = Value{Kind: Nested, Nested: &Option{Name: name, Value: value}}
		}
	}
	o.Value = value
	return o
}

func (p *parser) value() Value {
	if p.depth++; p.depth > maxDepth {
		p.fail(p.next.at, "nested deeper than %d", maxDepth)
	}
	defer func() { p.depth-- }()
	switch p.next.kind {
	case text:
		return Value{Kind: String, Text: p.advance().text}
	case '{', '<':
		return p.mapping(p.advance().kind + 2) // } and > come two after { and <
	case '[':
		p.advance()
		v := Value{Kind: List}
		for !p.skip(']') {
			v.List = append(v.List, p.value())
			if p.next.kind != ']' {
				p.want(',')
			}
		}
		return v
	}
	t := p.want(word)
	digits := strings.TrimLeft(t.text, "+-")
	if digits != "" && (digits[0] >= '0' && digits[0] <= '9' || digits[0] == '.') {
		return Value{Kind: Number, Text: t.text}
	}
	return Value{Kind: Word, Text: t.text}
}

// mapping reads the members of a message literal. Values with the same key become a list.
func (p *parser) mapping(closing byte) Value {
	v := Value{Kind: Map}
	for !p.skip(closing) {
		key := ""
		if p.skip('[') {
			key = "[" + p.word()
			if p.skip('/') {
				key += "/" + p.word()
			}
			p.want(']')
			key += "]"
		} else {
			key = p.word()
		}
		if !p.skip(':') && p.next.kind != '{' && p.next.kind != '<' {
			p.unexpected(p.advance(), ":")
		}
		value := p.value()
		if known := v.Get(key); known != nil {
			*known = joined(*known, value)
		} else {
			v.Entries = append(v.Entries, Entry{key, value})
		}
		if !p.skip(',') {
			p.skip(';')
		}
	}
	return v
}

func joined(a, b Value) Value {
	if a.Kind != List {
		a = Value{Kind: List, List: []Value{a}}
	}
	if b.Kind == List {
		a.List = append(a.List, b.List...)
	} else {
		a.List = append(a.List, b)
	}
	return a
}
