// SPDX-License-Identifier: Apache-2.0

package worker

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/backoff"
	"github.com/connectd/connectd/internal/engine/commit"
	"github.com/connectd/connectd/internal/engine/pipeline"
	"github.com/connectd/connectd/internal/engine/plan"
	"github.com/connectd/connectd/internal/engine/topics"
	"github.com/connectd/connectd/internal/kafka"
	"github.com/connectd/connectd/internal/testkit"
)

func TestRestartBackoff(t *testing.T) {
	rule := restartRule{pauses: backoff.Policy{Initial: time.Second, Max: 5 * time.Second}, tries: -1, forRecord: 1}
	now := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	cases := []struct {
		name   string
		rule   restartRule
		record bool
		want   []time.Duration // in seconds; -1 for no automatic restart
	}{
		{"grows to the maximum", rule, false, []time.Duration{1, 2, 4, 5, 5}},
		{"record errors have their own limit", rule, true, []time.Duration{1, -1}},
		{"never", restartRule{pauses: backoff.Policy{Initial: time.Second, Max: time.Minute}}, false, []time.Duration{-1}},
		{"twice", restartRule{pauses: backoff.Policy{Initial: 3 * time.Second, Max: time.Minute}, tries: 2}, false, []time.Duration{3, 6, -1}},
		{"immediately", restartRule{pauses: backoff.Policy{Max: time.Minute}, tries: -1}, false, []time.Duration{0, 0}},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			var done backoff.Retries
			for i, want := range c.want {
				at := c.rule.next(&done, now, c.record)
				if want < 0 {
					if !at.IsZero() {
						t.Errorf("restart %d is due at %v", i+1, at)
					}
					continue
				}
				if got := at.Sub(now); got != want*time.Second || done.Count != i+1 {
					t.Errorf("restart %d is due after %v, counted as %d; want %v", i+1, got, done.Count, want*time.Second)
				}
			}
		})
	}
}

// failTimes makes the first n runs of tasks fail.
func (w *world) failTimes(n int, err error) {
	left := n
	w.run = func(ctx context.Context, _ string) error {
		w.mu.Lock()
		fails := left > 0
		left--
		w.mu.Unlock()
		if fails {
			return err
		}
		<-ctx.Done()
		return nil
	}
}

func TestFailedTasksAreRestarted(t *testing.T) {
	s := newSetting(t)
	s.world.failTimes(3, errors.New("the server is away"))
	w := s.start(t)
	create(t, w, "c", source())
	testkit.Eventually(t, "the fourth run succeeds", func() bool { return s.world.runsOf("c-0") == 4 && slices.Equal(s.world.live(), []string{"c-0"}) })
	eventuallyStates(t, w, "c", "RUNNING 0:RUNNING")
	if st, _ := w.Statuses.Status("c"); st.Tasks[0].Trace != "" || st.Tasks[0].NextRestart != 0 {
		t.Errorf("the status of the running task is %+v", st.Tasks[0])
	}
}

// A worker that was suspended may have fenced the task before it noticed that it is no longer a member of the group.
func TestFencedTaskIsRestarted(t *testing.T) {
	s := newSetting(t)
	s.world.failTimes(2, fmt.Errorf("commit: %w", commit.ErrFenced))
	w := s.start(t)
	create(t, w, "c", source())
	testkit.Eventually(t, "the third run succeeds", func() bool { return s.world.runsOf("c-0") == 3 })
	eventuallyStates(t, w, "c", "RUNNING 0:RUNNING")
}

func TestFailuresWithoutAutomaticRestart(t *testing.T) {
	record := &pipeline.RecordError{Connector: "c", Stage: connect.StageTransformation, Class: "X", Position: "line 6", Text: "FAIL HERE", Err: errors.New("bad")}
	cases := []struct {
		name   string
		err    error
		config []string
		runs   int
	}{
		{"a record error", record, nil, 1},
		{"a record error with one restart", fmt.Errorf("wrapped: %w", record), []string{plan.RestartRecordMaxAttempts, "1"}, 2},
		{"no restarts", errors.New("x"), []string{plan.RestartMaxAttempts, "0"}, 1},
		{"two restarts", errors.New("x"), []string{plan.RestartMaxAttempts, "2"}, 3},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			s := newSetting(t)
			s.world.failTimes(100, c.err)
			w := s.start(t)
			create(t, w, "c", source(c.config...))
			testkit.Eventually(t, "the task stays FAILED", func() bool {
				st, err := w.Statuses.Status("c")
				return err == nil && s.world.runsOf("c-0") == c.runs && len(st.Tasks) == 1 && st.Tasks[0].State == "FAILED" && st.Tasks[0].NextRestart == 0
			})
			if st, _ := w.Statuses.Status("c"); !strings.Contains(st.Tasks[0].Trace, c.err.Error()) || st.Connector.State != "RUNNING" {
				t.Errorf("the status is %+v", st)
			}
			s.world.set(func() { s.world.run = nil })
			testkit.Must(t, w.RestartTask(testkit.Deadline(t), "c", 0))
			eventuallyStates(t, w, "c", "RUNNING 0:RUNNING")
		})
	}
}

