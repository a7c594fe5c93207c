// SPDX-License-Identifier: Apache-2.0

package control

import (
	"cmp"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/connectd/connectd/connect"
)

// Limits are the limits of a task's memory.
type Limits struct {
	// Connector and Task name the task in warnings.
	Connector string
	Task      int
	// Max is memory.max.bytes; zero means no limit.
	Max int64
	// Shared counts for the tasks of the connector on this worker; nil for one of its own.
	Shared *Memory
	// Worker limits all connectors together; nil for no limit.
	Worker *WorkerMemory
}

// Memory counts what the tasks of a connector on this worker hold in memory: records that are not committed yet, and state.
// When that reaches memory.max.bytes, the tasks commit what they have, and read no more until there is room. The zero value
// is ready to use.
type Memory struct {
	used    atomic.Int64
	mu      sync.Mutex
	waiting map[*Flow]bool
}

// WorkerMemory counts what all connectors of a worker hold. When that reaches the limit, connectors that hold more than a
// small reserve wait as at their own limit. The others continue with small transactions, so that a connector whose state has
// filled the worker stops none without state, and tasks never wait for each other in a circle.
type WorkerMemory struct {
	// Limit is worker.memory.max.bytes.
	Limit int64
	// Warnings are those of the worker; nil for none.
	Warnings *connect.Warnings

	// WarnAfter is how long a task waits for memory without a warning; zero for DelayedAfter.
	WarnAfter time.Duration

	all Memory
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
		w.Wake()
	}
	clear(m.waiting)
}

// full reports whether the limit is reached. If so, w is woken the next time that a task releases memory.
func (m *Memory) full(limit int64, w *Flow) bool {
	if m.used.Load() < limit {
		return false
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.waiting == nil {
		m.waiting = map[*Flow]bool{}
	}
	m.waiting[w] = true
	return m.used.Load() >= limit // it may have been released before w was in the list
}

// forget removes a task that has ended from those that wait.
func (m *Memory) forget(w *Flow) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.waiting, w)
}

const (
	warnMemory       = "memory_limit_reached"
	warnWorkerMemory = "worker_memory_limit_reached"
)

// Hold sets how many bytes the task holds. Tasks call it once per batch.
func (f *Flow) Hold(n int64) {
	if before := f.m.Metrics.Memory.Swap(n); n != before {
		f.limits.Shared.add(n - before)
		f.limits.Worker.all.add(n - before)
	}
}

// MemoryFull reports whether the connector or the worker has reached its limit, so that the task must not read more. After a while there is
// a warning, since state is not released by waiting.
func (f *Flow) MemoryFull() bool {
	reached, worker := "", f.limits.Worker
	switch {
	case f.limits.Shared.full(f.limits.Max, f):
		reached = warnMemory
	case worker.Used() >= worker.Limit && f.limits.Shared.full(memoryReserve, f) && worker.all.full(worker.Limit, f):
		reached = warnWorkerMemory
	}
	if reached != f.reached {
		f.warnOfMemory(reached)
	}
	return reached != ""
}

// warnOfMemory replaces the warning about a limit by one of this kind; "" for none.
func (f *Flow) warnOfMemory(kind string) {
	if f.reached != "" {
		f.released()
	}
	switch f.reached = kind; kind {
	case warnMemory:
		f.released = f.m.WarnDelayed(kind, f.limits.Connector, DelayedAfter, func() string {
			return fmt.Sprintf("The connector has reached its limit of %d bytes, and reads nothing until memory is released; it uses %d. If its state has grown, raise memory.max.bytes, set state.store=disk, or use more workers.",
				f.limits.Max, f.limits.Shared.Used())
		})
	case warnWorkerMemory:
		worker, task := f.limits.Worker, fmt.Sprintf("%s-%d", f.limits.Connector, f.limits.Task)
		done := f.m.WarnDelayed(kind, f.limits.Connector, cmp.Or(worker.WarnAfter, DelayedAfter), func() string {
			text := fmt.Sprintf("The connectors of this worker together have reached its limit of %d bytes. %s uses %d, and reads nothing until memory is released. Set state.store=disk for connectors with large state, raise worker.memory.max.bytes, or use more workers.",
				worker.Limit, f.limits.Connector, f.limits.Shared.Used())
			worker.Warnings.Set(kind, task, text)
			return text
		})
		f.released = func() {
			done()
			worker.Warnings.Clear(kind, task)
		}
	}
}

// FetchMemory is the most memory that the task may use for what it reads; see kafka.FetcherOptions.MemoryLimit.
func (f *Flow) FetchMemory() int64 { return min(f.limits.Max, f.limits.Worker.Limit) }

// ReleaseMemory ends the accounting when the task ends.
func (f *Flow) ReleaseMemory() {
	f.Hold(0)
	f.warnOfMemory("")
	f.limits.Shared.forget(f)
	f.limits.Worker.all.forget(f)
}

// Used returns the number of bytes that all connectors use.
func (w *WorkerMemory) Used() int64 { return w.all.Used() }
