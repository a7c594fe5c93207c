// SPDX-License-Identifier: Apache-2.0

package worker

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/metrics"
	"github.com/connectd/connectd/internal/engine/problem"
	"github.com/connectd/connectd/internal/engine/topics"
)

// Status is the response of GET /connectors/{name}/status.
type Status struct {
	Name      string          `json:"name"`
	Connector ConnectorStatus `json:"connector"`
	Tasks     []TaskStatus    `json:"tasks"`
	Type      string          `json:"type"`
	// Standby are the workers that keep copies of the state.
	Standby []string `json:"-"`
}

// Failure returns why the connector or one of its tasks has failed; "" if none has.
func (s Status) Failure() string {
	trace := s.Connector.Trace
	for i := range s.Tasks {
		trace = cmp.Or(trace, s.Tasks[i].Trace)
	}
	return strings.TrimPrefix(trace, traceClass)
}

// ConnectorStatus is the state of a connector, apart from its tasks.
type ConnectorStatus struct {
	InstanceStatus
	// Warnings are about the connector itself, in the same form as those of tasks.
	Warnings []connect.Warning `json:"connectd_warnings,omitempty"`
}

// InstanceStatus is the state of a connector or a task.
type InstanceStatus struct {
	State    string `json:"state"`
	WorkerID string `json:"worker_id"`
	Version  string `json:"version,omitempty"`
	Trace    string `json:"trace,omitempty"`
	// Restarts is how often it was restarted automatically since it last worked.
	Restarts int `json:"connectd_restarts,omitempty"`
	// NextRestart is the time of the next automatic restart, in milliseconds since the epoch.
	NextRestart int64 `json:"connectd_next_restart,omitempty"`
}

// TaskStatus is the state of a task.
type TaskStatus struct {
	ID int `json:"id"`
	InstanceStatus
	TaskReport
}

// TaskReport is what only the worker that runs a task knows about it.
type TaskReport struct {
	// Metrics are values that the connector reports, by name of the metric, while the task is running, and the memory and CPU
	// time of the task, once it has processed records.
	Metrics map[string]float64 `json:"connectd_metrics,omitempty"`
	// Tables say for each captured table whether its topic is complete: table, topic, coverage and reasons. Of more than
	// 2000, complete ones are left out first.
	Tables []connect.TableCoverage `json:"connectd_tables,omitempty"`
	// TablesOmitted is the number of tables that are left out.
	TablesOmitted int `json:"connectd_tables_omitted,omitempty"`
	// Warnings are conditions that need attention while the task keeps running: kind, subject, message, count and since.
	Warnings []connect.Warning `json:"connectd_warnings,omitempty"`
}

// TaskConfig is a task and its configuration, with secrets masked.
type TaskConfig struct {
	ID     TaskID            `json:"id"`
	Config map[string]string `json:"config"`
}

// Status returns the status of a connector from the status topic.
func (w *Worker) Status(name string) (Status, error) {
	st, ok := w.status.Connector(name)
	s, exists := w.config.Connector(name)
	if !ok || !exists {
		return Status{}, problem.NotFound("No status found for connector %s", name)
	}
	class := s.Config["connector.class"]
	out := Status{Name: name, Tasks: []TaskStatus{}, Type: w.typeOf(class), Standby: w.homes(s)}
	out.Connector = ConnectorStatus{InstanceStatus: view(st, w.versionOf(class)), Warnings: w.connectorWarnings(name)}
	tasks := w.status.Tasks(name)
	for _, id := range slices.Sorted(maps.Keys(tasks)) {
		out.Tasks = append(out.Tasks, w.taskStatus(name, id, tasks[id], w.versionOf(class)))
	}
	return out, nil
}

// taskStatus returns the status of a task. Metrics and warnings are those of tasks that run on this worker.
func (w *Worker) taskStatus(name string, task int, st topics.InstanceStatus, version string) TaskStatus {
	out := TaskStatus{ID: task, InstanceStatus: view(st, version)}
	if st.WorkerID == w.o.ID {
		out.TaskReport = w.report(name, task)
	}
	return out
}

func view(st topics.InstanceStatus, version string) InstanceStatus {
	return InstanceStatus{State: string(st.State), WorkerID: st.WorkerID, Version: version, Trace: st.Trace, Restarts: st.Restarts, NextRestart: st.NextRestart}
}

