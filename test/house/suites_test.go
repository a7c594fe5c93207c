// SPDX-License-Identifier: Apache-2.0

package house

import (
	"go/ast"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("..", "..", filepath.FromSlash(path)))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// TestWorkflowsRunTheSuites follows the calls from the workflows to the tests, including those of examples/, which
// `go test ./...` does not find.
func TestWorkflowsRunTheSuites(t *testing.T) {
	var areas []string
	for _, m := range regexp.MustCompile(`(?m)^area_([\w-]+)\(\)`).FindAllStringSubmatch(read(t, "test/long.sh"), -1) {
		areas = append(areas, m[1])
	}
	for _, c := range []struct{ file, calls string }{
		{".github/workflows/ci.yml", `(?m)^ +- run: .*\.ci/run$`},
		{".ci/run", `(?m)^steps=\(lint demo test test-race test-browser test-clients test-kafka\)$`},
		{"Makefile", `(?m)^test:.*\n(.+\n)*\t@\$\(MAKE\) .* test-daemons test-packages$`},
		{"Makefile", `(?m)^test-daemons:\n\t\$\(TEST_DAEMONS\) \$\(AREAS:%=\./test/%\)$`},
		{"Makefile", `(?m)^test-packages:\n\t\$\(GO_TEST\) .* list \./\.\.\. .*\n\tcd examples/plugins && \$\(GO_TEST\) .*\./\.\.\.$`},
		{".github/workflows/long.yml", `(?m)^  schedule:$`},
		{".github/workflows/long.yml", `area: \[` + strings.Join(areas, ", ") + `\]`},
		{"test/long.sh", `areas="\\\n` + strings.Join(areas, ` .*\n`) + ` .*"\n`},
	} {
		if !regexp.MustCompile(c.calls).MatchString(read(t, c.file)) {
			t.Errorf("%s has no line %s", c.file, c.calls)
		}
	}
}

// TestEveryAreaIsListed finds the packages that start daemons. One that the Makefile does not list would run with the
// unit tests and add to the load, and test/long.sh would never run its long tests.
func TestEveryAreaIsListed(t *testing.T) {
	lists := map[string]string{
		"Makefile":     regexp.MustCompile(`(?m)^AREAS .*`).FindString(read(t, "Makefile")),
		"test/long.sh": regexp.MustCompile(`(?m)^core=.*\ndaemons=.*`).FindString(read(t, "test/long.sh")),
	}
	for _, s := range sources(t) {
		area, ok := strings.CutPrefix(s.dir(), "test/")
		if !ok || !strings.Contains(s.text, "{ harness.Main"+"(m) }") || buildConstraint.MatchString(s.text) {
			continue
		}
		for file, list := range lists {
			if !regexp.MustCompile(`\b` + area + `\b`).MatchString(list) {
				t.Errorf("%s does not list the area %s", file, area)
			}
		}
	}
}

var buildConstraint = regexp.MustCompile(`(?m)^//go:build (.*)$`)

// TestEveryBuildTagIsRun keeps a build tag from hiding a test from all targets, or from the linters.
func TestEveryBuildTagIsRun(t *testing.T) {
	makefile := read(t, "Makefile")
	runs := makefile + read(t, "test/long.sh")
	for _, s := range sources(t) {
		constraint := buildConstraint.FindStringSubmatch(s.text)
		if !s.isTest() || constraint == nil {
			continue
		}
		for _, tag := range strings.Split(constraint[1], " && ") {
			if !regexp.MustCompile(`-tags [\w,]*\b` + regexp.QuoteMeta(tag) + `\b`).MatchString(runs) {
				t.Errorf("%s: neither the Makefile nor test/long.sh runs the tag %s", s.path, tag)
			}
			if !regexp.MustCompile(`TAGS := [\w,]*\b` + regexp.QuoteMeta(tag) + `\b`).MatchString(makefile) {
				t.Errorf("%s: TAGS in the Makefile lacks %s", s.path, tag)
			}
		}
	}
}

// TestSubsetsNameTestsThatExist checks the names that targets select tests by: go test passes if none matches.
func TestSubsetsNameTestsThatExist(t *testing.T) {
	var tests []string
	for _, s := range sources(t) {
		for _, d := range s.file.Decls {
			if f, ok := d.(*ast.FuncDecl); ok && s.isTest() {
				tests = append(tests, f.Name.Name)
			}
		}
	}
	for _, name := range anyTestName.FindAllString(read(t, "Makefile")+read(t, "test/long.sh"), -1) {
		if !slices.Contains(tests, name) {
			t.Errorf("the Makefile or test/long.sh selects %s, which does not exist", name)
		}
	}
}

// TestTestsAreDeterministic looks for the usual ways in which a result comes to depend on chance or on the speed of
// the machine.
func TestTestsAreDeterministic(t *testing.T) {
	rules := map[string]*regexp.Regexp{
		"take the seed from testkit.Seed": regexp.MustCompile(`(seed :?=|NewPCG\(|NewSource\().*(rand\.(Uint|Int)|UnixNano)`),
		"assert no upper limit of time: make the wrong outcome wait for longer than testkit.Patience, or use testkit.BoundedWork": regexp.MustCompile(
			`if .*time\.Since\(\w+\)(; \w+)? >=? [\d *]*time\.`),
	}
	for _, s := range sources(t) {
		if !s.isTest() || s.dir() == "test/house" {
			continue
		}
		for i, line := range strings.Split(s.text, "\n") {
			if !strings.Contains(line, "time.") && !strings.Contains(line, "rand.") {
				continue
			}
			for advice, rule := range rules {
				if rule.MatchString(line) {
					t.Errorf("%s:%d: %s", s.path, i+1, advice)
				}
			}
		}
	}
}
