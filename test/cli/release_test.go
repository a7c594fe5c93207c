// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"debug/elf"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"
)

// TestReleaseBinaryIsStatic builds the binary like a release.
func TestReleaseBinaryIsStatic(t *testing.T) {
	if testing.Short() {
		t.Skip("-short: builds the release binary")
	}
	dir := t.TempDir()
	build := exec.Command("make", "-C", "../..", "build", "BUILD="+dir)
	build.Env = append(os.Environ(), "GOOS=linux")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("make build: %v\n%s", err, out)
	}
	path := filepath.Join(dir, "connectd")
	checkStatic(t, path)
	out, err := exec.Command(path, "version").CombinedOutput()
	if err != nil || !regexp.MustCompile(`commit [0-9a-f]{16},`).Match(out) {
		t.Errorf("connectd version: %v, %s; want a commit", err, out)
	}
}

func checkStatic(t *testing.T, path string) {
	t.Helper()
	f, err := elf.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	for _, p := range f.Progs {
		if p.Type == elf.PT_INTERP {
			t.Error("the binary needs a dynamic linker")
		}
	}
	if libraries, err := f.ImportedLibraries(); err != nil || len(libraries) > 0 {
		t.Errorf("the binary needs %v (%v)", libraries, err)
	}
}
