// SPDX-License-Identifier: Apache-2.0

package sink_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/enginetest"
	"github.com/connectd/connectd/internal/engine/state"
	"github.com/connectd/connectd/internal/kafka"
	"github.com/connectd/connectd/internal/testkit"
)

func TestSinkWithState(t *testing.T) {
	h, b, in := enginetest.NewSinkHarness(t, 2, map[string]string{"transforms": "sum", "transforms.sum.type": "Sum", "errors.tolerance": "all", "errors.deadletterqueue.topic.name": "{}dead"})
	h.Transforms = map[string]func() connect.Transform{"Sum": enginetest.Sum}
	h.Produce(in, 0, "a=1", "a=2", "a=bad")
	h.Produce(in, 1, "a=10")
	r := run(h)
	h.AwaitSink(b, 3)
	r.Stop()
	if p0, p1 := h.GroupOffset(in, 0), h.GroupOffset(in, 1); p0.Offset != 3 || p1.Offset != 1 {
		t.Errorf("the group is at %v and %v", p0, p1)
	}
	h.Await(h.Topic("dead"), 1)
	h.Produce(in, 0, "a=3")
	h.Produce(in, 1, "a=20")
	run(h)
	got := h.AwaitSink(b, 5)
	slices.Sort(got)
	if !slices.Equal(got, []string{"a=1", "a=10", "a=3", "a=30", "a=6"}) {
		t.Errorf("the sink got %q", got)
	}
}

func TestSinkStateWithoutOffsetsIsRefused(t *testing.T) {
	for name, lose := range map[string]func(h *enginetest.Harness, in string) error{
		"all have expired": func(h *enginetest.Harness, _ string) error {
			return h.Cluster.DeleteGroup(h.T.Context(), "connect-"+h.Name)
		},
		"one was deleted": func(h *enginetest.Harness, in string) error {
			return h.Cluster.DeleteGroupOffsets(h.T.Context(), "connect-"+h.Name, []kafka.TopicPartition{{Topic: in, Partition: 1}})
		},
		"another group": func(h *enginetest.Harness, _ string) error {
			h.Config["consumer.override.group.id"] = h.Topic("group")
			return nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h, b, in := enginetest.NewSinkHarness(t, 3, map[string]string{"transforms": "sum", "transforms.sum.type": "Sum", "state.store": "disk"})
			h.Transforms, h.StateDir = map[string]func() connect.Transform{"Sum": enginetest.Sum}, t.TempDir()
			for n := range 2 { // partition 2 has no offset, but no state either
				h.Produce(in, int32(n), "a=1")
				r := run(h)
				h.AwaitSink(b, n+1)
				r.Stop()
			}
			testkit.Must(t, lose(h, in))
			h.WantNoOffsets(run(h).Running)
			if got := b.Got(); len(got) != 2 {
				t.Errorf("the sink got %q", got)
			}
		})
	}
}

// A topic that gets new partitions is refused at each start until the state is reset.
func TestNewPartitionsUnderStateAreRefused(t *testing.T) {
	t.Parallel()
	h, b, in := enginetest.NewSinkHarness(t, 1, map[string]string{"transforms": "sum", "transforms.sum.type": "Sum"})
	h.Transforms = map[string]func() connect.Transform{"Sum": enginetest.Sum}
	h.Produce(in, 0, "a=1", "a=2")
	r := run(h)
	h.AwaitSink(b, 2)
	if err := h.Cluster.GrowTopic(t.Context(), in, 2); err != nil {
		t.Fatal(err)
	}
	wantRefused := func(r *enginetest.Loop) {
		t.Helper()
		if err := r.Wait(); !errors.Is(err, state.ErrPartitions) || !strings.Contains(err.Error(), "connectd state reset "+h.Name) {
			t.Fatalf("Run returned %v", err)
		}
	}
	wantRefused(r)
	next := run(h)
	wantRefused(next)
	select {
	case <-next.Started:
		t.Error("the task that is refused was RUNNING")
	default:
	}
	resetState(h, state.TopicName("g", h.Name, "sum"))
	h.Produce(in, 1, "a=5", "a=6")
	run(h)
	if got := h.AwaitSink(b, 4); !slices.Equal(got, []string{"a=1", "a=3", "a=5", "a=11"}) {
		t.Errorf("the sink got %q", got)
	}
}

// resetState empties partition 0 of a changelog, like `connectd state reset`.
func resetState(h *enginetest.Harness, topic string) {
	h.T.Helper()
	p, err := h.Cluster.NewProducer(h.T.Context(), kafka.ProducerOptions{})
	if err != nil {
		h.T.Fatal(err)
	}
	c := state.Reset()
	p.Send(kafka.TopicPartition{Topic: topic}, []kafka.Record{{Key: c.Key, Value: c.Value, Timestamp: 1}})
	if err := p.Flush(h.T.Context()); err != nil {
		h.T.Fatal(err)
	}
}

func TestOverdueTimersOfASinkFireBeforeTheFirstInput(t *testing.T) {
	h, b, in := enginetest.NewSinkHarness(t, 2, map[string]string{"transforms": "late", "transforms.late.type": "Overdue"})
	h.Transforms = map[string]func() connect.Transform{"Overdue": enginetest.Overdue("out")}
	h.Produce(in, 0, "a")
	h.Produce(in, 1, "b")
	r := run(h)
	h.Until("both are read", func() bool { return h.Metrics.Polled.Load() == 2 })
	r.Stop()
	if got := b.Got(); len(got) > 0 {
		t.Fatalf("before the restart the timers released %q", got)
	}
	r = run(h)
	got := h.AwaitSink(b, 2)
	slices.Sort(got)
	if !slices.Equal(got, []string{"a", "b"}) {
		t.Errorf("the timers released %q", got)
	}
	r.Stop()
	h.Produce(in, 0, "c", "d")
	run(h)
	if got := h.AwaitSink(b, 3); got[2] != "c" {
		t.Errorf("the timers released %q", got)
	}
}

// The record that the connector reports was released by a timer before the first input, so that no input record
// belongs to it.
func TestSinkReportsOutputOfAnOverdueTimer(t *testing.T) {
	h, b, in := enginetest.NewSinkHarness(t, 1, map[string]string{
		"transforms": "late", "transforms.late.type": "Overdue", "errors.tolerance": "all", "errors.deadletterqueue.topic.name": "{}dead",
	})
	h.Transforms = map[string]func() connect.Transform{"Overdue": enginetest.Overdue("out")}
	h.Produce(in, 0, "a")
	r := run(h)
	h.Until("the record is read", func() bool { return h.Metrics.Polled.Load() == 1 })
	r.Stop()
	b.OnPut = func(_ *connect.Batch, c connect.SinkTaskContext) error {
		return c.Report(t.Context(), 0, errors.New("refused"))
	}
	r = run(h)
	h.Until("the record is skipped", func() bool { return h.Metrics.Skipped.Load() == 1 })
	r.Stop()
	if got := h.Await(h.Topic("dead"), 1)[0]; string(got.Value) != "a" {
		t.Errorf("the dead letter queue holds %q", got.Value)
	}
}
