// SPDX-License-Identifier: Apache-2.0

package task

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/kafka"
)

func TestRecordsAndOffsetsAreCommitted(t *testing.T) {
	h := newHarness(t, nil)
	out := h.topic("out")
	h.source.add(texts(out, 0, 10)...)
	r := h.run()
	h.await(out, 10)
	h.source.add(texts(out, 10, 12)...)
	got := values(h.await(out, 12))
	for i, v := range got {
		if v != fmt.Sprint(i) {
			t.Fatalf("record %d is %q", i, v)
		}
	}
	r.stop()
	if at := h.offset(); at != 12 {
		t.Errorf("the offset is %d, want 12", at)
	}
	if c := h.source.committed(); len(c) == 0 || c[len(c)-1] != 12 || !slices.IsSorted(c) {
		t.Errorf("the connector was notified of %v", c)
	}
	h.source.add(texts(out, 12, 13)...)
	h.run()
	if got := values(h.await(out, 13)); got[12] != "12" {
		t.Errorf("after a restart: %q", got)
	}
}

func TestBadRecordUnderToleranceNone(t *testing.T) {
	h := newHarness(t, map[string]string{"transforms": "x", "transforms.x.type": "Refuse", "errors.deadletterqueue.topic.name": "{}errors"})
	bad := true
	h.transforms = map[string]func() connect.Transform{"Refuse": func() connect.Transform {
		return function(func(_ *connect.Context, r *connect.Record, emit connect.Emit) error {
			emit(r)
			if bad && r.Value.Str() == "3" {
				return connect.DataErrorf("three is refused")
			}
			return nil
		})
	}}
	out := h.topic("out")
	h.source.add(texts(out, 0, 6)...)
	re := h.run().recordError()
	if re.Stage != connect.StageTransformation || re.Text != `"3"` || re.Position != `{"filename":"memory"} {"position":4}` {
		t.Errorf("the error is %+v", re)
	}
	if got := values(h.read(out)); !slices.Equal(got, []string{"0", "1", "2"}) {
		t.Errorf("before the record: %q", got)
	}
	if h.offset() != 3 {
		t.Errorf("the offset is %d, want 3", h.offset())
	}
	errs := h.await(h.topic("errors"), 1)
	for name, want := range map[string]string{
		"__connect.errors.topic": out, "__connect.errors.connector.name": h.name, "__connect.errors.task.id": "0",
		"__connect.errors.stage": "TRANSFORMATION", "__connect.errors.class.name": "Refuse",
		"__connect.errors.exception.class.name": "org.apache.kafka.connect.errors.DataException",
		"__connect.errors.exception.message":    "three is refused",
		"__connect.errors.exception.stacktrace": "org.apache.kafka.connect.errors.DataException: three is refused",
		"__connectd.source.partition":           `{"filename":"memory"}`, "__connectd.source.offset": `{"position":4}`,
	} {
		if got := header(errs[0], name); got != want {
			t.Errorf("header %s is %q, want %q", name, got, want)
		}
	}
	if string(errs[0].Value) != "3" {
		t.Errorf("the error record's value is %q", errs[0].Value)
	}
	bad = false
	h.run()
	if got := values(h.await(out, 6)); got[3] != "3" || got[5] != "5" {
		t.Errorf("after the fix: %q", got)
	}
}

// After the coordinator has aborted the transaction because of its timeout, the task resumes from the committed
// offset.
func TestTransactionTimeout(t *testing.T) {
	t.Parallel()
	h := newHarness(t, map[string]string{"producer.override.transaction.timeout.ms": "1000"})
	out := h.create("out", 1, nil)
	var slow sync.Once
	h.crash = func(point string) {
		if point != "before-endtxn" {
			return
		}
		slow.Do(func() {
			h.until("the broker has aborted the transaction", func() bool {
				stable, err := h.cluster.ListOffsets(t.Context(), out, []int32{0}, kafka.Latest, kafka.ReadCommitted)
				return err == nil && stable[0] > 0
			})
		})
	}
	h.source.add(texts(out, 0, 3)...)
	r := h.run()
	if got := values(h.await(out, 3)); !slices.Equal(got, []string{"0", "1", "2"}) {
		t.Errorf("the output is %q", got)
	}
	r.stop()
	if h.source.stops != 2 {
		t.Errorf("%d plugin tasks have been stopped, want 2", h.source.stops)
	}
}

// repaired is a store that reports an aborted record after the committed offset.
type repaired struct {
	*store
	asked []connect.Value
}

func (s *repaired) Aborted(ctx context.Context, connector string, partitions []connect.Value) ([]connect.Position, error) {
	s.asked = append(s.asked, partitions...)
	return s.Load(ctx, connector)
}

func TestAbortedOffsetsAreWrittenAgain(t *testing.T) {
	h := newHarness(t, nil)
	h.source.add(text(h.topic("out"), "a"))
	r := h.run()
	h.await(h.topic("out"), 1)
	r.stop()
	before := len(h.read(h.topic("offsets")))
	o := h.options()
	s := &repaired{store: o.Offsets.(*store)}
	o.Offsets = s
	task, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- task.Run(ctx) }()
	h.until("the offset is written again", func() bool { return len(h.read(h.topic("offsets"))) == before+1 })
	cancel()
	if err := <-done; err != nil || h.offset() != 1 || len(s.asked) != 1 {
		t.Errorf("Run returned %v, offset %d, asked for %v", err, h.offset(), s.asked)
	}
}
