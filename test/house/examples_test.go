// SPDX-License-Identifier: Apache-2.0

package house

import (
	"go/ast"
	"go/doc"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// TestExamplesKnowTheModules: examples/plugins is a module of its own, whose list of dependencies has to
// follow that of connectd.
func TestExamplesKnowTheModules(t *testing.T) {
	list := exec.Command("go", "list", "-mod=readonly", "-deps", "-test", "./...")
	list.Dir = filepath.Join("..", "..", "examples", "plugins")
	list.Env = append(list.Environ(), "GOWORK=off")
	if out, err := list.CombinedOutput(); err != nil {
		t.Errorf("run `go mod tidy` in examples/plugins: %v\n%.2000s", err, out)
	}
}

// TestExamplesAreShort keeps the module of examples as small as a plugin can be.
func TestExamplesAreShort(t *testing.T) {
	for _, s := range sources(t) {
		if n := strings.Count(s.text, "\n"); s.dir() == "examples/plugins" && !s.isTest() && n >= 150 {
			t.Errorf("%s has %d lines, want less than 150", s.path, n)
		}
	}
}

// TestContractsHaveExamples looks for an example of each interface that a plugin makes. Only those with
// their output are run.
func TestContractsHaveExamples(t *testing.T) {
	var contracts []string
	var tests []*ast.File
	for _, s := range sources(t) {
		if s.dir() != "connect" {
			continue
		}
		if s.isTest() {
			tests = append(tests, s.file)
		}
		if s.path == "connect/plugin.go" {
			contracts = made(s.file)
		}
	}
	if len(contracts) < 7 {
		t.Fatalf("plugins make only %v", contracts)
	}
	examples := map[string]bool{}
	for _, e := range doc.Examples(tests...) {
		examples[e.Name] = true
		if e.Output == "" && !e.EmptyOutput {
			t.Errorf("Example%s has no output, so it does not run", e.Name)
		}
	}
	for _, name := range contracts {
		if !examples[name] {
			t.Errorf("there is no Example%s", name)
		}
	}
}

// made returns the types that functions in fields named New… return.
func made(file *ast.File) []string {
	var types []string
	ast.Inspect(file, func(n ast.Node) bool {
		f, ok := n.(*ast.Field)
		if !ok || len(f.Names) != 1 || !strings.HasPrefix(f.Names[0].Name, "New") {
			return true
		}
		if fn, ok := f.Type.(*ast.FuncType); ok && fn.Results != nil {
			if typ, ok := fn.Results.List[0].Type.(*ast.Ident); ok && !slices.Contains(types, typ.Name) {
				types = append(types, typ.Name)
			}
		}
		return true
	})
	return types
}
