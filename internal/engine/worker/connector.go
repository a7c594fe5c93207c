// SPDX-License-Identifier: Apache-2.0

package worker

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/control"
	"github.com/connectd/connectd/internal/engine/secrets"
	"github.com/connectd/connectd/internal/engine/topics"
	"github.com/connectd/connectd/internal/engine/trace"
)

// connector is one connector with its goroutine. On the leader of the group, it has the instance of the plugin
// (instance.go). Every worker runs the tasks that are assigned to it (task_set.go). The fields from restarts to removed are
// guarded by Worker.mu, except for the channels; those from ctx on belong to the goroutine.
type connector struct {
	w        *Worker
	name     string
	log      *slog.Logger
	warnings connectorWarnings
	restarts []topics.Restart
	// taskRestarts are requests to restart single tasks, by number.
	taskRestarts []int
	// uses are records of active topics that could not be written to the status topic.
	uses []topics.TopicUse
	// live are the numbers of the tasks that run here.
	live map[int]bool
	// overwritten are tasks that run here and whose status other workers have written since, by number, with the generations
	// of these workers.
	overwritten map[int]int
	// runners are those of the tasks, for requests to them.
	runners map[int]any
	taps    *trace.Taps
	memory  control.Memory // of the tasks
	pokes   chan struct{}
	ends    chan taskEnd
	// removed is closed, and replaced, when the connector has been deleted and all of its tasks
	// have stopped.
	removed chan struct{}

	ctx    context.Context
	cancel context.CancelFunc

	instance
	// led says that this worker was the leader at the last check, and generation since when.
	led        bool
	generation int
	set        taskSet
	tasks      map[int]*task
	fenced     map[int]time.Time // when tasks were fenced although they were assigned to this worker
	paused     bool
	pending    pendingWrites
}

func newConnector(w *Worker, name string) *connector {
	c := &connector{
		w: w, name: name, log: w.log.With("connector", name), pokes: make(chan struct{}, 1), ends: make(chan taskEnd, 16), removed: make(chan struct{}),
		taps: &trace.Taps{}, live: map[int]bool{}, runners: map[int]any{}, tasks: map[int]*task{}, fenced: map[int]time.Time{}, instance: instance{replanned: make(chan struct{}, 1), failures: make(chan error, 1)},
	}
	c.warnings.Warnings = connect.NewWarnings(c.log)
	c.ctx, c.cancel = context.WithCancel(context.Background())
	return c
}

// poke wakes the goroutine; it never blocks.
func (c *connector) poke() { notify(c.pokes) }

// run reconciles the connector with the config topic until it is deleted or the worker stops.
func (c *connector) run() {
	for c.ctx.Err() == nil {
		for _, r := range take(c, &c.restarts) {
			c.restart(r)
		}
		for _, id := range take(c, &c.taskRestarts) {
			if t := c.tasks[id]; t != nil {
				c.relaunch(t)
			}
		}
		state, exists := c.w.config.Connector(c.name)
		if !exists {
			c.remove()
			if len(c.pending.writes) > 0 {
				c.await()
				continue
			}
			if c.w.gone(c) {
				return
			}
			continue
		}
		c.reconcile(state)
		c.writeStarted()
		c.restoreStatus()
		c.retryWrites()
		c.await()
	}
	c.shutdown()
}

// await blocks until there is something to do.
func (c *connector) await() {
	var due <-chan time.Time
	if at := c.nextDue(); !at.IsZero() {
		t := time.NewTimer(max(0, at.Sub(c.w.o.Now())))
		defer t.Stop()
		due = t.C
	}
	select {
	case <-c.pokes:
	case e := <-c.ends:
		c.taskEnded(e)
	case <-c.replanned:
		c.replan = true
	case err := <-c.failures:
		c.fail(err)
	case <-due:
	case <-c.ctx.Done():
	}
}

