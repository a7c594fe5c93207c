// SPDX-License-Identifier: Apache-2.0

package mirror

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/connectd/connectd/test/harness"
)

// content returns the parts of a record that a copy must preserve.
func content(r harness.Record) harness.Record {
	r.Topic, r.Partition, r.Offset = "", 0, 0
	r.Timestamp = r.Timestamp.UTC().Truncate(time.Millisecond)
	return r
}

func contents(rs []harness.Record) []harness.Record {
	out := make([]harness.Record, len(rs))
	for i := range rs {
		out[i] = content(rs[i])
	}
	return out
}

// oddRecords returns records that are easily changed by copying.
func oddRecords() []harness.Record {
	at := time.Now().Add(-time.Hour).Truncate(time.Millisecond)
	return []harness.Record{
		{Key: "k", Value: `{ "odd" : 1.0,"x":"\u0020" }`, Timestamp: at, Headers: [][2]string{{"a", "1"}, {"b", ""}, {"a", "\xff\x00"}}},
		{Key: "k", NullValue: true, Timestamp: at.Add(time.Second)},
		{NullKey: true, Value: "\x00\xff not UTF-8", Timestamp: at.Add(-time.Minute)},
		{Key: "", Value: "", Timestamp: at.Add(time.Millisecond)},
		{NullKey: true, NullValue: true, Timestamp: at, Headers: [][2]string{{"", "empty key"}}},
	}
}

func TestTopicToTopicPreservesRecords(t *testing.T) {
	t.Parallel()
	d := harness.Start(t, harness.Settings{})
	in, sunk := d.Name("in"), d.Name("in-sunk")
	copied := d.Name("in-copied")
	for _, topic := range []string{in, copied, sunk} {
		d.CreateTopic(topic, 1)
	}
	d.Create(d.Name("source"), harness.Config{"connector.class": "KafkaSource", "topics": in, "topic": "${topic}-copied"})
	d.Create(d.Name("sink"), harness.Config{"connector.class": "KafkaSink", "topics": in, "topic": "${topic}-sunk"})
	want := oddRecords()
	d.Produce(in, want...)
	for _, topic := range []string{copied, sunk} {
		if diff := cmp.Diff(contents(want), contents(d.WaitCount(topic, len(want)))); diff != "" {
			t.Errorf("%s (-want +got):\n%s", topic, diff)
		}
	}
}

func TestConsumerGroupShowsLag(t *testing.T) {
	t.Parallel()
	d := harness.Start(t, harness.Settings{})
	in, again, job, second := d.Name("in"), d.Name("again"), d.Name("job"), d.Name("second")
	d.CreateTopic(in, 3)
	d.CreateTopic(again, 1)
	d.Create(job, harness.Config{"connector.class": "KafkaSource", "topics": in, "topic": again})
	// The second connector reads the output of transactions. Their markers must not count as lag.
	d.Create(second, harness.Config{"connector.class": "KafkaSource", "topics": again, "topic": d.Name("end")})
	var records []harness.Record
	for i := range 60 {
		records = append(records, harness.Record{Key: fmt.Sprint(i), Value: "v"})
	}
	d.Produce(in, records...)
	want := map[int32]int64{}
	for _, r := range d.Read(in) {
		want[r.Partition] = max(want[r.Partition], r.Offset+1)
	}
	d.Eventually("the group has committed the end of the topic", func() error {
		got, err := harness.GroupOffsets(d.Kafka, "connect-"+job, in, 3)
		if err == nil && !maps.Equal(got, want) {
			err = fmt.Errorf("it has %v, want %v", got, want)
		}
		return err
	})
	d.WaitCount(d.Name("end"), len(records))
	d.WaitDone(second, again)

	d.Must(204, "PUT", "/connectors/"+job+"/stop", nil)
	d.WaitState(job, "STOPPED")
	d.Produce(in, records...)
	if got, err := harness.GroupOffsets(d.Kafka, "connect-"+job, in, 3); err != nil || !maps.Equal(got, want) {
		t.Errorf("offsets of the group while the connector is stopped: %v, want %v (%v)", got, want, err)
	}
}

func TestRegexFindsNewTopicsAndPartitions(t *testing.T) {
	t.Parallel()
	d := harness.Start(t, harness.Settings{})
	early, late, out := d.Name("in-early"), d.Name("in-late"), d.Name("out")
	d.CreateTopic(early, 1)
	d.CreateTopic(out, 1)
	d.Create(d.Name("job"), harness.Config{"connector.class": "KafkaSource", "topics.regex": d.Name("in-.*"), "topic": out,
		"refresh.topics.interval.ms": "100", "tasks.max": "4"})
	d.Produce(early, harness.Record{Key: "k", Value: "early"})
	d.WaitCount(out, 1)
	d.CreateTopic(late, 2)
	var records []harness.Record
	for i := range 20 {
		records = append(records, harness.Record{Key: fmt.Sprint(i), Value: fmt.Sprint("late ", i)})
	}
	d.Produce(late, records...)
	d.WaitCount(out, 21)
	d.WaitTasks(d.Name("job"), 2, "RUNNING")
	harness.SetTopicPartitions(t, d.Kafka, early, 3)
	d.WaitTasks(d.Name("job"), 3, "RUNNING")
	d.Produce(early, records...)
	got := slices.Sorted(slices.Values(harness.ValuesOf(d.WaitCount(out, 41))))
	want := slices.Sorted(slices.Values(append(append(harness.ValuesOf(records), harness.ValuesOf(records)...), "early")))
	harness.CompareLists(t, "records of all topics", want, got)
}
