// SPDX-License-Identifier: Apache-2.0

package source_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/enginetest"
)

func TestOffsetsOfFilteredRecordsAreCommitted(t *testing.T) {
	h := enginetest.WithTransform(t, nil, enginetest.Transform(func(*connect.Context, *connect.Record, connect.Emit) error { return nil }))
	h.Worker.FlushInterval = time.Hour
	h.Batch = 2
	h.Source.Add(enginetest.Texts(h.Topic("out"), 0, 9)...)
	r := run(h)
	h.Until("all records are filtered out", func() bool { return h.Metrics.Dropped.Load() == 9 })
	if n := h.Metrics.Commits.Load(); n != 0 {
		t.Errorf("%d commits within the flush interval", n)
	}
	r.Stop()
	if h.Offset() != 9 {
		t.Errorf("the offset is %d, want 9", h.Offset())
	}
}

// Positions of urgent batches are committed at once, since the source keeps resources until then.
func TestUrgentPositions(t *testing.T) {
	h := enginetest.WithTransform(t, nil, enginetest.Transform(func(*connect.Context, *connect.Record, connect.Emit) error { return nil }))
	h.Worker.FlushInterval = time.Hour
	h.Source.Urgent = true
	h.Source.Add(enginetest.Texts(h.Topic("out"), 0, 4)...)
	run(h)
	h.Until("the offset is committed", func() bool { return h.Offset() == 4 })
}

func TestOffsetsOfFilteredRecordsAreCommittedByInterval(t *testing.T) {
	h := enginetest.WithTransform(t, nil, enginetest.Transform(func(*connect.Context, *connect.Record, connect.Emit) error { return nil }))
	h.Worker.FlushInterval = 30 * time.Millisecond
	h.Source.Add(enginetest.Texts(h.Topic("out"), 0, 4)...)
	run(h)
	h.Until("the offset is committed", func() bool { return h.Offset() == 4 })
	h.Source.Add(enginetest.Texts(h.Topic("out"), 4, 5)...)
	h.Until("the next offset is committed", func() bool { return h.Offset() == 5 })
	h.Until("the connector is notified", func() bool { return slices.Equal(h.Source.Committed(), []int64{4, 5}) })
}

// During a commit, the task does not poll repeatedly while the connector has no records.
func TestNoNeedlessPollsDuringACommit(t *testing.T) {
	h := enginetest.New(t, nil)
	release := make(chan struct{})
	var held atomic.Bool
	h.Crash = func(point string) {
		if point == "before-endtxn" && held.CompareAndSwap(false, true) {
			<-release
		}
	}
	out := h.Topic("out")
	h.Source.Add(enginetest.Text(out, "a"))
	run(h)
	h.Until("a commit has started", held.Load)
	h.Source.Add(enginetest.Text(out, "b"))
	h.Until("the second record is polled", func() bool { return h.Metrics.Polled.Load() == 2 })
	h.Source.Add(enginetest.Text(out, "c"))
	h.Until("the third record is polled", func() bool { return h.Metrics.Polled.Load() == 3 })
	h.Source.Lock()
	polls := h.Source.Polls
	h.Source.Unlock()
	close(release)
	h.Await(out, 3)
	if polls > 10 {
		t.Errorf("%d polls for three records", polls)
	}
}

func TestIntervalBoundary(t *testing.T) {
	h := enginetest.New(t, map[string]string{"transaction.boundary": "interval", "transaction.boundary.interval.ms": "400"})
	h.Batch = 1
	out := h.Topic("out")
	h.Source.Add(enginetest.Texts(out, 0, 20)...)
	run(h)
	h.Await(out, 20)
	h.Until("the commit is counted", func() bool { return h.Metrics.Commits.Load() > 0 })
	if n := h.Metrics.TransactionRecordsMax.Load(); n != 20 {
		t.Errorf("the largest transaction had %d records, want all 20 of the interval", n)
	}
}

func TestConnectorBoundary(t *testing.T) {
	h := enginetest.New(t, map[string]string{"transaction.boundary": "connector"})
	h.Batch = 2
	h.Source.Ends = map[int]bool{5: true, 8: true}
	out := h.Topic("out")
	h.Source.Add(enginetest.Texts(out, 0, 10)...)
	r := run(h)
	h.Until("all are polled", func() bool { return h.Metrics.Polled.Load() == 10 })
	h.Await(out, 8)
	r.Stop()
	if got := h.Read(out); len(got) != 8 || h.Offset() != 8 {
		t.Errorf("%d records, offset %d: the unfinished transaction must not be visible", len(got), h.Offset())
	}
	if c := h.Source.Committed(); !slices.Equal(c, []int64{5, 8}) {
		t.Errorf("the connector was notified of %v", c)
	}
}

