// SPDX-License-Identifier: Apache-2.0

package source_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/broker"
	"github.com/connectd/connectd/internal/engine/enginetest"
	"github.com/connectd/connectd/internal/engine/metrics"
	"github.com/connectd/connectd/internal/engine/pipeline"
	"github.com/connectd/connectd/internal/kafka"
)

func TestRecordsAndOffsetsAreCommitted(t *testing.T) {
	h := enginetest.New(t, nil)
	out := h.Topic("out")
	h.Source.Add(enginetest.Texts(out, 0, 10)...)
	r := run(h)
	h.Await(out, 10)
	h.Source.Add(enginetest.Texts(out, 10, 12)...)
	got := enginetest.Values(h.Await(out, 12))
	for i, v := range got {
		if v != fmt.Sprint(i) {
			t.Fatalf("record %d is %q", i, v)
		}
	}
	r.Stop()
	if at := h.Offset(); at != 12 {
		t.Errorf("the offset is %d, want 12", at)
	}
	if c := h.Source.Committed(); len(c) == 0 || c[len(c)-1] != 12 || !slices.IsSorted(c) {
		t.Errorf("the connector was notified of %v", c)
	}
	h.Source.Add(enginetest.Texts(out, 12, 13)...)
	run(h)
	if got := enginetest.Values(h.Await(out, 13)); got[12] != "12" {
		t.Errorf("after a restart: %q", got)
	}
}

func TestBadRecordUnderToleranceNone(t *testing.T) {
	h := enginetest.New(t, map[string]string{"transforms": "x", "transforms.x.type": "Refuse", "errors.deadletterqueue.topic.name": "{}errors"})
	bad := true
	h.Transforms = map[string]func() connect.Transform{"Refuse": func() connect.Transform {
		return enginetest.Function(func(_ *connect.Context, r *connect.Record, emit connect.Emit) error {
			emit(r)
			if bad && r.Value.Str() == "3" {
				return connect.DataErrorf("three is refused")
			}
			return nil
		})
	}}
	out := h.Topic("out")
	h.Source.Add(enginetest.Texts(out, 0, 6)...)
	re := run(h).RecordError()
	if re.Stage != connect.StageTransformation || re.Text != `"3"` || re.Position != `{"filename":"memory"} {"position":4}` {
		t.Errorf("the error is %+v", re)
	}
	if got := enginetest.Values(h.Read(out)); !slices.Equal(got, []string{"0", "1", "2"}) {
		t.Errorf("before the record: %q", got)
	}
	if h.Offset() != 3 {
		t.Errorf("the offset is %d, want 3", h.Offset())
	}
	errs := h.Await(h.Topic("errors"), 1)
	for name, want := range map[string]string{
		"__connect.errors.topic": out, "__connect.errors.connector.name": h.Name, "__connect.errors.task.id": "0",
		"__connect.errors.stage": "TRANSFORMATION", "__connect.errors.class.name": "Refuse",
		"__connect.errors.exception.class.name": "org.apache.kafka.connect.errors.DataException",
		"__connect.errors.exception.message":    "three is refused",
		"__connect.errors.exception.stacktrace": "org.apache.kafka.connect.errors.DataException: three is refused",
		"__connectd.source.partition":           `{"filename":"memory"}`, "__connectd.source.offset": `{"position":4}`,
	} {
		if got := enginetest.Header(errs[0], name); got != want {
			t.Errorf("header %s is %q, want %q", name, got, want)
		}
	}
	if string(errs[0].Value) != "3" {
		t.Errorf("the error record's value is %q", errs[0].Value)
	}
	bad = false
	run(h)
	if got := enginetest.Values(h.Await(out, 6)); got[3] != "3" || got[5] != "5" {
		t.Errorf("after the fix: %q", got)
	}
}

// After the coordinator has aborted the transaction because of its timeout, the task resumes from the committed
// offset.
func TestTransactionTimeout(t *testing.T) {
	t.Parallel()
	h := enginetest.New(t, map[string]string{"producer.override.transaction.timeout.ms": "1000"})
	out := h.Create("out", 1, nil)
	var slow sync.Once
	h.Crash = func(point string) {
		if point != "before-endtxn" {
			return
		}
		slow.Do(func() {
			h.Until("the broker has aborted the transaction", func() bool {
				stable, err := h.Cluster.ListOffsets(t.Context(), out, []int32{0}, kafka.Latest, kafka.ReadCommitted)
				return err == nil && stable[0] > 0
			})
		})
	}
	h.Source.Add(enginetest.Texts(out, 0, 3)...)
	r := run(h)
	if got := enginetest.Values(h.Await(out, 3)); !slices.Equal(got, []string{"0", "1", "2"}) {
		t.Errorf("the output is %q", got)
	}
	r.Stop()
	if h.Source.Stops != 2 {
		t.Errorf("%d plugin tasks have been stopped, want 2", h.Source.Stops)
	}
}

// repaired is a store that reports an aborted record after the committed offset.
type repaired struct {
	*enginetest.Store
	asked []connect.Value
}

func (s *repaired) Aborted(ctx context.Context, connector string, partitions []connect.Value) ([]connect.Position, error) {
	s.asked = append(s.asked, partitions...)
	return s.Load(ctx, connector)
}

