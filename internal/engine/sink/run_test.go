// SPDX-License-Identifier: Apache-2.0

package sink_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/broker/brokertest"
	"github.com/connectd/connectd/internal/engine/enginetest"
)

func TestSinkPutsAndCommits(t *testing.T) {
	h, b, in := enginetest.NewSinkHarness(t, 1, nil)
	h.Produce(in, 0, "a", "b", "c")
	r := run(h)
	if got := h.AwaitSink(b, 3); !slices.Equal(got, []string{"a", "b", "c"}) {
		t.Fatalf("the sink got %q", got)
	}
	r.Stop()
	if o := h.GroupOffset(in, 0); o.Offset != 3 {
		t.Errorf("the group is at %d, want 3", o.Offset)
	}
	if b.Closed != 1 || b.Stops != 1 || len(b.Opened) != 1 || b.Opened[0].Offset != -1 {
		t.Errorf("closed %d, stops %d, opened %v", b.Closed, b.Stops, b.Opened)
	}
	h.Produce(in, 0, "d")
	run(h)
	if got := h.AwaitSink(b, 4); got[3] != "d" || b.Opened[1].Offset != 3 {
		t.Errorf("after a restart the sink got %q, opened at %v", got, b.Opened)
	}
}

func TestSinkKeepsMetadataOfFlush(t *testing.T) {
	h, b, in := enginetest.NewSinkHarness(t, 1, nil)
	b.OnFlush = func(offsets []connect.TopicOffset) []connect.TopicOffset {
		for i := range offsets {
			offsets[i].Metadata = "length=7"
		}
		return offsets
	}
	h.Produce(in, 0, "a")
	r := run(h)
	h.AwaitSink(b, 1)
	r.Stop()
	if o := h.GroupOffset(in, 0); o.Metadata != "length=7" {
		t.Errorf("the group has %+v", o)
	}
	run(h)
	h.Until("the partition is opened again", func() bool { b.Lock(); defer b.Unlock(); return len(b.Opened) == 2 })
	if b.Opened[1].Metadata != "length=7" {
		t.Errorf("opened with %+v", b.Opened[1])
	}
}

func TestSinkRetriesTheSameBatch(t *testing.T) {
	h, b, in := enginetest.NewSinkHarness(t, 1, nil)
	tries := 0
	b.OnPut = func(batch *connect.Batch, _ connect.SinkTaskContext) error {
		if tries++; tries < 3 {
			return &connect.RetriableError{Err: errors.New("away"), After: time.Millisecond}
		}
		return nil
	}
	h.Produce(in, 0, "a", "b")
	run(h)
	if got := h.AwaitSink(b, 2); !slices.Equal(got, []string{"a", "b"}) || tries != 3 {
		t.Errorf("after %d tries the sink got %q", tries, got)
	}
}

func TestSinkCommitsOffsetsOfFilteredRecords(t *testing.T) {
	h, b, in := enginetest.NewSinkHarness(t, 1, map[string]string{"transforms": "x", "transforms.x.type": "Drop"})
	h.Transforms = map[string]func() connect.Transform{"Drop": func() connect.Transform {
		return enginetest.Function(func(*connect.Context, *connect.Record, connect.Emit) error { return nil })
	}}
	h.Worker.FlushInterval = 10 * time.Millisecond
	h.Produce(in, 0, "a", "b")
	run(h)
	h.Until("the offset moves", func() bool { return h.GroupOffset(in, 0).Offset == 2 })
	if len(b.Got()) != 0 {
		t.Errorf("the sink got %q", b.Got())
	}
}

func TestSinkTasksShareTheTopic(t *testing.T) {
	h, b, in := enginetest.NewSinkHarness(t, 4, nil)
	h.Config["consumer.override.heartbeat.interval.ms"] = "100"
	first := run(h)
	var want []string
	for i := range 40 {
		v := fmt.Sprint(i)
		want = append(want, v)
		h.Produce(in, int32(i%4), v)
	}
	h.AwaitSink(b, 40)
	h.Number = 1
	run(h)
	h.Until("the second task has partitions", func() bool { b.Lock(); defer b.Unlock(); return b.Closed >= 1 && len(b.Opened) == 8 })
	first.Stop()
	for i := range 4 {
		h.Produce(in, int32(i), fmt.Sprint(40+i))
		want = append(want, fmt.Sprint(40+i))
	}
	got := h.AwaitSink(b, 44)
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("the sinks got %q", got)
	}
}

func TestSinkOverridesTheGroup(t *testing.T) {
	h, b, in := enginetest.NewSinkHarness(t, 1, map[string]string{"consumer.override.auto.offset.reset": "latest"})
	group := brokertest.Name(t, "own")
	h.Config["consumer.override.group.id"] = group
	h.Produce(in, 0, "old")
	r := run(h)
	h.Until("the partition is open", func() bool { b.Lock(); defer b.Unlock(); return len(b.Opened) == 1 })
	h.Produce(in, 0, "new")
	if got := h.AwaitSink(b, 1); got[0] != "new" {
		t.Errorf("the sink got %q", got)
	}
	r.Stop()
	found, err := h.Cluster.GroupOffsets(t.Context(), group, nil)
	if err != nil || len(found) != 1 || found[0].Offset != 2 {
		t.Errorf("group %s has %v, %v", group, found, err)
	}
}

func TestSinkSeeks(t *testing.T) {
	h, b, in := enginetest.NewSinkHarness(t, 1, nil)
	rewound := false
	b.OnPut = func(batch *connect.Batch, c connect.SinkTaskContext) error {
		if !rewound {
			rewound = true
			c.Seek([]connect.TopicOffset{{TopicPartition: connect.TopicPartition{Topic: in}, Offset: 1}})
		}
		return nil
	}
	h.Produce(in, 0, "a", "b", "c")
	run(h)
	if got := h.AwaitSink(b, 5); !slices.Equal(got, []string{"a", "b", "c", "b", "c"}) {
		t.Errorf("the sink got %q", got)
	}
}

func TestSinkStartIsRetried(t *testing.T) {
	h, b, in := enginetest.NewSinkHarness(t, 1, map[string]string{"errors.retry.timeout": "60000", "errors.retry.delay.max.ms": "1"})
	b.OnStart = func() error {
		if b.Starts < 3 {
			return connect.Retriable(errors.New("away"))
		}
		return nil
	}
	h.Produce(in, 0, "a")
	r := run(h)
	h.AwaitSink(b, 1)
	r.Stop()
	if b.Starts != 3 || b.Stops != 3 || b.Twice {
		t.Errorf("%d starts, %d stops, twice on one task: %t", b.Starts, b.Stops, b.Twice)
	}
}
