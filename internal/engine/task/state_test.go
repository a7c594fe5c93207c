// SPDX-License-Identifier: Apache-2.0

package task

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/state"
)

// sum adds up numbers by key: "k=3" becomes "k=<current sum>". "k=drop" is filtered out. Anything that is not a
// number is refused after a change of the state.
func sum() connect.Transform {
	apply := func(c *connect.Context, r *connect.Record, emit connect.Emit) error {
		key, text, _ := strings.Cut(r.Value.Str(), "=")
		if text == "drop" {
			return nil
		}
		var total int64
		if b, ok := c.State.Get([]byte(key)); ok {
			total = int64(binary.BigEndian.Uint64(b))
		}
		n, err := strconv.ParseInt(text, 10, 64)
		total += n
		c.State.Put([]byte(key), binary.BigEndian.AppendUint64(nil, uint64(total)))
		if err != nil {
			c.State.Put([]byte(key), []byte("garbage that must be undone"))
			return connect.DataErrorf("%q is not a number", text)
		}
		r.Value = c.Arena.CopyString(fmt.Appendf(nil, "%s=%d", key, total))
		emit(r)
		return nil
	}
	return stateful{apply, connect.StateSpec{Version: "sum/1", ByRecordKey: true}}
}

// sums returns the expected results of sum.
func sums(inputs []string) (outputs, errs []string) {
	totals := map[string]int64{}
	for _, in := range inputs {
		key, text, _ := strings.Cut(in, "=")
		n, err := strconv.ParseInt(text, 10, 64)
		switch {
		case text == "drop":
		case err != nil:
			errs = append(errs, in)
		default:
			totals[key] += n
			outputs = append(outputs, fmt.Sprintf("%s=%d", key, totals[key]))
		}
	}
	return outputs, errs
}

// newSumHarness returns a harness with the transform sum. more is added to its configuration.
func newSumHarness(t testing.TB, more map[string]string) *taskHarness {
	h := newHarness(t, map[string]string{"transforms": "sum", "transforms.sum.type": "Sum"})
	for k, v := range more {
		h.config[k] = v
	}
	h.transforms = map[string]func() connect.Transform{"Sum": sum}
	h.stateDir = t.TempDir()
	return h
}

func lines(topic string, vs ...string) []connect.Record {
	var rs []connect.Record
	for _, v := range vs {
		rs = append(rs, text(topic, v))
	}
	return rs
}

func TestStateSurvivesRestarts(t *testing.T) {
	for _, local := range []bool{true, false} {
		t.Run(fmt.Sprintf("local copy %t", local), func(t *testing.T) {
			h := newSumHarness(t, nil)
			if !local {
				h.stateDir = ""
			}
			out := h.topic("out")
			h.source.add(lines(out, "a=0", "a=1", "a=2")...)
			r := h.run()
			h.await(out, 3)
			h.until("the state can be read", func() bool {
				tables := r.state.Tables()
				if tables == nil {
					return false
				}
				v, ok, err := tables.Committed("sum", 0, []byte("a"))
				return err == nil && ok && binary.BigEndian.Uint64(v) == 3
			})
			r.stop()
			h.source.add(lines(out, "a=3", "a=4", "b=1")...)
			h.run()
			if got := values(h.await(out, 6)); !slices.Equal(got, []string{"a=0", "a=1", "a=3", "a=6", "a=10", "b=1"}) {
				t.Errorf("the output is %q", got)
			}
		})
	}
}

func TestFailedRecordDoesNotChangeState(t *testing.T) {
	h := newSumHarness(t, map[string]string{"errors.tolerance": "all", "errors.deadletterqueue.topic.name": "{}errors"})
	out := h.topic("out")
	h.source.add(lines(out, "a=1", "a=x", "a=2", "a=drop", "b=y", "b=5")...)
	h.run()
	if got := values(h.await(out, 3)); !slices.Equal(got, []string{"a=1", "a=3", "b=5"}) {
		t.Errorf("the output is %q", got)
	}
	if got := values(h.await(h.topic("errors"), 2)); !slices.Equal(got, []string{"a=x", "b=y"}) {
		t.Errorf("the dead letter queue holds %q", got)
	}
}

