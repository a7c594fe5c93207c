// SPDX-License-Identifier: Apache-2.0

package javaregex

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/dlclark/regexp2/v2"

	"github.com/connectd/connectd/internal/testkit"
)

func compiled(t *testing.T, expr string) *Pattern {
	t.Helper()
	p, err := Compile(expr)
	testkit.Must(t, err)
	return p
}

// TestReplacesLikeJava has results of String.replaceFirst.
func TestReplacesLikeJava(t *testing.T) {
	for _, c := range []struct{ expr, text, replacement, want string }{
		{`(\w+)\.\1\.(.*)`, "shop.shop.é", "$1-$2", "shop-é"},
		{`(?<db>[^.]+)\.\k<db>`, "é.é.t", "${db}", "é.t"},
		{`(a)\12`, "aa2", "x", "x"},
		{`(a)(b)(c)(d)(e)(f)(g)(h)(i)(j)\10`, "abcdefghijj", "$10", "j"},
		{`(?i)(a)\1`, "éAa", "$1", "éA"},
		{`(?iu)(é)\1`, "éÉ", "x", "x"},
		{`(?<=(a{1,3}))b`, "aaab", "$1", "aaaa"},
		{`(?<=a?+a)b`, "ab", "x", "ab"},
		{`(?>a?)?a$`, "a", "x", "x"},
		{`(?=.)\b`, "éa", "x", "éxa"},
	} {
		r, err := ParseReplacement(compiled(t, c.expr), c.replacement)
		testkit.Must(t, err)
		if got, err := r.First(c.text); got != c.want || err != nil {
			t.Errorf("%s on %s: %q, %v; want %q", c.expr, c.text, got, err, c.want)
		}
	}
}

func TestRefusedBackReferences(t *testing.T) {
	for _, expr := range []string{`\1(a)`, `(a\1)`, `(a)\2`, `(a)+\1`, `(?=(a))\1`, `(?>(a))\1`, `(a)?+\1`, `(a)\k<b>`, `(?<b>a)\kb>`, `(a)[\1]`, `(a)(?<=\1)`} {
		if _, err := Compile(expr); err == nil || !notSupported(err) {
			t.Errorf("%s: error %v", expr, err)
		}
	}
}

// expired returns a pattern whose time is up before a match begins.
func expired(t *testing.T, expr string) *Pattern {
	p := compiled(t, expr)
	for _, compile := range []func() (*regexp2.Regexp, error){p.exactWhole, p.exactFirst} {
		re, err := compile()
		testkit.Must(t, err)
		if re.MatchTimeout != maxTime {
			t.Errorf("the time limit is %v", re.MatchTimeout)
		}
		re.MatchTimeout = -time.Hour
	}
	return p
}

func TestTimeLimitIsAnError(t *testing.T) {
	p := expired(t, `(?!_)[a-z]+`)
	if _, err := p.Match("orders"); !errors.Is(err, regexp2.ErrMatchTimeout) || !strings.Contains(err.Error(), "`(?!_)[a-z]+` with \"orders\"") {
		t.Errorf("match: error %v", err)
	}
	r, err := ParseReplacement(p, "x")
	testkit.Must(t, err)
	if _, err := r.First("orders"); !errors.Is(err, regexp2.ErrMatchTimeout) {
		t.Errorf("replace: error %v", err)
	}
	if matches, err := p.Match("orders!"); matches || err != nil {
		t.Errorf("a text that package regexp rules out: %t, %v", matches, err)
	}
	var m Matcher
	all := compiled(t, ".*")
	if !m.Match(all, "a") || m.Err() != nil || m.Match(p, "a") || m.Match(all, "a") || !errors.Is(m.Err(), regexp2.ErrMatchTimeout) {
		t.Errorf("a matcher has the error %v", m.Err())
	}
}

func TestReferenceThatIgnoresCaseOutsideASCIIIsAnError(t *testing.T) {
	if _, err := compiled(t, `(?i)(.)\1`).Match("éÉ"); err == nil || !strings.Contains(err.Error(), "write (?iu)") {
		t.Errorf("error %v", err)
	}
}

func TestLargestPatternsThatBacktrack(t *testing.T) {
	for piece, n := range map[string]int{`[\p{L}]`: 500, `public[.]a_table_with_a_name|`: 5000, `(?=a)`: 5000, `(a?)`: 4000, `\b`: 16_000, `ab`: 100_000} {
		check := testkit.Bounded(t, testkit.Large)
		if matches, err := exactly(`(?!_)` + strings.Repeat(piece, n) + "x").Match("x_"); matches || err != nil {
			t.Errorf("%s: %t, %v", piece, matches, err)
		}
		check()
	}
}
