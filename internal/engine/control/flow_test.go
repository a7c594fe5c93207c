// SPDX-License-Identifier: Apache-2.0

package control

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

// waits reports whether the next wait of a task blocks, and ends it with wake.
func waits(t *testing.T, f *Flow, wake func()) bool {
	t.Helper()
	wait, end := f.Interruptible(t.Context(), -1)
	defer end()
	if wait.Err() != nil {
		return false
	}
	if wake(); wait.Err() == nil {
		t.Error("the task was not woken")
	}
	return true
}

func newFlow(l Limits) *Flow { return NewFlow(NewMonitor("c", 0, Monitor{}), l) }

func TestWakeInterruptsOneWait(t *testing.T) {
	f := newFlow(Limits{})
	for range 2 {
		if !waits(t, f, f.Wake) {
			t.Error("the task does not wait although nothing has woken it")
		}
	}
	f.Wake()
	f.Wake()
	if waits(t, f, f.Wake) {
		t.Error("a wake-up while the task was busy is lost")
	}
	if !waits(t, f, f.Wake) {
		t.Error("it interrupts a second wait")
	}
}

func TestWaitEndsInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, start := newFlow(Limits{}), time.Now()
		f.Wait(t.Context(), 0)
		f.Wait(t.Context(), time.Minute)
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		f.Wait(ctx, -1)
		if took := time.Since(start); took != time.Hour+time.Minute {
			t.Errorf("the waits took %v", took)
		}
	})
}

func TestPauseAndResumeWakeTheTask(t *testing.T) {
	f := newFlow(Limits{})
	if f.Paused() || !waits(t, f, f.Pause) || !f.Paused() {
		t.Error("Pause does not pause a waiting task")
	}
	if !waits(t, f, f.Resume) || f.Paused() {
		t.Error("Resume does not undo it")
	}
}

func TestTaskHurriesUntilNobodyWaits(t *testing.T) {
	f := newFlow(Limits{})
	first, second := f.Hurry(), f.Hurry()
	if first(); !f.Hurried() {
		t.Error("the second caller is forgotten")
	}
	if second(); f.Hurried() {
		t.Error("the task still hurries")
	}
}
