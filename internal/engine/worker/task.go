// SPDX-License-Identifier: Apache-2.0

package worker

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/backoff"
	"github.com/connectd/connectd/internal/engine/commit"
	"github.com/connectd/connectd/internal/engine/pipeline"
	enginetask "github.com/connectd/connectd/internal/engine/task"
	"github.com/connectd/connectd/internal/engine/topics"
)

// task is a task of a connector with its current state.
type task struct {
	id      int
	config  map[string]string
	version int64 // ConnectorState.TasksVersion
	// generation is the one of the group in which the task was started, or its status restored: a worker that was suspended
	// must not hide the status of its successor.
	generation int
	runner     TaskRunner
	cancel     context.CancelFunc
	done       chan struct{}
	failed     error
	fenced     bool         // another producer has its transactional id
	again      bool         // it has run before
	retried    bool         // it was restarted automatically
	up         *atomic.Bool // set by the task when its plugin has been started
	reported   bool         // RUNNING has been written to the status topic
	back       backoff.Retries
	retryAt    time.Time
	began      time.Time
}

// taskEnd is sent by a task's goroutine after Run has returned.
type taskEnd struct {
	t   *task
	err error
}

// all returns the numbers of all tasks in order.
func (c *connector) all() []int { return slices.Sorted(maps.Keys(c.tasks)) }

// running returns the numbers of the tasks that have not failed.
func (c *connector) running() []int {
	return slices.DeleteFunc(c.all(), func(i int) bool { return c.tasks[i].failed != nil })
}

// launch creates and runs a task. If it cannot be created, its state becomes FAILED.
func (c *connector) launch(t *task) {
	t.failed, t.fenced, t.retryAt, t.began = nil, false, time.Time{}, c.w.o.Now()
	t.up, t.reported = &atomic.Bool{}, false
	t.generation = c.w.generation()
	c.w.setLive(c, t.id, true)
	runner, err := c.makeTask(t)
	if err != nil {
		c.taskEnded(taskEnd{t, err})
		return
	}
	t.runner = runner
	c.w.setRunner(c, t.id, runner)
	if c.paused {
		runner.Pause()
	}
	ctx, cancel := context.WithCancel(c.ctx)
	t.cancel, t.done = cancel, make(chan struct{})
	c.writeTaskStatus(t)
	go func(t *task, done chan struct{}) {
		err := runner.Run(ctx)
		close(done)
		if ctx.Err() != nil {
			return // stopped on purpose
		}
		select {
		case c.ends <- taskEnd{t, err}:
		case <-ctx.Done():
		}
	}(t, t.done)
}

func (c *connector) makeTask(t *task) (TaskRunner, error) {
	if c.set.err != nil {
		return nil, c.set.err
	}
	resolved, err := c.w.o.Providers.Resolve(t.config)
	if err != nil {
		return nil, err
	}
	if maps.Equal(resolved, t.config) {
		resolved = t.config // most tasks have no placeholders, and need no copy
	}
	missing, _ := c.w.o.Providers.Unresolved(t.config)
	lost := slices.DeleteFunc(missing, func(e connect.ConfigError) bool { return strings.Contains(c.set.resolved[e.Key], e.Value) })
	if len(lost) > 0 { // they were resolved when the tasks were configured
		return nil, lost
	}
	up := t.up
	o := enginetask.Options{
		Connector: c.name, Task: t.id, Tasks: c.set.tasks, Group: c.w.o.Group, Config: c.set.resolved, TaskConfig: resolved, Plugins: c.w.o.Plugins, Clusters: c.w.o.Clusters,
		Worker: c.w.o.Settings, Offsets: offsetStore{c.w.offsets}, StateDir: filepath.Join(c.w.o.StateDir, stateName(c.name)),
		Log: c.w.o.Log, Redact: c.hidden().Hide, Now: c.w.o.Now, Crash: c.w.o.Crash, Taps: c.taps, Memory: &c.memory, WorkerMemory: c.w.o.Memory, OnTopic: func(topic string) { c.useTopic(topic, t.id) }, OnRunning: func() {
			c.warnings.Clear(warnRestarting, taskKey(t.id))
			up.Store(true)
			c.poke()
		},
		Retried: t.retried, Worked: c.set.worked,
	}
	o.Confirm, o.MayWrite = c.w.fence(c.name, t.id, t.version)
	if c.w.o.Metrics != nil {
		o.Metrics = c.w.o.Metrics.Task(c.name, t.id)
	}
	c.trackOrigin(&o)
	if t.id == 0 {
		o.Warnings = c.set.ignored
	}
	return c.w.o.NewTask(o)
}

// useTopic records that the connector uses a topic, unless it is recorded already.
func (c *connector) useTopic(topic string, id int) {
	if c.w.o.Tracking {
		c.recordUse(c.name, topic, id)
	}
}

// trackOrigin lets a source with an origin record its topics under that too, and read those of its predecessors.
func (c *connector) trackOrigin(o *enginetask.Options) {
	p := o.Plugins.Source(o.Config["connector.class"])
	if p == nil || p.OriginKey == "" {
		return
	}
	origin, id := topics.OriginOf(c.name, p.Class, o.Config[p.OriginKey]), o.Task
	o.EarlierTopics = func() []string { return c.w.status.TopicsOf(origin) }
	o.OnTopic = func(topic string) {
		c.recordUse(string(origin), topic, id)
		c.useTopic(topic, id)
	}
}

