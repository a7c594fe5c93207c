// SPDX-License-Identifier: Apache-2.0

package task

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/connectd/connectd/connect"
)

// releaseAt is a transform that delays records with timers. A record "at=v" advances stream time to at and sets a
// timer for it; the timer emits its key.
func releaseAt(emitted func(string)) func() connect.Transform {
	return func() connect.Transform {
		apply := func(c *connect.Context, r *connect.Record, _ connect.Emit) error {
			var at int64
			if _, err := fmt.Sscan(r.Value.Str(), &at); err != nil {
				return connect.DataErrorf("not a time: %q", r.Value.Str())
			}
			c.State.SetTimer(at+10, []byte(r.Value.Str()))
			c.State.Advance(at)
			return nil
		}
		onTimer := func(c *connect.Context, at int64, key []byte, emit connect.Emit) error {
			if emitted != nil {
				emitted(string(key))
			}
			emit(&connect.Record{Topic: pacedTopic, Partition: connect.NoPartition, Timestamp: at, Value: c.Arena.CopyString(key)})
			return nil
		}
		return timed{stateful{apply, connect.StateSpec{Version: "pace/1", ByRecordKey: true}}, onTimer}
	}
}

const pacedTopic = "paced"

// newReleaseHarness returns a harness with releaseAt, followed by a transform that refuses the values in bad and
// sends the others to the topic "out".
func newReleaseHarness(t *testing.T, config map[string]string, bad ...string) *taskHarness {
	t.Helper()
	h := newHarness(t, map[string]string{"transforms": "pace,check", "transforms.pace.type": "Pace", "transforms.check.type": "Check"})
	for k, v := range config {
		h.config[k] = v
	}
	out := h.topic("out")
	h.transforms = map[string]func() connect.Transform{"Pace": releaseAt(nil), "Check": transform(func(_ *connect.Context, r *connect.Record, emit connect.Emit) error {
		if slices.Contains(bad, r.Value.Str()) {
			return connect.DataErrorf("%s is refused", r.Value.Str())
		}
		r.Topic = out
		emit(r)
		return nil
	})}
	return h
}

func TestTimersSurviveRestarts(t *testing.T) {
	h := newReleaseHarness(t, nil)
	h.source.add(lines("in", "1", "2")...)
	r := h.run()
	h.until("the offset is committed", func() bool { return h.offset() == 2 })
	r.stop()
	h.source.add(lines("in", "12", "30")...)
	h.run()
	if got := values(h.await(h.topic("out"), 3)); !slices.Equal(got, []string{"1", "2", "12"}) {
		t.Errorf("the timers released %q", got)
	}
}

func TestFailedTimerOutputIsRolledBackAlone(t *testing.T) {
	h := newReleaseHarness(t, map[string]string{"errors.tolerance": "all", "errors.deadletterqueue.topic.name": "{}errors"}, "2")
	h.source.add(lines("in", "1", "2", "3", "50")...)
	h.run()
	if got := values(h.await(h.topic("out"), 2)); !slices.Equal(got, []string{"1", "3"}) {
		t.Errorf("the timers released %q", got)
	}
	e := h.await(h.topic("errors"), 1)[0]
	if string(e.Value) != "2" || header(e, "__connect.errors.stage") != "TRANSFORMATION" || header(e, "__connectd.source.offset") != `{"position":4}` {
		t.Errorf("the dead letter queue holds %q with %v", e.Value, e.Headers)
	}
	h.until("the offset is committed", func() bool { return h.offset() == 4 })
}

func TestFailedTimerOutputUnderToleranceNone(t *testing.T) {
	h := newReleaseHarness(t, nil, "2")
	h.source.add(lines("in", "1", "2", "3", "50")...)
	re := h.run().recordError()
	if h.offset() != 3 || re.Text != `"2"` {
		t.Errorf("the offset is %d, the error %v", h.offset(), re)
	}
	h.transforms["Check"] = transform(func(_ *connect.Context, r *connect.Record, emit connect.Emit) error {
		r.Topic = h.topic("out")
		emit(r)
		return nil
	})
	h.run()
	if got := values(h.await(h.topic("out"), 3)); !slices.Equal(got, []string{"1", "2", "3"}) {
		t.Errorf("after the fix the timers released %q", got)
	}
}

