// SPDX-License-Identifier: Apache-2.0

package javaregex

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// maxCode limits a program of this package, maxDepth the nested groups of an expression, and maxWork the characters,
// ranges and instructions that parsing it may produce.
const (
	maxCode  = 1 << 14
	maxDepth = 250
	maxWork  = 1 << 20
)

// unlimited is the length of a fragment that can match texts of any length.
const unlimited = -1

// fragment is a part of an expression, as code and in the syntax of package regexp.
type fragment struct {
	code   []inst
	regexp string
	// longest is the number of characters that it can match, or unlimited.
	longest int
	// varies means that it has alternatives, or a repetition without a fixed count.
	varies bool
}

// flags are those of (?imsux).
type flags struct{ fold, multiline, dotAll, unicodeCase, comments bool }

// parser parses an expression. After an error nothing is left to parse.
type parser struct {
	flags
	rest   string
	err    error
	depth  int
	work   int
	groups int
	names  map[string]int
	// backtracks means that package regexp cannot match the expression, and endsLines that it cannot if a text has
	// line terminators.
	backtracks, endsLines bool
	// tooLarge is set once the code exceeds maxCode. It is incomplete from then on.
	tooLarge error
}

// parse returns the parser after it has read an expression, and the whole of it.
func parse(expr string) (*parser, fragment) {
	p := &parser{names: map[string]int{}}
	if len(expr) > maxWork {
		p.spend(len(expr))
		return p, fragment{}
	}
	p.rest = unquote(expr)
	all := p.alternatives()
	if p.rest != "" {
		p.fail("unmatched ) at %s", quote(p.rest))
	}
	p.fits(len(all.code))
	return p, all
}

// unquote replaces \Q…\E by escaped characters before anything is parsed, as Java does. So a quantifier after it refers
// to the last character.
func unquote(expr string) string {
	var b strings.Builder
	for {
		i := strings.IndexByte(expr, '\\')
		if i < 0 || i == len(expr)-1 {
			return b.String() + expr
		}
		if expr[i+1] != 'Q' {
			b.WriteString(expr[:i+2])
			expr = expr[i+2:]
			continue
		}
		b.WriteString(expr[:i])
		var text string
		text, expr, _ = strings.Cut(expr[i+2:], `\E`)
		for at, r := range text {
			switch {
			case r >= utf8.RuneSelf || unicode.IsLetter(r) || unicode.IsDigit(r) && at > 0:
			case unicode.IsDigit(r):
				b.WriteString(`\x3`)
			default:
				b.WriteByte('\\')
			}
			b.WriteRune(r)
		}
	}
}

// spend counts work, and fails if there is too much of it.
func (p *parser) spend(n int) {
	if p.work += n; p.work > maxWork {
		p.fail("%w", tooLarge(p.work, maxWork))
	}
}

// fits reports whether code of this size can still be emitted.
func (p *parser) fits(size int) bool {
	if size > maxCode && p.tooLarge == nil {
		p.tooLarge = tooLarge(size, maxCode)
	}
	return p.tooLarge == nil
}

func (p *parser) fail(format string, args ...any) {
	if p.err == nil {
		p.err = fmt.Errorf(format, args...)
	}
	p.rest = ""
}

// accept consumes a prefix of the rest, if it is there.
func (p *parser) accept(prefix string) bool {
	rest, ok := strings.CutPrefix(p.rest, prefix)
	p.rest = rest
	return ok
}

// next consumes a character.
func (p *parser) next() rune {
	r, n := utf8.DecodeRuneInString(p.rest)
	p.rest = p.rest[n:]
	return r
}

// alternatives parses up to the end of the group. Flags that are set in it end with it.
func (p *parser) alternatives() fragment {
	defer func(outer flags) { p.flags = outer }(p.flags)
	list := []fragment{p.sequence()}
	size := len(list[0].code)
	for p.accept("|") {
		f := p.sequence()
		if size += len(f.code) + 2; !p.fits(size) {
			f.code = nil
		}
		p.spend(1)
		list = append(list, f)
	}
	if len(list) == 1 {
		return list[0]
	}
	out, texts := fragment{varies: true}, make([]string, len(list))
	for i, f := range list {
		if i < len(list)-1 {
			out.code = append(out.code, inst{op: opSplit, x: 1, y: len(f.code) + 2})
		}
		out.code, texts[i] = append(out.code, f.code...), f.regexp
		if i < len(list)-1 {
			out.code = append(out.code, inst{op: opJump, x: size - len(out.code)})
		}
		if sum(out.longest, f.longest) == unlimited {
			out.longest = unlimited
		} else {
			out.longest = max(out.longest, f.longest)
		}
	}
	if out.regexp = strings.Join(texts, "|"); p.tooLarge != nil {
		out.code = nil
	}
	return out
}

// maxText limits the text of one instruction, which is built character by character.
const maxText = 256

// sequence parses up to the next | or the end of the group.
func (p *parser) sequence() fragment {
	var out fragment
	var text strings.Builder
	joins := false // whether the last instruction is a text that the next one may extend
	for p.skipComments(); p.rest != "" && p.rest[0] != '|' && p.rest[0] != ')'; p.skipComments() {
		f, repeatable := p.atom()
		if repeatable {
			f = p.repeated(f)
		}
		alone := len(f.code) == 1 && f.code[0].op == opText
		switch last := len(out.code) - 1; {
		case !p.fits(len(out.code) + len(f.code)):
		case joins && alone && out.code[last].fold == f.code[0].fold && len(out.code[last].text) < maxText:
			out.code[last].text += f.code[0].text
		default:
			out.code = append(out.code, f.code...)
		}
		joins = alone
		out.longest, out.varies = sum(out.longest, f.longest), out.varies || f.varies
		text.WriteString(f.regexp)
		p.spend(1 + len(f.code) + len(f.regexp)/16)
	}
	out.regexp = text.String()
	return out
}

