// SPDX-License-Identifier: Apache-2.0

package pgtest

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/connectd/connectd/internal/testkit"
)

// TestServerDiesWithItsProcess kills a process that has started a server; neither
// the server nor its directory may stay for long.
func TestServerDiesWithItsProcess(t *testing.T) {
	Long(t)
	cmd := exec.Command(os.Args[0])
	// In the shared temporary directory, tests of other packages would remove the
	// directory of the dead process before this one has looked at it.
	cmd.Env = append(os.Environ(), startAndHang+"=1", "TMPDIR="+openTempDir(t))
	cmd.Stderr = os.Stderr
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	var pid int
	var dir string
	_, scanErr := fmt.Fscan(out, &pid, &dir)
	if err := cmd.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = cmd.Wait() // says that it was killed
	if scanErr != nil {
		t.Fatalf("read pid of the server: %v", scanErr)
	}
	testkit.Eventually(t, "the server ends", func() bool { return !isPostgres(pid) })
	if _, err := os.Stat(filepath.Join(dir, "data")); err != nil {
		t.Fatalf("data of the dead process: %v", err)
	}
	sweep(filepath.Dir(dir))
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("directory of the dead process: %v", err)
	}
}
