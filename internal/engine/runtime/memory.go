// SPDX-License-Identifier: Apache-2.0

package runtime

import (
	"cmp"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/connectd/connectd/connect"
)

// Memory counts what the tasks of a connector on this worker hold in memory: records that are not committed yet, and state.
// When that reaches memory.max.bytes, the tasks commit what they have, and read no more until there is room. The zero value
// is ready to use.
type Memory struct {
	used    atomic.Int64
	mu      sync.Mutex
	waiting map[*waker]bool
}

// WorkerMemory counts what all connectors of a worker hold. When that reaches the limit, connectors that hold more than a
// small reserve wait as at their own limit. The others continue with small transactions, so that a connector whose state has
// filled the worker stops none without state, and tasks never wait for each other in a circle.
type WorkerMemory struct {
	// Limit is worker.memory.max.bytes.
	Limit int64
	// Warnings are those of the worker; nil for none.
	Warnings *connect.Warnings

	all       Memory
	warnAfter time.Duration // zero for delayedAfter
}

// memoryReserve is what a connector may hold even if the worker is at its limit.
const memoryReserve = 1 << 20

// Used returns the number of bytes in use.
func (m *Memory) Used() int64 { return m.used.Load() }

// add changes the number of bytes in use. If memory was released, tasks that wait for it look again.
func (m *Memory) add(n int64) {
	m.used.Add(n)
	if n >= 0 {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for w := range m.waiting {
		w.wake()
	}
	clear(m.waiting)
}

// full reports whether the limit is reached. If so, w is woken the next time that a task releases memory.
func (m *Memory) full(limit int64, w *waker) bool {
	if m.used.Load() < limit {
		return false
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.waiting == nil {
		m.waiting = map[*waker]bool{}
	}
	m.waiting[w] = true
	return m.used.Load() >= limit // it may have been released before w was in the list
}

// forget removes a task that has ended from those that wait.
func (m *Memory) forget(w *waker) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.waiting, w)
}

const (
	warnMemory       = "memory_limit_reached"
	warnWorkerMemory = "worker_memory_limit_reached"
)

// hold sets how many bytes the task holds. Tasks call it once per batch.
func (t *Task) hold(n int64) {
	if before := t.o.Metrics.Memory.Swap(n); n != before {
		t.o.Memory.add(n - before)
		t.o.Worker.Memory.all.add(n - before)
	}
}

// memoryFull reports whether the connector or the worker has reached its limit, so that the task must not read more. After a while there is
// a warning, since state is not released by waiting.
func (t *Task) memoryFull() bool {
	reached, worker := "", t.o.Worker.Memory
	switch {
	case t.o.Memory.full(t.memoryLimit, &t.waker):
		reached = warnMemory
	case worker.all.Used() >= worker.Limit && t.o.Memory.full(memoryReserve, &t.waker) && worker.all.full(worker.Limit, &t.waker):
		reached = warnWorkerMemory
	}
	if reached != t.memoryReached {
		t.warnOfMemory(reached)
	}
	return reached != ""
}

// warnOfMemory replaces the warning about a limit by one of this kind; "" for none.
func (t *Task) warnOfMemory(kind string) {
	if t.memoryReached != "" {
		t.memoryReleased()
	}
	switch t.memoryReached = kind; kind {
	case warnMemory:
		t.memoryReleased = t.warnDelayed(kind, t.o.Connector, delayedAfter, func() string {
			return fmt.Sprintf("The connector has reached its limit of %d bytes, and reads nothing until memory is released; it uses %d. If its state has grown, raise %s, set %s=%s, or use more workers.",
				t.memoryLimit, t.o.Memory.Used(), keyMemory, keyStateStore, stateDisk)
		})
	case warnWorkerMemory:
		worker, task := t.o.Worker.Memory, fmt.Sprintf("%s-%d", t.o.Connector, t.o.Task)
		done := t.warnDelayed(kind, t.o.Connector, cmp.Or(worker.warnAfter, delayedAfter), func() string {
			text := fmt.Sprintf("The connectors of this worker together have reached its limit of %d bytes. %s uses %d, and reads nothing until memory is released. Set %s=%s for connectors with large state, raise worker.memory.max.bytes, or use more workers.",
				worker.Limit, t.o.Connector, t.o.Memory.Used(), keyStateStore, stateDisk)
			worker.Warnings.Set(kind, task, text)
			return text
		})
		t.memoryReleased = func() {
			done()
			worker.Warnings.Clear(kind, task)
		}
	}
}

// fetchMemory is the most memory that the task may use for what it reads; see kafka.FetcherOptions.MemoryLimit.
func (t *Task) fetchMemory() int64 { return min(t.memoryLimit, t.o.Worker.Memory.Limit) }

// releaseMemory ends the accounting when the task ends.
func (t *Task) releaseMemory() {
	t.hold(0)
	t.warnOfMemory("")
	t.o.Memory.forget(&t.waker)
	t.o.Worker.Memory.all.forget(&t.waker)
}
