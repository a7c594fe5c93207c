// SPDX-License-Identifier: Apache-2.0

package javaregex

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode"
)

// span is a range of characters, with both ends.
type span struct{ first, last rune }

// set is a character class. Its spans are in order, and apart from each other.
type set []span

// setOf returns the set of spans in any order.
func setOf(spans ...span) set {
	var out set
	for _, s := range slices.SortedFunc(slices.Values(spans), func(a, b span) int { return cmp.Compare(a.first, b.first) }) {
		if n := len(out) - 1; n >= 0 && s.first <= out[n].last+1 {
			out[n].last = max(out[n].last, s.last)
		} else {
			out = append(out, s)
		}
	}
	return out
}

// between returns the set of a text that has the first and the last character of each span.
func between(pairs string) set {
	var spans []span
	for pair := range slices.Chunk([]rune(pairs), 2) {
		spans = append(spans, span{pair[0], pair[1]})
	}
	return setOf(spans...)
}

func tableSet(t *unicode.RangeTable) set {
	var spans []span
	add := func(first, last, stride rune) {
		if stride == 1 {
			spans = append(spans, span{first, last})
			return
		}
		for r := first; r <= last; r += stride {
			spans = append(spans, span{r, r})
		}
	}
	for _, r := range t.R16 {
		add(rune(r.Lo), rune(r.Hi), rune(r.Stride))
	}
	for _, r := range t.R32 {
		add(rune(r.Lo), rune(r.Hi), rune(r.Stride))
	}
	return setOf(spans...)
}

func (s set) has(r rune) bool {
	i, _ := slices.BinarySearchFunc(s, r, func(x span, r rune) int { return cmp.Compare(x.last, r) })
	return i < len(s) && s[i].first <= r
}

func (s set) not() set {
	var out set
	next := rune(0)
	for _, x := range s {
		if x.first > next {
			out = append(out, span{next, x.first - 1})
		}
		next = x.last + 1
	}
	if next <= unicode.MaxRune {
		out = append(out, span{next, unicode.MaxRune})
	}
	return out
}

func (s set) and(o set) set { return setOf(slices.Concat(s.not(), o.not())...).not() }

// regexp returns the set in the syntax of both matchers.
func (s set) regexp() string {
	if len(s) == 0 {
		return `[^\x00-\x{10ffff}]`
	}
	if len(s) == 1 && s[0].first == s[0].last {
		return fmt.Sprintf(`\x{%x}`, s[0].first)
	}
	var b strings.Builder
	for _, x := range s {
		fmt.Fprintf(&b, `\x{%x}-\x{%x}`, x.first, x.last)
	}
	return "[" + b.String() + "]"
}

// otherCases returns the characters that differ from those of a span only in case: in ASCII, or in all of Unicode.
func (x span) otherCases(all bool) []span {
	var out []span
	for _, c := range unicode.CaseRanges {
		if !all && c.Lo > unicode.MaxASCII {
			break
		}
		for r := max(x.first, rune(c.Lo)); r <= min(x.last, rune(c.Hi)); r++ {
			for o := unicode.SimpleFold(r); o != r; o = unicode.SimpleFold(o) {
				if all || o <= unicode.MaxASCII {
					out = append(out, span{o, o})
				}
			}
		}
	}
	return out
}
