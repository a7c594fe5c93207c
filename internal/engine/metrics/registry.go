// SPDX-License-Identifier: Apache-2.0

package metrics

import (
	"cmp"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/connectd/connectd/connect"
)

// Registry holds the counters of all tasks of a worker. It is safe for concurrent use.
type Registry struct {
	mu    sync.Mutex
	tasks map[taskID]*Task
	prom  *prometheus.Registry

	warnings *connect.Warnings // of the worker itself
	// ofConnectors returns the warnings about connectors, by name.
	ofConnectors func() map[string][]connect.Warning
}

type taskID struct {
	connector string
	task      int
}

// NewRegistry creates a registry without tasks. It also exports metrics of the process and the warnings of the
// worker, which can be nil.
func NewRegistry(w *connect.Warnings) *Registry {
	r := &Registry{tasks: map[taskID]*Task{}, prom: prometheus.NewRegistry(), warnings: w}
	r.prom.MustRegister(r, collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return r
}

// SetConnectorWarnings sets the function that returns the warnings about connectors, by name.
func (r *Registry) SetConnectorWarnings(f func() map[string][]connect.Warning) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ofConnectors = f
}

func (r *Registry) connectorWarnings() map[string][]connect.Warning {
	r.mu.Lock()
	f := r.ofConnectors
	r.mu.Unlock()
	if f == nil {
		return nil
	}
	return f()
}

// Task returns the counters of a task, creating them on the first call. They survive restarts of the task.
func (r *Registry) Task(connector string, task int) *Task {
	r.mu.Lock()
	defer r.mu.Unlock()
	id := taskID{connector, task}
	if r.tasks[id] == nil {
		r.tasks[id] = &Task{}
	}
	return r.tasks[id]
}

// Find returns the counters of a task that has run on this worker; nil for others.
func (r *Registry) Find(connector string, task int) *Task {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.tasks[taskID{connector, task}]
}

// Remove removes all tasks of a connector that was stopped or deleted.
func (r *Registry) Remove(connector string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for id := range r.tasks {
		if id.connector == connector {
			delete(r.tasks, id)
		}
	}
}

// Keep removes the tasks of a connector for which here returns false, since other workers run them.
func (r *Registry) Keep(connector string, here func(task int) bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for id := range r.tasks {
		if id.connector == connector && !here(id.task) {
			delete(r.tasks, id)
		}
	}
}

// Handler serves all metrics in the text format of Prometheus.
func (r *Registry) Handler() http.Handler {
	return promhttp.HandlerFor(r.prom, promhttp.HandlerOpts{})
}

// Describe implements prometheus.Collector.
func (r *Registry) Describe(out chan<- *prometheus.Desc) {
	for i := range table {
		out <- table[i].desc
	}
	for i := range connectorTable {
		out <- connectorTable[i].desc
	}
	for i := range callTable {
		out <- callTable[i].desc
	}
	out <- statusDesc
	out <- warningsDesc
	out <- connectorWarningsDesc
	out <- workerWarningsDesc
	out <- connectorCount
	out <- taskCount
}

// Collect implements prometheus.Collector.
func (r *Registry) Collect(out chan<- prometheus.Metric) {
	collectWarnings(out, workerWarningsDesc, r.warnings.List(), nil)
	for name, all := range r.connectorWarnings() {
		collectWarnings(out, connectorWarningsDesc, all, []string{name})
	}
	tasks := r.snapshot()
	byConnector := map[string][]*Task{}
	for _, t := range tasks {
		labels := []string{t.id.connector, strconv.Itoa(t.id.task)}
		for i := range table {
			if m := &table[i]; m.of == anyTask || m.of == t.Kind() {
				out <- prometheus.MustNewConstMetric(m.desc, m.kind, m.value(t.Task), labels...)
			}
		}
		collectReported(out, t.Reported(), labels)
		collectCalls(out, t.Calls(), labels)
		collectWarnings(out, warningsDesc, t.Warnings(), labels)
		out <- prometheus.MustNewConstMetric(statusDesc, prometheus.GaugeValue, 1, append(labels, string(t.State()))...)
		byConnector[t.id.connector] = append(byConnector[t.id.connector], t.Task)
	}
	for name, list := range byConnector {
		for i := range connectorTable {
			m := &connectorTable[i]
			out <- prometheus.MustNewConstMetric(m.desc, prometheus.GaugeValue, m.count(list), name)
		}
	}
	out <- prometheus.MustNewConstMetric(connectorCount, prometheus.GaugeValue, float64(len(byConnector)))
	out <- prometheus.MustNewConstMetric(taskCount, prometheus.GaugeValue, float64(len(tasks)))
}

// collectReported sends the metrics that a connector reports. Invalid names are skipped.
func collectReported(out chan<- prometheus.Metric, all []connect.Metric, labels []string) {
	for _, m := range all {
		kind := prometheus.GaugeValue
		if strings.HasSuffix(m.Name, "_total") {
			kind = prometheus.CounterValue
		}
		desc := prometheus.NewDesc("connectd_connector_"+m.Name, m.Help, []string{"connector", "task"}, nil)
		if sample, err := prometheus.NewConstMetric(desc, kind, m.Value, labels...); err == nil {
			out <- sample
		}
	}
}

// collectWarnings sends the number of occurrences of each kind of warning.
func collectWarnings(out chan<- prometheus.Metric, desc *prometheus.Desc, all []connect.Warning, labels []string) {
	sums := map[string]int64{}
	for _, w := range all {
		sums[w.Kind] += w.Count
	}
	for kind, sum := range sums {
		out <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, float64(sum), append(slices.Clone(labels), kind)...)
	}
}

type namedTask struct {
	id taskID
	*Task
}

func (r *Registry) snapshot() []namedTask {
	r.mu.Lock()
	defer r.mu.Unlock()
	out := make([]namedTask, 0, len(r.tasks))
	for id, t := range r.tasks {
		out = append(out, namedTask{id, t})
	}
	slices.SortFunc(out, func(a, b namedTask) int {
		return cmp.Or(cmp.Compare(a.id.connector, b.id.connector), a.id.task-b.id.task)
	})
	return out
}
