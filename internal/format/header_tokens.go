// SPDX-License-Identifier: Apache-2.0

package format

import "strings"

// tokens splits a header at its delimiters, with one token of lookahead.
type tokens struct {
	text string
	pos  int    // after the lookahead
	next string // the lookahead, if held is set
	held bool
	prev string
}

// mark returns the position of the next token, for rewind.
func (t *tokens) mark() int {
	if t.held {
		return t.pos - len(t.next)
	}
	return t.pos
}

func (t *tokens) rewind(pos int) { t.pos, t.held, t.prev = pos, false, "" }

func (t *tokens) more() bool { return t.held || t.pos < len(t.text) }

func (t *tokens) take() string {
	if t.held {
		t.prev, t.held = t.next, false
	} else {
		t.prev = t.scan()
	}
	return t.prev
}

// takeN returns the text of the next n tokens, or consumes nothing if there are fewer.
func (t *tokens) takeN(n int) (string, bool) {
	start := t.mark()
	for range n {
		if !t.more() {
			t.rewind(start)
			return "", false
		}
		t.take()
	}
	return t.text[start:t.pos], true
}

// scan returns the next delimiter, or the text before it. An escaped delimiter is text.
func (t *tokens) scan() string {
	start, escaped := t.pos, false
	for ; t.pos < len(t.text); t.pos++ {
		switch t.text[t.pos] {
		case '\\':
			escaped = !escaped
		case ':', ',', '{', '}', '[', ']', '"':
			if !escaped {
				if start == t.pos {
					t.pos++
				}
				return t.text[start:t.pos]
			}
			escaped = false
		default:
			escaped = false
		}
	}
	return t.text[start:]
}

// accept consumes the next token if it equals want, ignoring surrounding blanks. Blank tokens
// before it are skipped.
func (t *tokens) accept(want string) bool {
	if !t.held {
		if t.pos >= len(t.text) {
			return false
		}
		t.next, t.held = t.scan(), true
	}
	for blank(t.next) && t.pos < len(t.text) {
		t.next = t.scan()
	}
	if trim(t.next) != want {
		return false
	}
	t.held = false
	return true
}

// trim removes blanks and controls at both ends, as Java's String.trim.
func trim(s string) string { return strings.TrimFunc(s, func(r rune) bool { return r <= ' ' }) }

func blank(s string) bool { return trim(s) == "" }
