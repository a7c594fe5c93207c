// SPDX-License-Identifier: Apache-2.0

package task

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/enginetest"
	"github.com/connectd/connectd/internal/engine/trace"
	"github.com/connectd/connectd/internal/testkit"
)

// traced returns the next trace as the values before and after each step.
func traced(h *enginetest.Harness, tap *trace.Tap) (string, trace.Trace) {
	h.T.Helper()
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
	case <-time.After(testkit.Patience):
		h.T.Fatal("there is no trace")
		return "", trace.Trace{}
	}
}

func TestTapShowsEachStep(t *testing.T) {
	h := enginetest.WithTransform(t, map[string]string{"errors.tolerance": "all"}, enginetest.Transform(func(_ *connect.Context, r *connect.Record, emit connect.Emit) error {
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
	h.Taps = &trace.Taps{}
	tap, err := h.Taps.Open("", 10)
	if err != nil {
		t.Fatal(err)
	}
	out := h.Topic("out")
	h.Source.Add(enginetest.Text(out, "a"), enginetest.Text(out, "drop"), enginetest.Text(out, "fail"))
	run(h)
	for _, want := range []string{"input >a; x a >a >aa; output a; output aa; ", "input >drop; x drop; ", "input >fail; x fail; "} {
		got, all := traced(h, tap)
		if got != want {
			t.Errorf("the steps are %q, want %q", got, want)
		}
		if failed := all.Error != nil && all.Error.Message == "broken" && all.Error.Stage == "TRANSFORMATION"; failed != strings.Contains(want, "fail") {
			t.Errorf("%s the error is %v", got, all.Error)
		}
	}
	tap.Close()
	h.Source.Add(enginetest.Text(out, "b"))
	if got := enginetest.Values(h.Await(out, 4)); !slices.Equal(got, []string{"a", "aa", "b", "bb"}) || len(tap.Traces()) != 0 {
		t.Errorf("the output is %q, and %d traces came after the tap was closed", got, len(tap.Traces()))
	}
}

func TestTapOfASink(t *testing.T) {
	h, _, in := enginetest.NewSinkHarness(t, 1, nil)
	h.Taps = &trace.Taps{}
	tap, err := h.Taps.Open(trace.Output, 10)
	if err != nil {
		t.Fatal(err)
	}
	h.Produce(in, 0, "a")
	run(h)
	got, all := traced(h, tap)
	if record := all.Steps[0].Before; got != "output a; " || all.Topic != in || all.Position != in+"-0@0" || record.Headers[0].Name != "h" || record.Key.Text.Text != "ka" {
		t.Errorf("the trace is %q of %s, with %+v", got, all.Position, record)
	}
}
