// SPDX-License-Identifier: Apache-2.0

package file

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// isGlob reports whether the option file is a pattern: it has a wildcard, and no file has exactly
// this name.
func isGlob(pattern string) bool {
	if !strings.ContainsAny(pattern, `*?[`) {
		return false
	}
	_, err := os.Lstat(pattern)
	return err != nil
}

func dirOf(path string) string { return filepath.Dir(path) }

// findPaths adds tails for new paths that match the pattern.
func (t *sourceTask) findPaths() error {
	if t.now().Before(t.rescan) {
		return nil
	}
	if t.rescan = t.now().Add(t.set.interval); !t.glob {
		return nil
	}
	if base := dirOf(t.set.pattern); !strings.ContainsAny(base, `*?[`) {
		t.watch.addDir(base)
	}
	paths, err := filepath.Glob(t.set.pattern)
	if err != nil {
		return fmt.Errorf("list files matching %s: %w", t.set.pattern, err)
	}
	slices.Sort(paths)
	for _, path := range paths {
		if t.paths[path] != nil {
			continue
		}
		if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() {
			t.add(path)
		}
	}
	if len(t.tails) == 0 {
		t.warnings.Set(missingFile, t.set.pattern, "No regular file matches "+t.set.pattern+". The source waits for one; check the pattern.")
		t.warned = true
	} else if t.warned {
		t.warnings.Clear(missingFile, t.set.pattern)
		t.warned = false
	}
	return nil
}
