// SPDX-License-Identifier: Apache-2.0

package control

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/connectd/connectd/connect"
)

func TestTasksOfAConnectorShareItsLimit(t *testing.T) {
	l := Limits{Max: 100, Shared: &Memory{}}
	a, b := newFlow(l), newFlow(l)
	a.Hold(60)
	if b.Hold(39); a.MemoryFull() || b.MemoryFull() {
		t.Error("the limit is reached at 99 bytes")
	}
	if b.Hold(40); !b.MemoryFull() || l.Shared.Used() != 100 {
		t.Errorf("the limit is not reached at %d bytes", l.Shared.Used())
	}
	if !waits(t, b, a.ReleaseMemory) || b.MemoryFull() || l.Shared.Used() != 40 {
		t.Errorf("after the end of a task, %d bytes are used", l.Shared.Used())
	}
}

func TestWorkerLimitSparesSmallConnectors(t *testing.T) {
	l := Limits{Worker: &WorkerMemory{Limit: 4 * memoryReserve}}
	large, medium, small := newFlow(l), newFlow(l), newFlow(l)
	large.Hold(2 * memoryReserve)
	medium.Hold(memoryReserve)
	if small.Hold(memoryReserve - 1); large.MemoryFull() {
		t.Error("a connector waits below the limit")
	}
	if large.Hold(3 * memoryReserve); !medium.MemoryFull() || small.MemoryFull() {
		t.Error("at the limit, the connectors that wait are not those from the reserve on")
	}
	if !waits(t, medium, large.ReleaseMemory) || medium.MemoryFull() || l.Worker.Used() != 2*memoryReserve-1 {
		t.Errorf("after the end of a connector, %d bytes are used", l.Worker.Used())
	}
}

func TestLongWaitForMemoryIsAWarning(t *testing.T) {
	for kind, setting := range map[string]string{warnMemory: "raise memory.max.bytes", warnWorkerMemory: "raise worker.memory.max.bytes"} {
		synctest.Test(t, func(t *testing.T) {
			worker := &WorkerMemory{Limit: 2 * memoryReserve, Warnings: connect.NewWarnings(slog.New(slog.DiscardHandler))}
			l, want := Limits{Connector: "c", Worker: worker}, 2 // of the task and of the worker
			if kind == warnMemory {
				l.Max, want = memoryReserve, 1
			}
			f := newFlow(l)
			after := func(d time.Duration) []connect.Warning {
				f.MemoryFull()
				<-time.After(d)
				synctest.Wait()
				return append(f.m.Warnings.List(), worker.Warnings.List()...)
			}
			f.Hold(f.FetchMemory())
			if w := after(DelayedAfter - 1); len(w) > 0 {
				t.Errorf("a short wait has the warnings %v", w)
			}
			if w := after(1); len(w) != want || w[0].Kind != kind || !strings.Contains(w[0].Message, setting) {
				t.Errorf("the warnings are %v, want %s", w, kind)
			}
			f.Hold(0)
			if w := after(DelayedAfter); len(w) > 0 {
				t.Errorf("with room again, the warnings are %v", w)
			}
		})
	}
}
