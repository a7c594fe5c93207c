// SPDX-License-Identifier: Apache-2.0

package worker

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/broker/brokertest"
	"github.com/connectd/connectd/internal/engine/topics"
	connectjson "github.com/connectd/connectd/internal/format/json"
	"github.com/connectd/connectd/internal/kafka"
	"github.com/connectd/connectd/internal/testkit"
)

func parsed(t testing.TB, text string) connect.Value {
	t.Helper()
	var a connect.Arena
	v, err := connectjson.Parse(&a, []byte(text))
	testkit.Must(t, err)
	return connect.Clone(v)
}

func at(t testing.TB, partition, offset string) connect.Position {
	t.Helper()
	return connect.Position{Partition: parsed(t, partition), Offset: parsed(t, offset)}
}

func positions(t testing.TB, w *Worker, name string) []string {
	t.Helper()
	ps, err := w.Positions(testkit.Deadline(t), name)
	testkit.Must(t, err)
	out := []string{}
	for _, p := range ps {
		out = append(out, fmt.Sprintf("%s %s", connectjson.Append(nil, p.Partition), connectjson.Append(nil, p.Offset)))
	}
	slices.Sort(out)
	return out
}

func stoppedConnector(t *testing.T, w *Worker, name string, config map[string]string) {
	t.Helper()
	_, err := w.Create(testkit.Deadline(t), name, config, topics.Stopped)
	testkit.Must(t, err)
	eventuallyStates(t, w, name, "STOPPED")
}

func TestSourceOffsets(t *testing.T) {
	s := newSetting(t)
	w := s.start(t)
	ctx := testkit.Deadline(t)
	stoppedConnector(t, w, "c", source())
	stoppedConnector(t, w, "other", source())
	ps := []connect.Position{at(t, `{"f":"1"}`, `{"position":1}`), at(t, `{"f":"2"}`, `{"position":2}`)}
	for _, name := range []string{"c", "other"} {
		if message, err := w.AlterPositions(ctx, name, ps, ""); err != nil || !strings.Contains(message, "altered successfully") {
			t.Fatalf("%q, %v", message, err)
		}
	}
	_, err := w.AlterPositions(ctx, "c", []connect.Position{at(t, `{"f":"1"}`, `null`)}, "")
	testkit.Must(t, err)
	if got := positions(t, w, "c"); !slices.Equal(got, []string{`{"f":"2"} {"position":2}`}) {
		t.Errorf("after a reset of one partition: %v", got)
	}
	if _, err := w.AlterPositions(ctx, "c", []connect.Position{at(t, `{"f":"1"}`, `{"position":-1}`)}, ""); status(err) != 500 || !strings.Contains(err.Error(), "negative") {
		t.Errorf("offset that the connector rejects: %v", err)
	}
	for range 2 {
		if message, err := w.ResetPositions(ctx, "c"); err != nil || !strings.Contains(message, "reset successfully") {
			t.Errorf("%q, %v", message, err)
		}
		if got := positions(t, w, "c"); len(got) != 0 {
			t.Errorf("after the reset: %v", got)
		}
	}
	if got := positions(t, w, "other"); len(got) != 2 {
		t.Errorf("the offsets of another connector are %v", got)
	}
	testkit.Must(t, w.Delete(ctx, "other"))
	stoppedConnector(t, w, "other", source())
	if got := positions(t, w, "other"); len(got) != 2 {
		t.Errorf("offsets after deleting and recreating the connector: %v, want 2", got)
	}
}

func TestOffsetsOfRunningConnectorsCannotBeModified(t *testing.T) {
	s := newSetting(t)
	w := s.start(t)
	create(t, w, "c", source())
	eventuallyStates(t, w, "c", "RUNNING 0:RUNNING")
	ps := []connect.Position{at(t, `{"f":"1"}`, `{"position":1}`)}
	check := func(state string) {
		t.Helper()
		if _, err := w.AlterPositions(testkit.Deadline(t), "c", ps, ""); status(err) != 400 || !strings.Contains(err.Error(), "/connectors/c/stop") {
			t.Errorf("altered while %s: %v", state, err)
		}
		if _, err := w.ResetPositions(testkit.Deadline(t), "c"); status(err) != 400 {
			t.Errorf("reset while %s: %v", state, err)
		}
	}
	check("running")
	testkit.Must(t, w.SetTarget(testkit.Deadline(t), "c", topics.Paused))
	eventuallyStates(t, w, "c", "PAUSED 0:PAUSED")
	check("paused")
	if _, err := w.AlterPositions(testkit.Deadline(t), "c", nil, ""); status(err) != 400 || !strings.Contains(err.Error(), "need to be provided") {
		t.Errorf("without offsets: %v", err)
	}
	for _, err := range []error{second(w.AlterPositions(testkit.Deadline(t), "nobody", ps, "")), second(w.ResetPositions(testkit.Deadline(t), "nobody")), third(w.Positions(testkit.Deadline(t), "nobody"))} {
		if status(err) != 404 {
			t.Errorf("unknown connector: %v", err)
		}
	}
}

func second(_ string, err error) error            { return err }
func third(_ []connect.Position, err error) error { return err }

func sink(t *testing.T, s *setting, pairs ...string) (config map[string]string, topic string) {
	t.Helper()
	topic = brokertest.Topic(t, "in")
	_, err := s.cluster.EnsureTopic(testkit.Deadline(t), kafka.TopicSpec{Name: topic, Partitions: 2, Replication: 1})
	testkit.Must(t, err)
	return source(append([]string{"connector.class", "FakeSink", "topics", topic}, pairs...)...), topic
}

