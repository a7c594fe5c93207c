// SPDX-License-Identifier: Apache-2.0

package runtime

import (
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/connectd/connectd/internal/kafka"
)

func TestCommitsArePacedUnderLoad(t *testing.T) {
	t.Parallel()
	now := time.Unix(1000, 0)
	for _, c := range []struct {
		name   string
		before time.Duration // since the start of the newest commit
		bytes  int
		paused bool
		want   time.Duration
	}{
		{name: "after a pause", before: time.Second},
		{name: "just after the one before", before: time.Millisecond, want: commitPace - time.Millisecond},
		{name: "a full transaction", before: time.Millisecond, bytes: 2000},
		{name: "a paused task", before: time.Millisecond, paused: true},
	} {
		task := &Task{memoryLimit: 1, o: TaskOptions{Memory: &Memory{}, Now: func() time.Time { return now }, Worker: WorkerSettings{TransactionBytes: 1000}}}
		task.paused.Store(c.paused)
		task.o.Worker.Memory = &WorkerMemory{Limit: 1 << 30}
		o := &topicOutput{t: task, p: &pipeline{tx: &transaction{bytes: c.bytes}}, boundary: boundaryPoll, lastClose: now.Add(-c.before)}
		o.p.tx.add(0, kafka.Record{})
		if got := o.untilDue(); got != c.want {
			t.Errorf("%s: due in %v, want %v", c.name, got, c.want)
		}
	}
}

// The end of the connector's transaction stops polling only under transaction.boundary=connector.
func TestTransactionFillsDuringACommit(t *testing.T) {
	h := newHarness(t, nil)
	h.batch = 1
	for i := range 10 {
		h.source.ends[i] = true
	}
	release := make(chan struct{})
	var held atomic.Bool
	h.crash = func(point string) {
		if point == "before-endtxn" && held.CompareAndSwap(false, true) {
			<-release
		}
	}
	h.atEnd = sync.OnceFunc(func() { close(release) })
	out := h.topic("out")
	h.source.add(text(out, "first"))
	h.run()
	h.until("a commit has started", held.Load)
	h.source.add(texts(out, 0, 5)...)
	h.until("the others are polled", func() bool { return h.metrics.Polled.Load() == 6 })
	h.atEnd()
	h.await(out, 6)
	h.until("both commits are counted", func() bool { return h.metrics.Commits.Load() == 2 })
	if most := h.metrics.TransactionRecordsMax.Load(); most != 5 {
		t.Errorf("the largest transaction had %d records, want the 5 of the backlog", most)
	}
}
