// SPDX-License-Identifier: Apache-2.0

package access

import (
	"slices"
	"strings"
	"testing"

	"github.com/connectd/connectd/internal/testkit"
)

func TestInvalidRoles(t *testing.T) {
	for text, want := range map[string]string{
		"a read *\nb reed *": `line 2: unknown right "reed": did you mean read?`,
		"a all *":            `unknown right "all": must be one of change, operate, read, records`,
		"a read":             "line 1 has 2 fields",
		"my name read *":     "names with spaces need double quotes",
		`"my name read *`:    "line 1: a double quote is not closed",
		"# nobody\n\n":       "has no lines",
	} {
		if _, err := ParseRoles(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: error %v, want %s", text, err, want)
		}
	}
	roles, err := ParseRoles(`"CN=ops,O=A B" operate "my connector"`)
	testkit.Must(t, err)
	if !roles.allow("CN=ops,O=A B", Operate, "my connector") || roles.allow("CN=ops,O=A B", Operate, "my") {
		t.Error("quoted names are not read")
	}
}

func TestPatterns(t *testing.T) {
	names := []string{"", "a", "ab", "aba", "abba", "b", "a*"}
	for pattern, want := range map[string]string{
		"*": " a ab aba abba b a*", "a": "a", "a*": "a ab aba abba a*", "*a": "a aba abba", "a*a": "aba abba", "a*b*b*": "abba", "*b*": "ab aba abba b", "": "",
	} {
		got := strings.Join(slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !matches(pattern, name) }), " ")
		if got != want {
			t.Errorf("%q matches %q, want %q", pattern, got, want)
		}
	}
}
