// SPDX-License-Identifier: Apache-2.0

package task

import (
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/metrics"
)

// idleCloser is a timed transform that closes after ten minutes without records.
type idleCloser struct{ timed }

func (idleCloser) Declare() connect.Declaration {
	return connect.Declaration{CloseAfter: (10 * time.Minute).Milliseconds()}
}

// silenceHarness has a task whose clock a test can set forward. Its transform passes records on and sets a
// timer for each, which emits the value with "closed-" before it.
type silenceHarness struct {
	*taskHarness
	ahead atomic.Int64 // of the real time
	out   string
}

func newSilenceHarness(t *testing.T) *silenceHarness {
	t.Helper()
	h := &silenceHarness{taskHarness: newHarness(t, map[string]string{"transforms": "close", "transforms.close.type": "Close"})}
	h.now = func() time.Time { return time.Now().Add(time.Duration(h.ahead.Load())) }
	h.out = h.topic("out")
	h.source.latency = 20 * time.Millisecond
	apply := func(c *connect.Context, r *connect.Record, emit connect.Emit) error {
		c.State.SetTimer(1, []byte(r.Value.Str()))
		emit(r)
		return nil
	}
	onTimer := func(c *connect.Context, _ int64, key []byte, emit connect.Emit) error {
		emit(&connect.Record{Topic: h.out, Partition: connect.NoPartition, Timestamp: connect.NoTimestamp, Value: c.Arena.CopyString([]byte("closed-" + string(key)))})
		return nil
	}
	h.transforms = map[string]func() connect.Transform{"Close": func() connect.Transform {
		return idleCloser{timed{stateful{apply, connect.StateSpec{Version: "close/1", ByRecordKey: true}}, onTimer}}
	}}
	return h
}

// pass sets the clock forward by more than the time after which the transform closes. The broker refuses
// timestamps that are more than an hour ahead of it.
func (h *silenceHarness) pass() { h.ahead.Add(int64(15 * time.Minute)) }

// wantClosedLast checks that the records a and b come before anything is closed.
func (h *silenceHarness) wantClosedLast(r *running) {
	h.t.Helper()
	h.until("b, or what was closed", func() bool { return len(h.read(h.out)) > 1 })
	if got := values(h.read(h.out)); got[1] != "b" {
		h.t.Fatalf("got %q before b", got[1:])
	}
	h.pass()
	r.flow.Wake()
	if got, want := values(h.await(h.out, 4)), []string{"a", "b", "closed-a", "closed-b"}; !slices.Equal(got, want) {
		h.t.Errorf("got %q, want %q", got, want)
	}
}

func TestPauseIsNoSilence(t *testing.T) {
	h := newSilenceHarness(t)
	h.source.add(text(h.out, "a"))
	r := h.run()
	h.await(h.out, 1)
	r.Pause()
	h.until("the task is paused", func() bool { return h.metrics.State() == metrics.Paused })
	h.source.add(text(h.out, "b"))
	h.pass()
	r.Resume()
	h.wantClosedLast(r)
}

func TestFailedPollsAreNoSilence(t *testing.T) {
	t.Parallel()
	h := newSilenceHarness(t)
	h.source.add(text(h.out, "a"))
	r := h.run()
	h.await(h.out, 1)
	var failed atomic.Bool
	h.source.mu.Lock()
	h.source.poll = func(int) error {
		if failed.Swap(true) {
			return nil
		}
		h.source.records = append(h.source.records, text(h.out, "b"))
		h.pass()
		return connect.Retriable(errors.New("the server does not respond"))
	}
	h.source.mu.Unlock()
	r.flow.Wake()
	h.wantClosedLast(r)
}

func TestSlowStartIsNoSilence(t *testing.T) {
	h := newSilenceHarness(t)
	h.source.add(text(h.out, "a"))
	r := h.run()
	h.await(h.out, 1)
	r.stop()
	h.source.add(text(h.out, "b"))
	h.source.start = func() error {
		h.pass()
		return nil
	}
	h.wantClosedLast(h.run())
}

func TestHeartbeatsDoNotEndASilence(t *testing.T) {
	h := newSilenceHarness(t)
	h.source.add(text(h.out, "a"))
	r := h.run()
	h.await(h.out, 1)
	h.ahead.Add(int64(6 * time.Minute))
	h.source.mu.Lock()
	h.source.heartbeat = true
	h.source.mu.Unlock()
	h.source.add(text(h.out, "heartbeat"))
	h.await(h.out, 2)
	h.ahead.Add(int64(6 * time.Minute))
	r.flow.Wake()
	if got, want := values(h.await(h.out, 4)), []string{"a", "heartbeat", "closed-a", "closed-heartbeat"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestRowsOfASilenceAreCounted(t *testing.T) {
	h := newSilenceHarness(t)
	h.source.add(text(h.out, "a"))
	r := h.run()
	h.await(h.out, 1)
	h.pass()
	r.flow.Wake()
	h.await(h.out, 2)
	h.until("two written records", func() bool { return h.metrics.Written.Load() == 2 })
}

// releasing is a transform that holds all records back.
type releasing struct {
	timed
	topic string
}

func (s releasing) Declare() connect.Declaration {
	return connect.Declaration{Release: s.Release}
}

func (s releasing) Release(c *connect.Context, _ int64, key []byte, emit connect.Emit) (bool, error) {
	if string(key) == "bad" {
		return false, connect.DataErrorf("refused")
	}
	c.State.Put(key, nil) // released
	emit(&connect.Record{Topic: s.topic, Partition: connect.NoPartition, Timestamp: connect.NoTimestamp, Value: c.Arena.CopyString(key)})
	return false, nil
}

// What a step holds back is released before the next one closes. A record that cannot be released is an error
// once, and does not stop the others.
func TestHeldRecordsAreReleasedBeforeALaterStepCloses(t *testing.T) {
	h := newSilenceHarness(t)
	h.transforms["Hold"] = func() connect.Transform {
		apply := func(c *connect.Context, r *connect.Record, _ connect.Emit) error {
			c.State.SetTimer(1_000, []byte(r.Value.Str()))
			return nil
		}
		onTimer := func(c *connect.Context, _ int64, key []byte, _ connect.Emit) error {
			return connect.DataErrorf("%s is held for longer", key)
		}
		return releasing{timed{stateful{apply, connect.StateSpec{Version: "hold/1", ByRecordKey: true}}, onTimer}, h.out}
	}
	h.config["transforms"], h.config["transforms.hold.type"] = "hold,close", "Hold"
	h.config["errors.tolerance"], h.config["errors.deadletterqueue.topic.name"] = "all", "{}errors"
	h.source.add(text(h.out, "a"), text(h.out, "bad"), text(h.out, "c"))
	r := h.run()
	h.until("all records are processed", func() bool { return h.offset() == 3 })
	h.pass()
	r.flow.Wake()
	h.await(h.topic("errors"), 1)
	if got, want := values(h.await(h.out, 4)), []string{"a", "c", "closed-a", "closed-c"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
