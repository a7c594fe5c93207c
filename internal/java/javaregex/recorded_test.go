// SPDX-License-Identifier: Apache-2.0

package javaregex

import (
	"fmt"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/connectd/connectd/internal/testkit"
)

// recordedTexts are those of testdata/Record.java.
var recordedTexts = []string{
	"", "a", "b", "ab", "aa", "ba", "aab", "abab", "abc", "A", "aB", "orders", "internal.orders", "shop.orders", "shop.orders.v1",
	"_schemas", "connect-offsets", "orders-dlq", "db.public.users", "db.public.tmp_users", "x-y_z.1", "a\nb", "café", "2024-01",
}

// TestMatchesAgreeWithJava compares matches with those of java.util.regex, and their groups for the patterns in
// testdata/patterns.txt. Those that package regexp can match are compared with both matchers.
func TestMatchesAgreeWithJava(t *testing.T) {
	text, err := os.ReadFile("testdata/recorded.tsv")
	testkit.Must(t, err)
	handwritten, err := os.ReadFile("testdata/patterns.txt")
	testkit.Must(t, err)
	groups := strings.Count(string(handwritten), "\n")
	for line := range strings.Lines(string(text)) {
		groups--
		expr, want, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "\t")
		p, err := Compile(expr)
		if want == "invalid" || err != nil {
			if want != "invalid" || err == nil {
				t.Errorf("%s: error %v, Java has %s", expr, err, want)
			}
			continue
		}
		if got := results(t, p, recordedTexts, groups >= 0); got != want {
			t.Errorf("%s (relaxed %t):\n got %s\nwant %s", expr, p.relaxed, got, want)
		}
		if got := results(t, exactly(expr), recordedTexts, groups >= 0); got != want {
			t.Errorf("%s with regexp2 alone:\n got %s\nwant %s", expr, got, want)
		}
	}
}

// emptyRounds are the recorded patterns that show a documented difference: Java ends a repetition after a round that has matched
// nothing, even before its least count.
var emptyRounds = []string{`(?i:A)??((b(?:a|){0,2}?b)(?=${0,2}?[ab])*?|(?<!\w$){1,2}){2}`}

// TestBacktrackingAgreesWithJava has random patterns with lookaround, atomic groups and back-references. Only the matches are
// compared: in Java, groups can keep what they have matched in an attempt that failed.
func TestBacktrackingAgreesWithJava(t *testing.T) {
	recorded, err := os.ReadFile("testdata/backtrack.tsv")
	testkit.Must(t, err)
	lines := strings.Split(strings.TrimSuffix(string(recorded), "\n"), "\n")
	texts := strings.Split(strings.NewReplacer("N", "\n", "R", "\r").Replace(lines[0]), " ")
	groups, references := regexp.MustCompile(`;\S+`), 0
	for _, line := range lines[1:] {
		expr, want, _ := strings.Cut(line, "\t")
		p, err := Compile(expr)
		if err != nil || want == "invalid" {
			if err == nil || want != "invalid" && !notSupported(err) {
				t.Errorf("%s: error %v, Java has %s", expr, err, want)
			}
			continue
		}
		if strings.Contains(expr, `\1`) {
			references++
		}
		if got, want := results(t, p, texts, false), groups.ReplaceAllString(want, ";"); (got != want) != slices.Contains(emptyRounds, expr) {
			t.Errorf("%s:\n got %s\nwant %s", expr, got, want)
		}
	}
	if references < 50 {
		t.Errorf("only %d patterns with back-references are accepted", references)
	}
}

// results returns the matches in the form of the recording, which counts characters.
func results(t *testing.T, p *Pattern, texts []string, groups bool) string {
	var out []string
	for _, text := range texts {
		result := "-"
		matches, found := outcome(t, p, text)
		if matches {
			result = "+"
		}
		if !groups && found != nil {
			found = found[:2]
		}
		for i := 0; i < len(found); i += 2 {
			from, to := found[i], found[i+1]
			if from >= 0 {
				from, to = utf8.RuneCountInString(text[:from]), utf8.RuneCountInString(text[:to])
			}
			result += fmt.Sprintf("%d,%d;", from, to)
		}
		out = append(out, result)
	}
	return strings.Join(out, " ")
}

func outcome(t *testing.T, p *Pattern, text string) (matches bool, found []int) {
	t.Helper()
	matches, err := p.Match(text)
	testkit.Must(t, err)
	found, err = p.find(text)
	testkit.Must(t, err)
	return matches, found
}

// exactly returns a pattern that uses only regexp2.
func exactly(expr string) *Pattern {
	p, all := parse(expr)
	return &Pattern{expr: expr, groups: p.groups, exactWhole: backtracking(`\A(?:` + all.exact + `)\z`), exactFirst: backtracking(all.exact)}
}

// TestSyntaxAgreesWithJava has random sequences of the pieces of which expressions are made. What Java refuses is refused,
// and what is accepted matches the same texts. Only what is documented as not supported is refused as well.
func TestSyntaxAgreesWithJava(t *testing.T) {
	recorded, err := os.ReadFile("testdata/syntax.tsv")
	testkit.Must(t, err)
	lines := strings.Split(strings.TrimSuffix(string(recorded), "\n"), "\n")
	decode := func(s string) string {
		s, err := url.PathUnescape(s)
		testkit.Must(t, err)
		return s
	}
	texts := strings.Split(lines[0], "\t")
	for _, line := range lines[1:] {
		expr, want, _ := strings.Cut(line, "\t")
		expr = decode(expr)
		p, err := Compile(expr)
		if err != nil || want == "invalid" {
			if err == nil || want != "invalid" && !notSupported(err) {
				t.Errorf("%q: error %v, Java has %s", expr, err, want)
			}
			continue
		}
		for _, p := range []*Pattern{p, exactly(expr)} {
			for i, text := range texts {
				text = decode(text)
				if matches, found := outcome(t, p, text); matches != (want[i] == '+') || (found != nil) != (want[i] != '-') {
					t.Errorf("%q on %q (regexp %t): matches %t, finds %v; Java has %c", expr, text, p.suits(text), matches, found, want[i])
					break
				}
			}
		}
	}
}

func notSupported(err error) bool {
	return slices.ContainsFunc([]string{"supported", "no maximum length", "ambiguous &", "lacks an operand"},
		func(s string) bool { return strings.Contains(err.Error(), s) })
}

func TestParsingHasABudget(t *testing.T) {
	for _, piece := range []string{`\p{L}`, `(?iu)[!-\x{10ffff}]`, `a{1000}`, `(?=a)`, `a{9000}|`} {
		if _, err := Compile(strings.Repeat(piece, 20_000)); err == nil || !strings.Contains(err.Error(), "limit") {
			t.Errorf("%s: error %v", piece, err)
		}
	}
}
