// SPDX-License-Identifier: Apache-2.0

package javaregex

import (
	"fmt"
	"strconv"
)

// repeated parses the quantifier after a fragment, if there is one.
func (p *parser) repeated(f fragment) fragment {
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
	if !p.fits((max(least, most) + 1) * (len(f.code) + 1)) {
		f.code = nil
	}
	out := repeat(f, least, most, lazy, p.tooLarge == nil)
	out.varies, out.regexp = f.varies || least != most, "(?:"+f.regexp+")"+quantifier(least, most, lazy)
	if f.varies && !possessive && (least != 0 || most != 1) {
		out.longest = unlimited // Java does not compute the length of such a loop
	}
	if possessive {
		return p.nested(inst{op: opAtomic}, out)
	}
	return out
}

// quantifier returns a quantifier in the syntax of package regexp.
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
	if !begins || err != nil || !p.accept("}") || most != unlimited && most < least || max(least, most) > maxCode {
		p.fail("invalid repetition at %s", quote(at))
		return 0, 0
	}
	return least, most
}

// repeat returns a repetition of a fragment. Unless emit is set, it has only its length.
func repeat(f fragment, least, most int, lazy, emit bool) fragment {
	split := func(stay, leave int) inst {
		if lazy {
			stay, leave = leave, stay
		}
		return inst{op: opSplit, x: stay, y: leave}
	}
	out := fragment{longest: most * f.longest}
	if most == unlimited || f.longest == unlimited {
		out.longest = unlimited
	}
	if !emit {
		return out
	}
	for range least {
		out.code = append(out.code, f.code...)
	}
	if most == unlimited {
		out.code = append(append(out.code, split(1, len(f.code)+2)), f.code...)
		out.code = append(out.code, inst{op: opJump, x: -len(f.code) - 1})
	}
	for left := most - least; left > 0; left-- {
		out.code = append(append(out.code, split(1, left*(len(f.code)+1))), f.code...)
	}
	return out
}
