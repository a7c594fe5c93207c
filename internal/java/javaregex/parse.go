// SPDX-License-Identifier: Apache-2.0

package javaregex

import (
	"fmt"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"
)

// maxSize limits an expression that needs the backtracking matcher, maxDepth the nested groups of an expression, and maxWork
// the characters and ranges that parsing it may produce.
const (
	maxSize  = 1 << 14
	maxDepth = 250
	maxWork  = 1 << 20
)

// unlimited is the length of a fragment that can match texts of any length.
const unlimited = -1

// fragment is a part of an expression in the syntax of each matcher.
type fragment struct {
	// exact is for regexp2.
	exact string
	// regexp is for package regexp. It leaves out the conditions that this lacks, so it may match more texts.
	regexp string
	// size counts what is not literal text, and what is repeated as often as its count says.
	size int
	// longest is the number of characters that it can match, or unlimited.
	longest int
	// varies means that it has alternatives, or a repetition without a fixed count.
	varies bool
}

// within returns the fragment between two texts that both matchers understand.
func (f fragment) within(before, after string) fragment {
	f.exact, f.regexp = before+f.exact+after, before+f.regexp+after
	return f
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
	// referable are the groups that a back-reference can name; see reference.
	referable []int
	// foldsReference means that a back-reference ignores the case of ASCII only.
	foldsReference bool
	// atomics counts the atomic groups and possessive quantifiers, and lookbehinds those that are matched forwards.
	atomics, lookbehinds int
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
	out := p.sequence()
	exact, relaxed := []string{out.exact}, []string{out.regexp}
	for p.accept("|") {
		f := p.sequence()
		p.spend(1)
		exact, relaxed = append(exact, f.exact), append(relaxed, f.regexp)
		if out.size, out.varies = out.size+f.size+2, true; sum(out.longest, f.longest) == unlimited {
			out.longest = unlimited
		} else {
			out.longest = max(out.longest, f.longest)
		}
	}
	out.exact, out.regexp = strings.Join(exact, "|"), strings.Join(relaxed, "|")
	return out
}

// sequence parses up to the next | or the end of the group.
func (p *parser) sequence() fragment {
	var out fragment
	var exact, relaxed strings.Builder
	for p.skipComments(); p.rest != "" && p.rest[0] != '|' && p.rest[0] != ')'; p.skipComments() {
		groups := p.groups
		f, repeatable := p.atom()
		if repeatable {
			f = p.repeated(f, groups)
		}
		out.size, out.longest, out.varies = out.size+f.size, sum(out.longest, f.longest), out.varies || f.varies
		exact.WriteString(f.exact)
		relaxed.WriteString(f.regexp)
		p.spend(1 + max(len(f.regexp), len(f.exact)/4)/16)
	}
	out.exact, out.regexp = exact.String(), relaxed.String()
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
		f = condition(`\A`, `\A`)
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
	text := s.regexp()
	return fragment{exact: text, regexp: text, size: 1, longest: 1}
}

func condition(exact, regexp string) fragment { return fragment{exact: exact, regexp: regexp, size: 1} }

func (p *parser) literal(r rune) fragment {
	f := p.one(p.cased(span{r, r}))
	f.size = 0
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
	for _, kind := range []string{"?=", "?!", "?<=", "?<!", "?>"} {
		if p.accept(kind) {
			return p.special(kind, at), true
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
	number := p.groups
	f = p.closed(at)
	f.size, p.referable = f.size+2, append(p.referable, number)
	return f.within("(", ")"), true
}

// closed parses the content of a group and its closing parenthesis.
func (p *parser) closed(at string) fragment {
	f := p.alternatives()
	if !p.accept(")") {
		p.fail("unclosed group at %s", quote("("+at))
	}
	return f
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
			p.flags = outer
			return f.within("(?:", ")"), true
		default:
			p.fail("unknown or unsupported group at %s", quote("("+at))
		}
	}
	p.fail("unclosed group at %s", quote("("+at))
	return fragment{}, false
}
