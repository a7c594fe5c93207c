// SPDX-License-Identifier: Apache-2.0

package worker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	enginetask "github.com/connectd/connectd/internal/engine/task"
	"github.com/connectd/connectd/internal/engine/topics"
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
