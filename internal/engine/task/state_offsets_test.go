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
	"github.com/connectd/connectd/internal/testkit"
)

// wantNoOffsets runs a task that has to refuse its state.
func (h *taskHarness) wantNoOffsets() {
	h.t.Helper()
	err := h.run().wait()
	if !errors.Is(err, state.ErrNoOffsets) || !strings.Contains(err.Error(), "DELETE /connectors/"+h.name+"/offsets") {
		h.t.Fatalf("Run returned %v", err)
	}
}

func TestSourceStateWithoutOffsetsIsRefused(t *testing.T) {
	for _, store := range []string{"memory", "disk"} {
		t.Run(store, func(t *testing.T) {
			h := newSumHarness(t, map[string]string{"state.store": store})
			out := h.topic("out")
			h.source.add(lines(out, "a=1", "a=2")...)
			r := h.run()
			h.await(out, 2)
			r.stop()
			testkit.Must(t, h.cluster.DeleteTopic(t.Context(), h.topic("offsets")))
			h.create("offsets", 1, nil)
			h.wantNoOffsets()
			h.stateDir = t.TempDir() // on another worker
			h.wantNoOffsets()
			h.await(out, 2)
			h.config["state.offsets.missing"] = "keep"
			h.run()
			if got := values(h.await(out, 4)); !slices.Equal(got, []string{"a=1", "a=3", "a=4", "a=6"}) {
				t.Errorf("the output is %q", got)
			}
		})
	}
}

func TestSinkStateWithoutOffsetsIsRefused(t *testing.T) {
	for name, lose := range map[string]func(h *taskHarness, in string) error{
		"all have expired": func(h *taskHarness, _ string) error { return h.cluster.DeleteGroup(h.t.Context(), "connect-"+h.name) },
		"one was deleted": func(h *taskHarness, in string) error {
			return h.cluster.DeleteGroupOffsets(h.t.Context(), "connect-"+h.name, []kafka.TopicPartition{{Topic: in, Partition: 1}})
		},
		"another group": func(h *taskHarness, _ string) error {
			h.config["consumer.override.group.id"] = h.topic("group")
			return nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h, b, in := newSinkHarness(t, 3, map[string]string{"transforms": "sum", "transforms.sum.type": "Sum", "state.store": "disk"})
			h.transforms, h.stateDir = map[string]func() connect.Transform{"Sum": sum}, t.TempDir()
			for n := range 2 { // partition 2 has no offset, but no state either
				h.produce(in, int32(n), "a=1")
				r := h.run()
				h.awaitSink(b, n+1)
				r.stop()
			}
			testkit.Must(t, lose(h, in))
			h.wantNoOffsets()
			if got := b.got(); len(got) != 2 {
				t.Errorf("the sink got %q", got)
			}
		})
	}
}
