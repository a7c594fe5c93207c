// SPDX-License-Identifier: Apache-2.0

package worker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/connectd/connectd/internal/engine/commit"
	"github.com/connectd/connectd/internal/engine/group"
	"github.com/connectd/connectd/internal/engine/plan"
	"github.com/connectd/connectd/internal/engine/topics"
)

// Membership configures how the worker joins the Kafka group named by group.id.
type Membership struct {
	// Instance is group.instance.id. It has to survive restarts, so that the worker can rejoin without waiting for its
	// previous session to time out. If it is "", the worker does not join a group, and runs everything.
	Instance string
	// Renew gives the worker a new Instance, if another process has a copy of it.
	Renew func() (instance string, err error)
	// Process differs for each start. Probe returns that of the worker at a URL.
	Process string
	Probe   func(ctx context.Context, url string) (process string, err error)
	// Required are settings that must be the same on all workers, apart from the internal topics; Expected should be.
	Required, Expected map[string]string
	// Previous is group.previous.topics.
	Previous []string
	// URL is the address of the REST API for other workers.
	URL string
	// Labels are worker.labels, and Machine identifies the machine.
	Labels  []string
	Machine string
	// Session is session.timeout.ms, Rebalance rebalance.timeout.ms, Heartbeat heartbeat.interval.ms, and ReturnDelay
	// scheduled.rebalance.max.delay.ms.
	Session, Rebalance, Heartbeat, ReturnDelay time.Duration
}

// share is what the group has assigned to this worker. Worker.mu guards it.
type share struct {
	group.Assignment
	leads bool
	// jobs are the numbers of tasks that the leader has assigned, by connector.
	jobs map[string]int
	// claimed are the tasks with which the worker has joined.
	claimed group.Tasks
	// leaving are tasks that still run here but have to move. The worker joins again when all have stopped.
	leaving map[taskID]bool
}

type taskID struct {
	connector string
	task      int
}

// admit returns the group that the worker is going to join, or why it does not fit; nil if it joins none.
func (w *Worker) admit(ctx context.Context) (*group.Group, error) {
	o := w.o.Membership
	if o.Instance == "" {
		return nil, nil
	}
	return group.New(ctx, group.Options{
		Cluster: w.o.Cluster, Group: w.o.Group, Renew: o.Renew, Probe: o.Probe, Previous: o.Previous,
		Self:    group.Worker{ID: w.o.ID, URL: o.URL, Instance: o.Instance, Labels: o.Labels, Machine: o.Machine, Process: o.Process, Required: o.Required, Expected: o.Expected},
		Topics:  map[string]string{group.ConfigTopic: w.o.Config.Topic, "offset.storage.topic": w.o.Offsets.Topic, "status.storage.topic": w.o.Status.Topic},
		Session: o.Session, Rebalance: max(o.Rebalance, o.Session), Heartbeat: o.Heartbeat, ReturnDelay: o.ReturnDelay,
		Jobs: w.jobs, Owned: w.owned, Assigned: w.assigned, Failed: w.fail, Warnings: w.o.Warnings, Log: w.log,
	})
}

// join joins the group that admit has returned, and returns when the worker knows its share.
func (w *Worker) join(ctx context.Context, g *group.Group) error {
	if g == nil {
		return w.assigned(ctx, &group.Assignment{Leader: w.o.ID, All: true})
	}
	if err := g.Join(ctx); err != nil {
		return err
	}
	w.mu.Lock()
	w.group = g
	w.mu.Unlock()
	w.release() // the first assignment arrived before w.group was set
	return nil
}

// Failed receives an error when this worker cannot be a member of its group any more. It has to be stopped then.
func (w *Worker) Failed() <-chan error { return w.failed }

func (w *Worker) fail(err error) {
	w.lost.Store(true)
	w.failed <- err
}

// leave leaves the group, so that the other workers take over immediately.
func (w *Worker) leave() {
	if w.group == nil {
		return
	}
	if err := w.group.Leave(); err != nil {
		w.log.Info("failed to leave the worker group; the others have to wait for the session to time out", "error", err)
	}
}

// assigned applies an assignment of the group.
func (w *Worker) assigned(ctx context.Context, a *group.Assignment) error {
	w.mu.Lock()
	before := w.share
	w.mu.Unlock()
	leads := a.Leader == w.o.ID
	missed := a.Generation > before.Generation+1 // in between, others may have had the tasks, or been the leader
	regrouped := missed || leads != before.leads || a.All || before.All || !slices.EqualFunc(a.Workers, before.Workers, func(a, b group.Worker) bool { return a.ID == b.ID })
	if leads && (missed || !before.leads) {
		if err := w.config.Lead(ctx); err != nil {
			return fmt.Errorf("become the leader of the worker group: %w", err)
		}
	}
	if !leads {
		w.config.Follow()
	}
	w.mu.Lock()
	w.share.Assignment, w.share.leads = *a, leads
	for _, member := range a.Workers {
		w.known[member.ID] = true
	}
	w.share.leaving = map[taskID]bool{}
	for name, c := range w.connectors {
		for id := range c.live {
			if !w.hasLocked(name, id) {
				w.share.leaving[taskID{name, id}] = true
			}
		}
	}
	w.mu.Unlock()
	for _, member := range a.Workers {
		w.o.Warnings.Clear(warnTopicsShared, member.ID)
	}
	if max(len(a.Workers), len(before.Workers)) > 1 { // a single worker always has all tasks
		tasks := any(a.Tasks.Count())
		if a.All {
			tasks = "all"
		}
		w.log.Info("worker group has assigned tasks", "generation", a.Generation, "leader", a.Leader, "workers", len(a.Workers), "tasks", tasks)
	}
	for _, name := range w.config.Names() {
		if regrouped || !slices.Equal(before.Tasks[name], a.Tasks[name]) {
			w.wake(name, nil)
		}
	}
	w.release()
	notify(w.regrouped)
	return nil
}

