// SPDX-License-Identifier: Apache-2.0

package task

import (
	"slices"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/enginetest"
	"github.com/connectd/connectd/internal/engine/metrics"
)

// outageCase prepares a task that needs a system. It returns what the task has delivered so far, and what it has to.
type outageCase func(t *testing.T, s *enginetest.System) (h *enginetest.Harness, got func() []string, want []string)

var outageCases = map[string]outageCase{
	"transform": func(t *testing.T, s *enginetest.System) (*enginetest.Harness, func() []string, []string) {
		h := enginetest.WithTransform(t, enginetest.Tolerant(), nil)
		h.Transforms["X"] = s.Needs("b", h.Topic("out"))
		h.Source.Add(enginetest.Lines("in", "a", "b", "c")...)
		return h, h.CommittedTo(h.Topic("out")), []string{"a", "b", "c"}
	},
	"poll": func(t *testing.T, s *enginetest.System) (*enginetest.Harness, func() []string, []string) {
		h := enginetest.New(t, enginetest.Tolerant())
		h.Source.OnPoll = func(int) error { return s.Call() }
		h.Source.Add(enginetest.Lines(h.Topic("out"), "a")...)
		return h, h.CommittedTo(h.Topic("out")), []string{"a"}
	},
	"timer": func(t *testing.T, s *enginetest.System) (*enginetest.Harness, func() []string, []string) {
		h := enginetest.NewReleaseHarness(t, enginetest.Tolerant())
		h.Transforms["Check"] = s.Needs("2", h.Topic("out"))
		h.Source.Add(enginetest.Lines("in", "1", "2", "3", "50")...)
		return h, h.CommittedTo(h.Topic("out")), []string{"1", "2", "3"}
	},
	"side input": func(t *testing.T, s *enginetest.System) (*enginetest.Harness, func() []string, []string) {
		h, side, out := enginetest.WithSideInput(t, enginetest.Tolerant(), false)
		h.Config["transforms"], h.Config["transforms.x.type"], h.Transforms["X"] = "both,x", "X", s.Needs("side-b", out)
		h.Produce(side, 0, "a", "b", "c")
		return h, h.CommittedTo(out), []string{"side-a", "side-b", "side-c"}
	},
	"transform of a sink": func(t *testing.T, s *enginetest.System) (*enginetest.Harness, func() []string, []string) {
		h, sink, in := enginetest.NewSinkHarness(t, 1, enginetest.Tolerant())
		h.Config["transforms"], h.Config["transforms.x.type"] = "x", "X"
		h.Transforms = map[string]func() connect.Transform{"X": s.Needs("b", in)}
		h.Produce(in, 0, "a", "b", "c")
		return h, sink.Got, []string{"a", "b", "c"}
	},
	"put": func(t *testing.T, s *enginetest.System) (*enginetest.Harness, func() []string, []string) {
		h, sink, in := enginetest.NewSinkHarness(t, 1, enginetest.Tolerant())
		sink.OnPut = func(*connect.Batch, connect.SinkTaskContext) error { return s.Call() }
		h.Produce(in, 0, "a")
		return h, sink.Got, []string{"a"}
	},
	"report of a sink": func(t *testing.T, s *enginetest.System) (*enginetest.Harness, func() []string, []string) {
		h, sink, in := enginetest.NewSinkHarness(t, 1, enginetest.Tolerant())
		sink.OnPut = func(_ *connect.Batch, c connect.SinkTaskContext) error {
			if err := s.Call(); err != nil {
				return c.Report(t.Context(), 0, err)
			}
			return nil
		}
		h.Produce(in, 0, "a")
		return h, sink.Got, []string{"a"}
	},
}

// Each record arrives once, whether the task waits to the end of an outage or is stopped before.
func TestOutageLosesNothing(t *testing.T) {
	for name, prepare := range outageCases {
		for _, how := range []string{"waits", "is paused", "is stopped"} {
			t.Run(name+" "+how, func(t *testing.T) {
				t.Parallel()
				s := &enginetest.System{}
				h, got, want := prepare(t, s)
				r := run(h)
				h.Until("the task has tried several times", func() bool { return h.Metrics.Retries.Load() > 2 })
				if text := h.Outage(); !strings.Contains(text, "connection refused") {
					t.Errorf("the warning is %q", text)
				}
				switch how {
				case "is paused":
					r.Pause()
					h.Until("the task is paused", func() bool { return h.Metrics.State() == metrics.Paused })
					s.Up.Store(true)
					if len(got()) == len(want) {
						t.Error("the paused task has continued")
					}
					r.Resume()
				case "is stopped":
					r.Stop()
					s.Up.Store(true)
					r = run(h)
				}
				s.Up.Store(true)
				h.Until("all records have arrived", func() bool { return len(got()) >= len(want) })
				h.UntilWaiting(false)
				r.Stop()
				if !slices.Equal(got(), want) || h.Metrics.Failures.Load() > 0 {
					t.Errorf("got %q, want %q; %d records have failed", got(), want, h.Metrics.Failures.Load())
				}
			})
		}
	}
}

// A sink that waits must not keep its group from rebalancing.
func TestWaitingSinkRejoinsItsGroup(t *testing.T) {
	s := &enginetest.System{}
	h, got, _ := outageCases["transform of a sink"](t, s)
	h.Config["consumer.override.heartbeat.interval.ms"] = "50"
	run(h)
	h.UntilWaiting(true)
	h.Number = 1
	second := run(h)
	h.Until("the second task has joined", func() bool { return isClosed(second.Started) })
	s.Up.Store(true)
	h.Until("all records have arrived", func() bool { return slices.Contains(got(), "b") && slices.Contains(got(), "c") })
}

// Without offsets the address may be wrong, and the task fails. With them it is an outage.
func TestStartWaitsIfTheConnectorHasWorked(t *testing.T) {
	for _, name := range []string{"source", "sink"} {
		t.Run(name, func(t *testing.T) {
			s := &enginetest.System{}
			h, sink, in := enginetest.NewSinkHarness(t, 1, enginetest.Tolerant())
			h.Produce(in, 0, "a")
			if name == "source" {
				h.NewSinkTask = nil
				h.Source.Add(enginetest.Text(in, "a"))
			}
			sink.OnStart, h.Source.OnStart = s.Call, s.Call
			if err := run(h).Wait(); !connect.IsRetriable(err) {
				t.Fatalf("the new connector ended with %v", err)
			}
			s.Up.Store(true)
			r := run(h)
			h.Until("the record has arrived", func() bool { return len(sink.Got()) == 1 || h.Offset() == 1 })
			r.Stop()
			s.Up.Store(false)
			r = run(h)
			h.UntilWaiting(true)
			s.Up.Store(true)
			h.Until("the task has started", func() bool { return isClosed(r.Started) })
		})
	}
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