// A task that takes longer to fail than its restart delay has not run successfully.
func TestSlowFailuresAreCounted(t *testing.T) {
	for name, c := range map[string]struct {
		lasts time.Duration
		waits bool
	}{"a time-out": {30 * time.Second, true}, "a good run": {time.Hour, false}} {
		t.Run(name, func(t *testing.T) {
			s := newSetting(t)
			var ahead atomic.Int64
			s.o.Now = func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
			s.world.run = func(context.Context, string) error {
				ahead.Add(int64(c.lasts))
				return errors.New("timed out")
			}
			w := s.start(t)
			create(t, w, "c", source(plan.RestartMaxAttempts, "2"))
			if c.waits {
				testkit.Eventually(t, "the task stays FAILED after two restarts", func() bool {
					st, err := w.Statuses.Status("c")
					return err == nil && s.world.runsOf("c-0") == 3 && st.Tasks[0].State == "FAILED" && st.Tasks[0].NextRestart == 0
				})
				return
			}
			testkit.Eventually(t, "the task is restarted again and again", func() bool { return s.world.runsOf("c-0") > 10 })
		})
	}
}

func TestStatusHasTheNextRestart(t *testing.T) {
	s := newSetting(t)
	now := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	s.o.Now = func() time.Time { return now }
	s.world.failTimes(1, errors.New("x"))
	w := s.start(t)
	create(t, w, "c", source(plan.RestartBackoff, "60000"))
	eventuallyStates(t, w, "c", "RUNNING 0:FAILED")
	if st, _ := w.Statuses.Status("c"); st.Tasks[0].Restarts != 1 || st.Tasks[0].NextRestart != now.Add(time.Minute).UnixMilli() {
		t.Errorf("the status is %+v", st.Tasks[0])
	}
}

func TestFailedConnectorsAreRestarted(t *testing.T) {
	s := newSetting(t)
	starts := 0
	s.world.start = func(name string) error {
		if name != "bad" {
			return nil
		}
		if starts++; starts < 3 {
			return errors.New("no such server")
		}
		return nil
	}
	w := s.start(t)
	create(t, w, "good", source())
	create(t, w, "bad", source())
	eventuallyStates(t, w, "bad", "RUNNING 0:RUNNING")
	eventuallyStates(t, w, "good", "RUNNING 0:RUNNING")
	if got := s.world.runsOf("good-0"); got != 1 {
		t.Errorf("the task of the other connector has run %d times", got)
	}
}

func TestFailedConnectorIsReportedAndCanBeFixed(t *testing.T) {
	s := newSetting(t)
	s.world.start = func(string) error { return errors.New("no such server") }
	w := s.start(t)
	create(t, w, "c", source(plan.RestartMaxAttempts, "0"))
	eventuallyStates(t, w, "c", "FAILED")
	if st, _ := w.Statuses.Status("c"); !strings.Contains(st.Connector.Trace, "no such server") {
		t.Errorf("the trace is %q", st.Connector.Trace)
	}
	s.world.set(func() { s.world.start = nil })
	_, _, err := w.Connectors.Put(testkit.Deadline(t), "c", source("file", "other"))
	testkit.Must(t, err)
	eventuallyStates(t, w, "c", "RUNNING 0:RUNNING")
}

// The config topic can contain connectors of a Kafka Connect worker whose class does not exist here. They are not
// ignored: their state is FAILED, and they can be deleted.
func TestConnectorWithUnknownClassFails(t *testing.T) {
	s := newSetting(t)
	w := s.start(t)
	testkit.Must(t, w.config.PutConnector(testkit.Deadline(t), "c", map[string]string{"name": "c", "connector.class": "com.example.FakeSorce"}, topics.Started))
	eventuallyStates(t, w, "c", "FAILED")
	st, err := w.Statuses.Status("c")
	testkit.Must(t, err)
	if !strings.Contains(st.Connector.Trace, "com.example.FakeSorce (did you mean FakeSource?)") || st.Connector.NextRestart == 0 {
		t.Errorf("the status is %+v", st)
	}
	testkit.Must(t, w.Connectors.Delete(testkit.Deadline(t), "c"))
}

// The status must not report tasks as RUNNING after the failure of their connector has stopped them.
func TestConnectorFailureStopsItsTasks(t *testing.T) {
	s := newSetting(t)
	w := s.start(t)
	create(t, w, "c", source(plan.RestartMaxAttempts, "0"))
	eventuallyStates(t, w, "c", "RUNNING 0:RUNNING")
	s.world.instance("c").c.Fail(errors.New("the watcher broke"))
	testkit.Eventually(t, "the connector is FAILED", func() bool { return strings.HasPrefix(states(w, "c"), "FAILED") })
	testkit.Eventually(t, "the status of the task is correct", func() bool {
		st, _ := w.Statuses.Status("c")
		return len(st.Tasks) == 1 && (st.Tasks[0].State == "RUNNING") == slices.Contains(s.world.live(), "c-0")
	})
}

