// SPDX-License-Identifier: Apache-2.0

package pattern

import (
	"regexp"
	"strings"
	"testing"

	"github.com/connectd/connectd/internal/java/javaregex"
	"github.com/connectd/connectd/internal/testkit"
)

func TestInvalidExpressions(t *testing.T) {
	for _, tc := range []struct{ expr, reason string }{
		{`\1(a)`, "unsupported back-reference"},
		{`[a-z&&[^b]`, "unclosed character class"},
		{`a\`, "trailing backslash"},
		{`(a`, "unclosed group"},
		{`(?<=a*)b`, "lookbehind group has no maximum length"},
	} {
		_, err := Compile(new(javaregex.Matcher), tc.expr)
		if err == nil || !strings.Contains(err.Error(), tc.reason) || !strings.Contains(err.Error(), tc.expr) {
			t.Errorf("%s: %v, want an error with %q", tc.expr, err, tc.reason)
		}
	}
}

func TestListWithLookAhead(t *testing.T) {
	list, err := ParseList(new(javaregex.Matcher), `public[.](?!tmp_|audit).*, shop[.][a-z&&[^x]]+`)
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]bool{
		"public.orders": true, "PUBLIC.Tmp_orders": false, "public.auditlog": false, "shop.items": true, "shop.x": false, "other.items": false,
	} {
		if got := list.Match(name); got != want {
			t.Errorf("%s matches: %t, want %t", name, got, want)
		}
	}
}

// TestLargeExpressions checks that expressions that would take seconds per name are rejected, but
// long lists of names are not.
func TestLargeExpressions(t *testing.T) {
	for _, tc := range []struct{ name, expr, reason string }{
		{"side by side", strings.Repeat(".{0,1000}", 100), "steps, limit 131072"},
		{"many rows", strings.Repeat("(ab|cde){1000}", 40), "use smaller or fewer counted repetitions"},
		{"one in another", "((a{1,30}){1,30}){1,30}", "steps, limit 16384"},
		{"names", strings.Repeat("public[.]a_table_with_a_name|", 4000) + "x", ""},
		{"a long count", "(public|other)[.].{1,1000}", ""},
	} {
		t.Run(tc.name, func(t *testing.T) {
			re, err := Compile(new(javaregex.Matcher), tc.expr)
			if tc.reason == "" {
				if err != nil || re.MatchString("nothing") {
					t.Errorf("error %v", err)
				}
				return
			}
			if err == nil || !strings.Contains(err.Error(), tc.reason) || !strings.HasPrefix(err.Error(), "'"+tc.expr[:20]) || len(err.Error()) > 500 {
				t.Errorf("error %v, want one with %q", err, tc.reason)
			}
		})
	}
}

// BenchmarkLargest matches a name with about the largest expression that is taken.
func BenchmarkLargest(b *testing.B) {
	re, err := Compile(new(javaregex.Matcher), strings.Repeat(".{0,1000}", 65))
	if err != nil {
		b.Fatal(err)
	}
	name := strings.Repeat("n", 63) + "." + strings.Repeat("n", 63) + "\n"
	for b.Loop() {
		if re.MatchString(name) {
			b.Fatal("the line end matches")
		}
	}
}

// FuzzPattern checks that every list is either rejected or compiles, and that quoted text matches
// only itself.
func FuzzPattern(f *testing.F) {
	for _, s := range []string{`a,b`, `\Qa,b\E`, `[a-z]+\.x`, `\p{Lower}*`, `[^]]`, `a\,b`, `\u00e9`, `\`, `[[:alpha:]]`, `(?i)x`} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, list string) {
		defer testkit.Bounded(t, testkit.Large)()
		if patterns, err := ParseList(new(javaregex.Matcher), list); err == nil {
			patterns.Match(list)
		}
		if strings.ContainsRune(list, '\n') || !isValidText(list) {
			return
		}
		re, err := Compile(new(javaregex.Matcher), regexp.QuoteMeta(list))
		if err != nil || !re.MatchString(list) || re.MatchString(list+"x") {
			t.Errorf("%q quoted does not match itself alone: %v", list, err)
		}
	})
}

func isValidText(s string) bool { return strings.ToValidUTF8(s, "") == s }