// reconcile moves the connector to the target state of the config topic.
func (c *connector) reconcile(s topics.ConnectorState) {
	leads := c.w.leads()
	if leads != c.led {
		c.led, c.generation = leads, c.w.generation()
	}
	if s.Target != topics.Stopped || !leads {
		c.warnings.Clear(warnTasksNotRemoved, c.name)
	}
	if s.Target == topics.Stopped {
		c.toStopped(s, leads)
		return
	}
	c.setPaused(s.Target == topics.Paused)
	if leads {
		s = c.lead(s)
		c.w.offer(c.name, len(s.Tasks))
	} else {
		c.stopInstance()
		c.instance.forget()
	}
	c.runTasks(s)
	c.restartDue()
	if leads {
		c.markLost(s)
		c.writeStatus()
	}
}

// toStopped stops the connector and its tasks, but keeps its configuration and status.
func (c *connector) toStopped(s topics.ConnectorState, leads bool) {
	c.stopInstance()
	c.instance.forget()
	c.dropTasks()
	if !leads {
		return
	}
	if len(s.Tasks) > 0 {
		if err := c.w.config.PutTasks(c.ctx, c.name, nil); err != nil {
			c.warnings.Check(warnTasksNotRemoved, c.name, "The connector is not STOPPED yet, since the config topic cannot be written. The worker keeps trying", err)
			c.retryAt = c.w.o.Now().Add(time.Second)
			return
		}
	}
	c.warnings.Clear(warnTasksNotRemoved, c.name)
	if c.tasksEnded() {
		c.writeConnectorStatus(topics.StateStopped, "")
	}
}

// remove stops a deleted connector. The leader removes its status as soon as the other workers have stopped its tasks, and
// returns whether they have. The offsets are kept.
func (c *connector) remove() (ended bool) {
	c.stopInstance()
	c.instance.forget()
	c.dropTasks()
	if !c.w.leads() {
		return true
	}
	if !c.tasksEnded() {
		return false
	}
	c.pending = pendingWrites{}
	c.warnings.Replace(warnStatusNotWritten, nil)
	c.put("connector", func(ctx context.Context) error { return c.w.status.DeleteConnector(ctx, c.name) })
	c.put("topics", func(ctx context.Context) error { return c.w.status.DeleteTopics(ctx, c.name) })
	return true
}

// shutdown stops the connector because the worker is stopping.
func (c *connector) shutdown() {
	running := map[int]topics.InstanceStatus{}
	for _, id := range c.running() {
		running[id] = c.taskStatus(c.tasks[id], topics.StateUnassigned, "")
	}
	c.stopTasks(c.all())
	c.stopInstance()
	if c.w.lost.Load() {
		return // another process has taken the place of this one, and owns the status
	}
	ctx, cancel := context.WithTimeout(context.Background(), c.w.o.GracefulStop)
	defer cancel()
	for id, st := range running {
		c.report(c.w.status.PutTaskSafely(ctx, c.name, id, st))
	}
	if st, ok := c.w.status.Connector(c.name); ok && st.State == topics.StateRunning && c.w.leads() {
		c.report(c.w.status.PutConnector(ctx, c.name, c.instanceStatus(topics.StateUnassigned, "")))
	}
}

// report logs a status update that has failed while the worker stops.
func (c *connector) report(err error) {
	if err != nil && !errors.Is(err, context.Canceled) {
		c.log.Info("the last status was not written", "error", err)
	}
}

// hidden returns the secrets of the connector's current configuration, and of the one that its tasks have.
func (c *connector) hidden() secrets.Redactor {
	out := c.w.catalog.Masker().Redactor(c.config, c.resolved)
	if !maps.Equal(c.resolved, c.set.resolved) {
		out = out.With(c.w.catalog.Masker().Redactor(c.set.config, c.set.resolved))
	}
	return out
}

// take returns and removes what waits for a connector's goroutine in one of its fields.
func take[T any](c *connector, waiting *[]T) []T {
	c.w.mu.Lock()
	defer c.w.mu.Unlock()
	all := *waiting
	*waiting = nil
	return all
}