// TaskStatus returns the status of a task from the status topic.
func (w *Worker) TaskStatus(name string, task int) (TaskStatus, error) {
	st, ok := w.status.Tasks(name)[task]
	if !ok {
		return TaskStatus{}, problem.NotFound("No status found for task %s-%d", name, task)
	}
	s, _ := w.config.Connector(name)
	return w.taskStatus(name, task, st, w.versionOf(s.Config["connector.class"])), nil
}

func (w *Worker) report(name string, task int) (out TaskReport) {
	t := w.counters(name, task)
	if t == nil {
		return out
	}
	all := t.Reported()
	if cpu := t.CPUNanos.Load(); cpu > 0 {
		all = append(slices.Clip(all), connect.Metric{Name: "memory_bytes", Value: float64(t.Memory.Load())},
			connect.Metric{Name: "processing_cpu_seconds_total", Value: float64(cpu) / float64(time.Second)})
	}
	if len(all) > 0 {
		out.Metrics = make(map[string]float64, len(all))
		for _, m := range all {
			out.Metrics[m.Name] = m.Value
		}
	}
	out.Warnings, out.Tables = t.Warnings(), t.Tables()
	if len(out.Tables) > maxTables {
		incomplete := func(c connect.TableCoverage) int { return min(len(c.Reasons), 1) }
		slices.SortStableFunc(out.Tables, func(a, b connect.TableCoverage) int { return incomplete(b) - incomplete(a) })
		out.Tables, out.TablesOmitted = out.Tables[:maxTables], len(out.Tables)-maxTables
	}
	return out
}

// maxTables limits the tables in the status of a task, which clients poll.
const maxTables = 2000

// counters returns those of a task that has run on this worker; nil for others.
func (w *Worker) counters(name string, task int) *metrics.Task {
	if w.o.Metrics == nil {
		return nil
	}
	return w.o.Metrics.Find(name, task)
}

// Reports returns the reports of the tasks that run on this worker, by connector and task, as far as they have any, and
// those about the connectors themselves as OfConnector. name is a connector; "" for all.
func (w *Worker) Reports(name string) map[string]map[int]TaskReport {
	names := []string{name}
	if name == "" {
		names = w.config.Names()
	}
	out := map[string]map[int]TaskReport{}
	for _, name := range names {
		if own := w.connectorWarnings(name); len(own) > 0 {
			out[name] = map[int]TaskReport{OfConnector: {Warnings: own}}
		}
		for id, st := range w.status.Tasks(name) {
			if st.WorkerID != w.o.ID {
				continue
			}
			if r := w.report(name, id); len(r.Metrics)+len(r.Warnings)+len(r.Tables) > 0 {
				if out[name] == nil {
					out[name] = map[int]TaskReport{}
				}
				out[name][id] = r
			}
		}
	}
	return out
}

// TaskConfigs returns the tasks of a connector with their configurations.
func (w *Worker) TaskConfigs(name string) ([]TaskConfig, error) {
	s, ok := w.config.Connector(name)
	if !ok {
		return nil, problem.NotFound("Connector %s not found", name)
	}
	out := []TaskConfig{}
	m := w.masker.For(s.Config, s.AppliedConfig) // tasks need not name their plugins
	for i, t := range s.Tasks {
		shown := maps.Clone(t)
		if !w.o.ShowSecrets {
			shown = m.Config(t)
		}
		out = append(out, TaskConfig{TaskID{name, i}, shown})
	}
	return out, nil
}

func (s *Status) markRestarting(r topics.Restart) {
	if !r.OnlyFailed || s.Connector.State == string(topics.StateFailed) {
		s.Connector.State = string(topics.StateRestarting)
	}
	for i := range s.Tasks {
		if r.IncludeTasks && (!r.OnlyFailed || s.Tasks[i].State == string(topics.StateFailed)) {
			s.Tasks[i].State = string(topics.StateRestarting)
		}
	}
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

// takeTaskRestarts returns and removes the pending requests to restart single tasks.
func (w *Worker) takeTaskRestarts(c *connector) []int {
	w.mu.Lock()
	defer w.mu.Unlock()
	ids := c.taskRestarts
	c.taskRestarts = nil
	return ids
}

// removal returns a function that waits until a connector has stopped. It must be called before the
// connector is deleted.
func (w *Worker) removal(name string) func(context.Context) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	c := w.connectors[name]
	if c == nil {
		return func(context.Context) error { return nil }
	}
	removed := c.removed
	return func(ctx context.Context) error {
		select {
		case <-removed:
			return nil
		case <-ctx.Done():
			return problem.Internal("%v", fmt.Errorf("the connector is deleted, but its tasks are still running: %w", context.Cause(ctx)))
		}
	}
}
