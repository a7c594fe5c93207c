// SPDX-License-Identifier: Apache-2.0

package status

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/metrics"
	"github.com/connectd/connectd/internal/engine/problem"
	"github.com/connectd/connectd/internal/engine/topics"
	"github.com/connectd/connectd/internal/engine/worker/catalog"
)

// Reporter describes connectors and tasks as one worker sees them.
type Reporter struct {
	Catalog  *catalog.Catalog
	Statuses *topics.Status
	WorkerID string
	// Metrics are those of the tasks that have run on this worker. It can be nil, and so can History.
	Metrics interface {
		Find(connector string, task int) *metrics.Task
	}
	History History
	// Warnings returns those that this worker has about a connector itself.
	Warnings func(connector string) []connect.Warning
	// Homes returns the workers that keep copies of a connector's state.
	Homes func(topics.ConnectorState) []string
}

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
	return strings.TrimPrefix(trace, TraceClass)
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

// Status returns the status of a connector from the status topic.
func (r *Reporter) Status(name string) (Status, error) {
	st, ok := r.Statuses.Connector(name)
	s, exists := r.Catalog.Connector(name)
	if !ok || !exists {
		return Status{}, problem.NotFound("No status found for connector %s", name)
	}
	out := Status{Name: name, Tasks: []TaskStatus{}, Type: r.Catalog.Type(s.Config), Standby: r.Homes(s)}
	out.Connector = ConnectorStatus{InstanceStatus: view(st, r.Catalog.Version(s.Config)), Warnings: r.Warnings(name)}
	tasks := r.Statuses.Tasks(name)
	for _, id := range slices.Sorted(maps.Keys(tasks)) {
		out.Tasks = append(out.Tasks, r.taskStatus(name, id, tasks[id], r.Catalog.Version(s.Config)))
	}
	return out, nil
}

// taskStatus returns the status of a task. Metrics and warnings are those of tasks that run on this worker.
func (r *Reporter) taskStatus(name string, task int, st topics.InstanceStatus, version string) TaskStatus {
	out := TaskStatus{ID: task, InstanceStatus: view(st, version)}
	if st.WorkerID == r.WorkerID {
		out.TaskReport = r.report(name, task)
	}
	return out
}

func view(st topics.InstanceStatus, version string) InstanceStatus {
	return InstanceStatus{State: string(st.State), WorkerID: st.WorkerID, Version: version, Trace: st.Trace, Restarts: st.Restarts, NextRestart: st.NextRestart}
}

// TaskStatus returns the status of a task from the status topic.
func (r *Reporter) TaskStatus(name string, task int) (TaskStatus, error) {
	st, ok := r.Statuses.Tasks(name)[task]
	if !ok {
		return TaskStatus{}, problem.NotFound("No status found for task %s-%d", name, task)
	}
	s, _ := r.Catalog.Connector(name)
	return r.taskStatus(name, task, st, r.Catalog.Version(s.Config)), nil
}

func (r *Reporter) report(name string, task int) (out TaskReport) {
	t := r.counters(name, task)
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
func (r *Reporter) counters(name string, task int) *metrics.Task {
	if r.Metrics == nil {
		return nil
	}
	return r.Metrics.Find(name, task)
}

// Reports returns the reports of the tasks that run on this worker, by connector and task, as far as they have any, and
// those about the connectors themselves as OfConnector. name is a connector; "" for all.
func (r *Reporter) Reports(name string) map[string]map[int]TaskReport {
	names := []string{name}
	if name == "" {
		names = r.Catalog.Names()
	}
	out := map[string]map[int]TaskReport{}
	for _, name := range names {
		if own := r.Warnings(name); len(own) > 0 {
			out[name] = map[int]TaskReport{OfConnector: {Warnings: own}}
		}
		for id, st := range r.Statuses.Tasks(name) {
			if st.WorkerID != r.WorkerID {
				continue
			}
			if t := r.report(name, id); len(t.Metrics)+len(t.Warnings)+len(t.Tables) > 0 {
				if out[name] == nil {
					out[name] = map[int]TaskReport{}
				}
				out[name][id] = t
			}
		}
	}
	return out
}

// OfConnector is the number in [Reporter.Reports] of the report about the connector itself.
const OfConnector = -1

// TraceClass begins each trace: clients of Kafka Connect expect a Java exception.
const TraceClass = "org.apache.kafka.connect.errors.ConnectException: "
