// SPDX-License-Identifier: Apache-2.0

package source_test

import (
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/enginetest"
	"github.com/connectd/connectd/internal/engine/metrics"
)

// idleCloser is a timed transform that closes after ten minutes without records.
type idleCloser struct{ enginetest.Timed }

func (idleCloser) Declare() connect.Declaration {
	return connect.Declaration{CloseAfter: (10 * time.Minute).Milliseconds()}
}

// silenceHarness has a task whose clock a test can set forward. Its transform passes records on and sets a
// timer for each, which emits the value with "closed-" before it.
type silenceHarness struct {
	*enginetest.Harness
	ahead atomic.Int64 // of the real time
	out   string
}

func newSilenceHarness(t *testing.T) *silenceHarness {
	t.Helper()
	h := &silenceHarness{Harness: enginetest.New(t, map[string]string{"transforms": "close", "transforms.close.type": "Close"})}
	h.Now = func() time.Time { return time.Now().Add(time.Duration(h.ahead.Load())) }
	h.out = h.Topic("out")
	h.Source.Latency = 20 * time.Millisecond
	apply := func(c *connect.Context, r *connect.Record, emit connect.Emit) error {
		c.State.SetTimer(1, []byte(r.Value.Str()))
		emit(r)
		return nil
	}
	onTimer := func(c *connect.Context, _ int64, key []byte, emit connect.Emit) error {
		emit(&connect.Record{Topic: h.out, Partition: connect.NoPartition, Timestamp: connect.NoTimestamp, Value: c.Arena.CopyString([]byte("closed-" + string(key)))})
		return nil
	}
	h.Transforms = map[string]func() connect.Transform{"Close": func() connect.Transform {
		return idleCloser{Timed: enginetest.Timed{Stateful: enginetest.Stateful{Function: apply, Spec: connect.StateSpec{Version: "close/1", ByRecordKey: true}}, Fire: onTimer}}
	}}
	return h
}

// pass sets the clock forward by more than the time after which the transform closes. The broker refuses
// timestamps that are more than an hour ahead of it.
func (h *silenceHarness) pass() { h.ahead.Add(int64(15 * time.Minute)) }

// wantClosedLast checks that the records a and b come before anything is closed.
func (h *silenceHarness) wantClosedLast(r *enginetest.Loop) {
	h.T.Helper()
	h.Until("b, or what was closed", func() bool { return len(h.Read(h.out)) > 1 })
	if got := enginetest.Values(h.Read(h.out)); got[1] != "b" {
		h.T.Fatalf("got %q before b", got[1:])
	}
	h.pass()
	r.Flow.Wake()
	if got, want := enginetest.Values(h.Await(h.out, 4)), []string{"a", "b", "closed-a", "closed-b"}; !slices.Equal(got, want) {
		h.T.Errorf("got %q, want %q", got, want)
	}
}

func TestPauseIsNoSilence(t *testing.T) {
	h := newSilenceHarness(t)
	h.Source.Add(enginetest.Text(h.out, "a"))
	r := run(h.Harness)
	h.Await(h.out, 1)
	r.Flow.Pause()
	h.Until("the task is paused", func() bool { return h.Metrics.State() == metrics.Paused })
	h.Source.Add(enginetest.Text(h.out, "b"))
	h.pass()
	r.Flow.Resume()
	h.wantClosedLast(r)
}

func TestFailedPollsAreNoSilence(t *testing.T) {
	t.Parallel()
	h := newSilenceHarness(t)
	h.Source.Add(enginetest.Text(h.out, "a"))
	r := run(h.Harness)
	h.Await(h.out, 1)
	var failed atomic.Bool
	h.Source.Lock()
	h.Source.OnPoll = func(int) error {
		if failed.Swap(true) {
			return nil
		}
		h.Source.Records = append(h.Source.Records, enginetest.Text(h.out, "b"))
		h.pass()
		return connect.Retriable(errors.New("the server does not respond"))
	}
	h.Source.Unlock()
	r.Flow.Wake()
	h.wantClosedLast(r)
}

func TestSlowStartIsNoSilence(t *testing.T) {
	h := newSilenceHarness(t)
	h.Source.Add(enginetest.Text(h.out, "a"))
	r := run(h.Harness)
	h.Await(h.out, 1)
	r.Stop()
	h.Source.Add(enginetest.Text(h.out, "b"))
	h.Source.OnStart = func() error {
		h.pass()
		return nil
	}
	h.wantClosedLast(run(h.Harness))
}

func TestHeartbeatsDoNotEndASilence(t *testing.T) {
	h := newSilenceHarness(t)
	h.Source.Add(enginetest.Text(h.out, "a"))
	r := run(h.Harness)
	h.Await(h.out, 1)
	h.ahead.Add(int64(6 * time.Minute))
	h.Source.Lock()
	h.Source.Heartbeat = true
	h.Source.Unlock()
	h.Source.Add(enginetest.Text(h.out, "heartbeat"))
	h.Await(h.out, 2)
	h.ahead.Add(int64(6 * time.Minute))
	r.Flow.Wake()
	if got, want := enginetest.Values(h.Await(h.out, 4)), []string{"a", "heartbeat", "closed-a", "closed-heartbeat"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestRowsOfASilenceAreCounted(t *testing.T) {
	h := newSilenceHarness(t)
	h.Source.Add(enginetest.Text(h.out, "a"))
	r := run(h.Harness)
	h.Await(h.out, 1)
	h.pass()
	r.Flow.Wake()
	h.Await(h.out, 2)
	h.Until("two written records", func() bool { return h.Metrics.Written.Load() == 2 })
}

// releasing is a transform that holds all records back.
type releasing struct {
	enginetest.Timed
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
	h.Transforms["Hold"] = func() connect.Transform {
		apply := func(c *connect.Context, r *connect.Record, _ connect.Emit) error {
			c.State.SetTimer(1_000, []byte(r.Value.Str()))
			return nil
		}
		onTimer := func(c *connect.Context, _ int64, key []byte, _ connect.Emit) error {
			return connect.DataErrorf("%s is held for longer", key)
		}
		return releasing{enginetest.Timed{Stateful: enginetest.Stateful{Function: apply, Spec: connect.StateSpec{Version: "hold/1", ByRecordKey: true}}, Fire: onTimer}, h.out}
	}
	h.Config["transforms"], h.Config["transforms.hold.type"] = "hold,close", "Hold"
	h.Config["errors.tolerance"], h.Config["errors.deadletterqueue.topic.name"] = "all", "{}errors"
	h.Source.Add(enginetest.Text(h.out, "a"), enginetest.Text(h.out, "bad"), enginetest.Text(h.out, "c"))
	r := run(h.Harness)
	h.Until("all records are processed", func() bool { return h.Offset() == 3 })
	h.pass()
	r.Flow.Wake()
	h.Await(h.Topic("errors"), 1)
	if got, want := enginetest.Values(h.Await(h.out, 4)), []string{"a", "c", "closed-a", "closed-c"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
