// SPDX-License-Identifier: Apache-2.0

package task

import (
	"sync"
	"sync/atomic"
	"testing"
)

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
