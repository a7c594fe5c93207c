// SPDX-License-Identifier: Apache-2.0

package task

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/connectd/connectd/connect"
)

// newGrowingHarness returns a harness with a transform that makes each record 20 KB long and refuses bad ones.
func newGrowingHarness(t *testing.T, config map[string]string) (h *taskHarness, out string) {
	padding := strings.Repeat(".", 20_000)
	h = withTransform(t, config, transform(func(c *connect.Context, r *connect.Record, emit connect.Emit) error {
		if strings.HasPrefix(r.Value.Str(), "bad") {
			return connect.DataErrorf("refused")
		}
		r.Value = c.Arena.CopyString([]byte(r.Value.Str() + padding))
		emit(r)
		return nil
	}))
	h.worker.TransactionBytes = 200_000
	return h, h.topic("out")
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
			h.source.add(texts(out, 0, 100)...)
			r := h.run()
			var want []string
			for i := range 100 {
				want = append(want, fmt.Sprint(i))
			}
			if got := numbersOf(values(h.await(out, 100))); !slices.Equal(got, want) {
				t.Errorf("the output is %q", got)
			}
			h.until("the last offset is committed", func() bool { return h.offset() == 100 })
			r.stop()
			if n := h.metrics.Commits.Load(); n < 9 {
				t.Errorf("2 MB were committed in %d transactions of about 200 KB", n)
			}
			if c := h.source.committed(); !slices.IsSorted(c) {
				t.Errorf("the connector was notified of %v", c)
			}
		})
	}
}

func TestLargeBatchWithABadRecord(t *testing.T) {
	h, out := newGrowingHarness(t, nil)
	h.source.add(texts(out, 0, 55)...)
	h.source.add(text(out, "bad"))
	h.source.add(texts(out, 56, 60)...)
	h.run().recordError()
	if got := h.read(out); len(got) != 55 || h.offset() != 55 {
		t.Errorf("%d records and the offset %d are committed", len(got), h.offset())
	}
}

// A large transaction of the connector is sent in parts, but committed as one.
func TestConnectorTransactionInParts(t *testing.T) {
	h, out := newGrowingHarness(t, map[string]string{"transaction.boundary": "connector"})
	h.source.ends[50] = true
	h.source.add(texts(out, 0, 90)...)
	r := h.run()
	h.await(out, 50)
	h.until("the offset is committed", func() bool { return h.offset() == 50 })
	h.source.mu.Lock()
	h.source.ends[100] = true
	h.source.mu.Unlock()
	h.source.add(texts(out, 90, 100)...)
	h.await(out, 100)
	h.until("the offset is committed", func() bool { return h.offset() == 100 })
	r.stop()
	if got := h.metrics.Commits.Load(); got != 2 {
		t.Errorf("there were %d transactions", got)
	}
}

// A transaction of the connector that lasts too long is committed in parts, before the coordinator aborts it.
func TestLongConnectorTransactionIsCommittedInParts(t *testing.T) {
	h, out := newGrowingHarness(t, map[string]string{"transaction.boundary": "connector", "producer.override.transaction.timeout.ms": "600"})
	r := h.run()
	n := 0
	for began := time.Now(); time.Since(began) < 2*time.Second; n += 20 { // the transaction does not end
		h.source.add(texts(out, n, n+20)...)
		h.until("there are more", func() bool { return time.Since(began) > time.Duration(n)*time.Millisecond })
	}
	h.until("the offset is committed", func() bool { return h.offset() == int64(n) }) // when no more records arrive
	r.stop()
	if got := len(h.read(out)); got != n {
		t.Errorf("%d records are committed of %d", got, n)
	}
	if got := h.metrics.Commits.Load(); got < 4 {
		t.Errorf("there were %d transactions", got)
	}
	if n := h.metrics.CommitFailures.Load(); n != 0 {
		t.Errorf("%d commits failed", n)
	}
}

// A position without records is not part of a transaction of the connector, and is committed under any
// transaction.boundary: a replication slot retains WAL until then.
func TestAPositionWithoutRecordsIsCommitted(t *testing.T) {
	for _, boundary := range []string{"poll", "connector"} {
		t.Run(boundary, func(t *testing.T) {
			h, _ := newGrowingHarness(t, map[string]string{"transaction.boundary": boundary})
			h.worker.FlushInterval = 10 * time.Millisecond
			h.source.passed = 7
			r := h.run()
			h.until("the offset is committed", func() bool { return h.offset() == 7 })
			r.stop()
		})
	}
}

func TestAPanicFailsTheTask(t *testing.T) {
	cases := map[string]func(h *taskHarness){
		"in Start": func(h *taskHarness) { h.source.start = func() error { panic("oops") } },
		"in Poll": func(h *taskHarness) {
			h.source.poll = func(int) error {
				h.source.mu.Unlock() // Poll does not unlock it after a panic
				panic("oops")
			}
		},
		"in Commit": func(h *taskHarness) { h.source.commit = func() { panic("oops") } },
	}
	for name, set := range cases {
		t.Run(name, func(t *testing.T) {
			h := newHarness(t, nil)
			set(h)
			h.source.add(text(h.topic("out"), "a"))
			err := h.run().wait()
			if err == nil || !strings.Contains(err.Error(), "panic: oops") || !strings.Contains(err.Error(), "fakes_test.go") && name != "in Start" {
				t.Errorf("Run returned %v", err)
			}
		})
	}
}
