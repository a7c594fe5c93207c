// SPDX-License-Identifier: Apache-2.0

package task

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/broker"
	"github.com/connectd/connectd/internal/kafka"
)

// remove deletes a topic and waits until the broker does not know it any more.
func (h *taskHarness) remove(topic string) {
	h.t.Helper()
	if err := h.cluster.DeleteTopic(h.t.Context(), topic); err != nil {
		h.t.Fatal(err)
	}
	h.until(topic+" is gone", func() bool {
		_, err := h.cluster.Refresh(h.t.Context(), topic)
		return errors.Is(err, kafka.ErrUnknownTopic)
	})
}

// awaitWarning waits until the task has a warning, or, if there is false, until it does not.
func (h *taskHarness) awaitWarning(r *running, kind, subject string, there bool) {
	h.t.Helper()
	h.until(fmt.Sprintf("warning %s of %s: %v", kind, subject, there), func() bool {
		return slices.ContainsFunc(r.m.Warnings.List(), func(x connect.Warning) bool { return x.Kind == kind && x.Subject == subject }) == there
	})
}

func TestADeletedOutputTopicIsCreatedAgain(t *testing.T) {
	t.Parallel()
	for _, delivery := range []string{"exactly-once", "at-least-once"} {
		t.Run(delivery, func(t *testing.T) {
			t.Parallel()
			h := newHarness(t, map[string]string{"delivery": delivery})
			out := h.topic("out")
			h.source.add(texts(out, 0, 3)...)
			r := h.run()
			h.await(out, 3)
			h.remove(out)
			h.source.add(texts(out, 3, 6)...)
			h.awaitWarning(r, "output_topic_deleted", out, true)
			if got := values(h.await(out, 3)); !slices.Equal(got, []string{"3", "4", "5"}) {
				t.Errorf("the new topic holds %q", got)
			}
			r.stop()
		})
	}
}

// The topic is created again before the task has noticed its deletion.
func TestAReplacedOutputTopicIsWritten(t *testing.T) {
	t.Parallel()
	h := newHarness(t, nil)
	out := h.create("out", 1, nil)
	h.source.add(texts(out, 0, 3)...)
	r := h.run()
	h.await(out, 3)
	h.remove(out)
	h.create("out", 1, nil)
	h.source.add(texts(out, 3, 6)...)
	if got := values(h.await(out, 3)); !slices.Equal(got, []string{"3", "4", "5"}) {
		t.Errorf("the new topic holds %q", got)
	}
	r.stop()
}

func TestASinkReadsATopicThatIsCreatedAgain(t *testing.T) {
	t.Parallel()
	h, b, in := newSinkHarness(t, 1, map[string]string{"topics": "{}in,{}other"})
	other := h.create("other", 1, nil)
	h.produce(in, 0, "a", "b")
	r := h.run()
	h.awaitSink(b, 2)
	h.remove(in)
	h.awaitWarning(r, kafka.WarnTopicMissing, in, true)
	h.produce(other, 0, "other")
	h.awaitSink(b, 3)
	h.create("in", 1, nil)
	h.produce(in, 0, "c", "d", "e")
	if got := h.awaitSink(b, 6); !slices.Equal(got, []string{"a", "b", "other", "c", "d", "e"}) {
		t.Errorf("the sink got %q", got)
	}
	h.awaitWarning(r, kafka.WarnTopicMissing, in, false)
	r.stop()
	if o := h.groupOffset(in, 0); o.Offset != 3 {
		t.Errorf("the group is at %d, want 3", o.Offset)
	}
}

// Before the sink refreshes its topics, the new one has more records than the old one had, so that the old offset
// would skip some of them.
func TestASinkReadsAReplacedTopicFromItsStart(t *testing.T) {
	t.Parallel()
	for name, noticed := range map[string]bool{"at once": false, "after the sink has missed it": true} {
		t.Run(name, func(t *testing.T) { readReplacedTopic(t, noticed) })
	}
}

func readReplacedTopic(t *testing.T, noticed bool) {
	t.Parallel()
	h, b, in := newSinkHarness(t, 1, nil)
	h.produce(in, 0, "a", "b")
	r := h.run()
	h.awaitSink(b, 2)
	r.Pause()
	h.until("the task has committed", func() bool { return h.groupOffset(in, 0).Offset == 2 })
	h.remove(in)
	if noticed {
		h.awaitWarning(r, kafka.WarnTopicMissing, in, true)
	}
	h.create("in", 1, nil)
	h.produce(in, 0, "c", "d", "e")
	h.awaitWarning(r, kafka.WarnTopicReplaced, in, true)
	r.Resume()
	if got := h.awaitSink(b, 5); !slices.Equal(got, []string{"a", "b", "c", "d", "e"}) {
		t.Errorf("the sink got %q", got)
	}
}

func TestADeletedErrorTopicIsCreatedAgain(t *testing.T) {
	t.Parallel()
	h, b, in := newSinkHarness(t, 1, map[string]string{"errors.tolerance": "all", "errors.deadletterqueue.topic.name": "{}errors"})
	h.worker.FlushInterval = 50 * time.Millisecond
	b.put = func(b *connect.Batch, t connect.SinkTaskContext) error {
		for i := range b.Records {
			if err := t.Report(context.Background(), i, errors.New("refused")); err != nil {
				return err
			}
		}
		return nil
	}
	errorTopic := h.topic("errors")
	h.produce(in, 0, "a")
	r := h.run()
	h.await(errorTopic, 1)
	h.remove(errorTopic)
	h.produce(in, 0, "b", "c")
	if got := values(h.await(errorTopic, 2)); !slices.Equal(got, []string{"b", "c"}) {
		t.Errorf("the new dead letter queue holds %q", got)
	}
	h.awaitWarning(r, "output_topic_deleted", errorTopic, true)
	r.stop()
}

func TestDeletedOffsetsOrChangelogTopicFailsTheTask(t *testing.T) {
	t.Parallel()
	for name, config := range map[string]map[string]string{
		"offsets":   {},
		"changelog": {"transforms": "sum", "transforms.sum.type": "Sum"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := newHarness(t, config)
			h.transforms = map[string]func() connect.Transform{"Sum": sum}
			out := h.topic("out")
			h.source.add(lines(out, "a=1")...)
			r := h.run()
			h.await(out, 1)
			topic := h.topic("offsets")
			if name == "changelog" {
				topic = r.plan.Changelog(r.plan.StateSteps()[0])
			}
			h.remove(topic)
			h.source.add(lines(out, "a=2")...)
			if err := r.wait(); err == nil || !strings.Contains(err.Error(), topic+" was deleted") {
				t.Errorf("the task ended with %v", err)
			}
		})
	}
}

func TestUnreachableClusterIsAWarning(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	b, err := broker.Start(t.Context(), broker.Options{Dir: dir, Listen: "127.0.0.1:0"})
	if err != nil {
		t.Fatal(err)
	}
	h := newHarnessOn(t, b.Addr(), nil)
	out := h.topic("out")
	h.source.add(texts(out, 0, 1)...)
	r := h.run()
	h.await(out, 1)
	if err := b.Close(); err != nil {
		t.Fatal(err)
	}
	h.source.add(texts(out, 1, 2)...)
	h.awaitWarning(r, kafka.WarnUnreachable, h.addr, true)
	if b, err = broker.Start(t.Context(), broker.Options{Dir: dir, Listen: h.addr}); err != nil {
		t.Fatal(err)
	}
	h.awaitWarning(r, kafka.WarnUnreachable, h.addr, false)
	h.await(out, 2)
	r.stop()
	if err := b.Close(); err != nil {
		t.Error(err)
	}
}