// generation is the one of the group, or 0 without a group.
func (w *Worker) generation() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return int(w.share.Generation)
}

// isMember reports whether another worker of the group has this ID.
func (w *Worker) isMember(id string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	_, ok := w.share.Worker(id)
	return ok && id != w.o.ID
}

// leads reports whether this worker is the leader of its group.
func (w *Worker) leads() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.share.leads
}

// has reports whether a task is assigned to this worker.
func (w *Worker) has(name string, task int) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.hasLocked(name, task)
}

func (w *Worker) hasLocked(name string, task int) bool {
	if !w.share.All {
		return w.share.Tasks.Has(name, task)
	}
	s, _ := w.config.Connector(name)
	label := s.Config[plan.WorkerAffinity]
	return label == "" || slices.Contains(w.o.Membership.Labels, label)
}

// hasLabel reports whether a worker of the group has the label; every one has "".
func (w *Worker) hasLabel(label string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return label == "" || slices.Contains(w.o.Membership.Labels, label) || slices.ContainsFunc(w.share.Workers, func(m group.Worker) bool { return slices.Contains(m.Labels, label) })
}

// jobs returns what the group has to run. It is called on the leader.
func (w *Worker) jobs() []group.Job {
	var out []group.Job
	assigned := map[string]int{}
	for _, name := range w.config.Names() {
		s, ok := w.config.Connector(name)
		if !ok || s.Target == topics.Stopped || len(s.Tasks) == 0 {
			continue
		}
		last := w.status.Tasks(name)
		out = append(out, group.Job{Connector: name, Tasks: len(s.Tasks), Label: s.Config[plan.WorkerAffinity], Last: func(task int) string { return last[task].WorkerID }, Homes: w.homes(s)})
		assigned[name] = len(s.Tasks)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.share.jobs = assigned
	return out
}

// offer makes the group assign the tasks of a connector if their number has changed. It is called on the leader.
func (w *Worker) offer(name string, tasks int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.group != nil && w.share.leads && !w.share.All && w.share.jobs[name] != tasks {
		w.group.Rebalance()
	}
}

// owned returns the tasks that are assigned to this worker, and those that it still runs.
func (w *Worker) owned() group.Tasks {
	w.mu.Lock()
	defer w.mu.Unlock()
	out := group.Tasks{}
	for _, name := range w.config.Names() {
		s, _ := w.config.Connector(name)
		for id := range s.Tasks {
			if w.hasLocked(name, id) || w.share.leaving[taskID{name, id}] {
				out[name] = append(out[name], id)
			}
		}
	}
	w.share.claimed = out
	return out
}

// release joins the group again when the tasks that have to move have stopped, so that others can start them.
func (w *Worker) release() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.group == nil || len(w.share.leaving) > 0 {
		return
	}
	for name, ids := range w.share.claimed {
		s, _ := w.config.Connector(name)
		for _, id := range ids {
			if id < len(s.Tasks) && !w.hasLocked(name, id) {
				// The request is lost if the leader assigns the tasks at this moment. So claimed is kept, and the next
				// assignment repeats the request if it was made from the same claim.
				w.group.Rebalance()
				return
			}
		}
	}
	w.share.claimed = nil
}

// setLive records whether a task runs here.
func (w *Worker) setLive(c *connector, task int, runs bool) {
	w.mu.Lock()
	if runs {
		c.live[task] = true
		w.mu.Unlock()
		return
	}
	delete(c.live, task)
	leaves := w.share.leaving[taskID{c.name, task}]
	delete(w.share.leaving, taskID{c.name, task})
	w.mu.Unlock()
	if leaves {
		w.release()
	}
}

// errNotCurrent means that a task must not run here: another worker has it, or its configuration has been replaced.
var errNotCurrent = fmt.Errorf("the task is assigned to another worker, or has been reconfigured: %w", commit.ErrFenced)

// confirm returns nil if a task is to run here with this version of its configuration. It waits until this worker knows
// its present share and the end of the config topic. A task calls it after it has fenced its predecessor: a later change
// fences the task in turn.
func (w *Worker) confirm(ctx context.Context, name string, task int, version int64) error {
	w.mu.Lock()
	g := w.group
	w.mu.Unlock()
	if g != nil {
		if err := g.Confirm(ctx); err != nil {
			return err
		}
	}
	if err := w.config.Sync(ctx); err != nil {
		return err
	}
	s, ok := w.config.Connector(name)
	if !ok || s.Target == topics.Stopped || s.TasksVersion != version || !w.has(name, task) {
		return errNotCurrent
	}
	return nil
}

// fence returns TaskOptions.Confirm and TaskOptions.MayWrite for one run of a task.
func (w *Worker) fence(name string, task int, version int64) (confirm, mayWrite func(context.Context) error) {
	w.mu.Lock()
	g := w.group
	w.mu.Unlock()
	if g == nil {
		return func(ctx context.Context) error { return w.confirm(ctx, name, task, version) }, nil
	}
	var lease group.Lease // in which the task was confirmed
	confirm = func(ctx context.Context) error {
		for {
			lease = g.Lease()
			if err := w.confirm(ctx, name, task, version); err != nil || lease == g.Lease() {
				return err
			}
		}
	}
	return confirm, func(ctx context.Context) error {
		err := lease.Check(ctx)
		if errors.Is(err, group.ErrInterrupted) {
			return fmt.Errorf("%w: %w", commit.ErrFenced, err)
		}
		return err
	}
}
