// SPDX-License-Identifier: Apache-2.0

package javaregex

// lineTerminators are the characters that end a line in Java. \r\n is one terminator.
const lineTerminators = "\n\r\u0085\u2028\u2029"

var (
	anyCharacter = set{}.not()
	withinLine   = between("\n\n\r\r\u0085\u0085\u2028\u2029").not()
)

// A terminator, and the condition that a position is not within one, for regexp2.
const (
	terminator = `[\n\r\u0085\u2028\u2029]`
	notWithin  = `(?!(?<=\r)\n)`
)

// lineStart is ^ with the flag m. It never matches at the end of the text.
func (p *parser) lineStart() fragment {
	p.backtracks = true
	return condition(`(?!\z)(?<![^`+terminator[1:]+`)`+notWithin, "")
}

// lineEnd is $. It matches at the end of the text and before its final terminator, or before any terminator.
func (p *parser) lineEnd(anyLine bool) fragment {
	p.endsLines = true
	if anyLine {
		return condition(`(?=`+terminator+`|\z)`+notWithin, `\z`)
	}
	return condition(`(?=(?:\r\n|`+terminator+`)?\z)`+notWithin, `\z`)
}
