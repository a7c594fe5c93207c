// SPDX-License-Identifier: Apache-2.0

package javaregex

import (
	"errors"
	"fmt"
	"regexp"
	"regexp/syntax"
	"strings"
	"sync"
)

// Pattern is a regular expression of Java. It is immutable and safe for concurrent use.
type Pattern struct {
	expr string
	// whole matches whole texts; it is nil if only program can match.
	whole *regexp.Regexp
	// first finds the first match, and is compiled when it is needed.
	first func() *regexp.Regexp
	// program is nil if package regexp can match all texts. If there are both, it is for texts with line terminators.
	program *program
	groups  int
	names   map[string]int
}

// maxSteps limits the size of an expression that package regexp compiles, which determines the time of a match.
// Counted repetitions need few characters for many steps: regexp rejects (.{0,1000}){0,1000}, but not a hundred
// times .{0,1000} in a row. A list of a thousand names as alternatives has about 30,000 steps.
const maxSteps = 1 << 17

// Compile compiles a regular expression of java.util.regex, and refuses what Java refuses. Package regexp matches what
// it can; lookaround, atomic groups and possessive quantifiers are left to a matcher of this package. Neither takes
// exponential time. Back-references are an error, since they would.
func Compile(expr string) (*Pattern, error) {
	p, all := parse(expr)
	if p.err != nil {
		return nil, p.err
	}
	out := &Pattern{expr: expr, groups: p.groups, names: p.names}
	if !p.backtracks {
		steps := stepsOf(all.regexp)
		if steps > maxSteps {
			return nil, tooLarge(steps, maxSteps)
		}
		if whole, err := regexp.Compile(`\A(?:` + all.regexp + `)\z`); err == nil && steps > 0 {
			text := all.regexp
			out.whole, out.first = whole, sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(text) })
		}
	}
	if out.whole != nil && !p.endsLines {
		return out, nil
	}
	if p.tooLarge != nil {
		return nil, p.tooLarge
	}
	out.program = &program{code: append(all.code, inst{op: opMatch}), groups: p.groups}
	return out, nil
}

// backtracks reports whether a text is left to the program.
func (p *Pattern) backtracks(text string) bool {
	return p.program != nil && (p.whole == nil || strings.ContainsAny(text, lineTerminators))
}

// Check rejects strings and elements of lists that Compile rejects. It is a check of [connect.ConfigKey.Validate].
func Check(v any) (rule, hint string) {
	list, _ := v.([]string)
	if s, ok := v.(string); ok {
		list = []string{s}
	}
	for _, s := range list {
		if _, err := Compile(s); err != nil {
			return "Invalid regex: " + err.Error(), ""
		}
	}
	return "", ""
}

// stepsOf returns the size of a compiled expression, or 0 if package regexp rejects it.
func stepsOf(translated string) int {
	tree, err := syntax.Parse(translated, syntax.Perl)
	if err != nil {
		return 0
	}
	prog, err := syntax.Compile(tree.Simplify())
	if err != nil {
		return 0
	}
	return len(prog.Inst)
}

func tooLarge(steps, limit int) error {
	return fmt.Errorf("the expression compiles to %d steps, limit %d; use smaller or fewer counted repetitions", steps, limit)
}

// String returns the expression as it was compiled.
func (p *Pattern) String() string { return p.expr }

// MatchString reports whether the pattern matches the whole text, like Java's Matcher.matches.
func (p *Pattern) MatchString(text string) bool {
	if p.backtracks(text) {
		return p.program.matches(text)
	}
	return p.whole.MatchString(text)
}

// find returns the indexes of the first match and its groups, as Regexp.FindStringSubmatchIndex does.
func (p *Pattern) find(text string) []int {
	if p.backtracks(text) {
		return p.program.find(text)
	}
	return p.first().FindStringSubmatchIndex(text)
}

// group returns the number of a named group, or -1.
func (p *Pattern) group(name string) int {
	if n, ok := p.names[name]; ok {
		return n
	}
	return -1
}

var errBackReference = errors.New("back-references are not supported, since the time of a match would have no limit")

// quote shortens the end of an expression for messages.
func quote(s string) string {
	const most = 40
	if len(s) > most {
		s = strings.ToValidUTF8(s[:most], "") + "…"
	}
	return "`" + s + "`"
}