func sum(a, b int) int {
	if a == unlimited || b == unlimited {
		return unlimited
	}
	return a + b
}

// skipComments skips blanks and comments if the flag x is set.
func (p *parser) skipComments() {
	for p.comments && p.rest != "" {
		if p.accept("#") {
			p.rest = strings.TrimLeftFunc(p.rest, func(r rune) bool { return r != 0 && withinLine.has(r) })
		} else if strings.ContainsRune(" \t\n\v\f\r", rune(p.rest[0])) {
			p.rest = p.rest[1:]
		} else {
			return
		}
	}
}

// atom parses what a quantifier refers to, or flags, to which none can refer.
func (p *parser) atom() (f fragment, repeatable bool) {
	at := p.rest
	switch r := p.next(); r {
	case '(':
		return p.group()
	case '[':
		f = p.one(p.class())
	case '\\':
		f = p.escape()
	case '.':
		if p.dotAll {
			return p.one(anyCharacter), true
		}
		f = p.one(withinLine)
	case '^':
		if p.multiline {
			return p.lineStart(), true
		}
		f = condition(`\A`, func(_ string, at int) bool { return at == 0 })
	case '$':
		f = p.lineEnd(p.multiline)
	case '{':
		p.rest = at // never a character: it repeats the empty text
	case '*', '+', '?':
		p.fail("dangling quantifier at %s", quote(at))
	default:
		f = p.literal(r)
	}
	return f, true
}

func (p *parser) one(s set) fragment {
	p.spend(len(s))
	return fragment{code: []inst{{op: opSet, set: s}}, regexp: s.regexp(), longest: 1}
}

func condition(regexp string, holds func(text string, at int) bool) fragment {
	return fragment{code: []inst{{op: opAssert, assert: holds}}, regexp: regexp}
}

// literal matches a character. Only texts in ASCII are compared as a whole.
func (p *parser) literal(r rune) fragment {
	f := p.one(p.cased(span{r, r}))
	if r < utf8.RuneSelf && !(p.fold && p.unicodeCase) {
		f.code = []inst{{op: opText, text: string(r), fold: p.fold}}
	}
	return f
}

var groupName = regexp.MustCompile(`^[a-zA-Z][a-zA-Z0-9]*$`)

// group parses a group after its opening parenthesis.
func (p *parser) group() (f fragment, repeatable bool) {
	if p.depth++; p.depth > maxDepth {
		p.fail("more than %d nested groups", maxDepth)
	}
	defer func() { p.depth-- }()
	at := p.rest
	for _, kind := range []struct {
		prefix string
		op     op
		not    bool
	}{{"?=", opLookahead, false}, {"?!", opLookahead, true}, {"?<=", opLookbehind, false}, {"?<!", opLookbehind, true}, {"?>", opAtomic, false}} {
		if p.accept(kind.prefix) {
			f := p.closed(at)
			if kind.op == opLookbehind && f.longest == unlimited {
				p.fail("lookbehind group has no maximum length at %s", quote("("+at))
			}
			return p.nested(inst{op: kind.op, not: kind.not, y: f.longest}, f), true
		}
	}
	switch {
	case p.accept("?<"):
		name, rest, closed := strings.Cut(p.rest, ">")
		if _, twice := p.names[name]; !closed || !groupName.MatchString(name) || twice {
			p.fail("invalid or repeated name of a group at %s", quote("("+at))
			return fragment{}, false
		}
		p.rest, p.names[name] = rest, p.groups+1
	case p.accept("?"):
		return p.flagged(at)
	}
	p.groups++
	slot := 2 * p.groups
	f = p.closed(at)
	f.code, f.regexp = slices.Concat([]inst{{op: opSave, x: slot}}, f.code, []inst{{op: opSave, x: slot + 1}}), "("+f.regexp+")"
	return f, true
}

// closed parses the content of a group and its closing parenthesis.
func (p *parser) closed(at string) fragment {
	f := p.alternatives()
	if !p.accept(")") {
		p.fail("unclosed group at %s", quote("("+at))
	}
	return f
}

// nested returns an instruction that runs the fragment as a program of its own.
func (p *parser) nested(in inst, f fragment) fragment {
	p.backtracks = true
	in.x = len(f.code) + 1
	out := fragment{code: slices.Concat([]inst{in}, f.code, []inst{{op: opMatch}})}
	if in.op == opAtomic {
		out.longest, out.varies = f.longest, f.varies
	}
	return out
}

// flagged parses (?i), which applies to the rest of the surrounding group, or (?i:…) after the question mark.
func (p *parser) flagged(at string) (f fragment, repeatable bool) {
	outer := p.flags
	named := map[rune]*bool{'i': &p.fold, 'm': &p.multiline, 's': &p.dotAll, 'u': &p.unicodeCase, 'x': &p.comments}
	for on := true; p.rest != ""; {
		switch r := p.next(); {
		case named[r] != nil:
			*named[r] = on
		case r == '-' && on:
			on = false
		case r == ')':
			return fragment{}, false
		case r == ':':
			f = p.closed(at)
			p.flags, f.regexp = outer, "(?:"+f.regexp+")"
			return f, true
		default:
			p.fail("unknown or unsupported group at %s", quote("("+at))
		}
	}
	p.fail("unclosed group at %s", quote("("+at))
	return fragment{}, false
}
