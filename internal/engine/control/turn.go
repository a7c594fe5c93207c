// SPDX-License-Identifier: Apache-2.0

package control

import (
	"runtime"
	"time"

	"github.com/connectd/connectd/internal/engine/metrics"
)

// A task that always has records would leave its processor only when Go preempts it, after 10 ms. Each commit of another
// connector needs a processor several times, and would wait as long each time. So tasks yield after yieldAfter of CPU time.
const (
	yieldAfter   = int64(200 * time.Microsecond)
	mostPerYield = 4096 // records
)

// Turn measures the CPU time of a task while it processes records, and lets other goroutines run in between. The goroutine
// stays on one thread meanwhile, whose time the kernel counts, so that waiting is not included.
type Turn struct {
	// Metrics get the CPU time.
	Metrics *metrics.Task

	begun int64 // CPU time of the thread
	done  int   // records in this turn
	most  int   // records until the next yield, by the time that the previous ones took
}

// Begin begins a turn. The caller must call End.
func (t *Turn) Begin() {
	runtime.LockOSThread()
	t.begun, t.done = threadTime(), 0
}

// End ends a turn.
func (t *Turn) End() {
	used := threadTime() - t.begun
	t.Metrics.CPUNanos.Add(used)
	if t.done > 0 {
		t.most = int(min(max(int64(t.done)*yieldAfter/max(used, 1), 1), mostPerYield))
	}
	runtime.UnlockOSThread()
}

// Next is called after each record.
func (t *Turn) Next() {
	t.done++
	if t.done > t.most {
		t.End()
		runtime.Gosched()
		t.Begin()
	}
}
