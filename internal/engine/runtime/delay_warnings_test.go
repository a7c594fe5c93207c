// SPDX-License-Identifier: Apache-2.0

package runtime

import (
	"context"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/metrics"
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

func (slowSink) mayWrite(context.Context) error { return nil }

// The warning is added after delayedAfter, and removed when Put returns.
func TestDelayedPutIsAWarning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := TaskOptions{Connector: "c"}
		o.setDefaults()
		sink := slowSink{proceed: make(chan bool)}
		out := &sinkOutput{t: &Task{o: o}, p: &pipeline{tx: &transaction{}, m: &metrics.Task{}}, task: sink, group: sink}
		if f := out.write(&connect.Record{}); f != nil {
			t.Fatal(f.err)
		}
		done := make(chan error)
		go func() { done <- out.put(t.Context()) }()
		for _, want := range []int{0, 1} {
			<-time.After(delayedAfter * 3 / 4) // on the clock of the bubble
			synctest.Wait()
			if got := o.warnings.List(); len(got) != want || want > 0 && got[0].Kind != warnPutDelayed {
				t.Errorf("the warnings are %+v, want %d", got, want)
			}
		}
		sink.proceed <- true
		if err := <-done; err != nil || len(o.warnings.List()) > 0 {
			t.Errorf("Put returned %v, the warnings are %+v", err, o.warnings.List())
		}
	})
}

// fullSink has no space on its disk.
type fullSink struct{ slowSink }

func (fullSink) Put(context.Context, *connect.Batch) error { return connect.Retriable(syscall.ENOSPC) }

// While a sink returns the cause, no warning guesses at it.
func TestFailingPutIsNotADelay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		task := &Task{}
		task.o.setDefaults()
		p := &pipeline{t: task, tx: &transaction{}, m: &metrics.Task{}, warnings: task.o.warnings}
		out := &sinkOutput{t: task, p: p, task: fullSink{}, group: fullSink{}}
		if f := out.write(&connect.Record{}); f != nil {
			t.Fatal(f.err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error)
		go func() { done <- out.put(ctx) }()
		<-time.After(2 * delayedAfter) // on the clock of the bubble
		synctest.Wait()
		if got := task.o.warnings.List(); len(got) != 1 || !strings.Contains(got[0].Message, syscall.ENOSPC.Error()) {
			t.Errorf("the warnings are %+v", got)
		}
		cancel()
		<-done
	})
}
