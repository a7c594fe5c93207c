// SPDX-License-Identifier: Apache-2.0

package protoschema

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

const (
	maxText  = 16 << 20
	maxDepth = 100
	// maxTag is what "max" stands for.
	maxTag = 1<<29 - 1
)

type parser struct {
	scanner
	file  *File
	depth int
}

// Parse parses a .proto file.
func Parse(in string) (f *File, err error) {
	if len(in) > maxText {
		return nil, fmt.Errorf("the schema has %d bytes, at most %d", len(in), maxText)
	}
	defer func() {
		if r := recover(); r != nil {
			var s syntaxError
			if e, ok := r.(error); !ok || !errors.As(e, &s) {
				panic(r)
			}
			f, err = nil, s.error
		}
	}()
	p := parser{scanner: scanner{in: in}, file: &File{}}
	p.advance()
	for p.next.kind != end {
		p.statement()
	}
	return p.file, nil
}

func (p *parser) want(kind byte) token {
	t := p.advance()
	if t.kind != kind {
		p.unexpected(t, string(kind))
	}
	return t
}

func (p *parser) unexpected(t token, want string) {
	switch {
	case t.kind == end:
		p.fail(t.at, "unexpected end of file")
	case want == string(rune(word)):
		want = "a word"
	case want == string(rune(text)):
		want = "a string"
	}
	p.fail(t.at, "expected %s, not %q", want, t.text)
}

func (p *parser) word() string { return p.want(word).text }

// name reads an identifier.
func (p *parser) name() string {
	t := p.want(word)
	if strings.ContainsAny(t.text, ".-+") || t.text[0] >= '0' && t.text[0] <= '9' {
		p.fail(t.at, "%q is not a name", t.text)
	}
	return t.text
}

// skip reads a character if it comes next.
func (p *parser) skip(kind byte) bool {
	if p.next.kind != kind {
		return false
	}
	p.advance()
	return true
}

// body reads statements up to the closing brace.
func (p *parser) body(statement func()) {
	p.want('{')
	if p.depth++; p.depth > maxDepth {
		p.fail(p.next.at, "nested deeper than %d", maxDepth)
	}
	for !p.skip('}') {
		if p.skip(';') {
			continue
		}
		if p.next.kind == end {
			p.fail(p.next.at, "unexpected end of file")
		}
		statement()
	}
	p.depth--
	p.skip(';')
}

func (p *parser) statement() {
	if p.skip(';') {
		return
	}
	f := p.file
	t := p.want(word)
	switch t.text {
	case "syntax":
		p.want('=')
		if f.Syntax = p.want(text).text; f.Syntax != "proto2" && f.Syntax != "proto3" {
			p.fail(t.at, "unexpected syntax: %s", f.Syntax)
		}
		p.want(';')
	case "edition":
		p.fail(t.at, "editions are not supported, only the syntax proto2 and proto3")
	case "package":
		f.Package = p.word()
		p.want(';')
	case "import":
		list := &f.Imports
		if p.next.kind == word {
			if kind := p.word(); kind == "public" {
				list = &f.Public
			}
		}
		*list = append(*list, p.want(text).text)
		p.want(';')
	case "option":
		f.Options = append(f.Options, p.optionStatement())
	case "message":
		f.Types = append(f.Types, p.message())
	case "enum":
		f.Types = append(f.Types, p.enum())
	case "extend":
		f.Extends = append(f.Extends, p.extend())
	case "service":
		f.Services = append(f.Services, p.service())
	default:
		p.fail(t.at, "unexpected %q", t.text)
	}
}

func (p *parser) message() *Type {
	m := &Type{Name: p.name()}
	p.body(func() {
		switch t := p.next; t.text {
		case "message":
			p.advance()
			m.Types = append(m.Types, p.message())
		case "enum":
			p.advance()
			m.Types = append(m.Types, p.enum())
		case "option":
			p.advance()
			m.Options = append(m.Options, p.optionStatement())
		case "reserved":
			p.advance()
			m.Reserved = append(m.Reserved, p.ranges())
		case "extensions":
			p.advance()
			m.Extensions = append(m.Extensions, p.ranges())
		case "extend":
			p.advance()
			m.Extends = append(m.Extends, p.extend())
		case "oneof":
			p.advance()
			m.Oneofs = append(m.Oneofs, p.oneof())
		default:
			if f := p.field(false); f.Type == "" {
				m.Groups = append(m.Groups, f)
			} else {
				m.Fields = append(m.Fields, f)
			}
		}
	})
	return m
}

