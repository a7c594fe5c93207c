// SPDX-License-Identifier: Apache-2.0

package source_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/enginetest"
	"github.com/connectd/connectd/internal/kafka"
)

func TestRecordsThatTheTopicRefuses(t *testing.T) {
	cases := []struct {
		name, says string
		record     func(h *enginetest.Harness, r *connect.Record)
	}{
		{"too large", "max.message.bytes", func(_ *enginetest.Harness, r *connect.Record) { r.Value = connect.String(strings.Repeat("x", 2000)) }},
		{"no such partition", "no partition 9", func(_ *enginetest.Harness, r *connect.Record) { r.Partition = 9 }},
		{"invalid topic name", "topic", func(_ *enginetest.Harness, r *connect.Record) { r.Topic = "not a topic!" }},
		{"the offsets topic", "offsets", func(h *enginetest.Harness, r *connect.Record) { r.Topic = h.Topic("offsets") }},
		{"no topic", "has no topic", func(_ *enginetest.Harness, r *connect.Record) { r.Topic = "" }},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			h := enginetest.New(t, map[string]string{"errors.tolerance": "all", "errors.deadletterqueue.topic.name": "{}errors"})
			out := h.Create("out", 1, map[string]string{"max.message.bytes": "1000"})
			bad := enginetest.Text(out, "bad")
			c.record(h, &bad)
			h.Source.Add(enginetest.Text(out, "a"), bad, enginetest.Text(out, "b"))
			run(h)
			if got := enginetest.Values(h.Await(out, 2)); !slices.Equal(got, []string{"a", "b"}) {
				t.Errorf("the output is %q", got)
			}
			e := h.Await(h.Topic("errors"), 1)[0]
			if enginetest.Header(e, "__connect.errors.stage") != "KAFKA_PRODUCE" || !strings.Contains(enginetest.Header(e, "__connect.errors.exception.message"), c.says) {
				t.Errorf("the error record's headers are %v", e.Headers)
			}
		})
	}
}

func TestTopicsAreCreatedByTheirGroup(t *testing.T) {
	h := enginetest.New(t, map[string]string{
		"topic.creation.default.partitions": "2", "topic.creation.default.replication.factor": "1",
		"topic.creation.groups": "wide", "topic.creation.wide.include": ".*wide", "topic.creation.wide.partitions": "5", "topic.creation.wide.cleanup.policy": "compact",
	})
	h.Source.Add(enginetest.Text(h.Topic("a"), "1"), enginetest.Text(h.Topic("wide"), "2"))
	h.Source.Records[1].Key = connect.String("key")
	run(h)
	h.Await(h.Topic("wide"), 1)
	h.Await(h.Topic("a"), 1)
	for name, want := range map[string]int32{"a": 2, "wide": 5} {
		if n, err := h.Cluster.Refresh(t.Context(), h.Topic(name)); err != nil || n != want {
			t.Errorf("topic %s has %d partitions, %v", name, n, err)
		}
	}
	configs, err := h.Cluster.TopicConfigs(t.Context(), h.Topic("wide"))
	if err != nil || configs["cleanup.policy"] != "compact" {
		t.Errorf("the settings are %v, %v", configs, err)
	}
}

