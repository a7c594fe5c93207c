// SPDX-License-Identifier: Apache-2.0

package task

import (
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/metrics"
	"github.com/connectd/connectd/internal/engine/pipeline"
)

// tolerant returns the settings with which failed records go to a dead letter queue, and retries are quick.
func tolerant() map[string]string {
	return map[string]string{"errors.tolerance": "all", "errors.deadletterqueue.topic.name": "{}errors", "errors.retry.delay.max.ms": "5"}
}

// outage returns the message of the warning about an outage; "" if there is none.
func (h *taskHarness) outage() string {
	for _, w := range h.metrics.Warnings() {
		if w.Kind == "waiting_for_system" {
			return w.Message
		}
	}
	return ""
}

func (h *taskHarness) untilWaiting(want bool) {
	h.t.Helper()
	h.until("the warning about the outage is as expected", func() bool { return (h.outage() != "") == want })
}

// system is unavailable until up is set.
type system struct{ up atomic.Bool }

func (s *system) call() error {
	if s.up.Load() {
		return nil
	}
	return connect.Retriable(errors.New("connection refused"))
}

// needs returns a transform that calls the system for records with this value.
func (s *system) needs(value, topic string) func() connect.Transform {
	return transform(func(_ *connect.Context, r *connect.Record, emit connect.Emit) error {
		if textOf(r.Value) == value {
			if err := s.call(); err != nil {
				return err
			}
		}
		r.Topic = topic
		emit(r)
		return nil
	})
}

// outageCase prepares a task that needs a system. It returns what the task has delivered so far, and what it has to.
type outageCase func(t *testing.T, s *system) (h *taskHarness, got func() []string, want []string)

func (h *taskHarness) committedTo(topic string) func() []string {
	return func() []string { return values(h.readWith(h.cluster.ReplayStable, topic)) }
}

var outageCases = map[string]outageCase{
	"transform": func(t *testing.T, s *system) (*taskHarness, func() []string, []string) {
		h := withTransform(t, tolerant(), nil)
		h.transforms["X"] = s.needs("b", h.topic("out"))
		h.source.add(lines("in", "a", "b", "c")...)
		return h, h.committedTo(h.topic("out")), []string{"a", "b", "c"}
	},
	"poll": func(t *testing.T, s *system) (*taskHarness, func() []string, []string) {
		h := newHarness(t, tolerant())
		h.source.poll = func(int) error { return s.call() }
		h.source.add(lines(h.topic("out"), "a")...)
		return h, h.committedTo(h.topic("out")), []string{"a"}
	},
	"timer": func(t *testing.T, s *system) (*taskHarness, func() []string, []string) {
		h := newReleaseHarness(t, tolerant())
		h.transforms["Check"] = s.needs("2", h.topic("out"))
		h.source.add(lines("in", "1", "2", "3", "50")...)
		return h, h.committedTo(h.topic("out")), []string{"1", "2", "3"}
	},
	"side input": func(t *testing.T, s *system) (*taskHarness, func() []string, []string) {
		h, side, out := withSideInput(t, tolerant(), false)
		h.config["transforms"], h.config["transforms.x.type"], h.transforms["X"] = "both,x", "X", s.needs("side-b", out)
		h.produce(side, 0, "a", "b", "c")
		return h, h.committedTo(out), []string{"side-a", "side-b", "side-c"}
	},
	"transform of a sink": func(t *testing.T, s *system) (*taskHarness, func() []string, []string) {
		h, sink, in := newSinkHarness(t, 1, tolerant())
		h.config["transforms"], h.config["transforms.x.type"] = "x", "X"
		h.transforms = map[string]func() connect.Transform{"X": s.needs("b", in)}
		h.produce(in, 0, "a", "b", "c")
		return h, sink.got, []string{"a", "b", "c"}
	},
	"put": func(t *testing.T, s *system) (*taskHarness, func() []string, []string) {
		h, sink, in := newSinkHarness(t, 1, tolerant())
		sink.put = func(*connect.Batch, connect.SinkTaskContext) error { return s.call() }
		h.produce(in, 0, "a")
		return h, sink.got, []string{"a"}
	},
	"report of a sink": func(t *testing.T, s *system) (*taskHarness, func() []string, []string) {
		h, sink, in := newSinkHarness(t, 1, tolerant())
		sink.put = func(_ *connect.Batch, c connect.SinkTaskContext) error {
			if err := s.call(); err != nil {
				return c.Report(t.Context(), 0, err)
			}
			return nil
		}
		h.produce(in, 0, "a")
		return h, sink.got, []string{"a"}
	},
}

