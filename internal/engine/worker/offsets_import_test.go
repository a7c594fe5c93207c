// SPDX-License-Identifier: Apache-2.0

package worker

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/connectd/connectd/internal/engine/topics"
	connectjson "github.com/connectd/connectd/internal/format/json"
	"github.com/connectd/connectd/internal/testkit"
)

// TestOffsetsOfStandaloneWorkers starts a worker with the offsets file of a standalone worker, which has offsets of
// the connectors lines and orders. They are imported once, and not over those that exist.
func TestOffsetsOfStandaloneWorkers(t *testing.T) {
	s := newSetting(t)
	s.o.OffsetsFile = "../../java/javaobject/testdata/connect.offsets"
	ctx := testkit.Deadline(t)
	offsets := func(w *Worker, connector string) string {
		ps, err := w.offsets.Load(ctx, connector)
		testkit.Must(t, err)
		var out []string
		for _, p := range ps {
			out = append(out, string(connectjson.Append(connectjson.Append(nil, p.Partition), p.Offset)))
		}
		return strings.Join(out, " ")
	}
	w := s.start(t)
	if got := offsets(w, "lines"); got != `{"filename":"/data/in.txt"}{"position":12}` {
		t.Errorf("lines has %s", got)
	}
	if got := offsets(w, "orders"); got != `{"server":"shop"}{"lsn":4711,"snapshot":false}` {
		t.Errorf("orders has %s", got)
	}
	create(t, w, "lines", source())
	testkit.Must(t, w.SetTarget(ctx, "lines", topics.Stopped))
	eventuallyStates(t, w, "lines", "STOPPED")
	_, err := w.ResetPositions(ctx, "lines")
	testkit.Must(t, err)
	testkit.Must(t, w.Stop(ctx))

	w = s.start(t)
	if got := offsets(w, "lines"); got != "" {
		t.Errorf("after a reset and a restart, lines has %s", got)
	}
	testkit.Must(t, w.Stop(ctx))
	testkit.Must(t, os.Remove(filepath.Join(s.o.StateDir, importedOffsets)))
	w = s.start(t)
	if got := offsets(w, "lines"); got != "" {
		t.Errorf("after a restart with another data directory, lines has %s", got)
	}
}

func TestUnreadableOffsetsOfStandaloneWorkers(t *testing.T) {
	s := newSetting(t)
	s.o.OffsetsFile = filepath.Join(t.TempDir(), "offsets")
	testkit.Must(t, s.start(t).Stop(testkit.Deadline(t))) // the file does not exist
	testkit.Must(t, os.WriteFile(s.o.OffsetsFile, []byte("text"), 0o600))
	if _, err := Start(testkit.Deadline(t), s.o); err == nil || !strings.Contains(err.Error(), "offset.storage.file.filename="+s.o.OffsetsFile) {
		t.Errorf("error %v, want one that names the setting and the file", err)
	}
}
