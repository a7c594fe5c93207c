// SPDX-License-Identifier: Apache-2.0

package guides

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// step is a block of commands, with the output that the page shows for it.
type step struct {
	line          int
	section, kind string
	code, output  string
}

// parse returns the steps of a page. Code that the test would not run is an error.
func parse(page string) ([]step, error) {
	var steps []step
	section, afterCommands := "", false
	lines := strings.Split(page, "\n")
	for i := 0; i < len(lines); i++ {
		kind, fence := strings.CutPrefix(lines[i], "```")
		if !fence {
			if bare := strings.TrimSpace(lines[i]); strings.HasPrefix(bare, "```") || strings.HasPrefix(lines[i], "    ") {
				return nil, fmt.Errorf("line %d: indented code is not tested", i+1)
			} else if heading, ok := strings.CutPrefix(bare, "## "); ok {
				section, afterCommands = heading, false
			}
			continue
		}
		length := slices.Index(lines[i+1:], "```")
		if length < 1 {
			return nil, fmt.Errorf("line %d: the block is empty or has no end", i+1)
		}
		text := strings.Join(lines[i+1:i+1+length], "\n")
		switch {
		case kind == "sh" || kind == "sql":
			steps = append(steps, step{line: i + 1, section: section, kind: kind, code: text})
		case kind == "text" && afterCommands:
			steps[len(steps)-1].output = text
		default:
			return nil, fmt.Errorf("line %d: a block must be sh, sql, or the text that one of them prints", i+1)
		}
		afterCommands = kind != "text"
		i += length + 1
	}
	return steps, nil
}

// matches reports whether the output of a command is what a page shows.
func matches(shown, output string) bool {
	var pattern strings.Builder
	for line := range strings.Lines(normalize(shown)) {
		if line == "…\n" {
			pattern.WriteString(`(?:.*\n)*`)
		} else {
			pattern.WriteString(strings.ReplaceAll(regexp.QuoteMeta(line), "…", ".*"))
		}
	}
	return regexp.MustCompile(`\A` + pattern.String() + `\z`).MatchString(normalize(output))
}

// normalize removes the padding of tables, which depends on text that a page may omit.
func normalize(text string) string {
	var out strings.Builder
	for line := range strings.Lines(text) {
		out.WriteString(strings.Join(strings.Fields(line), " ") + "\n")
	}
	return out.String()
}

// status matches single commands that change nothing, and that cannot wait for what they show. A reader runs them
// later than a test does, so they are repeated until their output matches.
var status = regexp.MustCompile(`\A(` + strings.Join([]string{
	`connectd (describe|state get)( \w+)+`,
	`connectd errors \w+( --columns [\w,]+)?`,
}, "|") + `)\z`)

func TestOutputMustMatch(t *testing.T) {
	for _, c := range []struct {
		shown, output string
		want          bool
	}{
		{"A  B\n1  2", "A    B\n1    2  \n", true},
		{"[1,2]", "[1,2]", true},
		{"at … ok", "at 12:00 ok\n", true},
		{"…\nlast", "first\nsecond\nlast\n", true},
		{"first\n…", "first\n", true},
		{"one", "", false},
		{"one", "one\none\n", false},
		{"one\ntwo", "two\none\n", false},
		{"one", "one more\n", false},
		{"a.c", "abc\n", false},
		{"a…c", "a\nc\n", false},
		{"…\nlast", "not last\n", false},
		{"…\nlast", "last\nmore\n", false},
	} {
		if got := matches(c.shown, c.output); got != c.want {
			t.Errorf("matches(%q, %q) = %v", c.shown, c.output, got)
		}
	}
}

func TestNoCodeIsIgnored(t *testing.T) {
	steps, err := parse("## Run\n```sh\nif true; then\n    date\nfi\n```\nprints\n```text\ntoday\n```\n")
	if want := []step{{2, "Run", "sh", "if true; then\n    date\nfi", "today"}}; err != nil || !slices.Equal(steps, want) {
		t.Errorf("got %+v, %v", steps, err)
	}
	for _, page := range []string{
		"    date\n", "- item\n  ```sh\n  date\n  ```\n", "```bash\ndate\n```\n", "```\ndate\n```\n", "```sh\ndate\n",
		"```text\ntoday\n```\n", "```sh\ndate\n```\n```text\na\n```\n```text\nb\n```\n",
	} {
		if _, err := parse(page); err == nil {
			t.Errorf("%q was accepted", page)
		}
	}
}

func TestChangesAreNeverRepeated(t *testing.T) {
	for _, code := range []string{
		"connectd errors a --replay all", "connectd describe a\nconnectd delete a", "connectd describe a; rm b",
		`shopdb sql "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE true"`,
	} {
		if status.MatchString(code) {
			t.Errorf("%q would be repeated", code)
		}
	}
}