func TestConnectorTransactionLargerThanTheMaximum(t *testing.T) {
	h := enginetest.New(t, map[string]string{"transaction.boundary": "connector", "transforms": "sum", "transforms.sum.type": "Sum"})
	h.Transforms = map[string]func() connect.Transform{"Sum": enginetest.Sum}
	h.Batch = 7
	h.Worker.TransactionBytes = 1000
	h.Source.Ends = map[int]bool{150: true}
	out := h.Topic("out")
	var inputs []string
	for i := range 200 {
		inputs = append(inputs, fmt.Sprintf("a=%d", i))
	}
	h.Source.Add(enginetest.Lines(out, inputs[:150]...)...)
	r := run(h)
	h.Await(out, 150) // before a part of the next transaction is sent, which stays open until its end
	h.Source.Add(enginetest.Lines(out, inputs[150:]...)...)
	h.Until("all are polled", func() bool { return h.Metrics.Polled.Load() == 200 })
	r.Stop()
	if h.Offset() != 150 {
		t.Errorf("the offset is %d, want 150", h.Offset())
	}
	h.Source.Lock()
	h.Source.Ends[200] = true
	h.Source.Unlock()
	run(h)
	want, _ := enginetest.Sums(inputs)
	if got := enginetest.Values(h.Await(out, 200)); !slices.Equal(got, want) {
		t.Errorf("the output is %q", got)
	}
	h.Until("200 records are counted as written", func() bool { return h.Metrics.Written.Load() == 200 })
}

func TestConnectorBoundaryWithABadRecord(t *testing.T) {
	h := enginetest.WithTransform(t, map[string]string{"transaction.boundary": "connector", "errors.deadletterqueue.topic.name": "{}errors"}, enginetest.Transform(
		func(_ *connect.Context, r *connect.Record, emit connect.Emit) error {
			if r.Value.Str() == "4" {
				return errors.New("no")
			}
			emit(r)
			return nil
		}))
	h.Source.Ends = map[int]bool{3: true, 6: true}
	out := h.Topic("out")
	h.Source.Add(enginetest.Texts(out, 0, 6)...)
	run(h).RecordError()
	if got := enginetest.Values(h.Read(out)); !slices.Equal(got, []string{"0", "1", "2"}) || h.Offset() != 3 {
		t.Errorf("the output is %q, the offset %d", got, h.Offset())
	}
	if got := enginetest.Values(h.Await(h.Topic("errors"), 1)); got[0] != "4" {
		t.Errorf("the dead letter queue holds %q", got)
	}
}

// The end of the connector's transaction stops polling only under transaction.boundary=connector.
func TestTransactionFillsDuringACommit(t *testing.T) {
	h := enginetest.New(t, nil)
	h.Batch = 1
	for i := range 10 {
		h.Source.Ends[i] = true
	}
	release := make(chan struct{})
	var held atomic.Bool
	h.Crash = func(point string) {
		if point == "before-endtxn" && held.CompareAndSwap(false, true) {
			<-release
		}
	}
	h.AtEnd = sync.OnceFunc(func() { close(release) })
	out := h.Topic("out")
	h.Source.Add(enginetest.Text(out, "first"))
	run(h)
	h.Until("a commit has started", held.Load)
	h.Source.Add(enginetest.Texts(out, 0, 5)...)
	h.Until("the others are polled", func() bool { return h.Metrics.Polled.Load() == 6 })
	h.AtEnd()
	h.Await(out, 6)
	h.Until("both commits are counted", func() bool { return h.Metrics.Commits.Load() == 2 })
	if most := h.Metrics.TransactionRecordsMax.Load(); most != 5 {
		t.Errorf("the largest transaction had %d records, want the 5 of the backlog", most)
	}
}

// newGrowingHarness returns a harness with a transform that makes each record 20 KB long and refuses bad ones.
func newGrowingHarness(t *testing.T, config map[string]string) (h *enginetest.Harness, out string) {
	padding := strings.Repeat(".", 20_000)
	h = enginetest.WithTransform(t, config, enginetest.Transform(func(c *connect.Context, r *connect.Record, emit connect.Emit) error {
		if strings.HasPrefix(r.Value.Str(), "bad") {
			return connect.DataErrorf("refused")
		}
		r.Value = c.Arena.CopyString([]byte(r.Value.Str() + padding))
		emit(r)
		return nil
	}))
	h.Worker.TransactionBytes = 200_000
	return h, h.Topic("out")
}

