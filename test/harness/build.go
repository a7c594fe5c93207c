// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
	"testing"

	"github.com/connectd/connectd/internal/postgres/pgtest"
)

var built struct {
	once sync.Once
	dir  string
	path string
	err  error
}

// Binary returns the path of connectd, built with crash points.
// CONNECTD_TEST_BINARY names an existing binary to use instead. With -short, the test is skipped.
func Binary(t testing.TB) string {
	t.Helper()
	skipShort(t)
	built.once.Do(func() { built.path, built.err = build() })
	if built.err != nil {
		t.Fatal(built.err)
	}
	return built.path
}

// skipShort skips tests that start a daemon if -short is set, as in "make check".
func skipShort(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("-short: it starts a daemon")
	}
}

// build copies the binary from Go's build cache, where `go run` keeps it under a hash of its sources and flags. So it is
// linked once for all test processes, is never stale, and does not change while tests use it.
func build() (string, error) {
	if ready := os.Getenv("CONNECTD_TEST_BINARY"); ready != "" {
		return ready, nil
	}
	// Processes that start together wait for the first, instead of compiling the same packages.
	lock, err := os.Open(filepath.Join("..", "harness"))
	if err != nil {
		return "", err
	}
	defer lock.Close()
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		return "", fmt.Errorf("lock %s: %w", lock.Name(), err)
	}
	if built.dir, err = os.MkdirTemp("", "connectd-test-"); err != nil {
		return "", err
	}
	path := filepath.Join(built.dir, "connectd")
	out, err := exec.Command("go", "run", "-tags", "crashpoints", fmt.Sprint("-race=", raceEnabled), "-exec", "cp",
		"github.com/connectd/connectd/cmd/connectd", path).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("build connectd: %w\n%s", err, out)
	}
	return path, nil
}

// Main is the body of TestMain. It runs the tests, stops the PostgreSQL server that they share, and removes the binary.
func Main(m *testing.M) {
	code := pgtest.Runner{M: m}.Run()
	os.RemoveAll(built.dir)
	os.Exit(code)
}

// Race reports whether the daemon runs with the race detector, which multiplies its memory.
func Race() bool { return raceEnabled }
