// SPDX-License-Identifier: Apache-2.0

package javaregex

import (
	"fmt"
	"regexp"
	"regexp/syntax"
	"strings"
	"sync"

	"github.com/dlclark/regexp2/v2"
)

// Pattern is a regular expression of Java. It is immutable and safe for concurrent use.
type Pattern struct {
	expr string
	// whole matches whole texts; it is nil if package regexp rejects the expression. first finds the first match, and is
	// compiled when it is needed.
	whole *regexp.Regexp
	first func() *regexp.Regexp
	// relaxed means that these two match more than the expression does. They still spare the others most texts that would take
	// long. With endsLines, they cannot be used for texts with line terminators.
	relaxed, endsLines bool
	// exactWhole and exactFirst are the same for regexp2.
	exactWhole, exactFirst func() (*regexp2.Regexp, error)
	foldsReference         bool
	groups                 int
	names                  map[string]int
}

// maxSteps limits the size of an expression that package regexp compiles, which determines the time of a match.
// Counted repetitions need few characters for many steps: regexp rejects (.{0,1000}){0,1000}, but not a hundred
// times .{0,1000} in a row. A list of a thousand names as alternatives has about 30,000 steps.
const maxSteps = 1 << 17

// Compile compiles a regular expression of java.util.regex, and refuses what Java refuses. Package regexp matches what
// it can, in linear time. Lookaround, atomic groups, possessive quantifiers and back-references are left to regexp2, with a
// time limit.
func Compile(expr string) (*Pattern, error) {
	p, all := parse(expr)
	if p.err != nil {
		return nil, p.err
	}
	out := &Pattern{expr: expr, relaxed: p.backtracks, endsLines: p.endsLines, foldsReference: p.foldsReference, groups: p.groups, names: p.names}
	if steps := stepsOf(all.regexp); steps > maxSteps && !p.backtracks {
		return nil, tooLarge(steps, maxSteps)
	} else if whole, err := regexp.Compile(`\A(?:` + all.regexp + `)\z`); err == nil && steps > 0 && steps <= maxSteps {
		text := all.regexp
		out.whole, out.first = whole, sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(text) })
	}
	if out.whole != nil && !p.backtracks && !p.endsLines {
		return out, nil
	}
	if all.size > maxSize {
		return nil, tooLarge(all.size, maxSize)
	}
	out.exactWhole, out.exactFirst = backtracking(`\A(?:`+all.exact+`)\z`), backtracking(all.exact)
	return out, nil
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

// group returns the number of a named group, or -1.
func (p *Pattern) group(name string) int {
	if n, ok := p.names[name]; ok {
		return n
	}
	return -1
}

// quote shortens the end of an expression for messages.
func quote(s string) string {
	const most = 40
	if len(s) > most {
		s = strings.ToValidUTF8(s[:most], "") + "…"
	}
	return "`" + s + "`"
}
