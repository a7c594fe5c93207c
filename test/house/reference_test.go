// SPDX-License-Identifier: Apache-2.0

package house

import (
	"cmp"
	"flag"
	"fmt"
	"go/ast"
	"go/token"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect/connecttest"
)

var update = flag.Bool("update", false, "write the tables of docs/reference/api.md")

// TestReferenceHasMembersAndHeaders writes the tables of what connectd adds to answers and
// records. Their texts are the comments of the declarations.
func TestReferenceHasMembersAndHeaders(t *testing.T) {
	all := sources(t)
	connecttest.PageTables(t, filepath.Join("..", "..", "docs", "reference", "api.md"), map[string]string{
		"members": members(t, all), "headers": headers(t, all),
	}, *update)
}

// answers are the routes whose answers have a type.
var answers = map[string]string{
	"InstanceStatus": "GET /connectors/{name}/status", "TaskReport": "GET /connectors/{name}/status",
	"ConfigInfos": "PUT /connector-plugins/{plugin}/config/validate", "body": "GET /health", "ConnectorStatus": "GET /connectors/{name}/status",
}

// members are the members of JSON answers that begin with connectd_.
func members(t *testing.T, all []source) string {
	t.Helper()
	rows := []string{}
	for _, s := range all {
		if s.isTest() || !strings.HasPrefix(s.path, "internal/engine/") || s.dir() == "internal/engine/topics" {
			continue
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			typ, ok := n.(*ast.TypeSpec)
			if !ok {
				return true
			}
			fields, ok := typ.Type.(*ast.StructType)
			if !ok {
				return true
			}
			for _, f := range fields.Fields.List {
				if name := member(f); strings.HasPrefix(name, "connectd_") {
					if answers[typ.Name.Name] == "" {
						t.Errorf("%s: %s has the member %s; name its route in answers", s.path, typ.Name.Name, name)
					}
					rows = append(rows, fmt.Sprintf("| `%s` | `%s` | %s |\n", answers[typ.Name.Name], name, meaning(t, s, name, f.Doc, f.Comment)))
				}
			}
			return true
		})
	}
	return table("| Answer of | Member | |\n|---|---|---|\n", rows)
}

// member is the name of a field in JSON.
func member(f *ast.Field) string {
	if f.Tag == nil {
		return ""
	}
	tag, err := strconv.Unquote(f.Tag.Value)
	if err != nil {
		return ""
	}
	name, _, _ := strings.Cut(reflect.StructTag(tag).Get("json"), ",")
	return name
}

// headers are the constants that begin with __connectd.
func headers(t *testing.T, all []source) string {
	t.Helper()
	rows := []string{}
	for _, s := range all {
		if s.isTest() {
			continue
		}
		for _, d := range s.file.Decls {
			g, ok := d.(*ast.GenDecl)
			if !ok || g.Tok != token.CONST {
				continue
			}
			for _, spec := range g.Specs {
				v := spec.(*ast.ValueSpec)
				if len(v.Values) != 1 {
					continue
				}
				lit, ok := v.Values[0].(*ast.BasicLit)
				if !ok || !strings.HasPrefix(lit.Value, `"__connectd.`) {
					continue
				}
				name := strings.Trim(lit.Value, `"`)
				rows = append(rows, fmt.Sprintf("| `%s` | %s |\n", name, meaning(t, s, name, v.Doc, v.Comment)))
			}
		}
	}
	return table("| Header | |\n|---|---|\n", rows)
}

// meaning is the comment of a declaration, without the name that it begins with.
func meaning(t *testing.T, s source, name string, groups ...*ast.CommentGroup) string {
	t.Helper()
	for _, g := range groups {
		text := strings.Join(strings.Fields(g.Text()), " ")
		for _, verb := range []string{" is ", " are ", " names "} {
			if subject, rest, ok := strings.Cut(text, verb); ok && !strings.Contains(subject, " ") {
				text = rest
				break
			}
		}
		if text != "" {
			return strings.ToUpper(text[:1]) + strings.TrimSuffix(text[1:], ".")
		}
	}
	t.Errorf("%s: %s needs a comment: it is its description in docs/reference/api.md", s.path, name)
	return ""
}

func table(head string, rows []string) string {
	slices.SortFunc(rows, func(a, b string) int { return cmp.Compare(a, b) })
	return head + strings.Join(rows, "")
}
