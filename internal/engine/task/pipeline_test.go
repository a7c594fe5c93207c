// SPDX-License-Identifier: Apache-2.0

package task

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/metrics"
)

// withTransform returns a harness with one transform.
func withTransform(t *testing.T, config map[string]string, make func() connect.Transform) *taskHarness {
	t.Helper()
	h := newHarness(t, map[string]string{"transforms": "x", "transforms.x.type": "X"})
	for k, v := range config {
		h.config[k] = v
	}
	h.transforms = map[string]func() connect.Transform{"X": make}
	return h
}

func transform(f function) func() connect.Transform {
	return func() connect.Transform { return f }
}

func TestRetriableTransformIsRetried(t *testing.T) {
	var tries atomic.Int32
	h := withTransform(t, map[string]string{"errors.retry.timeout": "10000", "errors.retry.delay.max.ms": "1"}, transform(
		func(_ *connect.Context, r *connect.Record, emit connect.Emit) error {
			emit(r)
			if r.Value.Str() == "1" && tries.Add(1) < 4 {
				return connect.Retriable(errors.New("away"))
			}
			return nil
		}))
	out := h.topic("out")
	h.source.add(texts(out, 0, 3)...)
	h.run()
	if got := values(h.await(out, 3)); !slices.Equal(got, []string{"0", "1", "2"}) || tries.Load() != 4 {
		t.Errorf("after %d tries the output is %q", tries.Load(), got)
	}
	if n := h.metrics.Retries.Load(); n != 3 {
		t.Errorf("%d retries are counted, want 3", n)
	}
}

func TestRecordsBeforeARetryAreCommitted(t *testing.T) {
	var open atomic.Bool
	h := withTransform(t, map[string]string{"errors.retry.timeout": "-1", "errors.retry.delay.max.ms": "1"}, transform(
		func(_ *connect.Context, r *connect.Record, emit connect.Emit) error {
			if r.Value.Str() == "2" && !open.Load() {
				return connect.Retriable(errors.New("away"))
			}
			emit(r)
			return nil
		}))
	out := h.topic("out")
	h.source.add(texts(out, 0, 4)...)
	r := h.run()
	h.await(out, 2)
	open.Store(true)
	if got := values(h.await(out, 4)); !slices.Equal(got, []string{"0", "1", "2", "3"}) {
		t.Errorf("the output is %q", got)
	}
	r.stop()
	if h.offset() != 4 {
		t.Errorf("the offset is %d, want 4", h.offset())
	}
}

func TestStopDuringARetry(t *testing.T) {
	h := withTransform(t, map[string]string{"errors.retry.timeout": "-1"}, transform(
		func(_ *connect.Context, r *connect.Record, emit connect.Emit) error {
			if r.Value.Str() == "1" {
				return connect.Retriable(errors.New("away"))
			}
			emit(r)
			return nil
		}))
	out := h.topic("out")
	h.source.add(texts(out, 0, 2)...)
	r := h.run()
	h.await(out, 1)
	r.stop()
	if h.offset() != 1 {
		t.Errorf("the offset is %d, want 1, so that the failed record is read again", h.offset())
	}
}

func TestPermanentErrorIsNotRetried(t *testing.T) {
	tries := 0
	h := withTransform(t, map[string]string{"errors.retry.timeout": "10000", "errors.tolerance": "all"}, transform(
		func(*connect.Context, *connect.Record, connect.Emit) error { tries++; return errors.New("no") }))
	h.source.add(text(h.topic("out"), "a"))
	r := h.run()
	h.until("the record is skipped", func() bool { return h.metrics.Skipped.Load() == 1 })
	r.stop()
	if tries != 1 || h.offset() != 1 {
		t.Errorf("%d tries, offset %d", tries, h.offset())
	}
}

func TestPanicInATransformIsARecordError(t *testing.T) {
	h := withTransform(t, nil, transform(func(*connect.Context, *connect.Record, connect.Emit) error { panic("broken") }))
	h.source.add(text(h.topic("out"), "a"))
	if re := h.run().recordError(); re.Stage != connect.StageTransformation || !strings.Contains(re.Err.Error(), "broken") {
		t.Errorf("the error is %+v", re)
	}
}

