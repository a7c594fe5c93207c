// SPDX-License-Identifier: Apache-2.0

package worker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/state/taskstate"
	enginetask "github.com/connectd/connectd/internal/engine/task"
	"github.com/connectd/connectd/internal/engine/topics"
	"github.com/connectd/connectd/internal/engine/trace"
	"github.com/connectd/connectd/internal/engine/worker/live"
	"github.com/connectd/connectd/internal/testkit"
)

func TestSignal(t *testing.T) {
	s := newSetting(t)
	w := s.start(t)
	create(t, w, "c", source())
	eventuallyStates(t, w, "c", "RUNNING 0:RUNNING")
	testkit.Must(t, w.Tasks.Signal(testkit.Deadline(t), "c", connect.Signal{Type: "log"}))
	s.world.set(func() {
		if !slices.Equal(s.world.signals, []string{"c-0 log"}) {
			t.Errorf("the tasks received %q", s.world.signals)
		}
	})
	for _, c := range []struct {
		answer error
		status int
		says   string
	}{
		{enginetask.ErrNoSignals, 400, "Connector c: the connector does not support signals"},
		{fmt.Errorf("wrapped: %w", &connect.SignalError{Reason: "did you mean log?"}), 400, "rejected the signal: did you mean log?"},
		{enginetask.ErrNotStarted, 409, "cannot receive signals at the moment: the task is not running"},
		{enginetask.ErrPaused, 409, "cannot receive signals at the moment: the connector is paused"},
		{connect.Retriable(errors.New("too early")), 409, "cannot receive signals at the moment: too early"},
		{context.DeadlineExceeded, 500, "may or may not have received the signal"},
	} {
		s.world.set(func() { s.world.signalled = c.answer })
		if err := w.Tasks.Signal(testkit.Deadline(t), "c", connect.Signal{Type: "log"}); code(err) != c.status || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%v: %v, want %d %s", c.answer, err, c.status, c.says)
		}
	}
	if err := w.Tasks.Signal(testkit.Deadline(t), "d", connect.Signal{Type: "log"}); code(err) != 404 {
		t.Errorf("signal to an unknown connector: %v", err)
	}
	testkit.Must(t, w.Connectors.SetTarget(testkit.Deadline(t), "c", topics.Stopped))
	eventuallyStates(t, w, "c", "STOPPED")
	if err := w.Tasks.Signal(testkit.Deadline(t), "c", connect.Signal{Type: "log"}); code(err) != 409 {
		t.Errorf("signal to a stopped connector: %v", err)
	}
}

func (t *fakeTask) StateSteps() []string { return []string{"sum"} }

func (t *fakeTask) StateTables() ([]taskstate.Table, error) { return nil, nil }

func (t *fakeTask) ReadState(context.Context, taskstate.Query, func(taskstate.Entry) bool) error {
	return nil
}

func TestStateIsAvailableWhileTasksRun(t *testing.T) {
	w := newSetting(t).start(t)
	create(t, w, "c", source("tasks.max", "2"))
	eventuallyStates(t, w, "c", "RUNNING 0:RUNNING 1:RUNNING")
	if here, err := w.Tasks.StateHere("c"); err != nil || len(here.Tasks) != 2 {
		t.Errorf("the state is %+v, %v", here, err)
	}
	testkit.Must(t, w.Connectors.SetTarget(testkit.Deadline(t), "c", topics.Stopped))
	eventuallyStates(t, w, "c", "STOPPED")
	if here, err := w.Tasks.StateHere("c"); err != nil || len(here.Tasks) != 0 {
		t.Errorf("the state of a stopped connector is %+v, %v", here, err)
	}
}

// process does what a task does with a record of a topic.
func (t *fakeTask) process(topic string) {
	r := trace.NewRecorder(t.o.Task, []string{"x"})
	if !r.Begin(t.o.Taps.Active(), time.Now()) {
		return
	}
	r.Enter()
	r.Reach(0, &connect.Record{Value: connect.String("a")})
	r.End(trace.Origin{Topic: topic, Position: topic + "-0@1"}, nil, nil)
}

func TestTap(t *testing.T) {
	s := newSetting(t)
	w := s.start(t)
	create(t, w, "c", source())
	eventuallyStates(t, w, "c", "RUNNING 0:RUNNING")
	var task *fakeTask
	s.world.set(func() { task = s.world.runs["c-0"][0] })
	tap := func(name string, q live.TapQuery, topic string) (n int, err error) {
		err = w.Tasks.Tap(testkit.Deadline(t), name, q, func() { task.process(topic) }, func(trace.Trace) bool {
			n++
			task.process(topic)
			return true
		})
		return n, err
	}
	many := live.TapQuery{Limit: 3, Rate: 50, Time: time.Minute}
	if n, err := tap("c", many, "in"); n != 3 || err != nil {
		t.Errorf("a tap with a limit of 3 got %d traces, error %v", n, err)
	}
	if n, err := tap("c", live.TapQuery{Limit: 1, Rate: 1, Time: time.Nanosecond, Step: trace.Output}, "in"); n != 0 || err != nil {
		t.Errorf("a tap whose time is over got %d traces, error %v", n, err)
	}
	if _, err := tap("c", many, w.o.Config.Topic); code(err) != 403 {
		t.Errorf("a record of the config topic: %v", err)
	}
	if _, err := tap("d", many, "in"); code(err) != 404 {
		t.Errorf("an unknown connector: %v", err)
	}
	q := many
	q.Step = "ouput"
	if _, err := tap("c", q, "in"); code(err) != 404 || !strings.Contains(err.Error(), "did you mean output?") {
		t.Errorf("an unknown step: %v", err)
	}
	if open := task.o.Taps.Active(); len(open) != 0 {
		t.Errorf("%d taps are still open", len(open))
	}
}

// A tap ends with its connector, so that its client does not wait for records that cannot come.
func TestTapEndsWithTheConnector(t *testing.T) {
	s := newSetting(t)
	w := s.start(t)
	create(t, w, "c", source())
	opened, ended := make(chan struct{}), make(chan error)
	go func() {
		ended <- w.Tasks.Tap(context.Background(), "c", live.TapQuery{Limit: 1, Rate: 1, Time: time.Hour}, func() { close(opened) }, func(trace.Trace) bool { return true })
	}()
	<-opened
	testkit.Must(t, w.Connectors.Delete(testkit.Deadline(t), "c"))
	testkit.Must(t, <-ended)
}
