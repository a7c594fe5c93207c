// SPDX-License-Identifier: Apache-2.0

package source_test

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/enginetest"
	"github.com/connectd/connectd/internal/engine/state"
	"github.com/connectd/connectd/internal/testkit"
)

func TestStateSurvivesRestarts(t *testing.T) {
	for _, local := range []bool{true, false} {
		t.Run(fmt.Sprintf("local copy %t", local), func(t *testing.T) {
			h := enginetest.NewSumHarness(t, nil)
			if !local {
				h.StateDir = ""
			}
			out := h.Topic("out")
			h.Source.Add(enginetest.Lines(out, "a=0", "a=1", "a=2")...)
			r := run(h)
			h.Await(out, 3)
			h.Until("the state can be read", func() bool {
				tables := r.State.Tables()
				if tables == nil {
					return false
				}
				v, ok, err := tables.Committed("sum", 0, []byte("a"))
				return err == nil && ok && binary.BigEndian.Uint64(v) == 3
			})
			r.Stop()
			h.Source.Add(enginetest.Lines(out, "a=3", "a=4", "b=1")...)
			run(h)
			if got := enginetest.Values(h.Await(out, 6)); !slices.Equal(got, []string{"a=0", "a=1", "a=3", "a=6", "a=10", "b=1"}) {
				t.Errorf("the output is %q", got)
			}
		})
	}
}

func TestFailedRecordDoesNotChangeState(t *testing.T) {
	h := enginetest.NewSumHarness(t, map[string]string{"errors.tolerance": "all", "errors.deadletterqueue.topic.name": "{}errors"})
	out := h.Topic("out")
	h.Source.Add(enginetest.Lines(out, "a=1", "a=x", "a=2", "a=drop", "b=y", "b=5")...)
	run(h)
	if got := enginetest.Values(h.Await(out, 3)); !slices.Equal(got, []string{"a=1", "a=3", "b=5"}) {
		t.Errorf("the output is %q", got)
	}
	if got := enginetest.Values(h.Await(h.Topic("errors"), 2)); !slices.Equal(got, []string{"a=x", "b=y"}) {
		t.Errorf("the dead letter queue holds %q", got)
	}
}

func TestMissingStateIsRefusedUnlessAllowed(t *testing.T) {
	h := enginetest.NewSumHarness(t, nil)
	out := h.Topic("out")
	h.Source.Add(enginetest.Lines(out, "a=1")...)
	r := run(h)
	h.Await(out, 1)
	r.Stop()
	if err := h.Cluster.DeleteTopic(t.Context(), state.TopicName("g", h.Name, "sum")); err != nil {
		t.Fatal(err)
	}
	h.StateDir = t.TempDir()
	err := run(h).Wait()
	for _, want := range []string{`cannot use the state of transform "sum"`, "transforms.sum.state.missing=empty"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Run returned %v, which does not contain %s", err, want)
		}
	}
	h.Config["transforms.sum.state.missing"] = "empty"
	h.Source.Add(enginetest.Lines(out, "a=2")...)
	r = run(h)
	h.Await(out, 2)
	r.Stop()
	h.Source.Add(enginetest.Lines(out, "a=3")...)
	run(h)
	if got := enginetest.Values(h.Await(out, 3)); !slices.Equal(got, []string{"a=1", "a=2", "a=5"}) {
		t.Errorf("the output is %q", got)
	}
}

func TestNewStatefulTransformOfAConnectorWithOffsets(t *testing.T) {
	h := enginetest.New(t, nil)
	h.Transforms = map[string]func() connect.Transform{"Sum": enginetest.Sum}
	h.StateDir = t.TempDir()
	out := h.Topic("out")
	h.Source.Add(enginetest.Lines(out, "a=1")...)
	r := run(h)
	h.Await(out, 1)
	r.Stop()
	h.Config["transforms"], h.Config["transforms.sum.type"] = "sum", "Sum"
	if err := run(h).Wait(); err == nil || !strings.Contains(err.Error(), "transforms.sum.state.missing=empty") {
		t.Errorf("Run returned %v", err)
	}
	h.Config["transforms.sum.state.missing"] = "empty"
	h.Source.Add(enginetest.Lines(out, "a=2", "a=3")...)
	run(h)
	if got := enginetest.Values(h.Await(out, 3)); !slices.Equal(got, []string{"a=1", "a=2", "a=5"}) {
		t.Errorf("the output is %q", got)
	}
}

func TestManyTaskPartitions(t *testing.T) {
	h := enginetest.NewSumHarness(t, nil)
	out := h.Topic("out")
	add := func(p int32, v string) {
		r := enginetest.Text(out, v)
		r.TaskPartition = p
		h.Source.Add(r)
	}
	for i := range 9 {
		add(int32(i%3), "k=1")
	}
	r := run(h)
	h.Await(out, 9)
	r.Stop()
	add(2, "k=1")
	run(h)
	if got := enginetest.Values(h.Await(out, 10)); got[9] != "k=4" || got[8] != "k=3" {
		t.Errorf("the output is %q", got)
	}
}

func TestStateForAllKeysNeedsOnePartition(t *testing.T) {
	h := enginetest.NewSumHarness(t, nil)
	h.Transforms["Sum"] = func() connect.Transform {
		s := enginetest.Sum().(enginetest.Stateful)
		s.Spec.ByRecordKey = false
		return s
	}
	r := enginetest.Text(h.Topic("out"), "a=1")
	r.TaskPartition = 1
	h.Source.Add(r)
	err := run(h).Wait()
	if err == nil || !strings.Contains(err.Error(), "read a topic with one partition") || !strings.Contains(err.Error(), "transforms.sum.type") {
		t.Errorf("Run returned %v", err)
	}
}

func TestSourceStateWithoutOffsetsIsRefused(t *testing.T) {
	for _, store := range []string{"memory", "disk"} {
		t.Run(store, func(t *testing.T) {
			h := enginetest.NewSumHarness(t, map[string]string{"state.store": store})
			out := h.Topic("out")
			h.Source.Add(enginetest.Lines(out, "a=1", "a=2")...)
			r := run(h)
			h.Await(out, 2)
			r.Stop()
			testkit.Must(t, h.Cluster.DeleteTopic(t.Context(), h.Topic("offsets")))
			h.Create("offsets", 1, nil)
			h.WantNoOffsets(run(h).Running)
			h.StateDir = t.TempDir() // on another worker
			h.WantNoOffsets(run(h).Running)
			h.Await(out, 2)
			h.Config["state.offsets.missing"] = "keep"
			run(h)
			if got := enginetest.Values(h.Await(out, 4)); !slices.Equal(got, []string{"a=1", "a=3", "a=4", "a=6"}) {
				t.Errorf("the output is %q", got)
			}
		})
	}
}