func TestOneRecordManyOutputs(t *testing.T) {
	h := withTransform(t, nil, transform(func(_ *connect.Context, r *connect.Record, emit connect.Emit) error {
		for i := range 3 {
			out := *r
			out.Topic = fmt.Sprint(r.Topic, i)
			emit(&out)
		}
		return nil
	}))
	out := h.topic("out")
	h.source.add(text(out, "a"), text(out, "b"))
	h.run()
	for i := range 3 {
		if got := values(h.await(fmt.Sprint(out, i), 2)); !slices.Equal(got, []string{"a", "b"}) {
			t.Errorf("topic %d holds %q", i, got)
		}
	}
}

func TestPredicateOfATransform(t *testing.T) {
	for _, negate := range []bool{false, true} {
		t.Run(fmt.Sprintf("negate %t", negate), func(t *testing.T) {
			h := withTransform(t, map[string]string{"predicates": "p", "predicates.p.type": "IsOne", "transforms.x.predicate": "p", "transforms.x.negate": fmt.Sprint(negate)},
				transform(func(*connect.Context, *connect.Record, connect.Emit) error { return nil }))
			h.predicates = map[string]func() connect.Predicate{"IsOne": func() connect.Predicate { return isOne{} }}
			out := h.topic("out")
			h.source.add(texts(out, 0, 3)...)
			want := []string{"0", "2"}
			if negate {
				want = []string{"1"}
			}
			h.run()
			if got := values(h.await(out, len(want))); !slices.Equal(got, want) {
				t.Errorf("the output is %q", got)
			}
		})
	}
}

type isOne struct{}

func (isOne) Test(_ *connect.Context, r *connect.Record) (bool, error) {
	return r.Value.Str() == "1", nil
}

func TestOffsetsOfFilteredRecordsAreCommitted(t *testing.T) {
	h := withTransform(t, nil, transform(func(*connect.Context, *connect.Record, connect.Emit) error { return nil }))
	h.worker.FlushInterval = time.Hour
	h.batch = 2
	h.source.add(texts(h.topic("out"), 0, 9)...)
	r := h.run()
	h.until("all records are filtered out", func() bool { return h.metrics.Dropped.Load() == 9 })
	if n := h.metrics.Commits.Load(); n != 0 {
		t.Errorf("%d commits within the flush interval", n)
	}
	r.stop()
	if h.offset() != 9 {
		t.Errorf("the offset is %d, want 9", h.offset())
	}
}

// Positions of urgent batches are committed at once, since the source keeps resources until then.
func TestUrgentPositions(t *testing.T) {
	h := withTransform(t, nil, transform(func(*connect.Context, *connect.Record, connect.Emit) error { return nil }))
	h.worker.FlushInterval = time.Hour
	h.source.urgent = true
	h.source.add(texts(h.topic("out"), 0, 4)...)
	h.run()
	h.until("the offset is committed", func() bool { return h.offset() == 4 })
}

func TestOffsetsOfFilteredRecordsAreCommittedByInterval(t *testing.T) {
	h := withTransform(t, nil, transform(func(*connect.Context, *connect.Record, connect.Emit) error { return nil }))
	h.worker.FlushInterval = 30 * time.Millisecond
	h.source.add(texts(h.topic("out"), 0, 4)...)
	h.run()
	h.until("the offset is committed", func() bool { return h.offset() == 4 })
	h.source.add(texts(h.topic("out"), 4, 5)...)
	h.until("the next offset is committed", func() bool { return h.offset() == 5 })
	h.until("the connector is notified", func() bool { return slices.Equal(h.source.committed(), []int64{4, 5}) })
}

func TestPauseCommitsAndStopsPolling(t *testing.T) {
	h := newHarness(t, map[string]string{"transaction.boundary": "interval", "transaction.boundary.interval.ms": "3600000"})
	out := h.topic("out")
	h.source.add(texts(out, 0, 3)...)
	r := h.run()
	h.until("the records are polled", func() bool { return h.metrics.Polled.Load() == 3 })
	r.Pause()
	h.await(out, 3)
	h.until("the task is paused", func() bool { return h.metrics.State() == metrics.Paused })
	h.source.add(texts(out, 3, 5)...)
	polled := h.metrics.Polled.Load()
	r.Resume()
	h.until("the rest is polled", func() bool { return h.metrics.Polled.Load() == 5 })
	if polled != 3 {
		t.Errorf("%d records were polled under pause", polled)
	}
	r.stop()
	h.await(out, 5)
}

