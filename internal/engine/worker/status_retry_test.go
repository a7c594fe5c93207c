// SPDX-License-Identifier: Apache-2.0

package worker

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/connectd/connectd/internal/engine/commit"
	"github.com/connectd/connectd/internal/engine/topics"
	"github.com/connectd/connectd/internal/testkit"
)

// A task must not be RUNNING before its plugin has started.
func TestTaskIsRunningAfterItsPluginHasStarted(t *testing.T) {
	s := newSetting(t)
	s.world.silent = true
	w := s.start(t)
	create(t, w, "c", source())
	testkit.Eventually(t, "the task has started", func() bool { return len(s.world.live()) == 1 })
	eventuallyStates(t, w, "c", "RUNNING 0:UNASSIGNED")
	s.world.runs["c-0"][0].o.OnRunning()
	eventuallyStates(t, w, "c", "RUNNING 0:RUNNING")
	testkit.Must(t, w.RestartTask(testkit.Deadline(t), "c", 0))
	eventuallyStates(t, w, "c", "RUNNING 0:RESTARTING")
	testkit.Eventually(t, "the task has restarted", func() bool { return s.world.runsOf("c-0") == 2 })
	s.world.runs["c-0"][0].o.OnRunning() // late call of the previous run
	testkit.Must(t, w.Connectors.SetTarget(testkit.Deadline(t), "c", topics.Paused))
	eventuallyStates(t, w, "c", "PAUSED 0:PAUSED")
	testkit.Must(t, w.Connectors.SetTarget(testkit.Deadline(t), "c", topics.Started))
	eventuallyStates(t, w, "c", "RUNNING 0:RESTARTING")
	s.world.runs["c-0"][1].o.OnRunning()
	eventuallyStates(t, w, "c", "RUNNING 0:RUNNING")
}

// unavailable is a status topic to which all writes fail until it is restored.
type unavailable struct {
	Statuses
	mu       sync.Mutex
	restored bool
	attempts map[string]int
}

func (u *unavailable) attempt(what string) error {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.attempts[what]++
	if !u.restored {
		return errors.New("no broker is available")
	}
	return nil
}

func (u *unavailable) attemptsOf(what string) int {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.attempts[what]
}

func (u *unavailable) restore() {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.restored = true
}

func (u *unavailable) PutConnector(ctx context.Context, name string, st topics.InstanceStatus) error {
	if err := u.attempt("connector"); err != nil {
		return err
	}
	return u.Statuses.PutConnector(ctx, name, st)
}

func (u *unavailable) PutTask(ctx context.Context, name string, task int, st topics.InstanceStatus) error {
	if err := u.attempt(fmt.Sprint("task ", task)); err != nil {
		return err
	}
	return u.Statuses.PutTask(ctx, name, task, st)
}

func (u *unavailable) PutTopic(ctx context.Context, use topics.TopicUse) error {
	if err := u.attempt(use.Topic); err != nil {
		return err
	}
	return u.Statuses.PutTopic(ctx, use)
}

func TestFailedStatusUpdatesAreRetried(t *testing.T) {
	s := newSetting(t)
	w := s.start(t)
	status := &unavailable{attempts: map[string]int{}}
	w.mu.Lock()
	status.Statuses, w.status = w.status, status
	w.mu.Unlock()
	create(t, w, "c", source("tasks.max", "2"))
	testkit.Eventually(t, "the tasks have started", func() bool { return len(s.world.live()) == 2 })
	s.world.runs["c-1"][0].o.OnTopic("t")
	for _, what := range []string{"connector", "task 0", "task 1", "t"} {
		testkit.Eventually(t, what+" is retried", func() bool { return status.attemptsOf(what) > 1 })
	}
	status.restore()
	eventuallyStates(t, w, "c", "RUNNING 0:RUNNING 1:RUNNING")
	testkit.Eventually(t, "the active topic is recorded", func() bool { return len(w.status.Topics("c")) == 1 })
	again, err := topics.OpenStatus(testkit.Deadline(t), s.o.Status)
	testkit.Must(t, err)
	defer again.Close()
	testkit.Eventually(t, "the topic holds both tasks and the active topic", func() bool {
		got := again.Tasks("c")
		return len(got) == 2 && got[1].State == topics.StateRunning && len(again.Topics("c")) == 1
	})
}

// If another worker has taken over a task, the old one must not overwrite its status.
func TestFencedTaskDoesNotOverwriteTheNewStatus(t *testing.T) {
	s := newSetting(t)
	lost := make(chan struct{})
	s.world.run = func(ctx context.Context, _ string) error {
		select {
		case <-lost:
			return fmt.Errorf("commit: %w", commit.ErrFenced)
		case <-ctx.Done():
			return nil
		}
	}
	w := s.start(t)
	create(t, w, "c", source("restart.backoff.ms", "60000", "restart.backoff.max.ms", "60000"))
	eventuallyStates(t, w, "c", "RUNNING 0:RUNNING")
	other, err := topics.OpenStatus(testkit.Deadline(t), s.o.Status)
	testkit.Must(t, err)
	defer other.Close()
	testkit.Must(t, other.PutTask(testkit.Deadline(t), "c", 0, topics.InstanceStatus{State: topics.StateRunning, WorkerID: "other:1"}))
	close(lost)
	testkit.Eventually(t, "the task has ended", func() bool { return len(s.world.live()) == 0 })
	testkit.Must(t, w.Connectors.SetTarget(testkit.Deadline(t), "c", topics.Paused)) // is handled after the end of the task
	testkit.Eventually(t, "the connector is paused", func() bool { st, err := w.Statuses.Status("c"); return err == nil && st.Connector.State == "PAUSED" })
	if st, _ := w.Statuses.TaskStatus("c", 0); st.State != "RUNNING" || st.WorkerID != "other:1" {
		t.Errorf("the status is %+v", st)
	}
}

func TestFailedStatusUpdatesAreDue(t *testing.T) {
	now := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	c := &connector{w: &Worker{o: Options{Now: func() time.Time { return now }}}, tasks: map[int]*task{}}
	if got := c.nextDue(); !got.IsZero() {
		t.Errorf("due at %v, want nothing due", got)
	}
	c.deferWrite("x", nil)
	if got := c.nextDue(); !got.Equal(now.Add(statusRetryInterval)) {
		t.Errorf("the failed status update is due at %v", got)
	}
	c.retryAt = now.Add(statusRetryInterval / 2)
	if got := c.nextDue(); !got.Equal(c.retryAt) {
		t.Errorf("the earlier restart is due at %v", got)
	}
}
