// SPDX-License-Identifier: Apache-2.0

package faults

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/connectd/connectd/test/harness"
)

// TestDiskFull fills the disk of the embedded broker. The daemon must exit with code 3 and a clear
// message, and continue where it was as soon as there is space again. Where the user may not mount a
// file system, as in most containers, writes fail at a limit on the size of files.
func TestDiskFull(t *testing.T) {
	t.Parallel()
	d := harness.New(t, harness.Settings{Properties: map[string]string{"embedded.broker.listener": "127.0.0.1:0"}})
	if os.Getenv("CONNECTD_TEST_KAFKA") != "" {
		d.Unset("bootstrap.servers")
	}
	dir := filepath.Join(d.Dir, "data", "broker")
	if err := os.MkdirAll(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	disk, err := harness.SmallDisk(t, dir, 24)
	reason := "no space left on device"
	if err == nil {
		d.SetWithin(disk.Within()...)
	} else {
		t.Logf("the size of files is limited instead of the disk: %v", err)
		reason = "file too large"
		d.SetWithin("bash", "-c", `ulimit -f 24576 && exec "$@"`, "bash") // in KiB
	}
	d.Start()
	feed, check := oneKeyJob(t, d)
	for range 10 {
		feed()
	}
	check()
	for range 2 { // the second time, the disk is already full at the start
		fillDisk(t, d, feed, reason)
		d.Launch()
	}
	d.Kill()
	if disk != nil {
		disk.Resize(256)
	} else {
		d.SetWithin()
	}
	d.Start()
	for range 10 {
		feed()
	}
	check()
}

// fillDisk produces records until the daemon exits.
func fillDisk(t *testing.T, d *harness.Daemon, feed func(), reason string) {
	t.Helper()
	large := harness.Record{Key: "large", Value: strings.Repeat("x", 512<<10)}
	harness.Eventually(t, "the disk is full", func() error {
		if !d.Running() {
			return nil
		}
		if !d.Ready() {
			return os.ErrNotExist
		}
		feed()
		// Errors are expected: the disk is full, or the daemon has exited.
		_ = d.TryProduce(d.Name("large"), large, large)
		return os.ErrExist
	})
	if code := d.WaitExit(); code != 3 {
		t.Errorf("exit code %d, want 3:\n%s", code, d.Output())
	}
	var said []string
	for _, line := range strings.Split(d.Output(), "\n") {
		if strings.HasPrefix(line, "connectd: ") {
			said = append(said, line)
		}
	}
	if len(said) != 1 || !strings.Contains(said[0], reason) {
		t.Errorf("no clear message that the disk is full: %q in\n%s", said, d.Output())
	}
}
