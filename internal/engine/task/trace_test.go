// SPDX-License-Identifier: Apache-2.0

package task

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/trace"
)

// traced returns the next trace as the values before and after each step.
func (h *taskHarness) traced(tap *trace.Tap) (string, trace.Trace) {
	h.t.Helper()
	select {
	case got := <-tap.Traces():
		text := ""
		for _, s := range got.Steps {
			text += s.Step
			if s.Before != nil {
				text += " " + s.Before.Value.Text.Text
			}
			for _, r := range s.After {
				text += " >" + r.Value.Text.Text
			}
			text += "; "
		}
		return text, got
	case <-after(deadline):
		h.t.Fatal("there is no trace")
		return "", trace.Trace{}
	}
}

func TestTapShowsEachStep(t *testing.T) {
	h := withTransform(t, map[string]string{"errors.tolerance": "all"}, transform(func(_ *connect.Context, r *connect.Record, emit connect.Emit) error {
		switch v := r.Value.Str(); v {
		case "drop":
		case "fail":
			return errors.New("broken")
		default:
			emit(r)
			copied := *r
			copied.Value = connect.String(v + v)
			emit(&copied)
		}
		return nil
	}))
	h.taps = &trace.Taps{}
	tap, err := h.taps.Open("", 10)
	if err != nil {
		t.Fatal(err)
	}
	out := h.topic("out")
	h.source.add(text(out, "a"), text(out, "drop"), text(out, "fail"))
	h.run()
	for _, want := range []string{"input >a; x a >a >aa; output a; output aa; ", "input >drop; x drop; ", "input >fail; x fail; "} {
		got, all := h.traced(tap)
		if got != want {
			t.Errorf("the steps are %q, want %q", got, want)
		}
		if failed := all.Error != nil && all.Error.Message == "broken" && all.Error.Stage == "TRANSFORMATION"; failed != strings.Contains(want, "fail") {
			t.Errorf("%s the error is %v", got, all.Error)
		}
	}
	tap.Close()
	h.source.add(text(out, "b"))
	if got := values(h.await(out, 4)); !slices.Equal(got, []string{"a", "aa", "b", "bb"}) || len(tap.Traces()) != 0 {
		t.Errorf("the output is %q, and %d traces came after the tap was closed", got, len(tap.Traces()))
	}
}

func TestTapOfASink(t *testing.T) {
	h, _, in := newSinkHarness(t, 1, nil)
	h.taps = &trace.Taps{}
	tap, err := h.taps.Open(trace.Output, 10)
	if err != nil {
		t.Fatal(err)
	}
	h.produce(in, 0, "a")
	h.run()
	got, all := h.traced(tap)
	if record := all.Steps[0].Before; got != "output a; " || all.Topic != in || all.Position != in+"-0@0" || record.Headers[0].Name != "h" || record.Key.Text.Text != "ka" {
		t.Errorf("the trace is %q of %s, with %+v", got, all.Position, record)
	}
}
