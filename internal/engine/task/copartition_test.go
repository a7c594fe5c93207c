// SPDX-License-Identifier: Apache-2.0

package task

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/state"
	"github.com/connectd/connectd/internal/kafka"
)

// A topic that gets new partitions is refused at each start until the state is reset.
func TestNewPartitionsUnderStateAreRefused(t *testing.T) {
	t.Parallel()
	h, b, in := newSinkHarness(t, 1, map[string]string{"transforms": "sum", "transforms.sum.type": "Sum"})
	h.transforms = map[string]func() connect.Transform{"Sum": sum}
	h.produce(in, 0, "a=1", "a=2")
	r := h.run()
	h.awaitSink(b, 2)
	if err := h.cluster.GrowTopic(t.Context(), in, 2); err != nil {
		t.Fatal(err)
	}
	o := h.options()
	o.OnRunning = func() { t.Error("the task that is refused was RUNNING") }
	again, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	for _, end := range []func() error{r.wait, func() error { return again.Run(t.Context()) }} { // the running task, and the next one
		if err := end(); !errors.Is(err, state.ErrPartitions) || !strings.Contains(err.Error(), "connectd state reset "+h.name) {
			t.Fatalf("Run returned %v", err)
		}
	}
	h.resetState(state.TopicName("g", h.name, "sum"))
	h.produce(in, 1, "a=5", "a=6")
	h.run()
	if got := h.awaitSink(b, 4); !slices.Equal(got, []string{"a=1", "a=3", "a=5", "a=11"}) {
		t.Errorf("the sink got %q", got)
	}
}

// resetState empties partition 0 of a changelog, like `connectd state reset`.
func (h *taskHarness) resetState(topic string) {
	h.t.Helper()
	p, err := h.cluster.NewProducer(h.t.Context(), kafka.ProducerOptions{})
	if err != nil {
		h.t.Fatal(err)
	}
	c := state.Reset()
	p.Send(kafka.TopicPartition{Topic: topic}, []kafka.Record{{Key: c.Key, Value: c.Value, Timestamp: 1}})
	if err := p.Flush(h.t.Context()); err != nil {
		h.t.Fatal(err)
	}
}
