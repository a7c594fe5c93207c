// SPDX-License-Identifier: Apache-2.0

package protoschema

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"strings"
	"text/scanner"

	"github.com/bufbuild/protocompile/ast"
	"github.com/bufbuild/protocompile/parser"
	"github.com/bufbuild/protocompile/reporter"
)

const (
	maxText = 16 << 20
	// maxTokens limits the memory of the syntax tree, which takes some hundred bytes for each.
	maxTokens = 1 << 20
	maxDepth  = 100
	// maxTag is what "max" stands for.
	maxTag = 1<<29 - 1
)

// Parse parses a .proto file.
func Parse(text string) (*File, error) {
	text, err := withinLimits(text)
	if err != nil {
		return nil, err
	}
	f, err := parse(text, nil)
	if err != nil {
		if tolerated, not := parse(withStandIns(text)); not == nil {
			return tolerated, nil
		}
	}
	return f, err
}

// withinLimits checks size and depth before the library sees a text, and replaces comments by blanks: we keep none, and
// the library works out the column of each.
func withinLimits(text string) (string, error) {
	if len(text) > maxText {
		return "", fmt.Errorf("the schema has %d bytes, at most %d", len(text), maxText)
	}
	var s scanner.Scanner
	s.Init(strings.NewReader(text))
	s.Mode = scanner.ScanIdents | scanner.ScanInts | scanner.ScanChars | scanner.ScanStrings | scanner.ScanComments
	s.Error = func(*scanner.Scanner, string) {} // they are about Go's literals; the library reports those of Protobuf
	out := []byte(text)
	var tokens, braces, brackets int
	for token := s.Scan(); token != scanner.EOF; token = s.Scan() {
		switch token {
		case '{':
			braces++
		case '}':
			braces--
		case '[', '<':
			brackets++
		case ']', '>':
			brackets--
		case scanner.Comment:
			comment := out[s.Offset:s.Pos().Offset]
			if comment[1] == '*' && !strings.HasSuffix(string(comment[2:]), "*/") {
				return "", syntaxError(s.Line, s.Column, "a comment has no end")
			}
			for i, c := range comment {
				if c != '\n' {
					comment[i] = ' '
				}
			}
			continue
		}
		if braces > maxDepth || braces+brackets > maxDepth+1 { // a field of the innermost message may have options
			return "", syntaxError(s.Line, s.Column, fmt.Sprintf("nested deeper than %d", maxDepth))
		}
		if tokens++; tokens > maxTokens {
			return "", fmt.Errorf("too complex: the schema has more than %d words and signs; split it into references", maxTokens)
		}
	}
	return string(out), nil
}

func syntaxError(line, column int, reason string) error {
	return fmt.Errorf("syntax error at line %d, column %d: %s", line, column, strings.TrimPrefix(reason, "syntax error: "))
}

// converter makes a File of the library's syntax tree, and refuses what Confluent's parser does not know.
type converter struct {
	tree     *ast.FileNode
	standIns standIns
	proto3   bool
	err      error // the first one
}

// treeOf returns the library's syntax tree. The library goes on after a syntax error, which may end in a panic.
func treeOf(text io.Reader) (tree *ast.FileNode, err error) {
	handler := reporter.NewHandler(nil)
	defer func() {
		if r := recover(); r != nil {
			err = cmp.Or(handler.Error(), fmt.Errorf("the schema cannot be parsed: %v", r))
		}
		if placed, ok := errors.AsType[reporter.ErrorWithPos](err); ok {
			err = syntaxError(placed.GetPosition().Line, placed.GetPosition().Col, placed.Unwrap().Error())
		}
	}()
	return parser.Parse("", text, handler)
}

func parse(text string, s standIns) (*File, error) {
	tree, err := treeOf(strings.NewReader(text))
	if err != nil {
		return nil, err
	}
	c := &converter{tree: tree, standIns: s}
	if f := c.file(); c.err == nil {
		return f, nil
	}
	return nil, c.err
}

