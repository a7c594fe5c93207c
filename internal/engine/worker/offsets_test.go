// SPDX-License-Identifier: Apache-2.0

package worker

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/connectd/connectd/internal/broker/brokertest"
	"github.com/connectd/connectd/internal/engine/topics"
	"github.com/connectd/connectd/internal/engine/worker/catalog/catalogtest"
	"github.com/connectd/connectd/internal/engine/worker/offsets"
	connectjson "github.com/connectd/connectd/internal/format/json"
	"github.com/connectd/connectd/internal/kafka"
	"github.com/connectd/connectd/internal/testkit"
)

// TestOffsetsOfStandaloneWorkers starts a worker with the offsets file of a standalone worker, which has offsets of
// the connectors lines and orders. They are imported once, and not over those that exist.
func TestOffsetsOfStandaloneWorkers(t *testing.T) {
	s := newSetting(t)
	s.o.OffsetsFile = "../../java/javaobject/testdata/connect.offsets"
	ctx := testkit.Deadline(t)
	stored := func(w *Herder, connector string) string {
		ps, err := w.offsets.Load(ctx, connector)
		testkit.Must(t, err)
		var out []string
		for _, p := range ps {
			out = append(out, string(connectjson.Append(connectjson.Append(nil, p.Partition), p.Offset)))
		}
		return strings.Join(out, " ")
	}
	w := s.start(t)
	if got := stored(w, "lines"); got != `{"filename":"/data/in.txt"}{"position":12}` {
		t.Errorf("lines has %s", got)
	}
	if got := stored(w, "orders"); got != `{"server":"shop"}{"lsn":4711,"snapshot":false}` {
		t.Errorf("orders has %s", got)
	}
	create(t, w, "lines", source())
	testkit.Must(t, w.Connectors.SetTarget(ctx, "lines", topics.Stopped))
	eventuallyStates(t, w, "lines", "STOPPED")
	_, err := w.Offsets.ResetPositions(ctx, "lines")
	testkit.Must(t, err)
	testkit.Must(t, w.Stop(ctx))

	w = s.start(t)
	if got := stored(w, "lines"); got != "" {
		t.Errorf("after a reset and a restart, lines has %s", got)
	}
	testkit.Must(t, w.Stop(ctx))
	testkit.Must(t, os.Remove(filepath.Join(s.o.StateDir, offsets.ImportMarker)))
	w = s.start(t)
	if got := stored(w, "lines"); got != "" {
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

var at = catalogtest.At

func positions(t testing.TB, w *Herder, name string) []string {
	t.Helper()
	ps, err := w.Offsets.Positions(testkit.Deadline(t), name)
	testkit.Must(t, err)
	out := []string{}
	for _, p := range ps {
		out = append(out, fmt.Sprintf("%s %s", connectjson.Append(nil, p.Partition), connectjson.Append(nil, p.Offset)))
	}
	slices.Sort(out)
	return out
}

// TestInitialOffsets creates connectors that start at given offsets, instead of those of a deleted one of the same name.
func TestInitialOffsets(t *testing.T) {
	s := newSetting(t)
	w := s.start(t)
	ctx := testkit.Deadline(t)
	one, two := at(t, `{"f":"1"}`, `{"position":1}`), at(t, `{"f":"2"}`, `{"position":2}`)
	_, err := w.Connectors.Create(ctx, "c", source(), topics.Stopped, one, two)
	testkit.Must(t, err)
	eventuallyStates(t, w, "c", "STOPPED")
	testkit.Must(t, w.Connectors.Delete(ctx, "c"))
	stoppedConnector(t, w, "c", source())
	if got := positions(t, w, "c"); len(got) != 2 {
		t.Errorf("offsets after deleting and recreating the connector: %v, want 2", got)
	}
	testkit.Must(t, w.Connectors.Delete(ctx, "c"))
	if _, err := w.Connectors.Create(ctx, "c", source(), topics.Stopped, at(t, `{"f":"3"}`, `{"position":-1}`)); code(err) != 500 || !strings.Contains(err.Error(), "negative") {
		t.Errorf("offset that the connector rejects: %v", err)
	}
	if names := w.Catalog.Names(); len(names) != 0 {
		t.Errorf("invalid offsets created %v", names)
	}
	_, err = w.Connectors.Create(ctx, "c", source(), topics.Stopped, at(t, `{"f":"2"}`, `{"position":7}`))
	testkit.Must(t, err)
	if got := positions(t, w, "c"); !slices.Equal(got, []string{`{"f":"2"} {"position":7}`}) {
		t.Errorf("the source starts at %v", got)
	}

	name := brokertest.Name(t, "sink")
	topic := brokertest.Topic(t, "in")
	_, err = s.cluster.EnsureTopic(ctx, kafka.TopicSpec{Name: topic, Partitions: 2, Replication: 1})
	testkit.Must(t, err)
	config := source("connector.class", "FakeSink", "topics", topic)
	partition := fmt.Sprintf(`{"kafka_partition":1,"kafka_topic":%q}`, topic)
	if _, err := w.Connectors.Create(ctx, name, config, topics.Stopped, at(t, `{"kafka_topic":"no-such-topic","kafka_partition":0}`, `{"kafka_offset":1}`)); code(err) != 400 {
		t.Errorf("offset of a topic that does not exist: %v", err)
	}
	_, err = w.Connectors.Create(ctx, name, config, topics.Stopped, at(t, partition, `{"kafka_offset":5}`))
	testkit.Must(t, err)
	if got := positions(t, w, name); !slices.Equal(got, []string{partition + ` {"kafka_offset":5}`}) {
		t.Errorf("the sink starts at %v", got)
	}
}

func stoppedConnector(t *testing.T, w *Herder, name string, config map[string]string) {
	t.Helper()
	_, err := w.Connectors.Create(testkit.Deadline(t), name, config, topics.Stopped)
	testkit.Must(t, err)
	eventuallyStates(t, w, name, "STOPPED")
}
