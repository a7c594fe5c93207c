// SPDX-License-Identifier: Apache-2.0

package guides

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"testing"

	"github.com/connectd/connectd/test/harness"
)

const root = "../.."

func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == asCurl {
		if err := curl(os.Args[2:]); err != nil {
			fmt.Fprintln(os.Stderr, "curl:", err)
			os.Exit(1)
		}
		return
	}
	harness.Main(m)
}

// TestPages follows each page with a worker and a database of its own, and all pages in a row with the same ones.
func TestPages(t *testing.T) {
	connectd, shopdb := harness.Binary(t), filepath.Join(t.TempDir(), "shopdb")
	if out, err := exec.Command("go", "build", "-o", shopdb, root+"/examples/demo/shopdb").CombinedOutput(); err != nil {
		t.Fatalf("build shopdb: %v\n%s", err, out)
	}
	guides, err := fs.Glob(os.DirFS(root), "docs/guides/*.md")
	if err != nil || len(guides) == 0 {
		t.Fatalf("found no guides: %v", err)
	}
	t.Run("in a row", func(t *testing.T) {
		t.Parallel()
		r := newReader(t, connectd, shopdb)
		r.replaceCurl() // so that machines with curl test the stand-in, too
		r.follow("README.md", read(t, "README.md"))
		for _, page := range guides {
			r.follow(page, slices.DeleteFunc(read(t, page), func(s step) bool { return s.section == "Before you start" }))
		}
	})
	for _, page := range append([]string{"README.md"}, guides...) {
		t.Run(path.Base(page), func(t *testing.T) {
			t.Parallel()
			r := newReader(t, connectd, shopdb)
			if _, err := exec.LookPath("curl"); err != nil {
				t.Log("curl is not installed: a stand-in makes the requests")
				r.replaceCurl()
			}
			r.follow(page, read(t, page))
		})
	}
}

func read(t *testing.T, page string) []step {
	text, err := os.ReadFile(filepath.Join(root, page))
	if err != nil {
		t.Fatal(err)
	}
	steps, err := parse(string(text))
	if err != nil {
		t.Fatalf("%s: %v", page, err)
	}
	if len(steps) == 0 {
		t.Fatalf("%s has no commands", page)
	}
	return steps
}
