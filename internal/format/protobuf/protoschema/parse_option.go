// SPDX-License-Identifier: Apache-2.0

package protoschema

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/bufbuild/protocompile/ast"
)

// options converts options in brackets, if there are any.
func (c *converter) options(n *ast.CompactOptionsNode) (list []*Option) {
	for _, o := range n.GetElements() {
		list = append(list, c.option(o))
	}
	return list
}

// option converts a name and a value. In (a).b.c, b is an option within a, and c within b.
func (c *converter) option(n *ast.OptionNode) *Option {
	var path []*Option
	for _, part := range n.Name.Parts {
		if part.IsExtension() {
			path = append(path, &Option{Name: c.word(part.Name), Custom: true})
			continue
		}
		names := c.word(part.Name) // a stand-in may have dots
		if names == "" {
			continue
		}
		for _, name := range strings.SplitN(strings.TrimSuffix(names, "."), ".", maxDepth+1) {
			path = append(path, &Option{Name: name})
		}
	}
	if len(path) > maxDepth {
		c.fail(n, "nested deeper than %d", maxDepth)
	}
	value := c.value(n.Val)
	for _, o := range slices.Backward(path) {
		o.Value, value = value, Value{Kind: Nested, Nested: o}
	}
	return path[0]
}

// value converts a value. Numbers keep their spelling.
func (c *converter) value(n ast.ValueNode) Value {
	switch n := n.(type) {
	case ast.StringValueNode:
		return Value{Kind: String, Text: c.text(n)}
	case *ast.MessageLiteralNode:
		return c.mapping(n)
	case *ast.ArrayLiteralNode:
		v := Value{Kind: List}
		for _, element := range n.Elements {
			v.List = append(v.List, c.value(element))
		}
		return v
	}
	text := c.standIns.original(strings.Join(strings.Fields(c.tree.NodeInfo(n).RawText()), ""))
	if digits := strings.TrimLeft(text, "+-"); strings.IndexAny(digits, ".0123456789") == 0 {
		return Value{Kind: Number, Text: text}
	}
	return Value{Kind: Word, Text: text}
}

// mapping converts a message literal. Values with the same key become a list.
func (c *converter) mapping(n *ast.MessageLiteralNode) Value {
	v, positions := Value{Kind: Map}, map[string]int{}
	for _, member := range n.Elements {
		key, value := c.word(member.Name.Name), c.value(member.Val)
		switch {
		case c.standIns[key] == bareList{}:
			return value
		case member.Name.IsAnyTypeReference():
			key = "[" + c.word(member.Name.URLPrefix) + "/" + key + "]"
		case member.Name.IsExtension():
			key = "[" + key + "]"
		}
		if i, known := positions[key]; known {
			v.Entries[i].Value = joined(v.Entries[i].Value, value)
		} else {
			positions[key], v.Entries = len(v.Entries), append(v.Entries, Entry{key, value})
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

// text returns a string. Adjacent strings are one.
func (c *converter) text(n ast.StringValueNode) string {
	literals := []ast.Node{n}
	if several, ok := n.(*ast.CompoundStringLiteralNode); ok {
		literals = several.Children()
	}
	var b strings.Builder
	for _, literal := range literals {
		text, ok := unquote(c.standIns.original(c.tree.NodeInfo(literal).RawText()))
		if !ok {
			c.fail(literal, "unknown escape sequence")
		}
		b.WriteString(text)
	}
	return b.String()
}

var escape = regexp.MustCompile(`\\(?:[xX][0-9a-fA-F]{1,2}|[0-7]{1,3}|.)`)

// unquote reads a literal as Confluent does: \377 is the character with that number. The library makes a byte of it.
func unquote(literal string) (text string, ok bool) {
	ok = true
	return escape.ReplaceAllStringFunc(literal[1:len(literal)-1], func(sequence string) string {
		if i := strings.IndexByte(`abfnrtv\'"?`, sequence[1]); i >= 0 {
			return "\a\b\f\n\r\t\v\\'\"?"[i : i+1]
		}
		n, err := strconv.ParseUint("0"+sequence[1:], 0, 16) // 0x41 or 0101
		ok = ok && err == nil
		return string(rune(n))
	}), ok
}
