// SPDX-License-Identifier: Apache-2.0

package house

import (
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/connectd/connectd/internal/testkit"
)

var (
	diagramBox   = regexp.MustCompile(`(\w+)\["([\w/]+)`)
	diagramArrow = regexp.MustCompile(`(?m)^ +(\w+) --> ([\w& ]+)$`)
)

// graph has the targets of the edges from each node.
type graph map[string]map[string]bool

func (g graph) add(from, to string) {
	if g[from] == nil {
		g[from] = map[string]bool{}
	}
	g[from][to] = true
}

// reach adds the nodes to seen that edges lead to from a node, directly or through nodes that may be passed.
func (g graph) reach(from string, passes func(string) bool, seen map[string]bool) map[string]bool {
	for to := range g[from] {
		if !seen[to] {
			if seen[to] = true; passes(to) {
				g.reach(to, passes, seen)
			}
		}
	}
	return seen
}

// TestImportsFollowTheDiagram takes the diagram of packages in docs/DESIGN.md as the rule for imports. A box stands for
// a directory with those below it. Small packages without a box count as part of whatever imports them.
func TestImportsFollowTheDiagram(t *testing.T) {
	text, err := os.ReadFile(filepath.Join("..", "..", "docs", "DESIGN.md"))
	testkit.Must(t, err)
	_, diagram, _ := strings.Cut(string(text), "## Packages")
	diagram, _, _ = strings.Cut(diagram, "\n```\n")
	exists := func(dir string) bool { _, err := os.Stat(filepath.Join("..", "..", dir)); return err == nil }
	dirs, boxes, arrows := map[string]string{}, map[string]bool{}, graph{}
	for _, m := range diagramBox.FindAllStringSubmatch(diagram, -1) {
		for _, parent := range []string{"internal/engine/", "internal/", ""} {
			if exists(parent + m[2]) {
				dirs[m[1]], boxes[parent+m[2]] = parent+m[2], true
				break
			}
		}
		if dirs[m[1]] == "" {
			t.Fatalf("the diagram has %s, which is no directory", m[2])
		}
	}
	for _, m := range diagramArrow.FindAllStringSubmatch(diagram, -1) {
		for _, to := range strings.Split(m[2], " & ") {
			arrows.add(dirs[m[1]], dirs[to])
		}
	}
	if len(boxes) < 20 {
		t.Fatalf("only %d boxes were found", len(boxes))
	}
	node := func(dir string) string {
		for box := dir; box != "."; box = path.Dir(box) {
			if boxes[box] {
				return box
			}
		}
		return dir
	}
	imports := graph{}
	for _, s := range sources(t) {
		for _, p := range s.imports() {
			if dir, ours := strings.CutPrefix(p, module); ours && !s.isTest() && !isTestSupport(s.path) {
				imports.add(node(s.dir()), node(dir))
			}
		}
	}
	for from := range boxes {
		allowed := arrows.reach(from, func(string) bool { return true }, map[string]bool{})
		used := imports.reach(from, func(dir string) bool { return !boxes[dir] }, map[string]bool{})
		if allowed[from] {
			t.Errorf("the diagram has a cycle through %s", from)
		}
		for to := range used {
			if boxes[to] && to != from && !allowed[to] {
				t.Errorf("%s imports %s, but no arrows lead there", from, to)
			}
		}
		for to := range arrows[from] {
			if !used[to] {
				t.Errorf("the diagram has an arrow from %s to %s, which it does not import", from, to)
			}
		}
	}
}
