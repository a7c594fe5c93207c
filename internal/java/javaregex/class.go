// SPDX-License-Identifier: Apache-2.0

package javaregex

import (
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

// cased returns a span, with the other cases of its characters if the flag i is set.
func (p *parser) cased(x span) set {
	if !p.fold {
		return set{x}
	}
	others := x.otherCases(p.unicodeCase)
	p.spend(len(others))
	return setOf(append(others, x)...)
}

// class parses a character class after its opening bracket. && binds weaker than everything else but the ^ at
// the beginning.
func (p *parser) class() set {
	at := p.rest
	if p.depth++; p.depth > maxDepth {
		p.fail("more than %d nested groups", maxDepth)
	}
	defer func() { p.depth-- }()
	negated := p.accept("^")
	all := p.union(true)
	for p.accept("&&") {
		all = all.and(p.union(false))
		p.spend(len(all))
	}
	if !p.accept("]") {
		p.fail("unclosed character class at %s", quote("["+at))
	}
	if negated {
		return all.not()
	}
	return all
}

// union parses the members of a class up to && or its end. A ] is a member at the start of a class. What Java makes of
// an empty operand of &&, or of a single & after it, follows no rule; these are refused.
func (p *parser) union(first bool) set {
	var spans []span
	at, members := p.rest, 0
	for p.skipComments(); p.rest != "" && !strings.HasPrefix(p.rest, "&&") && (p.rest[0] != ']' || first && members == 0); p.skipComments() {
		if p.rest[0] == '&' && (!first || p.comments) {
			p.fail(`ambiguous & in a character class at %s; write \&`, quote(p.rest))
		}
		member := p.member()
		p.spend(len(member))
		spans, members = append(spans, member...), members+1
	}
	if members == 0 && p.rest != "" {
		p.fail("&& lacks an operand at %s", quote(at))
	}
	return setOf(spans...)
}

// member parses a character, a range or a class within a class.
func (p *parser) member() set {
	if p.accept("[") {
		return p.class()
	}
	first, class := p.rangeEnd()
	if class != nil {
		return class
	}
	last := first
	if p.skipComments(); len(p.rest) > 1 && p.rest[0] == '-' && p.rest[1] != ']' && p.rest[1] != '[' {
		at := p.rest
		p.rest = p.rest[1:]
		p.skipComments()
		if last, class = p.rangeEnd(); class != nil || last < first {
			p.fail("illegal character range at %s", quote(string(first)+at))
			return nil
		}
	}
	return p.cased(span{first, last})
}

// rangeEnd parses a character, or an escape sequence that is a class.
func (p *parser) rangeEnd() (rune, set) {
	if strings.HasPrefix(p.rest, `\v-`) {
		p.rest = p.rest[2:]
		return '\v', nil
	}
	if r := p.next(); r != '\\' {
		return r, nil
	}
	return p.escaped()
}

// escape parses an escape sequence outside of classes, after its backslash.
func (p *parser) escape() fragment {
	switch {
	case p.accept("A"):
		return condition(`\A`, `\A`)
	case p.accept("z"):
		return condition(`\z`, `\z`)
	case p.accept("Z"):
		return p.lineEnd(false)
	case p.accept("b"):
		return condition(`(?:(?<=\w)(?!\w)|(?<!\w)(?=\w))`, `\b`) // regexp2's own \b knows all letters
	case p.accept("B"):
		return condition(`(?:(?<=\w)(?=\w)|(?<!\w)(?!\w))`, `\B`)
	case p.rest >= "1" && p.rest < ":" || strings.HasPrefix(p.rest, "k"):
		return p.reference()
	}
	r, class := p.escaped()
	if class != nil {
		return p.one(class)
	}
	return p.literal(r)
}

var escapes = map[rune]rune{'t': '\t', 'n': '\n', 'r': '\r', 'f': '\f', 'a': '\a', 'e': 0x1b}

var wordCharacters = between("09AZ__az")

var classes = map[rune]set{
	'd': between("09"), 's': between("\t\r  "), 'w': wordCharacters, 'v': between("\n\r\u0085\u0085\u2028\u2029"),
	'h': between("\t\t  \u00a0\u00a0\u1680\u1680\u180e\u180e\u2000\u200a\u202f\u202f\u205f\u205f\u3000\u3000"),
}

// escaped parses an escape sequence after its backslash: a character, or a class.
func (p *parser) escaped() (rune, set) {
	at := p.rest
	if at == "" {
		p.fail("trailing backslash")
		return 0, nil
	}
	r := p.next()
	if c, ok := escapes[r]; ok {
		return c, nil
	}
	if class := classes[unicode.ToLower(r)]; class != nil {
		if unicode.IsUpper(r) {
			class = class.not()
		}
		return 0, class
	}
	switch {
	case r == 'p':
		return 0, p.property(at)
	case r == 'P':
		return 0, p.property(at).not()
	case r == 'u':
		return p.utf16(at), nil
	case r == 'x' && p.accept("{"):
		n := p.number(1, 8, 16, at)
		if !p.accept("}") {
			p.fail("unclosed hexadecimal escape sequence at %s", quote(`\`+at))
		}
		return n, nil
	case r == 'x':
		return p.number(2, 2, 16, at), nil
	case r == '0' && p.rest >= "4":
		return p.number(1, 2, 8, at), nil
	case r == '0':
		return p.number(1, 3, 8, at), nil
	case r < utf8.RuneSelf && (unicode.IsLetter(r) || unicode.IsDigit(r)):
		p.fail("illegal or unsupported escape sequence at %s", quote(`\`+at))
	}
	return r, nil
}

// utf16 parses the digits of \uXXXX, and a second such sequence if the two are a surrogate pair.
func (p *parser) utf16(at string) rune {
	r := p.number(4, 4, 16, at)
	if rest := p.rest; utf16.IsSurrogate(r) && p.accept(`\u`) {
		if pair := utf16.DecodeRune(r, p.number(4, 4, 16, at)); pair != unicode.ReplacementChar || p.err != nil {
			return pair
		}
		p.rest = rest
	}
	return r
}

// number parses the digits of an escape sequence.
func (p *parser) number(least, most, base int, at string) rune {
	digits := p.digits(most, base)
	value, err := strconv.ParseInt(digits, base, 32)
	if len(digits) < least || err != nil || value > unicode.MaxRune {
		p.fail("illegal escape sequence at %s", quote(`\`+at))
		return 0
	}
	return rune(value)
}

// digits consumes up to most digits.
func (p *parser) digits(most, base int) string {
	var out []byte
	for p.skipComments(); len(out) < most && p.rest != "" && strings.ContainsRune("0123456789abcdef"[:base], unicode.ToLower(rune(p.rest[0]))); p.skipComments() {
		out, p.rest = append(out, p.rest[0]), p.rest[1:]
	}
	return string(out)
}

// posixClasses has the spans of the POSIX classes, for between.
var posixClasses = map[string]string{
	"Lower": "az", "Upper": "AZ", "Alpha": "AZaz", "Digit": "09", "Alnum": "09AZaz", "Punct": "!/:@[`{~", "Graph": "!~",
	"Print": " ~", "Blank": "\t\t  ", "Cntrl": "\x00\x1f\x7f\x7f", "XDigit": "09AFaf", "Space": "\t\r  ", "ASCII": "\x00\x7f",
}

// categoryProperties are the properties that may follow Is and equal a general category.
var categoryProperties = map[string]string{"IsLetter": "L", "IsDigit": "Nd", "IsPunctuation": "P", "IsControl": "Cc"}

// property parses the name in \p{Name} or \pN: a POSIX class, a general category, or Is and a script.
func (p *parser) property(at string) set {
	name, closed := string(p.next()), true
	if name == "{" {
		name, p.rest, closed = strings.Cut(p.rest, "}")
	}
	if category, ok := categoryProperties[name]; ok {
		name = category
	}
	short, prefixed := strings.CutPrefix(name, "Is")
	switch {
	case !closed:
	case p.fold && (name == "Lower" || name == "Upper"):
		return between(posixClasses["Alpha"])
	case posixClasses[name] != "":
		return between(posixClasses[name])
	case p.fold && (short == "Lu" || short == "Ll" || short == "Lt"):
		return tableSet(unicode.Categories["LC"])
	case unicode.Categories[short] != nil:
		return tableSet(unicode.Categories[short])
	case prefixed:
		for script, table := range unicode.Scripts {
			if strings.EqualFold(script, short) {
				return tableSet(table)
			}
		}
	}
	p.fail("unknown or unsupported character property at %s", quote(`\`+at))
	return wordCharacters
}
