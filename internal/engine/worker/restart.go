// SPDX-License-Identifier: Apache-2.0

package worker

import (
	"context"
	"strconv"
	"time"

	"github.com/connectd/connectd/internal/backoff"
	"github.com/connectd/connectd/internal/engine/plan"
	"github.com/connectd/connectd/internal/engine/problem"
	"github.com/connectd/connectd/internal/engine/topics"
)

// restartRule is the configuration of automatic restarts.
type restartRule struct {
	pauses           backoff.Policy
	tries, forRecord int // -1 for no limit
}

// restartRule returns the configured rule. Invalid values are replaced by defaults.
func (c *connector) restartRule() restartRule {
	settings := c.resolved
	if settings == nil {
		settings = c.set.resolved
	}
	number := func(key string, def int64) int64 {
		if n, err := strconv.ParseInt(settings[key], 10, 64); err == nil {
			return n
		}
		return def
	}
	return restartRule{
		pauses: backoff.Policy{
			Initial: time.Duration(number(plan.RestartBackoff, 1000)) * time.Millisecond,
			Max:     time.Duration(number(plan.RestartBackoffMax, 300_000)) * time.Millisecond,
		},
		tries: int(number(plan.RestartMaxAttempts, -1)), forRecord: int(number(plan.RestartRecordMaxAttempts, 0)),
	}
}

// next returns the time of the next automatic restart, or the zero time if the limit is reached.
// done counts consecutive restarts; record is set if a record caused the failure.
func (r restartRule) next(done *backoff.Retries, now time.Time, record bool) time.Time {
	tries := r.tries
	if record {
		tries = r.forRecord
	}
	if done.Exhausted(tries) {
		return time.Time{}
	}
	done.Policy = r.pauses
	return now.Add(done.Next())
}

// nextDue returns the time of the next automatic restart or status update; zero if there is none.
func (c *connector) nextDue() time.Time {
	soonest := c.retryAt
	if len(c.pending.writes) > 0 && (soonest.IsZero() || c.pending.due.Before(soonest)) {
		soonest = c.pending.due
	}
	for _, t := range c.tasks {
		if t.failed != nil && !t.retryAt.IsZero() && (soonest.IsZero() || t.retryAt.Before(soonest)) {
			soonest = t.retryAt
		}
	}
	return soonest
}

// restartDue restarts the failed tasks whose restart is due.
func (c *connector) restartDue() {
	for _, id := range c.all() {
		t := c.tasks[id]
		if t.failed != nil && !t.retryAt.IsZero() && !c.w.o.Now().Before(t.retryAt) {
			c.log.Info("restarting task", "task", id, "attempt", t.back.Count)
			t.again, t.retried = true, true
			c.warnings.Check(warnRestarting, taskKey(id), "Task "+strconv.Itoa(id)+" is starting again and processes no records yet. It had failed", t.failed)
			c.launch(t)
		}
	}
}

// restart handles a restart request.
func (c *connector) restart(r topics.Restart) {
	if s, ok := c.w.config.Connector(c.name); !ok || s.Target == topics.Stopped {
		return
	}
	if c.w.leads() && (!r.OnlyFailed || c.failed != nil) {
		failed := c.failed
		c.stopInstance()
		c.failed, c.retryAt, c.back = nil, time.Time{}, backoff.Retries{}
		if failed == nil {
			c.log.Info("restarting connector")
		}
		// Monitoring that reads the status topic sees the same states as with Kafka Connect.
		c.writeConnectorStatus(topics.StateUnassigned, "")
		if r.IncludeTasks {
			c.writeConnectorStatus(topics.StateRestarting, "")
		}
	}
	if !r.IncludeTasks {
		return
	}
	for _, id := range c.all() {
		if t := c.tasks[id]; !r.OnlyFailed || t.failed != nil {
			c.relaunch(t)
		}
	}
}

// relaunch stops a task if it is running, and starts it again.
func (c *connector) relaunch(t *task) {
	if t.cancel != nil {
		t.cancel()
		c.awaitTask(t)
		t.cancel = nil
	}
	t.back = backoff.Retries{}
	fresh := &task{id: t.id, config: t.config, version: t.version, again: true}
	c.tasks[t.id] = fresh
	c.launch(fresh)
}

// RestartTask restarts one task.
func (w *Worker) RestartTask(_ context.Context, name string, task int) error {
	s, exists := w.config.Connector(name)
	if !exists {
		return problem.NotFound("Unknown connector: %s", name)
	}
	if task < 0 || task >= len(s.Tasks) {
		return problem.NotFound("Unknown task: %s-%d", name, task)
	}
	w.wakeTask(name, task)
	return nil
}

// wakeTask asks the connector's goroutine to restart a task.
func (w *Worker) wakeTask(name string, task int) {
	w.mu.Lock()
	if c := w.connectors[name]; c != nil {
		c.taskRestarts = append(c.taskRestarts, task)
	}
	w.mu.Unlock()
	w.wake(name, nil)
}