func (c *converter) fail(n ast.Node, format string, args ...any) {
	if c.err == nil {
		at := c.tree.NodeInfo(n).Start()
		c.err = syntaxError(at.Line, at.Col, fmt.Sprintf(format, args...))
	}
}

// word returns a name that may have dots.
func (c *converter) word(n ast.IdentValueNode) string {
	return c.standIns.original(string(n.AsIdentifier()))
}

// name returns the name of a declaration.
func (c *converter) name(n *ast.IdentNode) string {
	name := c.word(n)
	if name != n.Val && !identifier.MatchString(name) {
		c.fail(n, "%q is not a name", name)
	}
	return name
}

func (c *converter) integer(n ast.IntValueNode) int {
	i, ok := ast.AsInt32(n, math.MinInt32, math.MaxInt32)
	if !ok {
		c.fail(n, "expected an integer of 32 bits, not %v", n.Value())
	}
	return int(i)
}

func (c *converter) file() *File {
	f := &File{}
	if n := c.tree.Edition; n != nil {
		c.fail(n, "editions are not supported, only the syntax proto2 and proto3")
	}
	if n := c.tree.Syntax; n != nil {
		if f.Syntax = c.text(n.Syntax); f.Syntax != "proto2" && f.Syntax != "proto3" {
			c.fail(n, "unexpected syntax: %s", f.Syntax)
		}
	}
	c.proto3 = f.Syntax == "proto3"
	for _, n := range c.tree.Decls {
		switch n := n.(type) {
		case *ast.PackageNode:
			f.Package = c.word(n.Name)
		case *ast.ImportNode:
			if n.Public != nil {
				f.Public = append(f.Public, c.text(n.Name))
			} else {
				f.Imports = append(f.Imports, c.text(n.Name))
			}
		case *ast.OptionNode:
			f.Options = append(f.Options, c.option(n))
		case *ast.MessageNode:
			f.Types = append(f.Types, declare(c, &Type{Name: c.name(n.Name)}, n.Decls, false))
		case *ast.EnumNode:
			f.Types = append(f.Types, declare(c, &Type{Name: c.name(n.Name), Enum: true}, n.Decls, false))
		case *ast.ExtendNode:
			f.Extends = append(f.Extends, &Extend{c.word(n.Extendee), fields(c, n.Decls)})
		case *ast.ServiceNode:
			f.Services = append(f.Services, c.service(n))
		}
	}
	return f
}

// declare adds the declarations of a message, an enum or a oneof to t.
func declare[N ast.Node](c *converter, t *Type, nodes []N, inOneof bool) *Type {
	for _, n := range nodes {
		if c.addRanges(t, n) {
			continue
		}
		switch n := ast.Node(n).(type) {
		case *ast.MessageNode:
			t.Types = append(t.Types, declare(c, &Type{Name: c.name(n.Name)}, n.Decls, false))
		case *ast.EnumNode:
			t.Types = append(t.Types, declare(c, &Type{Name: c.name(n.Name), Enum: true}, n.Decls, false))
		case *ast.OptionNode:
			t.Options = append(t.Options, c.option(n))
		case *ast.ReservedNode:
			t.Reserved = append(t.Reserved, c.reserved(n))
		case *ast.ExtensionRangeNode:
			t.Extensions = append(t.Extensions, &Ranges{c.ranges(n.Ranges), c.options(n.Options)})
		case *ast.ExtendNode:
			t.Extends = append(t.Extends, &Extend{c.word(n.Extendee), fields(c, n.Decls)})
		case *ast.OneofNode:
			o := declare(c, &Type{}, n.Decls, true)
			t.Oneofs = append(t.Oneofs, &Oneof{c.name(n.Name), o.Options, o.Fields, o.Groups})
		case *ast.EnumValueNode:
			t.Constants = append(t.Constants, &Constant{c.word(n.Name), c.integer(n.Number), c.options(n.Options)})
		case *ast.GroupNode:
			t.Groups = append(t.Groups, c.field(n, inOneof))
		case ast.FieldDeclNode:
			t.Fields = append(t.Fields, c.field(n, inOneof))
		}
	}
	return t
}

