// SPDX-License-Identifier: Apache-2.0

package worker

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/connectd/connectd/internal/engine/topics"
	"github.com/connectd/connectd/internal/testkit"
)

func TestLocalStateOfDeletedConnectorsIsRemoved(t *testing.T) {
	s := newSetting(t)
	s.o.StandbyInterval = 10 * time.Millisecond
	store := func(dir string) {
		testkit.Must(t, os.MkdirAll(filepath.Join(s.o.StateDir, dir, "changelog-0.db"), 0o700))
	}
	remain := func(want ...string) {
		t.Helper()
		testkit.Succeeds(t, fmt.Sprintf("%q remain", want), func() error {
			entries, err := os.ReadDir(s.o.StateDir)
			var got []string
			for _, e := range entries {
				got = append(got, e.Name())
			}
			if err != nil || !slices.Equal(got, want) {
				return fmt.Errorf("there are %q, %v", got, err)
			}
			return nil
		})
	}
	w := s.start(t)
	for _, name := range []string{"a b", "deleted", "running"} {
		create(t, w, name, source())
		store(stateName(name))
	}
	_, err := w.Connectors.Create(testkit.Deadline(t), "stopped", source(), topics.Stopped)
	testkit.Must(t, err)
	store("stopped")
	store("lost+found")
	testkit.Must(t, w.Connectors.Delete(testkit.Deadline(t), "deleted"))
	remain("a_x20b", "lost+found", "running", "stopped")

	testkit.Must(t, w.Stop(testkit.Deadline(t)))
	store(stateName("deleted meanwhile"))
	store(discarded) // the worker was killed while it removed this
	s.start(t)
	remain("a_x20b", "lost+found", "running", "stopped")
}
