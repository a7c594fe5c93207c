// SPDX-License-Identifier: Apache-2.0

package javaregex

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"unicode"

	"github.com/dlclark/regexp2/v2"
)

// The limits of a match that backtracks: its time, and the integers on its stack.
const (
	maxTime  = time.Second
	maxStack = 1 << 22
)

// Clock is the function of a goroutine that regexp2 keeps for two seconds after a match, for tests that look for leaks.
const Clock = "github.com/dlclark/regexp2/v2.runClock"

// backtracking returns a function that compiles an expression for regexp2 when it is called first.
func backtracking(exact string) func() (*regexp2.Regexp, error) {
	return sync.OnceValues(func() (*regexp2.Regexp, error) {
		re, err := regexp2.Compile(exact, regexp2.RE2, regexp2.OptionMaxBacktrackingStackSize(maxStack))
		if err == nil {
			re.MatchTimeout = maxTime
		}
		return re, err
	})
}

// Match reports whether the pattern matches the whole text, like Java's Matcher.matches. After an error that is unknown, so
// the caller must not go on as if the text did not match.
func (p *Pattern) Match(text string) (bool, error) {
	if p.suits(text) {
		if matches := p.whole.MatchString(text); !matches || !p.relaxed {
			return matches, nil
		}
	}
	found, err := p.backtrack(p.exactWhole, text)
	return found != nil, err
}

// Matcher keeps the first error of many matches, for code that cannot return it at once. From then on nothing matches, so
// nothing may be done with the results before Err has returned nil. The zero value is ready, and safe for concurrent use.
type Matcher struct{ err atomic.Pointer[error] }

// Match is [Pattern.Match] without its error.
func (m *Matcher) Match(p *Pattern, text string) bool {
	if m.Err() != nil {
		return false
	}
	matches, err := p.Match(text)
	if err != nil {
		m.err.CompareAndSwap(nil, new(err))
	}
	return matches
}

// Err returns the first error of a match, or nil.
func (m *Matcher) Err() error {
	if err := m.err.Load(); err != nil {
		return *err
	}
	return nil
}

// Backtracks reports whether a match can take up to the time limit.
func (p *Pattern) Backtracks() bool { return p.exactWhole != nil }

// find returns the indexes of the first match and its groups, as Regexp.FindStringSubmatchIndex does.
func (p *Pattern) find(text string) ([]int, error) {
	if p.suits(text) {
		if found := p.first().FindStringSubmatchIndex(text); found == nil || !p.relaxed {
			return found, nil
		}
	}
	m, err := p.backtrack(p.exactFirst, text)
	if m == nil {
		return nil, err
	}
	found := slices.Repeat([]int{-1}, 2*p.groups+2)
	for i := range p.groups + 1 {
		if g := m.GroupByNumber(i); g != nil && len(g.Captures) > 0 {
			start, length := g.ByteRange()
			found[2*i], found[2*i+1] = start, start+length
		}
	}
	return found, nil
}

// suits reports whether package regexp can be asked about a text.
func (p *Pattern) suits(text string) bool {
	return p.whole != nil && !(p.endsLines && strings.ContainsAny(text, lineTerminators))
}

// backtrack returns the match of regexp2, or nil.
func (p *Pattern) backtrack(compile func() (*regexp2.Regexp, error), text string) (m *regexp2.Match, err error) {
	re, err := compile()
	if err == nil && p.foldsReference && hasBothCases(text) {
		err = errors.New("a back-reference with (?i) is not supported for a text that has a letter outside ASCII in two cases; write (?iu)")
	}
	if err == nil {
		if m, err = re.FindStringMatch(text); errors.Is(err, regexp2.ErrMatchTimeout) {
			m, err = re.FindStringMatch(text) // the limit is one of the clock, which goes on while the process is paused
		}
		if err != nil {
			err = fmt.Errorf("%w; avoid repetitions within repetitions, as in (a+)+, or make them possessive, as in (a++)+", err)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("match regular expression %s with %.300q: %w", quote(p.expr), text, err)
	}
	return m, nil
}

// hasBothCases reports whether a text has two characters that regexp2 takes for the same if it ignores case, and Java does not.
func hasBothCases(text string) bool {
	seen := map[rune]bool{}
	for _, r := range text {
		for o := unicode.SimpleFold(r); o != r; o = unicode.SimpleFold(o) {
			if seen[o] && max(r, o) > unicode.MaxASCII {
				return true
			}
		}
		seen[r] = true
	}
	return false
}
