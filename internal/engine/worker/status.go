// SPDX-License-Identifier: Apache-2.0

package worker

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/connectd/connectd/internal/engine/metrics"
	"github.com/connectd/connectd/internal/engine/topics"
	"github.com/connectd/connectd/internal/engine/worker/status"
)

func (c *connector) instanceStatus(state topics.State, trace string) topics.InstanceStatus {
	st := topics.InstanceStatus{State: state, Trace: trace, WorkerID: c.w.o.ID, Generation: c.generation}
	if state != topics.StateUnassigned && state != topics.StateRestarting {
		s, _ := c.w.config.Connector(c.name)
		st.Version = c.w.catalog.Version(s.Config)
	}
	return st
}

func (c *connector) taskStatus(t *task, state topics.State, trace string) topics.InstanceStatus {
	st := c.instanceStatus(state, trace)
	st.Generation = t.generation
	return st
}

// writeStatus writes the connector's status if it has changed.
func (c *connector) writeStatus() {
	switch {
	case c.failed != nil:
		c.writeConnectorStatus(topics.StateFailed, stackTrace(c.failed))
	case c.paused:
		c.writeConnectorStatus(topics.StatePaused, "")
	default:
		c.writeConnectorStatus(topics.StateRunning, "")
	}
}

func (c *connector) writeConnectorStatus(state topics.State, trace string) {
	st := c.instanceStatus(state, trace)
	st.Restarts = c.back.Count
	if !c.retryAt.IsZero() {
		st.NextRestart = c.retryAt.UnixMilli()
	}
	if old, ok := c.w.status.Connector(c.name); ok && old == st {
		return
	}
	c.put("connector", func(ctx context.Context) error { return c.w.status.PutConnector(ctx, c.name, st) })
}

// writeTaskStatus writes the status of a task.
func (c *connector) writeTaskStatus(t *task) {
	state, text := topics.StateUnassigned, ""
	switch {
	case t.failed != nil:
		state, text = topics.StateFailed, stackTrace(t.failed)
	case c.paused:
		state = topics.StatePaused
	case t.up.Load():
		state, t.reported = topics.StateRunning, true
	case t.again:
		state = topics.StateRestarting
	}
	st := c.taskStatus(t, state, text)
	st.Restarts = t.back.Count
	if !t.retryAt.IsZero() {
		st.NextRestart = t.retryAt.UnixMilli()
	}
	if c.w.o.Metrics != nil {
		c.w.o.Metrics.Task(c.name, t.id).SetState(metricState[state])
	}
	if t.fenced {
		c.putTaskSafely(t.id, st)
		return
	}
	c.putTask(t.id, st)
}

// writeStarted sets tasks to RUNNING whose plugins have been started since the last call.
func (c *connector) writeStarted() {
	for _, id := range c.running() {
		if t := c.tasks[id]; t.up.Load() && !t.reported && !c.paused {
			c.writeTaskStatus(t)
		}
	}
}

var metricState = map[topics.State]metrics.State{
	topics.StateRunning: metrics.Running, topics.StatePaused: metrics.Paused, topics.StateFailed: metrics.Failed,
	topics.StateUnassigned: metrics.Unassigned, topics.StateRestarting: metrics.Restarting,
}

// stackTrace returns an error as the status reports it. It begins with the class name of Kafka Connect,
// which tools search for.
func stackTrace(err error) string { return status.TraceClass + err.Error() }

// statusRetryInterval is the delay before failed status updates are retried, in addition to the
// time until an attempt fails.
const statusRetryInterval = time.Second

// pendingWrites are the status updates that have failed, by subject. They are retried until they
// succeed or are replaced by a newer update.
type pendingWrites struct {
	writes map[string]func(context.Context) error
	due    time.Time
}

func taskKey(id int) string { return "task " + strconv.Itoa(id) }

