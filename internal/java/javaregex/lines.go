// SPDX-License-Identifier: Apache-2.0

package javaregex

import (
	"strings"
	"unicode/utf8"
)

// lineTerminators are the characters that end a line in Java. \r\n is one terminator.
const lineTerminators = "\n\r\u0085\u2028\u2029"

var (
	anyCharacter = set{}.not()
	withinLine   = between("\n\n\r\r\u0085\u0085\u2028\u2029").not()
)

// lineStart is ^ with the flag m. It never matches at the end of the text.
func (p *parser) lineStart() fragment {
	p.backtracks = true
	return condition("", func(s string, at int) bool {
		before, _ := utf8.DecodeLastRuneInString(s[:at])
		return at < len(s) && (at == 0 || strings.ContainsRune(lineTerminators, before) && !splitsTerminator(s, at))
	})
}

// lineEnd is $. It matches at the end of the text and before its final terminator, or before any terminator.
func (p *parser) lineEnd(anyLine bool) fragment {
	p.endsLines = true
	return condition(`\z`, func(s string, at int) bool {
		next, n := utf8.DecodeRuneInString(s[at:])
		final := at+n == len(s) || s[at:] == "\r\n"
		return n == 0 || (anyLine || final) && strings.ContainsRune(lineTerminators, next) && !splitsTerminator(s, at)
	})
}

func splitsTerminator(s string, at int) bool { return at > 0 && strings.HasPrefix(s[at-1:], "\r\n") }
