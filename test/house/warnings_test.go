// SPDX-License-Identifier: Apache-2.0

package house

import (
	"go/ast"
	"go/parser"
	"go/token"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// onlyWarnings are the directories whose problems concern the data or progress of a connector.
var onlyWarnings = []string{
	"connectors/", "transforms/", "internal/format/", "internal/expr/", "internal/kafka/",
	"internal/engine/control/", "internal/engine/plan/", "internal/engine/pipeline/", "internal/engine/commit/",
	"internal/engine/inputs/", "internal/engine/source/", "internal/engine/sink/", "internal/engine/dryrun/", "internal/engine/task/",
	"internal/engine/state/", "internal/engine/worker/",
	"internal/engine/secrets/", "internal/engine/validate/", "internal/engine/worker/catalog/", "internal/engine/worker/offsets/", "internal/engine/worker/resources/",
	"internal/engine/worker/topicadmin/", "internal/engine/worker/replay/", "internal/engine/worker/status/", "internal/engine/worker/live/", "internal/engine/worker/admin/",
}

// mayBeLogged are the messages that may be logged as errors there, with the reason.
var mayBeLogged = map[string]string{
	"record failed":    "errors.log.enable asks for it, as in Kafka Connect",
	"task failed":      "the status is FAILED and has the error",
	"connector failed": "the status is FAILED and has the error",
}

// TestProblemsAreWarnings keeps a problem from reaching only the log: use connect.Warnings, or level INFO if nobody needs to act.
func TestProblemsAreWarnings(t *testing.T) {
	used := map[string]bool{}
	for _, s := range sources(t) {
		in := func(dir string) bool { return strings.HasPrefix(s.path, dir) }
		if s.isTest() || slices.Contains(s.imports(), "testing") || !slices.ContainsFunc(onlyWarnings, in) {
			continue
		}
		for n, message := range loggedProblems(s.file) {
			if used[message] = true; mayBeLogged[message] == "" {
				line, _ := s.lines(n)
				t.Errorf("%s:%d logs at level WARN or ERROR: use connect.Warnings, or INFO if nobody needs to act", s.path, line)
			}
		}
	}
	for message := range mayBeLogged {
		if !used[message] {
			t.Errorf("nothing logs %q any more: remove it from mayBeLogged", message)
		}
	}
}

// loggedProblems returns what logs at level WARN or ERROR in a file, with the message if that is a literal. Without types,
// each method with such a name counts, except for the Error of an error, and a Warn of something else than a logger that only
// gets a variable.
func loggedProblems(file *ast.File) map[ast.Node]string {
	found, called := map[ast.Node]string{}, map[ast.Node]*ast.CallExpr{}
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.CallExpr:
			called[n.Fun] = n
		case *ast.SelectorExpr:
			call, name := called[n], n.Sel.Name
			switch {
			case call != nil && len(call.Args) > 0 && (name == "Warn" || name == "Error"):
				if name == "Error" || isLogger(n.X) || len(call.Args) > 1 || lastName(call.Args[0]) == "" {
					found[n] = literal(call.Args[0])
				}
			case name == "Warn" && call == nil, name == "Error" && call == nil && isLogger(n.X):
				found[n] = ""
			case slices.Contains([]string{"WarnContext", "ErrorContext", "LevelWarn", "LevelError"}, name):
				found[n] = ""
			}
		}
		return true
	})
	return found
}

func isLogger(e ast.Expr) bool { return strings.Contains(strings.ToLower(lastName(e)), "log") }

// lastName returns the name that an expression ends with; "" if there is none.
func lastName(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return e.Name
	case *ast.SelectorExpr:
		return e.Sel.Name
	case *ast.CallExpr:
		return lastName(e.Fun)
	}
	return ""
}

// literal returns the value of a string literal; "" for other expressions.
func literal(e ast.Expr) string {
	lit, ok := e.(*ast.BasicLit)
	if !ok {
		return ""
	}
	text, _ := strconv.Unquote(lit.Value) // "" for numbers
	return text
}

func TestLoggedProblemsAreFound(t *testing.T) {
	for code, want := range map[string]int{
		`t.log.Warn("a")`: 1, `slog.Error(text)`: 1, `l.With("a", 1).WarnContext(ctx, "a")`: 1, `l.Log(ctx, slog.LevelError, "a")`: 1,
		`say := t.log.Warn`: 1, `say := t.Log.Error`: 1, `t.log.Info("a", "error", err.Error())`: 0, `var e *url.Error`: 0,
		`l.Warn("a" + b)`: 1, `l.Warn(text, "a", 1)`: 1, `cluster.Warn(t.warnings)`: 0,
	} {
		file, err := parser.ParseFile(token.NewFileSet(), "", "package p; func f() {"+code+"}", 0)
		if err != nil {
			t.Fatal(err)
		}
		if got := len(loggedProblems(file)); got != want {
			t.Errorf("%d problems are found in %s, want %d", got, code, want)
		}
	}
}