func TestMissingStateIsRefusedUnlessAllowed(t *testing.T) {
	h := newSumHarness(t, nil)
	out := h.topic("out")
	h.source.add(lines(out, "a=1")...)
	r := h.run()
	h.await(out, 1)
	r.stop()
	if err := h.cluster.DeleteTopic(t.Context(), state.TopicName("g", h.name, "sum")); err != nil {
		t.Fatal(err)
	}
	h.stateDir = t.TempDir()
	err := h.run().wait()
	for _, want := range []string{`cannot use the state of transform "sum"`, "transforms.sum.state.missing=empty"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Run returned %v, which does not contain %s", err, want)
		}
	}
	h.config["transforms.sum.state.missing"] = "empty"
	h.source.add(lines(out, "a=2")...)
	r = h.run()
	h.await(out, 2)
	r.stop()
	h.source.add(lines(out, "a=3")...)
	h.run()
	if got := values(h.await(out, 3)); !slices.Equal(got, []string{"a=1", "a=2", "a=5"}) {
		t.Errorf("the output is %q", got)
	}
}

func TestNewStatefulTransformOfAConnectorWithOffsets(t *testing.T) {
	h := newHarness(t, nil)
	h.transforms = map[string]func() connect.Transform{"Sum": sum}
	h.stateDir = t.TempDir()
	out := h.topic("out")
	h.source.add(lines(out, "a=1")...)
	r := h.run()
	h.await(out, 1)
	r.stop()
	h.config["transforms"], h.config["transforms.sum.type"] = "sum", "Sum"
	if err := h.run().wait(); err == nil || !strings.Contains(err.Error(), "transforms.sum.state.missing=empty") {
		t.Errorf("Run returned %v", err)
	}
	h.config["transforms.sum.state.missing"] = "empty"
	h.source.add(lines(out, "a=2", "a=3")...)
	h.run()
	if got := values(h.await(out, 3)); !slices.Equal(got, []string{"a=1", "a=2", "a=5"}) {
		t.Errorf("the output is %q", got)
	}
}

func TestManyTaskPartitions(t *testing.T) {
	h := newSumHarness(t, nil)
	out := h.topic("out")
	add := func(p int32, v string) {
		r := text(out, v)
		r.TaskPartition = p
		h.source.add(r)
	}
	for i := range 9 {
		add(int32(i%3), "k=1")
	}
	r := h.run()
	h.await(out, 9)
	r.stop()
	add(2, "k=1")
	h.run()
	if got := values(h.await(out, 10)); got[9] != "k=4" || got[8] != "k=3" {
		t.Errorf("the output is %q", got)
	}
}

func TestStateForAllKeysNeedsOnePartition(t *testing.T) {
	h := newSumHarness(t, nil)
	h.transforms["Sum"] = func() connect.Transform {
		s := sum().(stateful)
		s.spec.ByRecordKey = false
		return s
	}
	r := text(h.topic("out"), "a=1")
	r.TaskPartition = 1
	h.source.add(r)
	err := h.run().wait()
	if err == nil || !strings.Contains(err.Error(), "read a topic with one partition") || !strings.Contains(err.Error(), "transforms.sum.type") {
		t.Errorf("Run returned %v", err)
	}
}

func TestSinkWithState(t *testing.T) {
	h, b, in := newSinkHarness(t, 2, map[string]string{"transforms": "sum", "transforms.sum.type": "Sum", "errors.tolerance": "all", "errors.deadletterqueue.topic.name": "{}dead"})
	h.transforms = map[string]func() connect.Transform{"Sum": sum}
	h.produce(in, 0, "a=1", "a=2", "a=bad")
	h.produce(in, 1, "a=10")
	r := h.run()
	h.awaitSink(b, 3)
	r.stop()
	if p0, p1 := h.groupOffset(in, 0), h.groupOffset(in, 1); p0.Offset != 3 || p1.Offset != 1 {
		t.Errorf("the group is at %v and %v", p0, p1)
	}
	h.await(h.topic("dead"), 1)
	h.produce(in, 0, "a=3")
	h.produce(in, 1, "a=20")
	h.run()
	got := h.awaitSink(b, 5)
	slices.Sort(got)
	if !slices.Equal(got, []string{"a=1", "a=10", "a=3", "a=30", "a=6"}) {
		t.Errorf("the sink got %q", got)
	}
}
