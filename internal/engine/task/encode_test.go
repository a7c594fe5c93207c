// SPDX-License-Identifier: Apache-2.0

package task

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/kafka"
)

func TestRecordsThatTheTopicRefuses(t *testing.T) {
	cases := []struct {
		name, says string
		record     func(h *taskHarness, r *connect.Record)
	}{
		{"too large", "max.message.bytes", func(_ *taskHarness, r *connect.Record) { r.Value = connect.String(strings.Repeat("x", 2000)) }},
		{"no such partition", "no partition 9", func(_ *taskHarness, r *connect.Record) { r.Partition = 9 }},
		{"invalid topic name", "topic", func(_ *taskHarness, r *connect.Record) { r.Topic = "not a topic!" }},
		{"the offsets topic", "offsets", func(h *taskHarness, r *connect.Record) { r.Topic = h.topic("offsets") }},
		{"no topic", "has no topic", func(_ *taskHarness, r *connect.Record) { r.Topic = "" }},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			h := newHarness(t, map[string]string{"errors.tolerance": "all", "errors.deadletterqueue.topic.name": "{}errors"})
			out := h.create("out", 1, map[string]string{"max.message.bytes": "1000"})
			bad := text(out, "bad")
			c.record(h, &bad)
			h.source.add(text(out, "a"), bad, text(out, "b"))
			h.run()
			if got := values(h.await(out, 2)); !slices.Equal(got, []string{"a", "b"}) {
				t.Errorf("the output is %q", got)
			}
			e := h.await(h.topic("errors"), 1)[0]
			if header(e, "__connect.errors.stage") != "KAFKA_PRODUCE" || !strings.Contains(header(e, "__connect.errors.exception.message"), c.says) {
				t.Errorf("the error record's headers are %v", e.Headers)
			}
		})
	}
}

func TestTopicsAreCreatedByTheirGroup(t *testing.T) {
	h := newHarness(t, map[string]string{
		"topic.creation.default.partitions": "2", "topic.creation.default.replication.factor": "1",
		"topic.creation.groups": "wide", "topic.creation.wide.include": ".*wide", "topic.creation.wide.partitions": "5", "topic.creation.wide.cleanup.policy": "compact",
	})
	h.source.add(text(h.topic("a"), "1"), text(h.topic("wide"), "2"))
	h.source.records[1].Key = connect.String("key")
	h.run()
	h.await(h.topic("wide"), 1)
	h.await(h.topic("a"), 1)
	for name, want := range map[string]int32{"a": 2, "wide": 5} {
		if n, err := h.cluster.Refresh(t.Context(), h.topic(name)); err != nil || n != want {
			t.Errorf("topic %s has %d partitions, %v", name, n, err)
		}
	}
	configs, err := h.cluster.TopicConfigs(t.Context(), h.topic("wide"))
	if err != nil || configs["cleanup.policy"] != "compact" {
		t.Errorf("the settings are %v, %v", configs, err)
	}
}

func TestPartitionOfAKey(t *testing.T) {
	h := newHarness(t, nil)
	out := h.create("out", 4, nil)
	for _, k := range []string{"a", "b", "c"} {
		r := text(out, k)
		r.Key = connect.String(k)
		h.source.add(r)
	}
	fixed := text(out, "fixed")
	fixed.Partition = 3
	h.source.add(fixed)
	h.run()
	h.await(out, 4)
	for p := range int32(4) {
		_, err := h.cluster.Replay(t.Context(), out, []int32{p}, nil, func(_ int32, r *kafka.Record) error {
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
	h := newHarness(t, map[string]string{"producer.override.metadata.max.age.ms": "1"})
	out := h.create("out", 1, nil)
	add := func(key string) {
		r := text(out, key)
		r.Key = connect.String(key)
		h.source.add(r)
	}
	add("a")
	h.run()
	h.await(out, 1)
	if err := h.cluster.GrowTopic(t.Context(), out, 64); err != nil {
		t.Fatal(err)
	}
	var fresh []int32
	for p := int32(1); p < 64; p++ {
		fresh = append(fresh, p)
	}
	n := 0
	h.until("a key goes to a new partition", func() bool {
		add(fmt.Sprint("key", n))
		n++
		ends, err := h.cluster.ListOffsets(t.Context(), out, fresh, kafka.Latest, kafka.ReadUncommitted)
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