func TestRestarts(t *testing.T) {
	cases := []struct {
		name              string
		tasks, onlyFailed bool
		answer            string
		runs              [2]int // of the running and of the failed task
		instances         bool   // the connector instance is replaced
		steps             string // states of the connector in the status topic
	}{
		{"the connector", false, false, "RESTARTING 0:RUNNING 1:FAILED", [2]int{1, 1}, true, "RUNNING UNASSIGNED RUNNING"},
		{"with tasks", true, false, "RESTARTING 0:RESTARTING 1:RESTARTING", [2]int{2, 2}, true, "RUNNING UNASSIGNED RESTARTING RUNNING"},
		{"what failed", true, true, "RUNNING 0:RUNNING 1:RESTARTING", [2]int{1, 2}, false, "RUNNING"},
		{"the connector if it failed", false, true, "RUNNING 0:RUNNING 1:FAILED", [2]int{1, 1}, false, "RUNNING"},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			s := newSetting(t)
			s.world.run = func(ctx context.Context, task string) error {
				if task == "c-1" && s.world.runsOf(task) == 1 {
					return errors.New("x")
				}
				<-ctx.Done()
				return nil
			}
			w := s.start(t)
			create(t, w, "c", source("tasks.max", "2", plan.RestartMaxAttempts, "0"))
			eventuallyStates(t, w, "c", "RUNNING 0:RUNNING 1:FAILED")
			before := s.world.instance("c")
			st, err := w.Connectors.Restart(testkit.Deadline(t), topics.Restart{Connector: "c", IncludeTasks: c.tasks, OnlyFailed: c.onlyFailed})
			testkit.Must(t, err)
			got := st.Connector.State
			for _, task := range st.Tasks {
				got += fmt.Sprintf(" %d:%s", task.ID, task.State)
			}
			if got != c.answer {
				t.Errorf("response is %s, want %s", got, c.answer)
			}
			testkit.Eventually(t, "the restart is complete", func() bool {
				return s.world.runsOf("c-0") == c.runs[0] && s.world.runsOf("c-1") == c.runs[1] && (s.world.instance("c") != before) == c.instances
			})
			want := "RUNNING 0:RUNNING 1:FAILED"
			if c.runs[1] == 2 {
				want = "RUNNING 0:RUNNING 1:RUNNING"
			}
			eventuallyStates(t, w, "c", want)
			testkit.Eventually(t, "the status topic has the steps "+c.steps, func() bool { return s.writtenStates(t, "c") == c.steps })
		})
	}
}

// writtenStates returns the states of a connector that were written to the status topic, in order.
func (s *setting) writtenStates(t *testing.T, connector string) string {
	t.Helper()
	var states []string
	_, err := s.cluster.Replay(testkit.Deadline(t), s.o.Status.Topic, []int32{0, 1, 2, 3, 4}, nil, func(_ int32, r *kafka.Record) error {
		var status struct{ State string }
		if string(r.Key) != "status-connector-"+connector {
			return nil
		}
		err := json.Unmarshal(r.Value, &status)
		states = append(states, status.State)
		return err
	})
	testkit.Must(t, err)
	return strings.Join(states, " ")
}

func TestRestartOfUnknownConnectorsAndTasks(t *testing.T) {
	s := newSetting(t)
	w := s.start(t)
	create(t, w, "c", source())
	eventuallyStates(t, w, "c", "RUNNING 0:RUNNING")
	if _, err := w.Connectors.Restart(testkit.Deadline(t), topics.Restart{Connector: "nobody"}); code(err) != 404 {
		t.Errorf("unknown connector: %v", err)
	}
	for _, task := range []int{-1, 1} {
		if err := w.RestartTask(testkit.Deadline(t), "c", task); code(err) != 404 {
			t.Errorf("task %d: %v", task, err)
		}
	}
}

// A connector that panics in every call must not affect the others, nor the process.
func TestPanicOfAConnectorIsAFailure(t *testing.T) {
	s := newSetting(t)
	var starts atomic.Int32
	s.world.start = func(name string) error {
		if name == "bad" {
			starts.Add(1)
			panic("the plugin has a bug")
		}
		return nil
	}
	w := s.start(t)
	create(t, w, "bad", source("restart.backoff.max.ms", "1"))
	create(t, w, "good", source())
	eventuallyStates(t, w, "good", "RUNNING 0:RUNNING")
	testkit.Eventually(t, "the connector is restarted again and again", func() bool { return starts.Load() > 5 })
	testkit.Eventually(t, "the status has the panic", func() bool {
		st, err := w.Statuses.Status("bad")
		return err == nil && st.Connector.State == "FAILED" && strings.Contains(st.Connector.Trace, "the plugin has a bug")
	})
	if got := states(w, "good"); got != "RUNNING 0:RUNNING" || s.world.runsOf("good-0") != 1 {
		t.Errorf("the other connector is %s after %d runs", got, s.world.runsOf("good-0"))
	}
}
