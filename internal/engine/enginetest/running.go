// SPDX-License-Identifier: Apache-2.0

package enginetest

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/connectd/connectd/internal/engine/commit"
	"github.com/connectd/connectd/internal/engine/control"
	"github.com/connectd/connectd/internal/engine/pipeline"
	"github.com/connectd/connectd/internal/engine/plan"
	"github.com/connectd/connectd/internal/engine/state"
	"github.com/connectd/connectd/internal/engine/state/taskstate"
	"github.com/connectd/connectd/internal/java/javaregex"
	"github.com/connectd/connectd/internal/testkit"
)

// Running is a running task.
type Running struct {
	T      testing.TB
	cancel context.CancelFunc
	// Started is closed by OnRunning, and Done when Err is set.
	Started, Done chan struct{}
	Err           error
}

// Go calls run on another goroutine, and ends its context with the test. The task closes started.
func (h *Harness) Go(started chan struct{}, run func(context.Context) error) *Running {
	ctx, cancel := context.WithCancel(context.Background())
	r := &Running{T: h.T, cancel: cancel, Started: started, Done: make(chan struct{})}
	go func() {
		defer close(r.Done)
		r.Err = run(ctx)
	}()
	h.T.Cleanup(func() {
		cancel()
		if h.AtEnd != nil {
			h.AtEnd()
		}
		<-r.Done
	})
	return r
}

// Loop is the running loop of a source or sink, with the parts that it was given.
type Loop struct {
	*Running
	commit.Options
	Flow  *control.Flow
	State *taskstate.State
}

// Loop makes the parts of a task, and calls run with them like Go. hard is the context of commits.
func (h *Harness) Loop(run func(ctx, hard context.Context, l *Loop) error) *Loop {
	h.T.Helper()
	o, started := h.PlanOptions(), make(chan struct{})
	m := control.NewMonitor(h.Name, h.Number, control.Monitor{
		Log: h.Log, Metrics: h.Metrics, Taps: h.Taps, Now: h.Now, OnTopic: h.OnTopic, OnCrash: h.Crash, OnRunning: func() { close(started) },
	})
	m.Metrics.SetWarnings(m.Warnings)
	o.Log, o.Warnings, o.Stopping = m.Log, m.Warnings, h.T.Context()
	p, err := plan.Build(o)
	testkit.Must(h.T, err)
	l := &Loop{
		Options: commit.Options{Plan: p, Monitor: m, Clusters: h.Clusters, Offsets: h.Offsets},
		Flow:    control.NewFlow(m, control.Limits{Max: p.MemoryLimit, Shared: &h.Memory, Worker: h.WorkerMemory}),
		State:   taskstate.New(p, m, h.StateDir),
	}
	l.Running = h.Go(started, func(ctx context.Context) error {
		defer p.Close()
		defer l.Flow.ReleaseMemory()
		hard, cancel := context.WithCancel(context.Background())
		defer cancel()
		context.AfterFunc(ctx, func() { time.AfterFunc(p.Worker.StopTimeout, cancel) })
		return run(ctx, hard, l)
	})
	return l
}

// Stop stops the task gracefully.
func (r *Running) Stop() {
	r.T.Helper()
	r.cancel()
	if err := r.Wait(); err != nil {
		r.T.Fatalf("stopped task: %v", err)
	}
}

// Wait waits for the task to end and returns the error of Run.
func (r *Running) Wait() error {
	r.T.Helper()
	select {
	case <-r.Done:
		return r.Err
	case <-time.After(testkit.Patience):
		r.T.Fatal("the task did not end")
		return nil
	}
}

// RecordError waits until a record fails the task.
func (r *Running) RecordError() *pipeline.RecordError {
	r.T.Helper()
	var re *pipeline.RecordError
	if err := r.Wait(); !errors.As(err, &re) {
		r.T.Fatalf("Run returned %v, want a RecordError", err)
	}
	return re
}

// WantNoOffsets waits for a task that has to refuse its state.
func (h *Harness) WantNoOffsets(r *Running) {
	h.T.Helper()
	err := r.Wait()
	if !errors.Is(err, state.ErrNoOffsets) || !strings.Contains(err.Error(), "DELETE /connectors/"+h.Name+"/offsets") {
		h.T.Fatalf("Run returned %v", err)
	}
}

// Main runs the tests of a package, and fails if they leave goroutines behind.
func Main(m *testing.M) {
	// The client library's metrics have a goroutine for the whole process.
	goleak.VerifyTestMain(m, goleak.IgnoreAnyFunction(javaregex.Clock), goleak.IgnoreTopFunction("github.com/rcrowley/go-metrics.(*meterArbiter).tick"))
}
