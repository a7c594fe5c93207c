// SPDX-License-Identifier: Apache-2.0

// Package house tests the rules of the code base: which package may import which, the only directory that uses a
// dependency, and that the docs match the code.
package house

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
)

const module = "github.com/connectd/connectd/"

type source struct {
	path  string // from the root of the repository, with slashes
	text  string
	file  *ast.File
	lines func(ast.Node) (from, to int)
}

func (s source) dir() string  { return filepath.ToSlash(filepath.Dir(s.path)) }
func (s source) isTest() bool { return strings.HasSuffix(s.path, "_test.go") }

// sources are all Go files of the repository.
func sources(t *testing.T) []source {
	t.Helper()
	all, err := parsed()
	if err != nil {
		t.Fatal(err)
	}
	if len(all) < 50 {
		t.Fatalf("only %d Go files were found", len(all))
	}
	return all
}

// parsed reads the files once for all tests.
var parsed = sync.OnceValues(func() ([]source, error) {
	root := filepath.Join("..", "..")
	var all []source
	err := filepath.WalkDir(root, func(path string, e fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if e.IsDir() && (strings.HasPrefix(e.Name(), ".") && e.Name() != ".." || e.Name() == "testdata" || e.Name() == "build") {
			return filepath.SkipDir
		}
		if e.IsDir() || !strings.HasSuffix(path, ".go") {
			return nil
		}
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		set := token.NewFileSet()
		file, err := parser.ParseFile(set, path, text, parser.ParseComments)
		if err != nil {
			return err
		}
		rel, err := filepath.Rel(root, path)
		if err != nil {
			return err
		}
		all = append(all, source{filepath.ToSlash(rel), string(text), file, func(n ast.Node) (int, int) {
			return set.Position(n.Pos()).Line, set.Position(n.End()).Line
		}})
		return nil
	})
	return all, err
})

func (s source) imports() []string {
	var paths []string
	for _, i := range s.file.Imports {
		paths = append(paths, strings.Trim(i.Path.Value, `"`))
	}
	return paths
}

// TestContractImportsTheStandardLibraryOnly keeps plugins free of our dependencies. For all other directories, see
// TestImportsFollowTheDiagram.
func TestContractImportsTheStandardLibraryOnly(t *testing.T) {
	for _, s := range sources(t) {
		for _, path := range s.imports() {
			if s.dir() == "connect" && !s.isTest() && strings.Contains(strings.Split(path, "/")[0], ".") {
				t.Errorf("%s imports %s", s.path, path)
			}
		}
	}
}

// postgresLayers are the packages under connectors/postgrescdc/internal/, from the bottom up.
var postgresLayers = []string{"pgvalue", "settings", "server", "resources", "offset", "coverage", "stream", "table", "event", "preflight", "snapshot", "signals", "deletes"}

// TestPostgresLayersPointDownward lets a package import those below it, and never the
// connector itself.
func TestPostgresLayersPointDownward(t *testing.T) {
	const connector = "connectors/postgrescdc"
	for _, s := range sources(t) {
		rest, inside := strings.CutPrefix(s.dir(), connector+"/internal/")
		if !inside {
			continue
		}
		name, _, _ := strings.Cut(rest, "/")
		layer := slices.Index(postgresLayers, name)
		if layer < 0 {
			t.Errorf("%s is in a package that postgresLayers does not list", s.path)
			continue
		}
		for _, path := range s.imports() {
			if path == module+connector {
				t.Errorf("%s imports the connector above it", s.path)
			}
			if other, ok := strings.CutPrefix(path, module+connector+"/internal/"); ok && slices.Index(postgresLayers, other) > layer {
				t.Errorf("%s imports %s, which is above it", s.path, other)
			}
			if name == "settings" && strings.HasPrefix(path, "github.com/jackc/") {
				t.Errorf("%s imports %s: settings open no connection", s.path, path)
			}
		}
	}
}

// isTestSupport names the packages that exist for tests and may look everywhere.
func isTestSupport(path string) bool {
	return strings.Contains(path, "test/") || strings.HasPrefix(path, "internal/testkit/") || strings.HasPrefix(path, "bench/")
}

// usedBy names the only directories that may import each dependency.
var usedBy = map[string][]string{
	"github.com/IBM/sarama":               {"internal/kafka"},
	"github.com/DataDog/sketches-go":      {"transforms/window"},
	"github.com/axiomhq/hyperloglog":      {"transforms/window"},
	"github.com/cockroachdb/pebble":       {"internal/engine/state"},
	"github.com/expr-lang/expr":           {"internal/expr"},
	"github.com/prometheus/client_golang": {"internal/engine/metrics"},
	"github.com/twmb/franz-go":            {"internal/broker"},
	"github.com/spf13/cobra":              {"internal/cli"},
	"github.com/lmittmann/tint":           {"internal/server"},
	"go.yaml.in/yaml":                     {"config"},
	"github.com/hamba/avro":               {"internal/format/avro"},
	"github.com/riferrei/srclient":        {"internal/registry"},
	"github.com/jackc/pglogrepl":          {"connectors/postgrescdc"},
	"github.com/chromedp":                 {"test"},
	"github.com/youmark/pkcs8":            {"internal/java/javakeystore"},
	"software.sslmate.com/src/go-pkcs12":  {"internal/java/javakeystore"},
	"github.com/xdg-go/scram":             {"internal/kafka", "internal/broker/sasl"},
	"github.com/bufbuild/protocompile":    {"internal/format/protobuf/protoschema"},
	"google.golang.org/protobuf":          {"internal/format/protobuf"},
	"github.com/dlclark/regexp2":          {"internal/java/javaregex"},
}