func (p *parser) oneof() *Oneof {
	o := &Oneof{Name: p.name()}
	p.body(func() {
		if p.next.text == "option" {
			p.advance()
			o.Options = append(o.Options, p.optionStatement())
		} else if f := p.field(true); f.Type == "" {
			o.Groups = append(o.Groups, f)
		} else {
			o.Fields = append(o.Fields, f)
		}
	})
	return o
}

var labels = []string{"required", "optional", "repeated"}

// field reads a field. A group is a field without a type.
func (p *parser) field(inOneof bool) *Field {
	f := &Field{}
	t := p.want(word)
	if slices.Contains(labels, t.text) {
		f.Label = t.text
		t = p.want(word)
	} else if p.file.Syntax != "proto3" && !inOneof && !(t.text == "map" && p.next.kind == '<') {
		p.fail(t.at, "unexpected label: %s", t.text)
	}
	f.Type = t.text
	if t.text == "group" {
		f.Type = ""
	} else if t.text == "map" && p.skip('<') {
		key := p.word()
		p.want(',')
		f.Type = "map<" + key + ", " + p.word() + ">"
		p.want('>')
	}
	f.Name = p.name()
	p.want('=')
	f.Tag = p.integer()
	for _, o := range p.options() {
		switch {
		case o.Name == "default" && !o.Custom:
			f.Default = o
		case o.Name == "json_name" && !o.Custom:
			f.JSON = o
		default:
			f.Options = append(f.Options, o)
		}
	}
	if t.text == "group" {
		p.body(func() { f.Fields = append(f.Fields, p.field(false)) })
		return f
	}
	p.want(';')
	return f
}

func (p *parser) integer() int {
	t := p.want(word)
	n, err := strconv.ParseInt(t.text, 0, 32)
	if err != nil {
		p.fail(t.at, "expected an integer, not %q", t.text)
	}
	return int(n)
}

func (p *parser) enum() *Type {
	e := &Type{Name: p.name(), Enum: true}
	p.body(func() {
		switch name := p.word(); {
		case name == "option" && p.next.kind != '=':
			e.Options = append(e.Options, p.optionStatement())
		case name == "reserved" && p.next.kind != '=':
			e.Reserved = append(e.Reserved, p.ranges())
		default:
			p.want('=')
			c := &Constant{Name: name, Tag: p.integer()}
			c.Options = p.options()
			e.Constants = append(e.Constants, c)
			p.want(';')
		}
	})
	return e
}

func (p *parser) ranges() *Ranges {
	r := &Ranges{}
	for {
		if p.next.kind == text {
			r.List = append(r.List, Range{Name: p.advance().text})
		} else {
			from := p.integer()
			to := from
			if p.next.text == "to" {
				p.advance()
				if to = maxTag; p.next.text == "max" {
					p.advance()
				} else {
					to = p.integer()
				}
			}
			r.List = append(r.List, Range{From: from, To: to})
		}
		if !p.skip(',') {
			break
		}
	}
	r.Options = p.options()
	p.want(';')
	return r
}

func (p *parser) extend() *Extend {
	e := &Extend{Name: p.word()}
	p.body(func() { e.Fields = append(e.Fields, p.field(false)) })
	return e
}

func (p *parser) service() *Service {
	s := &Service{Name: p.name()}
	p.body(func() {
		switch t := p.want(word); t.text {
		case "option":
			s.Options = append(s.Options, p.optionStatement())
		case "rpc":
			s.Methods = append(s.Methods, p.method())
		default:
			p.fail(t.at, "unexpected %q", t.text)
		}
	})
	return s
}

func (p *parser) method() *Method {
	m := &Method{Name: p.name()}
	m.Request, m.RequestStreams = p.messageType()
	if t := p.want(word); t.text != "returns" {
		p.fail(t.at, "expected returns, not %q", t.text)
	}
	m.Response, m.ResponseStreams = p.messageType()
	if p.next.kind != '{' {
		p.want(';')
		return m
	}
	p.body(func() {
		if t := p.want(word); t.text != "option" {
			p.fail(t.at, "unexpected %q", t.text)
		}
		m.Options = append(m.Options, p.optionStatement())
	})
	return m
}

func (p *parser) messageType() (name string, streams bool) {
	p.want('(')
	name = p.word()
	if name == "stream" && p.next.kind == word {
		name, streams = p.word(), true
	}
	p.want(')')
	return name, streams
}
