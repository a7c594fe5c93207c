// SPDX-License-Identifier: Apache-2.0

package control

import (
	"context"
	"math"
	"sync"
	"sync/atomic"
	"time"
)

// Flow says when a task may read, and lets other goroutines interrupt it while it waits, even in a connector's Poll. A
// wake-up while the task is busy interrupts its next wait. Wake, Pause, Resume and Hurry may be called from any goroutine;
// only that of the task waits and counts memory.
type Flow struct {
	paused  atomic.Bool
	hurried atomic.Int32
	mu      sync.Mutex
	cancel  context.CancelFunc
	woken   bool

	m      *Monitor
	limits Limits
	// reached is the kind of the warning about the memory limit that is reached, "" if none is; released ends it.
	reached  string
	released func()
}

// NewFlow returns the flow of a task that is not paused.
func NewFlow(m *Monitor, l Limits) *Flow {
	if l.Max == 0 {
		l.Max = math.MaxInt64
	}
	if l.Shared == nil {
		l.Shared = &Memory{}
	}
	if l.Worker == nil {
		l.Worker = &WorkerMemory{Limit: math.MaxInt64}
	}
	return &Flow{m: m, limits: l}
}

// Pause makes the task commit the open transaction and stop polling. It keeps its connections. Pause
// returns at once, and may be called before the task runs.
func (f *Flow) Pause() {
	f.paused.Store(true)
	f.Wake()
}

// Resume undoes Pause. It returns at once.
func (f *Flow) Resume() {
	f.paused.Store(false)
	f.Wake()
}

// Paused reports whether the task is paused.
func (f *Flow) Paused() bool { return f.paused.Load() }

// Hurry makes the task commit offsets without records at once, until done is called.
func (f *Flow) Hurry() (done func()) {
	f.hurried.Add(1)
	return func() { f.hurried.Add(-1) }
}

// Hurried reports whether somebody waits for offsets to be committed.
func (f *Flow) Hurried() bool { return f.hurried.Load() > 0 }

// Wake interrupts the current wait, or else the next one.
func (f *Flow) Wake() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.woken = true
	if f.cancel != nil {
		f.cancel()
	}
}

// Interruptible returns a context that ends with ctx, at the next wake, or after d, unless that is negative. The
// caller must call end when the wait is over.
func (f *Flow) Interruptible(ctx context.Context, d time.Duration) (wait context.Context, end func()) {
	var cancel context.CancelFunc
	if d >= 0 {
		wait, cancel = context.WithTimeout(ctx, d)
	} else {
		wait, cancel = context.WithCancel(ctx)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.cancel = cancel
	if f.woken {
		cancel()
	}
	return wait, func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.cancel, f.woken = nil, false
		cancel()
	}
}

// Wait blocks until the next wake or the end of ctx, and for d at most, unless that is negative.
func (f *Flow) Wait(ctx context.Context, d time.Duration) {
	wait, end := f.Interruptible(ctx, d)
	defer end()
	<-wait.Done()
}