func TestDependenciesStayInTheirDirectories(t *testing.T) {
	for _, s := range sources(t) {
		if s.isTest() || isTestSupport(s.path) {
			continue
		}
		for _, path := range s.imports() {
			for dep, dirs := range usedBy {
				if strings.HasPrefix(path, dep) && !slices.ContainsFunc(dirs, func(dir string) bool { return strings.HasPrefix(s.dir()+"/", dir+"/") }) {
					t.Errorf("%s imports %s, which only %s may use", s.path, path, strings.Join(dirs, " and "))
				}
			}
		}
	}
}

func TestNothingRegistersItself(t *testing.T) {
	for _, s := range sources(t) {
		for _, d := range s.file.Decls {
			if f, ok := d.(*ast.FuncDecl); ok && f.Name.Name == "init" && f.Recv == nil {
				t.Errorf("%s has an init function: plugins are introduced in cmd/connectd/main.go", s.path)
			}
		}
	}
}

func TestEveryFileNamesTheLicence(t *testing.T) {
	for _, s := range sources(t) {
		if !strings.HasPrefix(s.text, "// SPDX-License-Identifier: Apache-2.0\n") {
			t.Errorf("%s does not begin with the licence line", s.path)
		}
	}
}

// shortOnly reports whether a test skips because it runs with -short, and says so.
func shortOnly(skip *ast.CallExpr) bool {
	if len(skip.Args) != 1 {
		return false
	}
	reason, ok := skip.Args[0].(*ast.BasicLit)
	return ok && strings.HasPrefix(reason.Value, `"-short: `)
}

func TestNoTestSkips(t *testing.T) {
	for _, s := range sources(t) {
		if !s.isTest() {
			continue
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			call, ok := n.(*ast.CallExpr)
			if !ok {
				return true
			}
			sel, ok := call.Fun.(*ast.SelectorExpr)
			if ok && (sel.Sel.Name == "Skip" || sel.Sel.Name == "Skipf" || sel.Sel.Name == "SkipNow") && !shortOnly(call) {
				from, _ := s.lines(call)
				t.Errorf("%s:%d: a test that skips proves nothing", s.path, from)
			}
			if ok && sel.Sel.Name == "Sleep" {
				if x, isIdent := sel.X.(*ast.Ident); isIdent && x.Name == "time" {
					from, _ := s.lines(call)
					t.Errorf("%s:%d: a test waits for a condition, not for a time", s.path, from)
				}
			}
			return true
		})
	}
}

func TestExportedIdentifiersAreDocumented(t *testing.T) {
	for _, s := range sources(t) {
		if s.isTest() {
			continue
		}
		for _, d := range s.file.Decls {
			f, ok := d.(*ast.FuncDecl)
			if ok && f.Name.IsExported() && f.Doc == nil && !isMethodOfUnexported(f) && !isStandardMethod(f.Name.Name) {
				from, _ := s.lines(f)
				t.Errorf("%s:%d: %s has no comment", s.path, from, f.Name.Name)
			}
			g, ok := d.(*ast.GenDecl)
			if !ok || g.Tok != token.TYPE {
				continue
			}
			for _, spec := range g.Specs {
				ts := spec.(*ast.TypeSpec)
				if ts.Name.IsExported() && ts.Doc == nil && g.Doc == nil {
					from, _ := s.lines(ts)
					t.Errorf("%s:%d: %s has no comment", s.path, from, ts.Name.Name)
				}
			}
		}
	}
}

func isMethodOfUnexported(f *ast.FuncDecl) bool {
	if f.Recv == nil {
		return false
	}
	typ := f.Recv.List[0].Type
	for {
		switch x := typ.(type) {
		case *ast.StarExpr:
			typ = x.X
		case *ast.IndexExpr:
			typ = x.X
		case *ast.Ident:
			return !x.IsExported()
		default:
			return false
		}
	}
}

// isStandardMethod: methods whose meaning the standard library fixes.
func isStandardMethod(name string) bool {
	switch name {
	case "Error", "Unwrap", "String", "Len", "Less", "Swap", "Push", "Pop", "MarshalJSON", "UnmarshalJSON", "LogValue":
		return true
	}
	return false
}
