// SPDX-License-Identifier: Apache-2.0

package datadir

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/connectd/connectd/internal/testkit"
)

// A directory with other files, such as a home directory, is not connectd's to change.
func TestOtherFilesInTheDataDirectoryKeepTheirModes(t *testing.T) {
	dir := t.TempDir()
	modes := map[string]fs.FileMode{".": 0o755, "site": 0o755, Broker: 0o700, filepath.Join(State, "a"): 0o700}
	for name := range modes {
		testkit.Must(t, os.MkdirAll(filepath.Join(dir, name), 0o755))
		testkit.Must(t, os.Chmod(filepath.Join(dir, name), 0o755))
	}
	d, err := Open(dir)
	testkit.Must(t, err)
	testkit.Must(t, d.Close())
	for name, want := range modes {
		info, err := os.Stat(filepath.Join(dir, name))
		testkit.Must(t, err)
		if info.Mode().Perm() != want {
			t.Errorf("%s has mode %v, want %v", name, info.Mode().Perm(), want)
		}
	}
}
