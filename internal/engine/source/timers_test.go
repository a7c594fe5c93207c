// SPDX-License-Identifier: Apache-2.0

package source_test

import (
	"slices"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/enginetest"
)

func TestTimersSurviveRestarts(t *testing.T) {
	h := enginetest.NewReleaseHarness(t, nil)
	h.Source.Add(enginetest.Lines("in", "1", "2")...)
	r := run(h)
	h.Until("the offset is committed", func() bool { return h.Offset() == 2 })
	r.Stop()
	h.Source.Add(enginetest.Lines("in", "12", "30")...)
	run(h)
	if got := enginetest.Values(h.Await(h.Topic("out"), 3)); !slices.Equal(got, []string{"1", "2", "12"}) {
		t.Errorf("the timers released %q", got)
	}
}

func TestFailedTimerOutputIsRolledBackAlone(t *testing.T) {
	h := enginetest.NewReleaseHarness(t, map[string]string{"errors.tolerance": "all", "errors.deadletterqueue.topic.name": "{}errors"}, "2")
	h.Source.Add(enginetest.Lines("in", "1", "2", "3", "50")...)
	run(h)
	if got := enginetest.Values(h.Await(h.Topic("out"), 2)); !slices.Equal(got, []string{"1", "3"}) {
		t.Errorf("the timers released %q", got)
	}
	e := h.Await(h.Topic("errors"), 1)[0]
	if string(e.Value) != "2" || enginetest.Header(e, "__connect.errors.stage") != "TRANSFORMATION" || enginetest.Header(e, "__connectd.source.offset") != `{"position":4}` {
		t.Errorf("the dead letter queue holds %q with %v", e.Value, e.Headers)
	}
	h.Until("the offset is committed", func() bool { return h.Offset() == 4 })
}

func TestFailedTimerOutputUnderToleranceNone(t *testing.T) {
	h := enginetest.NewReleaseHarness(t, nil, "2")
	h.Source.Add(enginetest.Lines("in", "1", "2", "3", "50")...)
	re := run(h).RecordError()
	if h.Offset() != 3 || re.Text != `"2"` {
		t.Errorf("the offset is %d, the error %v", h.Offset(), re)
	}
	h.Transforms["Check"] = enginetest.Transform(func(_ *connect.Context, r *connect.Record, emit connect.Emit) error {
		r.Topic = h.Topic("out")
		emit(r)
		return nil
	})
	run(h)
	if got := enginetest.Values(h.Await(h.Topic("out"), 3)); !slices.Equal(got, []string{"1", "2", "3"}) {
		t.Errorf("after the fix the timers released %q", got)
	}
}

func TestOverdueTimersFireBeforeTheFirstInput(t *testing.T) {
	for name, serialized := range map[string]bool{"values": false, "bytes": true} {
		t.Run(name, func(t *testing.T) {
			h := enginetest.New(t, map[string]string{"transforms": "late", "transforms.late.type": "Overdue"})
			h.Decodes = serialized
			testOverdueTimers(t, h)
		})
	}
}

func testOverdueTimers(t *testing.T, h *enginetest.Harness) {
	out := h.Topic("out")
	h.Transforms = map[string]func() connect.Transform{"Overdue": enginetest.Overdue(out)}
	h.StateDir = t.TempDir()
	input := func(value string) connect.Record {
		r := enginetest.Text("in", value)
		r.RawValue = []byte(value)
		return r
	}
	h.Source.Add(input("a"))
	r := run(h)
	h.Until("the offset is committed", func() bool { return h.Offset() == 1 })
	r.Stop()
	if got := enginetest.Values(h.Read(out)); len(got) > 0 {
		t.Fatalf("before the restart the timers released %q", got)
	}

	r = run(h) // without input
	if got := h.Await(out, 1)[0]; string(got.Value) != "a" || got.Timestamp != 50 {
		t.Errorf("the timer released %q at %d", got.Value, got.Timestamp)
	}
	r.Stop()

	h.Source.Add(input("b"), input("c"))
	r = run(h)
	// The second record fires the timer of the first one. The timer of a has fired already.
	if got := enginetest.Values(h.Await(out, 2)); !slices.Equal(got, []string{"a", "b"}) {
		t.Errorf("the timers released %q", got)
	}
	r.Stop()
	h.StateDir = t.TempDir() // the state is restored from its changelog
	run(h)
	if got := enginetest.Values(h.Await(out, 3)); !slices.Equal(got, []string{"a", "b", "c"}) {
		t.Errorf("the timers released %q", got)
	}
}

func TestTimerThatPanicsFailsAlone(t *testing.T) {
	h := enginetest.NewReleaseHarness(t, map[string]string{"errors.tolerance": "all"})
	h.Transforms["Pace"] = enginetest.ReleaseAt(func(key string) {
		if key == "2" {
			panic("broken")
		}
	})
	h.Source.Add(enginetest.Lines("in", "1", "2", "3", "50", "100")...)
	run(h)
	if got := enginetest.Values(h.Await(h.Topic("out"), 3)); !slices.Equal(got, []string{"1", "3", "50"}) {
		t.Errorf("the timers released %q", got)
	}
}
