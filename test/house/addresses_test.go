// SPDX-License-Identifier: Apache-2.0

package house

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// unpublished matches a public repository, module or image of connectd. Import paths do not match.
var unpublished = regexp.MustCompile(strings.Join([]string{
	`(://|git@)(www\.)?github\.com[/:]connectd\b`,
	`(githubusercontent\.com|ghcr\.io|quay\.io|docker\.io|pkg\.go\.dev/github\.com)/connectd\b`,
	`\bgo (get|install|run) (-\S+ )*github\.com/connectd\b`,
	`github\.com/connectd/\S+@(latest|main|v\d)`,
	`\b(docker|podman) pull \S*connectd`,
}, "|"))

// TestNothingPointsToAnUnpublishedAddress checks that all instructions start from the checkout: the project has no
// public repository, module or image.
func TestNothingPointsToAnUnpublishedAddress(t *testing.T) {
	root := filepath.Join("..", "..")
	all := texts(t)
	for _, dir := range []string{"config", "deploy", "examples/demo", "internal/cli/template", ".github"} {
		err := filepath.WalkDir(filepath.Join(root, dir), func(path string, e fs.DirEntry, err error) error {
			if err != nil || e.IsDir() {
				return err
			}
			text, err := os.ReadFile(path)
			all[strings.TrimPrefix(filepath.ToSlash(path), "../../")] = string(text)
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	for path, text := range all {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		for i, line := range strings.Split(text, "\n") {
			if strings.Contains(line, "connectd") && unpublished.MatchString(line) {
				t.Errorf("%s:%d: %q does not exist; start from the checkout", path, i+1, unpublished.FindString(line))
			}
		}
	}
}

// texts are the Go files, docs and scripts of the repository by path.
func texts(t *testing.T) map[string]string {
	t.Helper()
	all := map[string]string{}
	for _, s := range sources(t) {
		all[s.path] = s.text
	}
	root := filepath.Join("..", "..")
	for _, pattern := range []string{"*.md", "Makefile", "*/*.md", "*/*/*.md", "*/*/*/*.md", "*/*.sh", "*/*/*.sh", "config/*", "internal/ui/assets/*"} {
		paths, err := filepath.Glob(filepath.Join(root, pattern))
		if err != nil {
			t.Fatal(err)
		}
		for _, path := range paths {
			text, err := os.ReadFile(path)
			if err != nil {
				continue // a directory
			}
			rel, err := filepath.Rel(root, path)
			if err != nil {
				t.Fatal(err)
			}
			all[filepath.ToSlash(rel)] = string(text)
		}
	}
	return all
}
