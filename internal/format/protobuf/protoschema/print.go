// SPDX-License-Identifier: Apache-2.0

package protoschema

import (
	"fmt"
	"strconv"
	"strings"
)

// String returns the canonical form, as Confluent Schema Registry stores it.
func (f *File) String() string {
	b := &lines{}
	if f.Syntax != "" {
		fmt.Fprintf(b, "syntax = \"%s\";\n", f.Syntax)
	}
	if f.Package != "" {
		fmt.Fprintf(b, "package %s;\n", f.Package)
	}
	b.blank(len(f.Imports) + len(f.Public))
	for _, name := range f.Imports {
		fmt.Fprintf(b, "import \"%s\";\n", name)
	}
	for _, name := range f.Public {
		fmt.Fprintf(b, "import public \"%s\";\n", name)
	}
	optionLines(b, f.Options)
	typeLines(b, f.Types)
	b.blank(len(f.Extends))
	for _, e := range f.Extends {
		b.add(e.text())
	}
	b.blank(len(f.Services))
	for _, s := range f.Services {
		b.add(s.text())
	}
	return b.String()
}

// lines is a text that consists of statements. Those in a block are indented, including their empty
// lines; the empty lines between them are not.
type lines struct {
	strings.Builder
	inBlock bool
}

func (l *lines) add(statement string) {
	if l.inBlock {
		indent(&l.Builder, statement)
		return
	}
	l.WriteString(statement)
}

// blank appends an empty line, or ends the first line of a block, if there are statements.
func (l *lines) blank(statements int) {
	if statements > 0 {
		l.WriteByte('\n')
	}
}

func optionLines(b *lines, options []*Option) {
	b.blank(len(options))
	for _, o := range options {
		b.add("option " + o.text() + ";\n")
	}
}

// typeLines appends messages before enums.
func typeLines(b *lines, types []*Type) {
	b.blank(len(types))
	for _, enums := range [...]bool{false, true} {
		for _, t := range types {
			if t.Enum == enums {
				b.add(t.text())
			}
		}
	}
}

// block returns a statement with a body.
func block(head string, body func(b *lines)) string {
	b := &lines{inBlock: true}
	b.WriteString(head + " {")
	body(b)
	b.WriteString("}\n")
	return b.String()
}

func indent(b *strings.Builder, text string) {
	for line := range strings.SplitSeq(strings.TrimRight(text, "\n"), "\n") {
		b.WriteString("  " + line + "\n")
	}
}

func (t *Type) text() string {
	if t.Enum {
		return block("enum "+t.Name, func(b *lines) {
			b.blank(len(t.Reserved) + len(t.Options) + len(t.Constants))
			for _, r := range t.Reserved {
				b.add(r.text("reserved"))
			}
			for _, o := range t.Options {
				b.add("option " + o.text() + ";\n")
			}
			for _, c := range t.Constants {
				b.add(c.Name + " = " + strconv.Itoa(c.Tag) + inBrackets(c.Options) + ";\n")
			}
		})
	}
	return block("message "+t.Name, func(b *lines) {
		rangeLines(b, "reserved", t.Reserved)
		optionLines(b, t.Options)
		fieldLines(b, t.Fields)
		b.blank(len(t.Oneofs))
		for _, o := range t.Oneofs {
			b.add(block("oneof "+o.Name, func(b *lines) {
				optionLines(b, o.Options)
				fieldLines(b, o.Fields)
				fieldLines(b, o.Groups)
			}))
		}
		fieldLines(b, t.Groups)
		rangeLines(b, "extensions", t.Extensions)
		b.blank(len(t.Extends))
		for _, e := range t.Extends {
			b.add(e.text())
		}
		typeLines(b, t.Types)
	})
}

func rangeLines(b *lines, keyword string, list []*Ranges) {
	b.blank(len(list))
	for _, r := range list {
		b.add(r.text(keyword))
	}
}

func fieldLines(b *lines, fields []*Field) {
	b.blank(len(fields))
	for _, f := range fields {
		b.add(f.text())
	}
}

func (f *Field) text() string {
	label := f.Label
	if label != "" {
		label += " "
	}
	if f.Type == "" {
		return block(label+"group "+f.Name+" = "+strconv.Itoa(f.Tag), func(b *lines) { fieldLines(b, f.Fields) })
	}
	options := f.Options
	for _, special := range [...]*Option{f.Default, f.JSON} {
		if special != nil {
			options = append(options[:len(options):len(options)], special)
		}
	}
	return label + f.Type + " " + f.Name + " = " + strconv.Itoa(f.Tag) + inBrackets(options) + ";\n"
}

func (r *Ranges) text(keyword string) string {
	var parts []string
	for _, one := range r.List {
		switch {
		case one.Name != "":
			parts = append(parts, `"`+one.Name+`"`)
		case one.From == one.To:
			parts = append(parts, strconv.Itoa(one.From))
		case one.To >= maxTag:
			parts = append(parts, strconv.Itoa(one.From)+" to max")
		default:
			parts = append(parts, fmt.Sprintf("%d to %d", one.From, one.To))
		}
	}
	return keyword + " " + strings.Join(parts, ", ") + inBrackets(r.Options) + ";\n"
}

func (e *Extend) text() string {
	return block("extend "+e.Name, func(b *lines) { fieldLines(b, e.Fields) })
}

func (s *Service) text() string {
	return block("service "+s.Name, func(b *lines) {
		optionLines(b, s.Options)
		b.blank(len(s.Methods))
		for _, m := range s.Methods {
			b.add(m.text())
		}
	})
}

func (m *Method) text() string {
	streams := map[bool]string{true: "stream "}
	text := fmt.Sprintf("rpc %s (%s%s) returns (%s%s)", m.Name, streams[m.RequestStreams], m.Request, streams[m.ResponseStreams], m.Response)
	if len(m.Options) == 0 {
		return text + ";\n"
	}
	return strings.TrimSuffix(block(text, func(b *lines) { optionLines(b, m.Options) }), "\n") + ";\n"
}