// Each record arrives once, whether the task waits to the end of an outage or is stopped before.
func TestOutageLosesNothing(t *testing.T) {
	for name, prepare := range outageCases {
		for _, how := range []string{"waits", "is paused", "is stopped"} {
			t.Run(name+" "+how, func(t *testing.T) {
				t.Parallel()
				s := &system{}
				h, got, want := prepare(t, s)
				r := h.run()
				h.until("the task has tried several times", func() bool { return h.metrics.Retries.Load() > 2 })
				if text := h.outage(); !strings.Contains(text, "connection refused") {
					t.Errorf("the warning is %q", text)
				}
				switch how {
				case "is paused":
					r.Pause()
					h.until("the task is paused", func() bool { return h.metrics.State() == metrics.Paused })
					s.up.Store(true)
					if len(got()) == len(want) {
						t.Error("the paused task has continued")
					}
					r.Resume()
				case "is stopped":
					r.stop()
					s.up.Store(true)
					r = h.run()
				}
				s.up.Store(true)
				h.until("all records have arrived", func() bool { return len(got()) >= len(want) })
				h.untilWaiting(false)
				r.stop()
				if !slices.Equal(got(), want) || h.metrics.Failures.Load() > 0 {
					t.Errorf("got %q, want %q; %d records have failed", got(), want, h.metrics.Failures.Load())
				}
			})
		}
	}
}

// A sink that waits must not keep its group from rebalancing.
func TestWaitingSinkRejoinsItsGroup(t *testing.T) {
	s := &system{}
	h, got, _ := outageCases["transform of a sink"](t, s)
	h.config["consumer.override.heartbeat.interval.ms"] = "50"
	h.run()
	h.untilWaiting(true)
	h.number = 1
	second := h.run()
	h.until("the second task has joined", func() bool { return isClosed(second.started) })
	s.up.Store(true)
	h.until("all records have arrived", func() bool { return slices.Contains(got(), "b") && slices.Contains(got(), "c") })
}

// The source has to read such a record again, which a new task does.
func TestOutageWhileReadingARecordEndsTheTask(t *testing.T) {
	h := newHarness(t, tolerant())
	h.source.add(connect.Record{Topic: h.topic("out"), Err: (&system{}).call()})
	if err := h.run().wait(); err == nil || pipeline.IsRecordError(err) || h.offset() != -1 {
		t.Errorf("the task ended with %v at offset %d", err, h.offset())
	}
}

func TestTaskThatWaitsInStartShowsWhy(t *testing.T) {
	s := &system{}
	h := newHarness(t, map[string]string{"errors.retry.timeout": "-1", "errors.retry.delay.max.ms": "5"})
	h.source.start = s.call
	h.run()
	h.untilWaiting(true)
	s.up.Store(true)
	h.untilWaiting(false)
}

func TestLossIsRememberedAfterAnAutomaticRestart(t *testing.T) {
	h := newHarness(t, nil)
	for _, retried := range []bool{true, false} {
		first, err := New(h.options())
		if err != nil {
			t.Fatal(err)
		}
		first.m.Warnings.Add("records_skipped", "s", "lost", 1)
		first.m.Warnings.Set("waiting_for_system", "s", "waiting")
		o := h.options()
		o.Retried = retried
		if _, err := New(o); err != nil {
			t.Fatal(err)
		}
		if got := h.metrics.Warnings(); (len(got) == 1) != retried || h.outage() != "" {
			t.Errorf("with Retried=%v the warnings are %v", retried, got)
		}
	}
}

// Without offsets the address may be wrong, and the task fails. With them it is an outage.
func TestStartWaitsIfTheConnectorHasWorked(t *testing.T) {
	for _, name := range []string{"source", "sink"} {
		t.Run(name, func(t *testing.T) {
			s := &system{}
			h, sink, in := newSinkHarness(t, 1, tolerant())
			h.produce(in, 0, "a")
			if name == "source" {
				h.sink = nil
				h.source.add(text(in, "a"))
			}
			sink.start, h.source.start = s.call, s.call
			if err := h.run().wait(); !connect.IsRetriable(err) {
				t.Fatalf("the new connector ended with %v", err)
			}
			s.up.Store(true)
			r := h.run()
			h.until("the record has arrived", func() bool { return len(sink.got()) == 1 || h.offset() == 1 })
			r.stop()
			s.up.Store(false)
			r = h.run()
			h.untilWaiting(true)
			s.up.Store(true)
			h.until("the task has started", func() bool { return isClosed(r.started) })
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