func TestPartitionOfAKey(t *testing.T) {
	h := enginetest.New(t, nil)
	out := h.Create("out", 4, nil)
	for _, k := range []string{"a", "b", "c"} {
		r := enginetest.Text(out, k)
		r.Key = connect.String(k)
		h.Source.Add(r)
	}
	fixed := enginetest.Text(out, "fixed")
	fixed.Partition = 3
	h.Source.Add(fixed)
	run(h)
	h.Await(out, 4)
	for p := range int32(4) {
		_, err := h.Cluster.Replay(t.Context(), out, []int32{p}, nil, func(_ int32, r *kafka.Record) error {
			want := int32(3)
			if r.Key != nil {
				want = kafka.PartitionFor(r.Key, 4)
			}
			if p != want {
				t.Errorf("%q is in partition %d, want %d", r.Value, p, want)
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}

func TestTopicWithNewPartitions(t *testing.T) {
	h := enginetest.New(t, map[string]string{"producer.override.metadata.max.age.ms": "1"})
	out := h.Create("out", 1, nil)
	add := func(key string) {
		r := enginetest.Text(out, key)
		r.Key = connect.String(key)
		h.Source.Add(r)
	}
	add("a")
	run(h)
	h.Await(out, 1)
	if err := h.Cluster.GrowTopic(t.Context(), out, 64); err != nil {
		t.Fatal(err)
	}
	var fresh []int32
	for p := int32(1); p < 64; p++ {
		fresh = append(fresh, p)
	}
	n := 0
	h.Until("a key goes to a new partition", func() bool {
		add(fmt.Sprint("key", n))
		n++
		ends, err := h.Cluster.ListOffsets(t.Context(), out, fresh, kafka.Latest, kafka.ReadUncommitted)
		if err != nil {
			t.Fatal(err)
		}
		for _, end := range ends {
			if end > 0 {
				return true
			}
		}
		return false
	})
}

// A transform may use a part of the record as the name of the topic. That memory belongs to the batch and is reused.
func TestTopicNameInMemoryOfTheBatch(t *testing.T) {
	h := enginetest.WithTransform(t, nil, enginetest.Transform(func(c *connect.Context, r *connect.Record, emit connect.Emit) error {
		r.Topic = c.Arena.CopyString([]byte(r.Topic + r.Value.Str())).Str()
		emit(r)
		return nil
	}))
	h.Batch = 2
	out := h.Topic("out")
	const names, rounds = 4, 25
	run(h)
	for i := range names * rounds {
		h.Source.Add(enginetest.Text(out, fmt.Sprint(i%names)))
	}
	for i := range names {
		want := make([]string, rounds)
		for k := range want {
			want[k] = fmt.Sprint(i)
		}
		if got := enginetest.Values(h.Await(fmt.Sprint(out, i), rounds)); !slices.Equal(got, want) {
			t.Errorf("topic %d holds %q", i, got)
		}
	}
}

const week = "604800000"

// On Kafka, the records may be gone before the test could read them.
func TestRecordsThatExpireAtOnceAreAWarning(t *testing.T) {
	h := enginetest.New(t, nil)
	h.Worker.RetentionByTimestamp = true
	out := h.Create("out", 1, map[string]string{"retention.ms": week})
	records := enginetest.Lines(out, "a", "b")
	for i := range records {
		records[i].Timestamp = time.Now().Add(-8 * 24 * time.Hour).UnixMilli()
	}
	h.Source.Add(records...)
	r := run(h)
	h.AwaitWarning("written_records_expire", out, true)
	h.Source.Add(enginetest.Lines(out, "c")...)
	r.Stop()
	for _, w := range h.Metrics.Warnings() {
		if w.Count != 2 {
			t.Errorf("%+v, want two records", w)
		}
	}
}

func TestADeletedOutputTopicIsCreatedAgain(t *testing.T) {
	t.Parallel()
	for _, delivery := range []string{"exactly-once", "at-least-once"} {
		t.Run(delivery, func(t *testing.T) {
			t.Parallel()
			h := enginetest.New(t, map[string]string{"delivery": delivery})
			out := h.Topic("out")
			h.Source.Add(enginetest.Texts(out, 0, 3)...)
			r := run(h)
			h.Await(out, 3)
			h.Remove(out)
			h.Source.Add(enginetest.Texts(out, 3, 6)...)
			h.AwaitWarning("output_topic_deleted", out, true)
			if got := enginetest.Values(h.Await(out, 3)); !slices.Equal(got, []string{"3", "4", "5"}) {
				t.Errorf("the new topic holds %q", got)
			}
			r.Stop()
		})
	}
}

// The topic is created again before the task has noticed its deletion.
func TestAReplacedOutputTopicIsWritten(t *testing.T) {
	t.Parallel()
	h := enginetest.New(t, nil)
	out := h.Create("out", 1, nil)
	h.Source.Add(enginetest.Texts(out, 0, 3)...)
	r := run(h)
	h.Await(out, 3)
	h.Remove(out)
	h.Create("out", 1, nil)
	h.Source.Add(enginetest.Texts(out, 3, 6)...)
	if got := enginetest.Values(h.Await(out, 3)); !slices.Equal(got, []string{"3", "4", "5"}) {
		t.Errorf("the new topic holds %q", got)
	}
	r.Stop()
}

func TestDeletedOffsetsOrChangelogTopicFailsTheTask(t *testing.T) {
	t.Parallel()
	for name, config := range map[string]map[string]string{
		"offsets":   {},
		"changelog": {"transforms": "sum", "transforms.sum.type": "Sum"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := enginetest.New(t, config)
			h.Transforms = map[string]func() connect.Transform{"Sum": enginetest.Sum}
			out := h.Topic("out")
			h.Source.Add(enginetest.Lines(out, "a=1")...)
			r := run(h)
			h.Await(out, 1)
			topic := h.Topic("offsets")
			if name == "changelog" {
				topic = r.Plan.Changelog(r.Plan.StateSteps()[0])
			}
			h.Remove(topic)
			h.Source.Add(enginetest.Lines(out, "a=2")...)
			if err := r.Wait(); err == nil || !strings.Contains(err.Error(), topic+" was deleted") {
				t.Errorf("the task ended with %v", err)
			}
		})
	}
}
