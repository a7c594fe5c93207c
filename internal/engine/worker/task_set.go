// SPDX-License-Identifier: Apache-2.0

package worker

import (
	"fmt"
	"maps"
	"sync/atomic"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/plan"
	"github.com/connectd/connectd/internal/engine/topics"
	"github.com/connectd/connectd/internal/engine/worker/catalog"
)

// stopCheck is the interval at which the leader checks whether other workers have stopped the tasks of a connector.
const stopCheck = 20 * time.Millisecond

// taskSet is the committed configuration of all tasks, and of the connector at that time.
type taskSet struct {
	version  int64 // ConnectorState.TasksVersion
	tasks    int
	config   map[string]string
	resolved map[string]string // config with placeholders resolved
	ignored  []connect.Warning // settings that have no effect; task 0 reports them
	worked   *atomic.Bool      // see enginetask.Options
	err      error             // why placeholders could not be resolved
}

// runTasks runs the tasks that are assigned to this worker with their newest configurations, and stops all others.
func (c *connector) runTasks(s topics.ConnectorState) {
	if s.Tasks == nil || s.Inconsistent {
		c.stopTasks(c.all())
		return
	}
	if c.set.version != s.TasksVersion || c.set.config == nil {
		ids := c.all()
		c.stopTasks(ids)
		c.forgetRemoved(ids, len(s.Tasks))
		c.adopt(s)
	}
	var moved []int
	for _, id := range c.all() {
		if !c.w.has(c.name, id) {
			moved = append(moved, id)
		}
	}
	c.handOver(moved)
	if c.w.o.Metrics != nil {
		c.w.o.Metrics.Keep(c.name, func(id int) bool { return id < len(s.Tasks) && c.w.has(c.name, id) })
	}
	if !s.Fenced && c.w.catalog.Type(s.AppliedConfig) == catalog.Source {
		return // the leader is about to fence the previous tasks
	}
	for id, config := range s.Tasks {
		if c.tasks[id] == nil && c.w.has(c.name, id) {
			c.tasks[id] = &task{id: id, config: config, version: s.TasksVersion}
			c.launch(c.tasks[id])
		}
	}
}

// adopt takes the configuration that the tasks were committed with.
func (c *connector) adopt(s topics.ConnectorState) {
	c.set = taskSet{version: s.TasksVersion, tasks: len(s.Tasks), config: s.AppliedConfig, worked: &atomic.Bool{}}
	if c.plugin != nil && maps.Equal(c.config, s.AppliedConfig) {
		c.set.resolved, c.set.ignored = c.resolved, c.ignored
		return
	}
	if c.set.resolved, c.set.err = c.w.o.Providers.Resolve(s.AppliedConfig); c.set.err != nil {
		return
	}
	if infos, err := c.w.validator.Validate(s.AppliedConfig); err == nil {
		c.set.ignored = infos.Ignored
	}
}

// markLost updates the status of tasks whose worker has left, while they wait for another one. It is called on the leader.
func (c *connector) markLost(s topics.ConnectorState) {
	statuses := c.w.status.Tasks(c.name)
	for id, st := range statuses {
		if c.tasks[id] == nil && !c.w.isMember(st.WorkerID) {
			c.forgetRemoved([]int{id}, len(s.Tasks))
		}
	}
	for id := range s.Tasks {
		st := statuses[id]
		if c.tasks[id] != nil || c.w.isMember(st.WorkerID) {
			continue
		}
		lost := topics.InstanceStatus{State: topics.StateUnassigned, WorkerID: st.WorkerID, Generation: st.Generation}
		if label := s.Config[plan.WorkerAffinity]; !c.w.hasLabel(label) {
			lost.Trace = fmt.Sprintf("No worker of the group has the label %q: start one with %s in worker.labels, or change %s of the connector.", label, label, plan.WorkerAffinity)
		}
		if st != lost { // the next worker may have started the task already
			c.putTaskSafely(id, lost)
		}
	}
}

// forgetRemoved removes the status of those tasks that the connector no longer has. The worker that ran a task does so too,
// since it may have written a status after the leader has removed it.
func (c *connector) forgetRemoved(ids []int, tasks int) {
	for _, id := range ids {
		if id >= tasks {
			c.forgetTask(id)
		}
	}
}

// handOver stops tasks that another worker gets. Their status is written before the group learns that they have stopped.
func (c *connector) handOver(ids []int) {
	if len(ids) == 0 {
		return
	}
	c.log.Info("handing over tasks to other workers", "tasks", ids)
	for _, id := range ids {
		if t := c.tasks[id]; t.cancel != nil {
			t.cancel()
		}
	}
	for _, id := range ids {
		c.awaitTask(c.tasks[id])
		c.putTaskSafely(id, c.taskStatus(c.tasks[id], topics.StateUnassigned, ""))
		c.drop(id)
	}
}

// dropTasks stops all tasks of this worker, and removes their status and metrics.
func (c *connector) dropTasks() {
	ids := c.all()
	c.stopTasks(ids)
	c.set = taskSet{}
	if c.w.o.Metrics != nil {
		c.w.o.Metrics.Remove(c.name)
	}
	for _, id := range ids {
		c.forgetTask(id)
	}
}

// tasksEnded removes the status of all tasks. It returns false if other workers still run some, and is called again soon
// then.
func (c *connector) tasksEnded() bool {
	c.retryAt = time.Time{}
	for id, st := range c.w.status.Tasks(c.name) {
		if st.State != topics.StateUnassigned && st.WorkerID != c.w.o.ID && c.w.isMember(st.WorkerID) {
			c.retryAt = c.w.o.Now().Add(stopCheck)
			continue
		}
		c.forgetTask(id)
	}
	return c.retryAt.IsZero()
}
