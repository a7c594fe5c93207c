// SPDX-License-Identifier: Apache-2.0

package runtime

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
	for _, store := range []string{stateMemory, stateDisk} {
		t.Run(store, func(t *testing.T) {
			h := newSumHarness(t, map[string]string{keyStateStore: store})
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
			h.config[keyOffsetsMissing] = keepState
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
			h, b, in := newSinkHarness(t, 3, map[string]string{"transforms": "sum", "transforms.sum.type": "Sum", keyStateStore: stateDisk})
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

func TestWhichTaskPartitionsLackOffsets(t *testing.T) {
	numbered := connect.Map([]connect.MapEntry{connect.Member("partition", connect.Int64(1))})
	for name, c := range map[string]struct {
		source        connect.Value
		before, after []int32 // a Repartition: the task partitions that have an offset
	}{
		"a partition of a topic": {numbered, []int32{1}, nil},
		"a file":                 {memoryPartition(), []int32{0, 1}, nil},
		"a table":                {sideSource("join", "t", 0, 1), []int32{1}, []int32{1}},
		"a repartition topic":    {repartitionSource("t", 0), nil, []int32{0}},
	} {
		o := newSourceOffsets([]connect.Position{{Partition: c.source, Offset: position(1).Offset}})
		for p := range int32(2) {
			if o.lacks(p, false) == slices.Contains(c.before, p) || o.lacks(p, true) == slices.Contains(c.after, p) {
				t.Errorf("%s: partition %d lacks offsets: %t, and after a Repartition: %t", name, p, o.lacks(p, false), o.lacks(p, true))
			}
		}
	}
}
