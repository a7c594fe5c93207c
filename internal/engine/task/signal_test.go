// SPDX-License-Identifier: Apache-2.0

package task

import (
	"context"
	"errors"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/enginetest"
	"github.com/connectd/connectd/internal/testkit"
)

// signalled is a source task that handles signals with a function.
type signalled struct {
	connect.SourceTask
	handle func(connect.Signal) error
}

func (s signalled) Signal(_ context.Context, signal connect.Signal) error { return s.handle(signal) }

func TestSignalsReachARunningSourceOnly(t *testing.T) {
	want := func(task *Task, when string, want error) {
		t.Helper()
		if err := task.Signal(t.Context(), connect.Signal{ID: "1"}); !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", when, err, want)
		}
	}
	h, handled := enginetest.New(t, nil), errors.New("the answer of the connector")
	var task *Task
	o, started := options(h), make(chan struct{})
	newTask := o.Plugins.Sources[0].NewTask
	o.OnRunning = func() { close(started) }
	o.Plugins.Sources[0].NewTask = func() connect.SourceTask {
		return signalled{newTask(), func(s connect.Signal) error {
			if s.ID != "1" || !task.flow.Hurried() {
				t.Errorf("got %+v; its offset is committed at once: %t", s, task.flow.Hurried())
			}
			return handled
		}}
	}
	task, err := New(o)
	testkit.Must(t, err)
	want(task, "before the start", ErrNotStarted)
	r := h.Go(started, task.Run)
	h.Until("the task runs", func() bool { return isClosed(started) })
	want(task, "while it runs", handled)
	task.Pause()
	want(task, "while it is paused", ErrPaused)
	r.Stop()
	want(task, "after the end", ErrNotStarted)

	plain := run(h)
	h.Until("the next task runs", func() bool { return isClosed(plain.Started) })
	want(plain.Task, "a source without signals", ErrNoSignals)
	h, _, _ = enginetest.NewSinkHarness(t, 1, nil)
	want(run(h).Task, "a sink", ErrNoSignals)
}