func TestAbortedOffsetsAreWrittenAgain(t *testing.T) {
	h := enginetest.New(t, nil)
	h.Source.Add(enginetest.Text(h.Topic("out"), "a"))
	r := run(h)
	h.Await(h.Topic("out"), 1)
	r.Stop()
	before := len(h.Read(h.Topic("offsets")))
	s := &repaired{Store: h.Offsets.(*enginetest.Store)}
	h.Offsets = s
	r = run(h)
	h.Until("the offset is written again", func() bool { return len(h.Read(h.Topic("offsets"))) == before+1 })
	r.Stop()
	if h.Offset() != 1 || len(s.asked) != 1 {
		t.Errorf("offset %d, asked for %v", h.Offset(), s.asked)
	}
}

func TestPauseCommitsAndStopsPolling(t *testing.T) {
	h := enginetest.New(t, map[string]string{"transaction.boundary": "interval", "transaction.boundary.interval.ms": "3600000"})
	out := h.Topic("out")
	h.Source.Add(enginetest.Texts(out, 0, 3)...)
	r := run(h)
	h.Until("the records are polled", func() bool { return h.Metrics.Polled.Load() == 3 })
	r.Flow.Pause()
	h.Await(out, 3)
	h.Until("the task is paused", func() bool { return h.Metrics.State() == metrics.Paused })
	h.Source.Add(enginetest.Texts(out, 3, 5)...)
	polled := h.Metrics.Polled.Load()
	r.Flow.Resume()
	h.Until("the rest is polled", func() bool { return h.Metrics.Polled.Load() == 5 })
	if polled != 3 {
		t.Errorf("%d records were polled under pause", polled)
	}
	r.Stop()
	h.Await(out, 5)
}

func TestAtLeastOnce(t *testing.T) {
	h := enginetest.New(t, map[string]string{"delivery": "at-least-once"})
	out := h.Topic("out")
	h.Source.Add(enginetest.Texts(out, 0, 5)...)
	r := run(h)
	h.Await(out, 5)
	r.Stop()
	if h.Offset() != 5 {
		t.Errorf("the offset is %d, want 5", h.Offset())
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
			h := enginetest.New(t, map[string]string{"errors.retry.delay.max.ms": "1"})
			h.Source.OnPoll = func(n int) error {
				if n == 1 {
					return c.err
				}
				return nil
			}
			h.Source.Add(enginetest.Text(h.Topic("out"), "a"))
			r := run(h)
			if c.fails {
				if err := r.Wait(); !errors.Is(err, c.err) {
					t.Errorf("Run returned %v", err)
				}
				return
			}
			h.Await(h.Topic("out"), 1)
		})
	}
}

func TestStartIsRetriedOrFails(t *testing.T) {
	starts := 0
	h := enginetest.New(t, map[string]string{"errors.retry.timeout": "60000", "errors.retry.delay.max.ms": "1"})
	h.Source.OnStart = func() error {
		if starts++; starts < 3 {
			return connect.Retriable(errors.New("away"))
		}
		return nil
	}
	h.Source.Add(enginetest.Text(h.Topic("out"), "a"))
	r := run(h)
	h.Await(h.Topic("out"), 1)
	r.Stop()
	if starts != 3 || h.Source.Stops != 3 || len(h.Source.Twice) > 0 {
		t.Errorf("%d starts, %d stops, called twice on one task: %q", starts, h.Source.Stops, h.Source.Twice)
	}
	h.Source.OnStart = func() error { return errors.New("wrong password") }
	if err := run(h).Wait(); err == nil || !strings.Contains(err.Error(), "wrong password") || h.Source.Stops != 4 {
		t.Errorf("Run returned %v after %d stops", err, h.Source.Stops)
	}
}

// The source has to read such a record again, which a new task does.
func TestOutageWhileReadingARecordEndsTheTask(t *testing.T) {
	h := enginetest.New(t, enginetest.Tolerant())
	h.Source.Add(connect.Record{Topic: h.Topic("out"), Err: (&enginetest.System{}).Call()})
	if err := run(h).Wait(); err == nil || pipeline.IsRecordError(err) || h.Offset() != -1 {
		t.Errorf("the task ended with %v at offset %d", err, h.Offset())
	}
}

func TestTaskThatWaitsInStartShowsWhy(t *testing.T) {
	s := &enginetest.System{}
	h := enginetest.New(t, map[string]string{"errors.retry.timeout": "-1", "errors.retry.delay.max.ms": "5"})
	h.Source.OnStart = s.Call
	run(h)
	h.UntilWaiting(true)
	s.Up.Store(true)
	h.UntilWaiting(false)
}

func TestUnreachableClusterIsAWarning(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	b, err := broker.Start(t.Context(), broker.Options{Dir: dir, Listen: "127.0.0.1:0"})
	if err != nil {
		t.Fatal(err)
	}
	h := enginetest.NewOn(t, b.Addr(), nil)
	out := h.Topic("out")
	h.Source.Add(enginetest.Texts(out, 0, 1)...)
	r := run(h)
	h.Await(out, 1)
	if err := b.Close(); err != nil {
		t.Fatal(err)
	}
	h.Source.Add(enginetest.Texts(out, 1, 2)...)
	h.AwaitWarning(kafka.WarnUnreachable, h.Addr, true)
	if b, err = broker.Start(t.Context(), broker.Options{Dir: dir, Listen: h.Addr}); err != nil {
		t.Fatal(err)
	}
	h.AwaitWarning(kafka.WarnUnreachable, h.Addr, false)
	h.Await(out, 2)
	r.Stop()
	if err := b.Close(); err != nil {
		t.Error(err)
	}
}
