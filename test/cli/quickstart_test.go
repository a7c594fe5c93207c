// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"bufio"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/connectd/connectd/internal/testkit"
	"github.com/connectd/connectd/test/harness"
)

// TestQuickstart starts the example in an empty directory, and again in the same one.
func TestQuickstart(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for _, attempt := range []string{"first", "second"} {
		cmd := exec.Command(harness.Binary(t), "quickstart", "--dir", filepath.Join(dir, "example"))
		cmd.Dir, cmd.Env = dir, append(os.Environ(), "CONNECT_BOOTSTRAP_SERVERS=127.0.0.1:1") // meant for another worker
		out, err := cmd.StdoutPipe()
		if err == nil {
			err = cmd.Start()
		}
		if err != nil {
			t.Fatal(err)
		}
		results := 0
		for lines := bufio.NewScanner(out); results < 2 && lines.Scan(); {
			if !strings.Contains(lines.Text(), "Next: ") {
				t.Errorf("a line does not name the next step: %s", lines.Text())
			}
			if strings.Contains(lines.Text(), "in total") {
				results++
			}
		}
		if err := cmd.Process.Signal(syscall.SIGINT); err != nil {
			t.Error(err)
		}
		if err := cmd.Wait(); err != nil || results < 2 {
			t.Fatalf("the %s run has printed %d results, and ended with %v", attempt, results, err)
		}
	}
}

// TestQuickstartNeedsItsOwnDirectory: the example says to remove its directory afterwards.
func TestQuickstartNeedsItsOwnDirectory(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	harness.WriteFile(t, filepath.Join(dir, "thesis.txt"), "mine")
	out, err := exec.CommandContext(testkit.Deadline(t), harness.Binary(t), "quickstart", "--dir", dir).CombinedOutput()
	if err == nil || !strings.Contains(string(out), "set --dir to a new directory") {
		t.Errorf("quickstart ends with %v: %s", err, out)
	}
}
