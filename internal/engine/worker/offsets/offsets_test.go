// SPDX-License-Identifier: Apache-2.0

package offsets

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/broker/brokertest"
	"github.com/connectd/connectd/internal/engine/topics"
	"github.com/connectd/connectd/internal/engine/worker/catalog/catalogtest"
	connectjson "github.com/connectd/connectd/internal/format/json"
	"github.com/connectd/connectd/internal/kafka"
	"github.com/connectd/connectd/internal/testkit"
)

var source, code, at = catalogtest.Source, catalogtest.Code, catalogtest.At

func start(t *testing.T) (*catalogtest.Topics, *Editor) {
	s := catalogtest.Open(t)
	return s, &Editor{Catalog: s.Catalog, Cluster: s.Cluster, Offsets: s.Offsets, Statuses: s.Statuses, Now: time.Now}
}

func positions(t testing.TB, e *Editor, name string) []string {
	t.Helper()
	ps, err := e.Positions(testkit.Deadline(t), name)
	testkit.Must(t, err)
	out := []string{}
	for _, p := range ps {
		out = append(out, fmt.Sprintf("%s %s", connectjson.Append(nil, p.Partition), connectjson.Append(nil, p.Offset)))
	}
	slices.Sort(out)
	return out
}

func TestSourceOffsets(t *testing.T) {
	s, e := start(t)
	ctx := testkit.Deadline(t)
	s.Put(t, "c", source(), topics.Stopped)
	s.Put(t, "other", source(), topics.Stopped)
	ps := []connect.Position{at(t, `{"f":"1"}`, `{"position":1}`), at(t, `{"f":"2"}`, `{"position":2}`)}
	for _, name := range []string{"c", "other"} {
		if message, err := e.AlterPositions(ctx, name, ps, ""); err != nil || !strings.Contains(message, "altered successfully") {
			t.Fatalf("%q, %v", message, err)
		}
	}
	_, err := e.AlterPositions(ctx, "c", []connect.Position{at(t, `{"f":"1"}`, `null`)}, "")
	testkit.Must(t, err)
	if got := positions(t, e, "c"); !slices.Equal(got, []string{`{"f":"2"} {"position":2}`}) {
		t.Errorf("after a reset of one partition: %v", got)
	}
	if _, err := e.AlterPositions(ctx, "c", []connect.Position{at(t, `{"f":"1"}`, `{"position":-1}`)}, ""); code(err) != 500 || !strings.Contains(err.Error(), "negative") {
		t.Errorf("offset that the connector rejects: %v", err)
	}
	for range 2 {
		if message, err := e.ResetPositions(ctx, "c"); err != nil || !strings.Contains(message, "reset successfully") {
			t.Errorf("%q, %v", message, err)
		}
		if got := positions(t, e, "c"); len(got) != 0 {
			t.Errorf("after the reset: %v", got)
		}
	}
	if got := positions(t, e, "other"); len(got) != 2 {
		t.Errorf("the offsets of another connector are %v", got)
	}
	testkit.Must(t, s.Catalog.DeleteConnector(ctx, "other"))
	s.Put(t, "other", source(), topics.Stopped)
	if got := positions(t, e, "other"); len(got) != 2 {
		t.Errorf("offsets after deleting and recreating the connector: %v, want 2", got)
	}
}