// During a commit, the task does not poll repeatedly while the connector has no records.
func TestNoNeedlessPollsDuringACommit(t *testing.T) {
	h := newHarness(t, nil)
	release := make(chan struct{})
	var held atomic.Bool
	h.crash = func(point string) {
		if point == "before-endtxn" && held.CompareAndSwap(false, true) {
			<-release
		}
	}
	out := h.topic("out")
	h.source.add(text(out, "a"))
	h.run()
	h.until("a commit has started", held.Load)
	h.source.add(text(out, "b"))
	h.until("the second record is polled", func() bool { return h.metrics.Polled.Load() == 2 })
	h.source.add(text(out, "c"))
	h.until("the third record is polled", func() bool { return h.metrics.Polled.Load() == 3 })
	h.source.mu.Lock()
	polls := h.source.polls
	h.source.mu.Unlock()
	close(release)
	h.await(out, 3)
	if polls > 10 {
		t.Errorf("%d polls for three records", polls)
	}
}

func TestIntervalBoundary(t *testing.T) {
	h := newHarness(t, map[string]string{"transaction.boundary": "interval", "transaction.boundary.interval.ms": "400"})
	h.batch = 1
	out := h.topic("out")
	h.source.add(texts(out, 0, 20)...)
	h.run()
	h.await(out, 20)
	h.until("the commit is counted", func() bool { return h.metrics.Commits.Load() > 0 })
	if n := h.metrics.TransactionRecordsMax.Load(); n != 20 {
		t.Errorf("the largest transaction had %d records, want all 20 of the interval", n)
	}
}

func TestConnectorBoundary(t *testing.T) {
	h := newHarness(t, map[string]string{"transaction.boundary": "connector"})
	h.batch = 2
	h.source.ends = map[int]bool{5: true, 8: true}
	out := h.topic("out")
	h.source.add(texts(out, 0, 10)...)
	r := h.run()
	h.until("all are polled", func() bool { return h.metrics.Polled.Load() == 10 })
	h.await(out, 8)
	r.stop()
	if got := h.read(out); len(got) != 8 || h.offset() != 8 {
		t.Errorf("%d records, offset %d: the unfinished transaction must not be visible", len(got), h.offset())
	}
	if c := h.source.committed(); !slices.Equal(c, []int64{5, 8}) {
		t.Errorf("the connector was notified of %v", c)
	}
}

func TestConnectorTransactionLargerThanTheMaximum(t *testing.T) {
	h := newHarness(t, map[string]string{"transaction.boundary": "connector", "transforms": "sum", "transforms.sum.type": "Sum"})
	h.transforms = map[string]func() connect.Transform{"Sum": sum}
	h.batch = 7
	h.worker.TransactionBytes = 1000
	h.source.ends = map[int]bool{150: true}
	out := h.topic("out")
	var inputs []string
	for i := range 200 {
		inputs = append(inputs, fmt.Sprintf("a=%d", i))
	}
	h.source.add(lines(out, inputs[:150]...)...)
	r := h.run()
	h.await(out, 150) // before a part of the next transaction is sent, which stays open until its end
	h.source.add(lines(out, inputs[150:]...)...)
	h.until("all are polled", func() bool { return h.metrics.Polled.Load() == 200 })
	r.stop()
	if h.offset() != 150 {
		t.Errorf("the offset is %d, want 150", h.offset())
	}
	h.source.mu.Lock()
	h.source.ends[200] = true
	h.source.mu.Unlock()
	h.run()
	want, _ := sums(inputs)
	if got := values(h.await(out, 200)); !slices.Equal(got, want) {
		t.Errorf("the output is %q", got)
	}
	h.until("200 records are counted as written", func() bool { return h.metrics.Written.Load() == 200 })
}

