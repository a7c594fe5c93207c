// SPDX-License-Identifier: Apache-2.0

package protoschema

import (
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"
)

// token kinds: the character itself for punctuation, and these.
const (
	end  = 0
	word = 'a' // identifiers and numbers
	text = '"'
)

type token struct {
	kind byte
	text string // unquoted
	at   int
}

// scanner splits a text into tokens, without comments.
type scanner struct {
	in   string
	pos  int
	next token
}

// syntaxError is thrown with panic, since nearly every statement can have one; Parse returns it.
type syntaxError struct{ error }

func (s *scanner) fail(at int, format string, args ...any) {
	line := 1 + strings.Count(s.in[:at], "\n")
	column := at - strings.LastIndexByte(s.in[:at], '\n')
	panic(syntaxError{fmt.Errorf("syntax error at line %d, column %d: %s", line, column, fmt.Sprintf(format, args...))})
}

func isWord(c byte) bool {
	return c == '_' || c == '.' || c == '-' || c == '+' || '0' <= c && c <= '9' || 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z'
}

// advance returns the next token and reads the one after it.
func (s *scanner) advance() token {
	t := s.next
	s.space()
	s.next = token{at: s.pos}
	if s.pos >= len(s.in) {
		return t
	}
	c := s.in[s.pos]
	switch {
	case c == '"' || c == '\'':
		s.next.kind, s.next.text = text, s.quoted(c)
	case isWord(c):
		start := s.pos
		for s.pos < len(s.in) && isWord(s.in[s.pos]) {
			s.pos++
		}
		s.next.kind, s.next.text = word, s.in[start:s.pos]
	case strings.IndexByte("{}[]()<>=;,:/", c) >= 0:
		s.pos++
		s.next.kind, s.next.text = c, string(c)
	default:
		s.fail(s.pos, "unexpected %q", s.in[s.pos:s.pos+1])
	}
	return t
}

func (s *scanner) space() {
	for s.pos < len(s.in) {
		rest := s.in[s.pos:]
		switch {
		case strings.IndexByte(" \t\r\n\f\v", rest[0]) >= 0:
			s.pos++
		case strings.HasPrefix(rest, "//"):
			if i := strings.IndexByte(rest, '\n'); i >= 0 {
				s.pos += i
			} else {
				s.pos = len(s.in)
			}
		case strings.HasPrefix(rest, "/*"):
			i := strings.Index(rest[2:], "*/")
			if i < 0 {
				s.fail(s.pos, "a comment has no end")
			}
			s.pos += i + 4
		default:
			return
		}
	}
}

var escapes = map[byte]byte{'a': 7, 'b': 8, 'f': 12, 'n': 10, 'r': 13, 't': 9, 'v': 11, '\\': '\\', '\'': '\'', '"': '"', '?': '?'}

// quoted reads a string. Adjacent strings are one.
func (s *scanner) quoted(quote byte) string {
	var b strings.Builder
	start := s.pos
	s.pos++
	for {
		if s.pos >= len(s.in) || s.in[s.pos] == '\n' {
			s.fail(start, "a string has no end")
		}
		c := s.in[s.pos]
		s.pos++
		switch c {
		case quote:
			s.space()
			if s.pos >= len(s.in) || s.in[s.pos] != '"' && s.in[s.pos] != '\'' {
				return b.String()
			}
			quote = s.in[s.pos]
			s.pos++
		case '\\':
			s.escape(&b)
		default:
			b.WriteByte(c)
		}
	}
}

func (s *scanner) escape(b *strings.Builder) {
	if s.pos >= len(s.in) {
		s.fail(s.pos, "a string has no end")
	}
	c := s.in[s.pos]
	if plain, ok := escapes[c]; ok {
		s.pos++
		b.WriteByte(plain)
		return
	}
	digits, base := s.in[s.pos:], 8
	if c == 'x' || c == 'X' {
		digits, base = digits[1:], 16
		s.pos++
	}
	n := 0
	for n < len(digits) && n < 3-base/16 {
		if _, err := strconv.ParseUint(digits[n:n+1], base, 8); err != nil {
			break
		}
		n++
	}
	value, err := strconv.ParseUint(digits[:n], base, 16)
	if err != nil {
		s.fail(s.pos, "unknown escape sequence")
	}
	s.pos += n
	b.Write(utf8.AppendRune(nil, rune(value)))
}