// overdue is a transform that advances stream time to 100 with each record, and then sets a timer for 50. That time
// has passed, so that the timer fires with the next record or at the next start.
func overdue(out string) func() connect.Transform {
	return func() connect.Transform {
		apply := func(c *connect.Context, r *connect.Record, _ connect.Emit) error {
			c.State.Advance(100)
			c.State.SetTimer(50, append([]byte(nil), textOf(r.Value)...))
			return nil
		}
		onTimer := func(c *connect.Context, at int64, key []byte, emit connect.Emit) error {
			emit(&connect.Record{Topic: out, Partition: connect.NoPartition, Timestamp: at, Value: c.Arena.CopyString(key)})
			return nil
		}
		return timed{stateful{apply, connect.StateSpec{Version: "overdue/1", ByRecordKey: true}}, onTimer}
	}
}

// textOf returns a string or bytes as a string.
func textOf(v connect.Value) string {
	if v.Kind() == connect.KindString {
		return v.Str()
	}
	return string(v.Bytes())
}

func TestOverdueTimersFireBeforeTheFirstInput(t *testing.T) {
	for name, serialized := range map[string]bool{"values": false, "bytes": true} {
		t.Run(name, func(t *testing.T) {
			h := newHarness(t, map[string]string{"transforms": "late", "transforms.late.type": "Overdue"})
			h.decodes = serialized
			testOverdueTimers(t, h)
		})
	}
}

func testOverdueTimers(t *testing.T, h *taskHarness) {
	out := h.topic("out")
	h.transforms = map[string]func() connect.Transform{"Overdue": overdue(out)}
	h.stateDir = t.TempDir()
	input := func(value string) connect.Record {
		r := text("in", value)
		r.RawValue = []byte(value)
		return r
	}
	h.source.add(input("a"))
	r := h.run()
	h.until("the offset is committed", func() bool { return h.offset() == 1 })
	r.stop()
	if got := values(h.read(out)); len(got) > 0 {
		t.Fatalf("before the restart the timers released %q", got)
	}

	r = h.run() // without input
	if got := h.await(out, 1)[0]; string(got.Value) != "a" || got.Timestamp != 50 {
		t.Errorf("the timer released %q at %d", got.Value, got.Timestamp)
	}
	r.stop()

	h.source.add(input("b"), input("c"))
	r = h.run()
	// The second record fires the timer of the first one. The timer of a has fired already.
	if got := values(h.await(out, 2)); !slices.Equal(got, []string{"a", "b"}) {
		t.Errorf("the timers released %q", got)
	}
	r.stop()
	h.stateDir = t.TempDir() // the state is restored from its changelog
	h.run()
	if got := values(h.await(out, 3)); !slices.Equal(got, []string{"a", "b", "c"}) {
		t.Errorf("the timers released %q", got)
	}
}

func TestOverdueTimersOfASinkFireBeforeTheFirstInput(t *testing.T) {
	h, b, in := newSinkHarness(t, 2, map[string]string{"transforms": "late", "transforms.late.type": "Overdue"})
	h.transforms = map[string]func() connect.Transform{"Overdue": overdue("out")}
	h.produce(in, 0, "a")
	h.produce(in, 1, "b")
	r := h.run()
	h.until("both are read", func() bool { return h.metrics.Polled.Load() == 2 })
	r.stop()
	if got := b.got(); len(got) > 0 {
		t.Fatalf("before the restart the timers released %q", got)
	}
	r = h.run()
	got := h.awaitSink(b, 2)
	slices.Sort(got)
	if !slices.Equal(got, []string{"a", "b"}) {
		t.Errorf("the timers released %q", got)
	}
	r.stop()
	h.produce(in, 0, "c", "d")
	h.run()
	if got := h.awaitSink(b, 3); got[2] != "c" {
		t.Errorf("the timers released %q", got)
	}
}

// The record that the connector reports was released by a timer before the first input, so that no input record
// belongs to it.
func TestSinkReportsOutputOfAnOverdueTimer(t *testing.T) {
	h, b, in := newSinkHarness(t, 1, map[string]string{
		"transforms": "late", "transforms.late.type": "Overdue", "errors.tolerance": "all", "errors.deadletterqueue.topic.name": "{}dead",
	})
	h.transforms = map[string]func() connect.Transform{"Overdue": overdue("out")}
	h.produce(in, 0, "a")
	r := h.run()
	h.until("the record is read", func() bool { return h.metrics.Polled.Load() == 1 })
	r.stop()
	b.put = func(_ *connect.Batch, c connect.SinkTaskContext) error {
		return c.Report(t.Context(), 0, errors.New("refused"))
	}
	r = h.run()
	h.until("the record is skipped", func() bool { return h.metrics.Skipped.Load() == 1 })
	r.stop()
	if got := h.await(h.topic("dead"), 1)[0]; string(got.Value) != "a" {
		t.Errorf("the dead letter queue holds %q", got.Value)
	}
}