func TestConnectorBoundaryWithABadRecord(t *testing.T) {
	h := withTransform(t, map[string]string{"transaction.boundary": "connector", "errors.deadletterqueue.topic.name": "{}errors"}, transform(
		func(_ *connect.Context, r *connect.Record, emit connect.Emit) error {
			if r.Value.Str() == "4" {
				return errors.New("no")
			}
			emit(r)
			return nil
		}))
	h.source.ends = map[int]bool{3: true, 6: true}
	out := h.topic("out")
	h.source.add(texts(out, 0, 6)...)
	h.run().recordError()
	if got := values(h.read(out)); !slices.Equal(got, []string{"0", "1", "2"}) || h.offset() != 3 {
		t.Errorf("the output is %q, the offset %d", got, h.offset())
	}
	if got := values(h.await(h.topic("errors"), 1)); got[0] != "4" {
		t.Errorf("the dead letter queue holds %q", got)
	}
}

func TestAtLeastOnce(t *testing.T) {
	h := newHarness(t, map[string]string{"delivery": "at-least-once"})
	out := h.topic("out")
	h.source.add(texts(out, 0, 5)...)
	r := h.run()
	h.await(out, 5)
	r.stop()
	if h.offset() != 5 {
		t.Errorf("the offset is %d, want 5", h.offset())
	}
}

func TestPollErrors(t *testing.T) {
	cases := []struct {
		name  string
		err   error
		fails bool
	}{
		{"retriable", &connect.RetriableError{Err: errors.New("away")}, false},
		{"permanent", errors.New("gone"), true},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			h := newHarness(t, map[string]string{"errors.retry.delay.max.ms": "1"})
			h.source.poll = func(n int) error {
				if n == 1 {
					return c.err
				}
				return nil
			}
			h.source.add(text(h.topic("out"), "a"))
			r := h.run()
			if c.fails {
				if err := r.wait(); !errors.Is(err, c.err) {
					t.Errorf("Run returned %v", err)
				}
				return
			}
			h.await(h.topic("out"), 1)
		})
	}
}

func TestStartIsRetriedOrFails(t *testing.T) {
	starts := 0
	h := newHarness(t, map[string]string{"errors.retry.timeout": "60000", "errors.retry.delay.max.ms": "1"})
	h.source.start = func() error {
		if starts++; starts < 3 {
			return connect.Retriable(errors.New("away"))
		}
		return nil
	}
	h.source.add(text(h.topic("out"), "a"))
	r := h.run()
	h.await(h.topic("out"), 1)
	r.stop()
	if starts != 3 || h.source.stops != 3 || len(h.source.twice) > 0 {
		t.Errorf("%d starts, %d stops, called twice on one task: %q", starts, h.source.stops, h.source.twice)
	}
	h.source.start = func() error { return errors.New("wrong password") }
	if err := h.run().wait(); err == nil || !strings.Contains(err.Error(), "wrong password") || h.source.stops != 4 {
		t.Errorf("Run returned %v after %d stops", err, h.source.stops)
	}
}

func TestUndecodableRecord(t *testing.T) {
	h := newHarness(t, map[string]string{"errors.tolerance": "all", "errors.deadletterqueue.topic.name": "{}errors"})
	bad := text(h.topic("out"), "")
	bad.Value, bad.RawValue, bad.Err = connect.Null(), []byte("FAIL HERE"), connect.DataErrorf("line 6 is not JSON")
	h.source.add(text(h.topic("out"), "a"), bad, text(h.topic("out"), "b"))
	h.run()
	h.await(h.topic("out"), 2)
	e := h.await(h.topic("errors"), 1)[0]
	if string(e.Value) != "FAIL HERE" || header(e, "__connect.errors.stage") != "TASK_POLL" || header(e, "__connect.errors.class.name") != "MemorySource" {
		t.Errorf("the dead letter queue holds %q with %v", e.Value, e.Headers)
	}
}

func TestStopWhileABrokerIsUnavailable(t *testing.T) {
	h := newHarness(t, nil)
	o := h.options()
	o.Worker.Common = map[string]string{"bootstrap.servers": "127.0.0.1:1"}
	task, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if err := task.Run(ctx); err != nil {
		t.Errorf("Run returned %v", err)
	}
}
