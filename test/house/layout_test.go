// SPDX-License-Identifier: Apache-2.0

package house

import (
	"go/ast"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// topLevel are the directories of the repository that may have Go files.
var topLevel = []string{"bench", "cmd", "config", "connect", "connectors", "daemon", "deploy", "examples", "internal", "test", "transforms"}

// TestLayout keeps the contract free of anything else, and the public packages small.
func TestLayout(t *testing.T) {
	for _, s := range sources(t) {
		parts := strings.Split(s.path, "/")
		if !slices.Contains(topLevel, parts[0]) {
			t.Errorf("%s: the layout has no directory %s/ for Go files; see docs/DESIGN.md", s.path, parts[0])
		}
		if parts[0] == "connect" && s.dir() != "connect" && s.dir() != "connect/connecttest" {
			t.Errorf("%s: connect/ has the contract and its acceptance suites only", s.path)
		}
		if parts[0] == "cmd" && !s.isTest() && s.path != "cmd/connectd/main.go" {
			t.Errorf("%s: cmd/connectd/main.go lists the plugins; commands are in internal/cli/", s.path)
		}
		if parts[0] == "daemon" && !s.isTest() && s.path != "daemon/main.go" && s.path != "daemon/services.go" {
			t.Errorf("%s: daemon/ has only what a custom binary needs; the rest is in internal/cli/ and internal/server/", s.path)
		}
	}
}

// TestConnectorsHaveTheSameFiles: who knows one connector finds the way in the others.
func TestConnectorsHaveTheSameFiles(t *testing.T) {
	has := map[string][]string{}
	for _, s := range sources(t) {
		if path.Dir(s.dir()) == "connectors" {
			has[s.dir()] = append(has[s.dir()], path.Base(s.path))
		}
	}
	if len(has) < 4 {
		t.Errorf("only %d connectors were found", len(has))
	}
	for dir, files := range has {
		if !slices.Contains(files, "doc.go") || !slices.Contains(files, "source.go") && !slices.Contains(files, "sink.go") {
			t.Errorf("%s needs doc.go, and source.go or sink.go", dir)
		}
		if !slices.Contains(files, "config.go") && dir != "connectors/postgrescdc" { // internal/settings
			t.Errorf("%s needs config.go", dir)
		}
	}
}

// TestRulesOfJavaAreTogether looks for functions that do something as Java does, and say so in their names.
func TestRulesOfJavaAreTogether(t *testing.T) {
	for _, s := range sources(t) {
		if s.isTest() || strings.HasPrefix(s.path, "internal/java/") {
			continue
		}
		for _, d := range s.file.Decls {
			if f, ok := d.(*ast.FuncDecl); ok && strings.Contains(strings.ToLower(f.Name.Name), "java") {
				t.Errorf("%s: %s belongs in a package of internal/java/", s.path, f.Name.Name)
			}
		}
	}
}

// growingDelay finds a delay that a retry loop doubles.
var growingDelay = regexp.MustCompile(`(?i)(backoff|delay|interval|pause|retry|sleep|wait)\w*\s*(\*=|<<=?|\*\s*\d)`)

// TestBackoffHasOnePolicy looks for retries that compute their own delays.
func TestBackoffHasOnePolicy(t *testing.T) {
	for _, s := range sources(t) {
		if s.isTest() || s.dir() == "internal/backoff" {
			continue
		}
		for i, line := range strings.Split(s.text, "\n") {
			if strings.ContainsAny(line, "*<") && growingDelay.MatchString(line) {
				t.Errorf("%s:%d computes a delay: use backoff.Policy", s.path, i+1)
			}
		}
	}
}

// TestConfigKeysAreDeclaredByBuilders: connect.StringKey and its siblings are the only functions that fill
// in a ConfigKey.
func TestConfigKeysAreDeclaredByBuilders(t *testing.T) {
	for _, s := range sources(t) {
		if s.isTest() || s.dir() == "connect" {
			continue
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			list, ok := n.(*ast.CompositeLit)
			if !ok {
				return true
			}
			bad := isConfigKey(list.Type) && len(list.Elts) > 0
			if array, ok := list.Type.(*ast.ArrayType); ok && isConfigKey(array.Elt) {
				bad = slices.ContainsFunc(list.Elts, func(e ast.Expr) bool { _, literal := e.(*ast.CompositeLit); return literal })
			}
			if bad {
				from, _ := s.lines(list)
				t.Errorf("%s:%d: declare the key with connect.StringKey or one of its siblings", s.path, from)
			}
			return true
		})
	}
}