func TestSinkOffsets(t *testing.T) {
	s := newSetting(t)
	w := s.start(t)
	ctx := testkit.Deadline(t)
	name := brokertest.Name(t, "sink")
	config, topic := sink(t, s)
	stoppedConnector(t, w, name, config)
	partition := func(n int) string { return fmt.Sprintf(`{"kafka_topic":%q,"kafka_partition":%d}`, topic, n) }
	_, err := w.AlterPositions(ctx, name, []connect.Position{at(t, partition(0), `{"kafka_offset":5}`), at(t, partition(1), `{"kafka_offset":"6"}`)}, "")
	testkit.Must(t, err)
	want := []string{fmt.Sprintf(`{"kafka_partition":0,"kafka_topic":%q} {"kafka_offset":5}`, topic), fmt.Sprintf(`{"kafka_partition":1,"kafka_topic":%q} {"kafka_offset":6}`, topic)}
	if got := positions(t, w, name); !slices.Equal(got, want) {
		t.Errorf("the offsets are %v, want %v", got, want)
	}
	stored, err := s.cluster.GroupOffsets(ctx, "connect-"+name, nil)
	testkit.Must(t, err)
	if len(stored) != 2 {
		t.Errorf("the group has %v", stored)
	}
	for _, nowhere := range []string{partition(2), `{"kafka_topic":"no-such-topic","kafka_partition":0}`} {
		if _, err = w.AlterPositions(ctx, name, []connect.Position{at(t, nowhere, `{"kafka_offset":5}`)}, ""); status(err) != 400 || !strings.Contains(err.Error(), "existing partitions") {
			t.Errorf("an offset of %s: %v", nowhere, err)
		}
	}
	_, err = w.AlterPositions(ctx, name, []connect.Position{at(t, partition(0), `null`)}, "")
	testkit.Must(t, err)
	if got := positions(t, w, name); !slices.Equal(got, want[1:]) {
		t.Errorf("after the reset of one: %v", got)
	}
	for range 2 {
		_, err = w.ResetPositions(ctx, name)
		testkit.Must(t, err)
		if got := positions(t, w, name); len(got) != 0 {
			t.Errorf("after the reset: %v", got)
		}
	}
}

// TestInitialOffsets creates connectors that start at given offsets, instead of those of a deleted one of the same name.
func TestInitialOffsets(t *testing.T) {
	s := newSetting(t)
	w := s.start(t)
	ctx := testkit.Deadline(t)
	one, two := at(t, `{"f":"1"}`, `{"position":1}`), at(t, `{"f":"2"}`, `{"position":2}`)
	_, err := w.Create(ctx, "c", source(), topics.Stopped, one, two)
	testkit.Must(t, err)
	eventuallyStates(t, w, "c", "STOPPED")
	testkit.Must(t, w.Delete(ctx, "c"))
	if _, err := w.Create(ctx, "c", source(), topics.Stopped, at(t, `{"f":"3"}`, `{"position":-1}`)); status(err) != 500 || !strings.Contains(err.Error(), "negative") {
		t.Errorf("offset that the connector rejects: %v", err)
	}
	if names := w.Names(); len(names) != 0 {
		t.Errorf("invalid offsets created %v", names)
	}
	_, err = w.Create(ctx, "c", source(), topics.Stopped, at(t, `{"f":"2"}`, `{"position":7}`))
	testkit.Must(t, err)
	if got := positions(t, w, "c"); !slices.Equal(got, []string{`{"f":"2"} {"position":7}`}) {
		t.Errorf("the source starts at %v", got)
	}

	name := brokertest.Name(t, "sink")
	config, topic := sink(t, s)
	partition := fmt.Sprintf(`{"kafka_partition":1,"kafka_topic":%q}`, topic)
	if _, err := w.Create(ctx, name, config, topics.Stopped, at(t, `{"kafka_topic":"no-such-topic","kafka_partition":0}`, `{"kafka_offset":1}`)); status(err) != 400 {
		t.Errorf("offset of a topic that does not exist: %v", err)
	}
	_, err = w.Create(ctx, name, config, topics.Stopped, at(t, partition, `{"kafka_offset":5}`))
	testkit.Must(t, err)
	if got := positions(t, w, name); !slices.Equal(got, []string{partition + ` {"kafka_offset":5}`}) {
		t.Errorf("the sink starts at %v", got)
	}
}

func TestInvalidSinkPositions(t *testing.T) {
	const good = `{"kafka_topic":"t","kafka_partition":0}`
	cases := [][3]string{
		{`null`, `null`, "null or missing"},
		{`{"kafka_topic":"t"}`, `null`, "must contain the keys"},
		{`{"kafka_partition":0}`, `null`, "must contain the keys"},
		{`{"kafka_topic":null,"kafka_partition":0}`, `null`, "topic names"},
		{`{"kafka_topic":"t","kafka_partition":null}`, `null`, "Kafka partitions must be"},
		{`{"kafka_topic":"t","kafka_partition":"x"}`, `null`, "'x'"},
		{`{"kafka_topic":"t","kafka_partition":4294967296}`, `null`, "partition value"},
		{good, `{}`, "kafka_offset"},
		{good, `{"kafka_offset":"x"}`, "'x'"},
		{good, `{"kafka_offset":1.5}`, "offset value"},
		{good, `{"kafka_offset":-1}`, "offset value"},
	}
	for _, c := range cases {
		_, err := sinkPartition(parsed(t, c[0]))
		if err == nil {
			_, err = sinkOffset(parsed(t, c[1]))
		}
		if status(err) != 400 || !strings.Contains(err.Error(), c[2]) {
			t.Errorf("%s %s: %v", c[0], c[1], err)
		}
	}
}