// put writes a status update. If it fails, it is retried later.
func (c *connector) put(what string, write func(context.Context) error) {
	err := write(c.ctx)
	if err == nil || errors.Is(err, context.Canceled) {
		delete(c.pending.writes, what)
		c.warnings.Clear(warnStatusNotWritten, what)
		return
	}
	c.warnings.Check(warnStatusNotWritten, what, "The status may be out of date, since the status topic cannot be written. The worker keeps trying", err)
	c.deferWrite(what, write)
}

func (c *connector) deferWrite(what string, write func(context.Context) error) {
	if c.pending.writes == nil {
		c.pending.writes = map[string]func(context.Context) error{}
	}
	if len(c.pending.writes) == 0 {
		c.pending.due = c.w.o.Now().Add(statusRetryInterval)
	}
	c.pending.writes[what] = write
}

// retryWrites retries pending status updates.
func (c *connector) retryWrites() {
	for _, use := range take(c, &c.uses) {
		c.deferWrite("topic "+use.Topic+" of "+use.Connector, func(ctx context.Context) error { return c.w.status.PutTopic(ctx, use) })
	}
	now := c.w.o.Now()
	if now.Before(c.pending.due) {
		return
	}
	c.pending.due = now.Add(statusRetryInterval)
	for _, what := range slices.Sorted(maps.Keys(c.pending.writes)) {
		c.put(what, c.pending.writes[what])
	}
}

func (c *connector) putTask(id int, st topics.InstanceStatus) {
	c.put(taskKey(id), func(ctx context.Context) error { return c.w.status.PutTask(ctx, c.name, id, st) })
}

// putTaskSafely writes the status unless another worker owns the task by now.
func (c *connector) putTaskSafely(id int, st topics.InstanceStatus) {
	c.put(taskKey(id), func(ctx context.Context) error { return c.w.status.PutTaskSafely(ctx, c.name, id, st) })
}

func (c *connector) forgetTask(id int) {
	c.put(taskKey(id), func(ctx context.Context) error { return c.w.status.DeleteTask(ctx, c.name, id) })
}

// deferTopicUse leaves the write to the connector's goroutine. It is safe for concurrent use.
func (c *connector) deferTopicUse(use topics.TopicUse) {
	c.w.mu.Lock()
	c.uses = append(c.uses, use)
	c.w.mu.Unlock()
	c.poke()
}

// isDeferred reports whether the use of a topic waits to be written.
func (c *connector) isDeferred(user, topic string) bool {
	c.w.mu.Lock()
	defer c.w.mu.Unlock()
	return slices.ContainsFunc(c.uses, func(u topics.TopicUse) bool { return u.Connector == user && u.Topic == topic })
}

// checkOverwritten is called with each status that another worker has written; task is -1 for that of a connector. That is
// either a worker that was cut off or suspended and does not know its successor yet, or one that had the task for a moment
// while this worker was cut off. The present owner then writes the status again.
func (w *Worker) checkOverwritten(connector string, task int, st topics.InstanceStatus) {
	w.mu.Lock()
	defer w.mu.Unlock()
	c := w.connectors[connector]
	if c == nil {
		return
	}
	if task < 0 && w.share.leads && st.Generation < int(w.share.Generation) {
		c.poke() // the leader writes the status of a connector whenever it differs
	}
	if !c.live[task] {
		return
	}
	if c.overwritten == nil {
		c.overwritten = map[int]int{}
	}
	c.overwritten[task] = max(c.overwritten[task], st.Generation)
	c.poke()
}

// restoreStatus writes the status of tasks again that another worker has overwritten. It waits for an assignment that is
// newer than that worker's, or two workers that both take themselves for the owner would never end.
func (c *connector) restoreStatus() {
	c.w.mu.Lock()
	now := int(c.w.share.Generation)
	var owned []int
	for id, generation := range c.overwritten {
		if generation < now {
			delete(c.overwritten, id)
			if c.w.hasLocked(c.name, id) {
				owned = append(owned, id)
			}
		}
	}
	c.w.mu.Unlock()
	for _, id := range owned {
		if t := c.tasks[id]; t != nil {
			t.generation = now
			c.writeTaskStatus(t)
		}
	}
}