// numbersOf returns the values without their padding.
func numbersOf(values []string) []string {
	var out []string
	for _, v := range values {
		out = append(out, strings.TrimRight(v, "."))
	}
	return out
}

func TestTransactionIsClosedWithinALargeBatch(t *testing.T) {
	for _, boundary := range []string{"poll", "interval"} {
		t.Run(boundary, func(t *testing.T) {
			h, out := newGrowingHarness(t, map[string]string{"transaction.boundary": boundary})
			h.Source.Add(enginetest.Texts(out, 0, 100)...)
			r := run(h)
			var want []string
			for i := range 100 {
				want = append(want, fmt.Sprint(i))
			}
			if got := numbersOf(enginetest.Values(h.Await(out, 100))); !slices.Equal(got, want) {
				t.Errorf("the output is %q", got)
			}
			h.Until("the last offset is committed", func() bool { return h.Offset() == 100 })
			r.Stop()
			if n := h.Metrics.Commits.Load(); n < 9 {
				t.Errorf("2 MB were committed in %d transactions of about 200 KB", n)
			}
			if c := h.Source.Committed(); !slices.IsSorted(c) {
				t.Errorf("the connector was notified of %v", c)
			}
		})
	}
}

func TestLargeBatchWithABadRecord(t *testing.T) {
	h, out := newGrowingHarness(t, nil)
	h.Source.Add(enginetest.Texts(out, 0, 55)...)
	h.Source.Add(enginetest.Text(out, "bad"))
	h.Source.Add(enginetest.Texts(out, 56, 60)...)
	run(h).RecordError()
	if got := h.Read(out); len(got) != 55 || h.Offset() != 55 {
		t.Errorf("%d records and the offset %d are committed", len(got), h.Offset())
	}
}

// A large transaction of the connector is sent in parts, but committed as one.
func TestConnectorTransactionInParts(t *testing.T) {
	h, out := newGrowingHarness(t, map[string]string{"transaction.boundary": "connector"})
	h.Source.Ends[50] = true
	h.Source.Add(enginetest.Texts(out, 0, 90)...)
	r := run(h)
	h.Await(out, 50)
	h.Until("the offset is committed", func() bool { return h.Offset() == 50 })
	h.Source.Lock()
	h.Source.Ends[100] = true
	h.Source.Unlock()
	h.Source.Add(enginetest.Texts(out, 90, 100)...)
	h.Await(out, 100)
	h.Until("the offset is committed", func() bool { return h.Offset() == 100 })
	r.Stop()
	if got := h.Metrics.Commits.Load(); got != 2 {
		t.Errorf("there were %d transactions", got)
	}
}

// A transaction of the connector that lasts too long is committed in parts, before the coordinator aborts it.
func TestLongConnectorTransactionIsCommittedInParts(t *testing.T) {
	h, out := newGrowingHarness(t, map[string]string{"transaction.boundary": "connector", "producer.override.transaction.timeout.ms": "600"})
	r := run(h)
	n := 0
	for began := time.Now(); time.Since(began) < 2*time.Second; n += 20 { // the transaction does not end
		h.Source.Add(enginetest.Texts(out, n, n+20)...)
		h.Until("there are more", func() bool { return time.Since(began) > time.Duration(n)*time.Millisecond })
	}
	h.Until("the offset is committed", func() bool { return h.Offset() == int64(n) }) // when no more records arrive
	r.Stop()
	if got := len(h.Read(out)); got != n {
		t.Errorf("%d records are committed of %d", got, n)
	}
	if got := h.Metrics.Commits.Load(); got < 4 {
		t.Errorf("there were %d transactions", got)
	}
	if n := h.Metrics.CommitFailures.Load(); n != 0 {
		t.Errorf("%d commits failed", n)
	}
}

// A position without records is not part of a transaction of the connector, and is committed under any
// transaction.boundary: a replication slot retains WAL until then.
func TestAPositionWithoutRecordsIsCommitted(t *testing.T) {
	for _, boundary := range []string{"poll", "connector"} {
		t.Run(boundary, func(t *testing.T) {
			h, _ := newGrowingHarness(t, map[string]string{"transaction.boundary": boundary})
			h.Worker.FlushInterval = 10 * time.Millisecond
			h.Source.Passed = 7
			r := run(h)
			h.Until("the offset is committed", func() bool { return h.Offset() == 7 })
			r.Stop()
		})
	}
}