func (c *connector) recordUse(user, topic string, id int) {
	if c.w.status.HasTopic(user, topic) || c.isDeferred(user, topic) {
		return
	}
	use := topics.TopicUse{Topic: topic, Connector: user, Task: id, Discovered: c.w.o.Now().UnixMilli()}
	if err := c.w.status.PutTopic(c.ctx, use); err != nil {
		c.deferTopicUse(use)
	}
}

// stopTasks stops tasks gracefully, waits for them and removes them.
func (c *connector) stopTasks(ids []int) {
	for _, id := range ids {
		if t := c.tasks[id]; t.cancel != nil {
			t.cancel()
		}
	}
	for _, id := range ids {
		c.awaitTask(c.tasks[id])
		c.drop(id)
	}
}

// drop removes a task that has stopped.
func (c *connector) drop(id int) {
	delete(c.tasks, id)
	c.w.setRunner(c, id, nil)
	c.w.setLive(c, id, false)
	c.warnings.Clear(warnRestarting, taskKey(id))
}

// awaitTask waits until a canceled task has ended. It raises a warning after the graceful timeout but
// keeps waiting, since two instances of a task must not run concurrently.
func (c *connector) awaitTask(t *task) {
	if t.done == nil {
		return
	}
	slow := time.NewTimer(c.w.o.GracefulStop)
	defer slow.Stop()
	select {
	case <-t.done:
		return
	case <-slow.C:
	}
	c.warnings.Set(warnSlowStop, taskKey(t.id), fmt.Sprintf("Task %d is still running %v after it was stopped, and changes of the connector wait for it. "+
		"Check the systems that it reads and writes; if it never ends, restart the worker.", t.id, c.w.o.GracefulStop))
	<-t.done
	c.warnings.Clear(warnSlowStop, taskKey(t.id))
}

// taskEnded handles the failure of a task.
func (c *connector) taskEnded(e taskEnd) {
	t := e.t
	if c.tasks[t.id] != t || c.ctx.Err() != nil {
		return // stopped meanwhile
	}
	if t.cancel != nil {
		t.cancel()
		t.cancel = nil
	}
	if e.err == nil {
		e.err = errors.New("the task ended unexpectedly")
	}
	t.fenced = errors.Is(e.err, commit.ErrFenced)
	if t.fenced && (c.replaced(t) || c.regains(t)) {
		c.drop(t.id)
		return
	}
	t.failed = c.hidden().HideInError(e.err)
	c.log.Error("task failed", "task", t.id, "error", t.failed)
	c.warnings.Clear(warnRestarting, taskKey(t.id)) // the status has the error
	now := c.w.o.Now()
	rule := c.restartRule()
	if now.Sub(t.began) > rule.pauses.Max {
		t.back = backoff.Retries{} // it was running well; a slow failure, such as a timeout, does not count
	}
	var record *pipeline.RecordError
	t.retryAt = rule.next(&t.back, now, errors.As(e.err, &record) || errors.Is(e.err, connect.ErrResourceInUse))
	c.writeTaskStatus(t)
}

// fencedAgain is the time within which a task that is fenced a second time counts as failed.
const fencedAgain = 10 * time.Second

// regains reports whether a fenced task can start again at once: it was fenced by a worker of the group that did not know yet
// that it had lost the task.
func (c *connector) regains(t *task) bool {
	now := c.w.o.Now()
	if c.w.o.Membership.Instance == "" || now.Sub(c.fenced[t.id]) < fencedAgain {
		return false
	}
	c.fenced[t.id] = now
	c.log.Info("another worker has fenced the task, which is still assigned to this one; starting it again", "task", t.id)
	return true
}

// replaced reports whether a fenced task was fenced for good: another worker has it, or it has a new configuration.
func (c *connector) replaced(t *task) bool {
	ctx, cancel := context.WithTimeout(c.ctx, c.w.o.GracefulStop)
	defer cancel()
	return errors.Is(c.w.confirm(ctx, c.name, t.id, t.version), errNotCurrent)
}

// setPaused pauses or resumes all tasks.
func (c *connector) setPaused(paused bool) {
	if c.paused == paused {
		return
	}
	c.paused = paused
	for _, id := range c.running() {
		if r := c.tasks[id].runner; r != nil && paused {
			r.Pause()
		} else if r != nil {
			r.Resume()
		}
		c.writeTaskStatus(c.tasks[id])
	}
}

// offsetStore adapts the offsets topic to the interface of tasks.
type offsetStore struct{ *topics.Offsets }

// Records converts the result of topics.Offsets.Records.
func (s offsetStore) Records(connector string, ps []connect.Position) ([]commit.OffsetRecord, error) {
	rs, err := s.Offsets.Records(connector, ps)
	out := make([]commit.OffsetRecord, len(rs))
	for i, r := range rs {
		out[i] = commit.OffsetRecord(r)
	}
	return out, err
}
