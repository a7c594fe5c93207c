// SPDX-License-Identifier: Apache-2.0

package sink_test

import (
	"slices"
	"testing"

	"github.com/connectd/connectd/internal/engine/enginetest"
	"github.com/connectd/connectd/internal/kafka"
)

func TestSinkFollowsNewTopicsAndPartitions(t *testing.T) {
	t.Parallel()
	h, b, in := enginetest.NewSinkHarness(t, 1, map[string]string{"topics.regex": "{}in(?!-dlq).*"})
	h.Produce(h.Create("in-dlq", 1, nil), 0, "left out")
	h.Produce(in, 0, "a")
	run(h)
	h.AwaitSink(b, 1)
	h.Produce(h.Create("in2", 1, nil), 0, "b")
	h.AwaitSink(b, 2)
	if err := h.Cluster.GrowTopic(t.Context(), in, 2); err != nil {
		t.Fatal(err)
	}
	h.Produce(in, 1, "c")
	if got := h.AwaitSink(b, 3); !slices.Contains(got, "c") || len(got) != 3 {
		t.Errorf("the sink got %q", got)
	}
}

func TestASinkReadsATopicThatIsCreatedAgain(t *testing.T) {
	t.Parallel()
	h, b, in := enginetest.NewSinkHarness(t, 1, map[string]string{"topics": "{}in,{}other"})
	other := h.Create("other", 1, nil)
	h.Produce(in, 0, "a", "b")
	r := run(h)
	h.AwaitSink(b, 2)
	h.Remove(in)
	h.AwaitWarning(kafka.WarnTopicMissing, in, true)
	h.Produce(other, 0, "other")
	h.AwaitSink(b, 3)
	h.Create("in", 1, nil)
	h.Produce(in, 0, "c", "d", "e")
	if got := h.AwaitSink(b, 6); !slices.Equal(got, []string{"a", "b", "other", "c", "d", "e"}) {
		t.Errorf("the sink got %q", got)
	}
	h.AwaitWarning(kafka.WarnTopicMissing, in, false)
	r.Stop()
	if o := h.GroupOffset(in, 0); o.Offset != 3 {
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
	h, b, in := enginetest.NewSinkHarness(t, 1, nil)
	h.Produce(in, 0, "a", "b")
	r := run(h)
	h.AwaitSink(b, 2)
	r.Flow.Pause()
	h.Until("the task has committed", func() bool { return h.GroupOffset(in, 0).Offset == 2 })
	h.Remove(in)
	if noticed {
		h.AwaitWarning(kafka.WarnTopicMissing, in, true)
	}
	h.Create("in", 1, nil)
	h.Produce(in, 0, "c", "d", "e")
	h.AwaitWarning(kafka.WarnTopicReplaced, in, true)
	r.Flow.Resume()
	if got := h.AwaitSink(b, 5); !slices.Equal(got, []string{"a", "b", "c", "d", "e"}) {
		t.Errorf("the sink got %q", got)
	}
}
