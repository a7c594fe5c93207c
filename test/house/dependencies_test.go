// SPDX-License-Identifier: Apache-2.0

package house

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// required are the direct requirements in a go.mod.
var required = regexp.MustCompile(`(?m)^\t(\S+) v(\S+)$`)

// TestDependenciesAreWeighed keeps docs/reference/dependencies.md complete, and its versions current.
func TestDependenciesAreWeighed(t *testing.T) {
	root := filepath.Join("..", "..")
	list, err := os.ReadFile(filepath.Join(root, "go.mod"))
	if err != nil {
		t.Fatal(err)
	}
	page, err := os.ReadFile(filepath.Join(root, "docs", "reference", "dependencies.md"))
	if err != nil {
		t.Fatal(err)
	}
	modules := required.FindAllStringSubmatch(string(list), -1)
	if len(modules) < 10 {
		t.Fatalf("only %d requirements were found in go.mod", len(modules))
	}
	for _, m := range modules {
		if !strings.Contains(string(page), "`"+m[1]+"`") {
			t.Errorf("docs/reference/dependencies.md does not mention %s", m[1])
		}
		row := "| `" + m[1] + "` | "
		if strings.Contains(string(page), "\n"+row) && !strings.HasPrefix(m[2], "0.0.0-") && !strings.Contains(string(page), row+m[2]+" |") {
			t.Errorf("docs/reference/dependencies.md does not have the version %s of %s", m[2], m[1])
		}
	}
}
