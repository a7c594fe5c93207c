// SPDX-License-Identifier: Apache-2.0

package house

import (
	"go/ast"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect/connecttest"
)

// raisers name the parts of connectd for users, by directory. The first that matches counts.
var raisers = [][2]string{
	{"connectors/postgrescdc", "PostgreSQL connector"}, {"connectors/file", "file connectors"}, {"connectors/kafka", "Kafka connectors"},
	{"connectors/", "other connectors"}, {"transforms", "transforms"}, {"internal/format", "converters"},
	{"internal/engine/control", "any task"}, {"internal/engine/plan", "any task"}, {"internal/engine/pipeline", "any task"}, {"internal/engine/commit", "any task"},
	{"internal/engine/inputs", "any task"}, {"internal/engine/source", "any task"}, {"internal/engine/sink", "any task"},
	{"internal/engine/state", "any task"}, {"internal/kafka", "any task"},
	{"internal/broker", "embedded broker"}, {"internal/registry", "embedded registry"}, {"internal/", "worker"},
}

var (
	snakeCase = regexp.MustCompile(`^[a-z]+(_[a-z0-9]+)+$`)
	kindName  = regexp.MustCompile(`^([wW]arn|Missing)[A-Z]|^kind$`)
)

// TestReferenceHasKindsOfWarnings writes the table of docs/reference/warnings.md. A new kind only needs `make reference`.
func TestReferenceHasKindsOfWarnings(t *testing.T) {
	all := slices.DeleteFunc(slices.Clone(sources(t)), func(s source) bool { return s.isTest() })
	by := map[string]map[string]bool{}
	for dir, kinds := range kindsOfWarnings(all) {
		i := slices.IndexFunc(raisers, func(r [2]string) bool { return strings.HasPrefix(dir, r[0]) })
		for _, kind := range kinds {
			if i < 0 || !snakeCase.MatchString(kind) {
				continue
			}
			if by[kind] == nil {
				by[kind] = map[string]bool{}
			}
			by[kind][raisers[i][1]] = true
		}
	}
	table := "| Kind | Raised by |\n|---|---|\n"
	for _, kind := range slices.Sorted(maps.Keys(by)) {
		table += "| `" + kind + "` | " + strings.Join(slices.Sorted(maps.Keys(by[kind])), ", ") + " |\n"
	}
	connecttest.PageTables(t, filepath.Join("..", "..", "docs", "reference", "warnings.md"), map[string]string{"kinds": table}, *update)
}

// kindsOfWarnings returns the kinds by directory: the texts that are used as one, and the constants that are or have the name
// of one.
func kindsOfWarnings(all []source) map[string][]string {
	kinds, used := map[string][]string{}, map[string]bool{}
	for _, s := range all {
		ast.Inspect(s.file, func(n ast.Node) bool {
			if e := kindIn(n); e != nil {
				kinds[s.dir()] = append(kinds[s.dir()], literal(e))
				used[lastName(e)] = true
			}
			return true
		})
	}
	for _, s := range all {
		ast.Inspect(s.file, func(n ast.Node) bool {
			if v, ok := n.(*ast.ValueSpec); ok && len(v.Values) == len(v.Names) {
				for i, name := range v.Names {
					if used[name.Name] || kindName.MatchString(name.Name) {
						kinds[s.dir()] = append(kinds[s.dir()], literal(v.Values[i]))
					}
				}
			}
			return true
		})
	}
	return kinds
}

// kindIn returns the kind that a call of a method of Warnings or a field has; nil for other nodes.
func kindIn(n ast.Node) ast.Expr {
	switch n := n.(type) {
	case *ast.CallExpr:
		raises := map[string]int{"Add": 4, "Set": 3, "Note": 3, "Check": 4, "Replace": 2, "Clear": 2}
		if _, method := n.Fun.(*ast.SelectorExpr); method && len(n.Args) > 0 && len(n.Args) == raises[lastName(n.Fun)] {
			return n.Args[0]
		}
	case *ast.KeyValueExpr:
		if strings.EqualFold(lastName(n.Key), "kind") {
			return n.Value
		}
	}
	return nil
}
