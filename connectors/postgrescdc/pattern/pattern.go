// SPDX-License-Identifier: Apache-2.0

package pattern

import (
	"fmt"
	"strings"

	"github.com/connectd/connectd/internal/java/javaregex"
)

// Pattern is a regular expression for the whole of a name. A match that backtracks can fail, and then returns false: see
// [javaregex.Matcher].
type Pattern struct {
	re      *javaregex.Pattern
	matcher *javaregex.Matcher
}

// MatchString reports whether the expression matches the whole name.
func (p *Pattern) MatchString(name string) bool { return p.matcher.Match(p.re, name) }

// List is a list of regular expressions, each for the whole of a name. It is immutable
// and safe for concurrent use.
type List []*Pattern

// Match reports whether one of the expressions matches the whole name; an empty list
// matches none.
func (l List) Match(name string) bool {
	for _, re := range l {
		if re.MatchString(name) {
			return true
		}
	}
	return false
}

// ParseList reads a comma-separated list of Java regular expressions, as Split and
// Compile do. An error names the expression.
func ParseList(m *javaregex.Matcher, list string) (List, error) {
	var out List
	for _, expr := range Split(list) {
		re, err := Compile(m, expr)
		if err != nil && strings.Contains(list, expr+",") {
			return nil, fmt.Errorf(`%w; a comma ends an expression, write \, for one within it`, err)
		}
		if err != nil {
			return nil, err
		}
		out = append(out, re)
	}
	return out, nil
}

// Split splits a list at its commas as Debezium 3.7 does: \, is a literal comma. Surrounding blanks
// and empty elements are removed.
func Split(list string) []string {
	var out []string
	add := func(part string) {
		if part = strings.TrimSpace(part); part != "" {
			out = append(out, strings.ReplaceAll(part, `\,`, ","))
		}
	}
	start := 0
	for i := 0; i < len(list); i++ {
		switch list[i] {
		case '\\':
			i++
		case ',':
			add(list[start:i])
			start = i + 1
		}
	}
	add(list[start:])
	return out
}

// Compile compiles a Java regular expression that matches whole names, ignoring case. Errors contain the
// expression. m gets the errors of matches.
func Compile(m *javaregex.Matcher, expr string) (*Pattern, error) {
	re, err := javaregex.Compile(ignoreCase + expr)
	if err != nil {
		return nil, fmt.Errorf("'%s' is not a valid regular expression: %w", shortened(expr), err)
	}
	return &Pattern{re, m}, nil
}

const ignoreCase = "(?i)"

// Written returns the expression as configured.
func Written(p *Pattern) string { return strings.TrimPrefix(p.re.String(), ignoreCase) }

// shortened truncates a long expression for messages.
func shortened(expr string) string {
	const most = 200
	if len(expr) <= most {
		return expr
	}
	return strings.ToValidUTF8(expr[:most], "") + "…"
}