func TestOffsetsOfRunningConnectorsCannotBeModified(t *testing.T) {
	s, e := start(t)
	s.Put(t, "c", source(), topics.Started)
	ps := []connect.Position{at(t, `{"f":"1"}`, `{"position":1}`)}
	check := func(state string) {
		t.Helper()
		if _, err := e.AlterPositions(testkit.Deadline(t), "c", ps, ""); code(err) != 400 || !strings.Contains(err.Error(), "/connectors/c/stop") {
			t.Errorf("altered while %s: %v", state, err)
		}
		if _, err := e.ResetPositions(testkit.Deadline(t), "c"); code(err) != 400 {
			t.Errorf("reset while %s: %v", state, err)
		}
	}
	check("running")
	s.Put(t, "c", source(), topics.Paused)
	check("paused")
	if _, err := e.AlterPositions(testkit.Deadline(t), "c", nil, ""); code(err) != 400 || !strings.Contains(err.Error(), "need to be provided") {
		t.Errorf("without offsets: %v", err)
	}
	for _, err := range []error{second(e.AlterPositions(testkit.Deadline(t), "nobody", ps, "")), second(e.ResetPositions(testkit.Deadline(t), "nobody")), third(e.Positions(testkit.Deadline(t), "nobody"))} {
		if code(err) != 404 {
			t.Errorf("unknown connector: %v", err)
		}
	}
}

func second(_ string, err error) error            { return err }
func third(_ []connect.Position, err error) error { return err }

func sink(t *testing.T, s *catalogtest.Topics, pairs ...string) (config map[string]string, topic string) {
	t.Helper()
	topic = brokertest.Topic(t, "in")
	_, err := s.Cluster.EnsureTopic(testkit.Deadline(t), kafka.TopicSpec{Name: topic, Partitions: 2, Replication: 1})
	testkit.Must(t, err)
	return source(append([]string{"connector.class", "FakeSink", "topics", topic}, pairs...)...), topic
}

func TestSinkOffsets(t *testing.T) {
	s, e := start(t)
	ctx := testkit.Deadline(t)
	name := brokertest.Name(t, "sink")
	config, topic := sink(t, s)
	s.Put(t, name, config, topics.Stopped)
	partition := func(n int) string { return fmt.Sprintf(`{"kafka_topic":%q,"kafka_partition":%d}`, topic, n) }
	_, err := e.AlterPositions(ctx, name, []connect.Position{at(t, partition(0), `{"kafka_offset":5}`), at(t, partition(1), `{"kafka_offset":"6"}`)}, "")
	testkit.Must(t, err)
	want := []string{fmt.Sprintf(`{"kafka_partition":0,"kafka_topic":%q} {"kafka_offset":5}`, topic), fmt.Sprintf(`{"kafka_partition":1,"kafka_topic":%q} {"kafka_offset":6}`, topic)}
	if got := positions(t, e, name); !slices.Equal(got, want) {
		t.Errorf("the offsets are %v, want %v", got, want)
	}
	stored, err := s.Cluster.GroupOffsets(ctx, "connect-"+name, nil)
	testkit.Must(t, err)
	if len(stored) != 2 {
		t.Errorf("the group has %v", stored)
	}
	for _, nowhere := range []string{partition(2), `{"kafka_topic":"no-such-topic","kafka_partition":0}`} {
		if _, err = e.AlterPositions(ctx, name, []connect.Position{at(t, nowhere, `{"kafka_offset":5}`)}, ""); code(err) != 400 || !strings.Contains(err.Error(), "existing partitions") {
			t.Errorf("an offset of %s: %v", nowhere, err)
		}
	}
	_, err = e.AlterPositions(ctx, name, []connect.Position{at(t, partition(0), `null`)}, "")
	testkit.Must(t, err)
	if got := positions(t, e, name); !slices.Equal(got, want[1:]) {
		t.Errorf("after the reset of one: %v", got)
	}
	for range 2 {
		_, err = e.ResetPositions(ctx, name)
		testkit.Must(t, err)
		if got := positions(t, e, name); len(got) != 0 {
			t.Errorf("after the reset: %v", got)
		}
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
		_, err := sinkPartition(at(t, c[0], c[1]).Partition)
		if err == nil {
			_, err = sinkOffset(at(t, c[0], c[1]).Offset)
		}
		if code(err) != 400 || !strings.Contains(err.Error(), c[2]) {
			t.Errorf("%s %s: %v", c[0], c[1], err)
		}
	}
}
