// SPDX-License-Identifier: Apache-2.0

package javaregex

import (
	"fmt"
	"slices"
	"strings"
)

// This file parses what only a matcher that backtracks can do.

// special parses lookaround or an atomic group after its first characters, which are its kind.
func (p *parser) special(kind, at string) fragment {
	groups, atomics := p.groups, p.atomics
	f := p.closed(at)
	if kind == "?>" {
		return p.atomic(f, groups)
	}
	p.backtracks = true
	p.forget(groups)
	out := fragment{exact: "(" + kind + f.exact + ")", size: f.size + 2}
	switch {
	case kind[1] != '<':
	case f.longest == unlimited:
		p.fail("lookbehind group has no maximum length at %s", quote("("+at))
	case p.groups > groups || p.atomics > atomics:
		// regexp2 matches a lookbehind from right to left. Java goes back one character after the other and matches forwards
		// from there, up to the rest of the text. Groups and atomic groups can tell the difference.
		p.lookbehinds++
		out.exact = fmt.Sprintf(`(?=(?<rest%d>(?s:.*)))(%s(?=(?:%s)\k<rest%[1]d>\z)(?s:.{0,%[4]d}?))`, p.lookbehinds, kind, f.exact, min(f.longest, maxWork))
	}
	return out
}

// atomic returns a fragment that gives nothing back once it has matched. groups is the number of those before it.
// The named group keeps regexp2 from joining it with a quantifier around it: it would take (?>a?)? for (?>a?).
func (p *parser) atomic(f fragment, groups int) fragment {
	p.backtracks = true
	p.atomics++
	p.forget(groups)
	f.exact, f.regexp, f.size = "(?<atomic>(?>"+f.exact+"))", "(?:"+f.regexp+")", f.size+2
	return f
}

// forget keeps back-references from naming the groups after the first ones.
func (p *parser) forget(groups int) {
	for n := len(p.referable); n > 0 && p.referable[n-1] > groups; n-- {
		p.referable = p.referable[:n-1]
	}
}

// reference parses a back-reference after its backslash. As in Java, \12 is group 12 if that many have begun, and otherwise
// group 1 followed by a 2.
//
// When Java backtracks out of lookaround, an atomic group or a loop, the groups in there may keep what they have matched. A
// reference to them from outside is refused, since regexp2 would give another result; so is one to a group that has not ended.
func (p *parser) reference() fragment {
	at, number := p.rest, 0
	if p.accept("k") {
		name, rest, closed := strings.Cut(p.rest, ">")
		if name, opened := strings.CutPrefix(name, "<"); opened && closed {
			number, p.rest = p.names[name], rest
		}
	} else {
		number = int(p.next() - '0')
		for p.skipComments(); p.rest >= "0" && p.rest < ":" && 10*number+int(p.rest[0]-'0') <= p.groups; p.skipComments() {
			number = 10*number + int(p.next()-'0')
		}
	}
	if p.spend(len(p.referable) / 16); !slices.Contains(p.referable, number) {
		p.fail("unsupported back-reference at %s: its group has to come before it, outside lookaround, atomic groups and repetitions", quote(`\`+at))
	}
	p.backtracks, p.foldsReference = true, p.foldsReference || p.fold && !p.unicodeCase
	out := fragment{exact: fmt.Sprintf(`(?:\%d)`, number), regexp: `(?s:.*)`, size: 1, longest: unlimited, varies: true}
	if p.fold {
		out.exact = "(?i:" + out.exact + ")"
	}
	return out
}