// fields returns the declarations of a group or an extend statement.
func fields[N ast.Node](c *converter, nodes []N) (list []*Field) {
	for _, n := range nodes {
		switch n := ast.Node(n).(type) {
		case *ast.EmptyDeclNode:
		case ast.FieldDeclNode:
			list = append(list, c.field(n, false))
		default:
			c.fail(n, "a group can only have fields")
		}
	}
	return list
}

// field converts a field. A group is a field without a type.
func (c *converter) field(n ast.FieldDeclNode, inOneof bool) *Field {
	f := &Field{}
	var label ast.FieldLabel
	var tag *ast.UintLiteralNode
	switch n := n.(type) {
	case *ast.FieldNode:
		label, f.Type, f.Name, tag = n.Label, c.word(n.FldType), n.Name.Val, n.Tag
	case *ast.MapFieldNode:
		f.Type, f.Name, tag = "map<"+c.word(n.MapType.KeyType)+", "+c.word(n.MapType.ValueType)+">", n.Name.Val, n.Tag
	case *ast.GroupNode:
		label, f.Name, tag, f.Fields = n.Label, n.Name.Val, n.Tag, fields(c, n.Decls)
	}
	if label.IsPresent() {
		f.Label = label.Val
	}
	if tag != nil {
		f.Tag = c.integer(tag)
	}
	if head, ok := c.standIns[f.Name].(Field); ok {
		f.Label, f.Type, f.Name, f.Tag = head.Label, head.Type, head.Name, head.Tag
	}
	switch _, _, isMap := MapTypes(f.Type); {
	case f.Label == "" && !c.proto3 && !inOneof && !isMap:
		c.fail(n, "unexpected label: %s", f.Type)
	case tag == nil:
		c.fail(n, "the field %s has no number", f.Name)
	}
	for _, o := range c.options(n.GetOptions()) {
		switch {
		case o.Name == "default" && !o.Custom:
			f.Default = o
		case o.Name == "json_name" && !o.Custom:
			f.JSON = o
		default:
			f.Options = append(f.Options, o)
		}
	}
	return f
}

func (c *converter) reserved(n *ast.ReservedNode) *Ranges {
	if len(n.Identifiers) > 0 {
		c.fail(n, "reserved names need quotes")
	}
	r := &Ranges{List: c.ranges(n.Ranges)}
	for _, name := range n.Names {
		r.List = append(r.List, Range{Name: c.text(name)})
	}
	return r
}

func (c *converter) ranges(nodes []*ast.RangeNode) (list []Range) {
	for _, n := range nodes {
		r := Range{From: c.integer(n.StartVal), To: maxTag}
		if n.EndVal != nil {
			r.To = c.integer(n.EndVal)
		} else if n.Max == nil {
			r.To = r.From
		}
		list = append(list, r)
	}
	return list
}

func (c *converter) service(n *ast.ServiceNode) *Service {
	s := &Service{Name: c.name(n.Name), Options: declare(c, &Type{}, n.Decls, false).Options}
	for _, n := range n.Decls {
		if n, ok := n.(*ast.RPCNode); ok {
			m := &Method{Name: c.name(n.Name), Options: declare(c, &Type{}, n.Decls, false).Options}
			m.Request, m.RequestStreams = c.messageType(n.Input)
			m.Response, m.ResponseStreams = c.messageType(n.Output)
			s.Methods = append(s.Methods, m)
		}
	}
	return s
}

// messageType converts a request or a response. Without a blank, stream.A is a name, not a stream of .A.
func (c *converter) messageType(n *ast.RPCTypeNode) (name string, streams bool) {
	if n.Stream != nil && c.tree.NodeInfo(n.MessageType).LeadingWhitespace() == "" {
		return "stream" + c.word(n.MessageType), false
	}
	return c.word(n.MessageType), n.Stream != nil
}
