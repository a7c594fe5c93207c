// SPDX-License-Identifier: Apache-2.0

package javaregex

import (
	"fmt"
	"strconv"
)

// repeated parses the quantifier after a fragment, if there is one. groups is the number of those before it.
func (p *parser) repeated(f fragment, groups int) fragment {
	p.skipComments()
	at := p.rest
	least, most := 1, 1
	switch {
	case p.accept("*"):
		least, most = 0, unlimited
	case p.accept("+"):
		most = unlimited
	case p.accept("?"):
		least = 0
	case p.accept("{"):
		least, most = p.counts(at)
	default:
		return f
	}
	p.skipComments()
	lazy := p.accept("?")
	possessive := !lazy && p.accept("+")
	out := f.within("(?:", ")"+quantifier(least, most, lazy))
	out.size = min(max(least, most, 1)*max(f.size, 1), maxWork)
	out.varies, out.longest = f.varies || least != most, most*f.longest
	// Java does not compute the length of a loop whose content varies.
	if most == unlimited || f.longest == unlimited || f.varies && !possessive && (least != 0 || most != 1) {
		out.longest = unlimited
	}
	if most != 1 {
		p.forget(groups)
	}
	if possessive {
		return p.atomic(out, groups)
	}
	return out
}

// quantifier returns a quantifier in the syntax of both matchers.
func quantifier(least, most int, lazy bool) string {
	text := fmt.Sprintf("{%d,%d}", least, most)
	if most == unlimited {
		text = fmt.Sprintf("{%d,}", least)
	}
	if lazy {
		text += "?"
	}
	return text
}

// counts parses the numbers of a quantifier after its opening brace.
func (p *parser) counts(at string) (least, most int) {
	const longest = 10
	begins := p.rest >= "0" && p.rest < ":" // not even a blank may come first
	least, err := strconv.Atoi(p.digits(longest, 10))
	if most = least; err == nil && p.accept(",") {
		most = unlimited
		if to := p.digits(longest, 10); to != "" {
			most, err = strconv.Atoi(to)
		}
	}
	if !begins || err != nil || !p.accept("}") || most != unlimited && most < least || max(least, most) > maxSize {
		p.fail("invalid repetition at %s", quote(at))
		return 0, 0
	}
	return least, most
}
