// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// Shell runs connectd against the worker of a test, as a user would in a directory.
type Shell struct {
	t   *testing.T
	Dir string
	Env []string
}

// Run runs a line in a shell, and returns its output and exit code.
func (c *Shell) Run(line string) (string, int) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), Patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, "sh", "-c", line)
	cmd.Dir, cmd.Env, cmd.WaitDelay = c.Dir, c.Env, time.Second
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		c.t.Fatal(err)
	}
	return string(out), cmd.ProcessState.ExitCode()
}

// Want runs a line and checks its exit code, and words that its output has in this order.
func (c *Shell) Want(code int, line string, words ...string) {
	c.t.Helper()
	out, got := c.Run(line)
	rest, ok := strings.Join(strings.Fields(out), " "), got == code
	for _, word := range words {
		_, after, found := strings.Cut(rest, word)
		rest, ok = after, ok && found
	}
	if !ok {
		c.t.Errorf("%s\nexits with code %d, want %d and %q:\n%s", line, got, code, words, out)
	}
}

// NewShell returns a shell in an empty directory, with connectd in its PATH.
func NewShell(t *testing.T, d *Daemon) *Shell {
	t.Helper()
	bin, dir := t.TempDir(), t.TempDir()
	if err := os.Symlink(Binary(t), filepath.Join(bin, "connectd")); err != nil {
		t.Fatal(err)
	}
	return &Shell{t, dir, append(os.Environ(), "CONNECTD_WORKER="+d.REST, "PATH="+bin+":"+os.Getenv("PATH"))}
}