func isConfigKey(typ ast.Expr) bool {
	sel, ok := typ.(*ast.SelectorExpr)
	return ok && sel.Sel.Name == "ConfigKey"
}

// TestWaitingIsInTestkit looks for tests with their own versions of testkit.Eventually and testkit.Deadline.
func TestWaitingIsInTestkit(t *testing.T) {
	for _, s := range sources(t) {
		if !s.isTest() {
			continue
		}
		for _, d := range s.file.Decls {
			f, ok := d.(*ast.FuncDecl)
			if !ok || f.Recv != nil || f.Type.Results == nil && f.Type.Params == nil {
				continue
			}
			from, _ := s.lines(f)
			if takesCondition(f) && calls(f, "NewTicker", "Tick", "After") {
				t.Errorf("%s:%d: %s waits for a condition: use testkit.Eventually or testkit.Succeeds", s.path, from, f.Name.Name)
			}
			if len(f.Type.Params.List) == 1 && calls(f, "WithTimeout") && returnsOnly(f, "Context") {
				t.Errorf("%s:%d: %s returns the context of a test: use testkit.Deadline", s.path, from, f.Name.Name)
			}
		}
	}
}

// takesCondition reports whether a parameter is a func() bool or func() error.
func takesCondition(f *ast.FuncDecl) bool {
	return slices.ContainsFunc(f.Type.Params.List, func(p *ast.Field) bool {
		fn, ok := p.Type.(*ast.FuncType)
		if !ok || len(fn.Params.List) > 0 || fn.Results == nil || len(fn.Results.List) != 1 {
			return false
		}
		result, ok := fn.Results.List[0].Type.(*ast.Ident)
		return ok && (result.Name == "bool" || result.Name == "error")
	})
}

func returnsOnly(f *ast.FuncDecl, name string) bool {
	if f.Type.Results == nil || len(f.Type.Results.List) != 1 {
		return false
	}
	sel, ok := f.Type.Results.List[0].Type.(*ast.SelectorExpr)
	return ok && sel.Sel.Name == name
}

func calls(f *ast.FuncDecl, names ...string) bool {
	found := false
	ast.Inspect(f, func(n ast.Node) bool {
		if call, ok := n.(*ast.CallExpr); ok {
			if sel, ok := call.Fun.(*ast.SelectorExpr); ok && slices.Contains(names, sel.Sel.Name) {
				found = true
			}
		}
		return !found
	})
	return found
}

// fileName is the name of a file, as docs mention it.
var fileName = regexp.MustCompile(`(?:^|[\s(])([a-z]\w*\.go)\b`)

// TestMapsNameFilesThatExist checks the comments of packages, which list their files by step.
func TestMapsNameFilesThatExist(t *testing.T) {
	all := sources(t)
	exists := map[string]bool{}
	for _, s := range all {
		exists[s.path] = true
	}
	named := 0
	for _, s := range all {
		if s.file.Doc == nil || s.isTest() {
			continue
		}
		for _, name := range fileName.FindAllStringSubmatch(s.file.Doc.Text(), -1) {
			named++
			if !exists[s.dir()+"/"+name[1]] {
				t.Errorf("%s: the package has no file %s", s.path, name[1])
			}
		}
	}
	if named < 20 {
		t.Errorf("only %d names of files were found", named)
	}
}

// calledMethod is a line of the path of a record in connect/doc.go.
var calledMethod = regexp.MustCompile(`(?m)^\t([A-Z]\w+)\.([A-Z]\w+)`)

// TestPathOfARecordNamesMethods checks the order of calls that connect/doc.go describes.
func TestPathOfARecordNamesMethods(t *testing.T) {
	methods, text := map[string]bool{}, ""
	for _, s := range sources(t) {
		if s.dir() != "connect" || s.isTest() {
			continue
		}
		if s.path == "connect/doc.go" {
			text = s.file.Doc.Text()
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			typ, ok := n.(*ast.TypeSpec)
			if !ok {
				return true
			}
			if contract, ok := typ.Type.(*ast.InterfaceType); ok {
				for _, m := range contract.Methods.List {
					for _, name := range m.Names {
						methods[typ.Name.Name+"."+name.Name] = true
					}
				}
			}
			return true
		})
	}
	calls := calledMethod.FindAllStringSubmatch(text, -1)
	if len(calls) < 10 {
		t.Errorf("connect/doc.go names only %d calls", len(calls))
	}
	for _, c := range calls {
		if name := c[1] + "." + c[2]; !methods[name] {
			t.Errorf("connect/doc.go says that the engine calls %s, which does not exist", name)
		}
	}
}
