// SPDX-License-Identifier: Apache-2.0

package sink

import (
	"context"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/commit"
	"github.com/connectd/connectd/internal/engine/control"
	"github.com/connectd/connectd/internal/engine/pipeline"
	"github.com/connectd/connectd/internal/engine/plan"
)

// slowSink blocks in Put until it gets a value from proceed.
type slowSink struct {
	connect.SinkTask
	proceed chan bool
}

func (s slowSink) Put(context.Context, *connect.Batch) error {
	<-s.proceed
	return nil
}

// newOutput returns an output with one record for a task.
func newOutput(ctx context.Context, t *testing.T, task connect.SinkTask) *output {
	m := control.NewMonitor("c", 0, control.Monitor{})
	out := &output{connector: "c", m: m, letters: &commit.Sink{}, task: task, mayWrite: func(context.Context) error { return nil }}
	out.p = pipeline.New(ctx, pipeline.Options{Plan: &plan.Plan{}, Monitor: m, Flow: control.NewFlow(m, control.Limits{}), Output: out})
	if f := out.Write(&connect.Record{}, &pipeline.Current{}); f != nil {
		t.Fatal(f.Err)
	}
	return out
}

// The warning is added after control.DelayedAfter, and removed when Put returns.
func TestDelayedPutIsAWarning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sink := slowSink{proceed: make(chan bool)}
		out := newOutput(t.Context(), t, sink)
		done := make(chan error)
		go func() { done <- out.put(t.Context()) }()
		for _, want := range []int{0, 1} {
			<-time.After(control.DelayedAfter * 3 / 4) // on the clock of the bubble
			synctest.Wait()
			if got := out.m.Warnings.List(); len(got) != want || want > 0 && got[0].Kind != warnPutDelayed {
				t.Errorf("the warnings are %+v, want %d", got, want)
			}
		}
		sink.proceed <- true
		if err := <-done; err != nil || len(out.m.Warnings.List()) > 0 {
			t.Errorf("Put returned %v, the warnings are %+v", err, out.m.Warnings.List())
		}
	})
}

// fullSink has no space on its disk.
type fullSink struct{ slowSink }

func (fullSink) Put(context.Context, *connect.Batch) error { return connect.Retriable(syscall.ENOSPC) }

// While a sink returns the cause, no warning guesses at it.
func TestFailingPutIsNotADelay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		out := newOutput(ctx, t, fullSink{})
		done := make(chan error)
		go func() { done <- out.put(ctx) }()
		<-time.After(2 * control.DelayedAfter) // on the clock of the bubble
		synctest.Wait()
		if got := out.m.Warnings.List(); len(got) != 1 || !strings.Contains(got[0].Message, syscall.ENOSPC.Error()) {
			t.Errorf("the warnings are %+v", got)
		}
		cancel()
		<-done
	})
}
