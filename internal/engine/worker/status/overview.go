// SPDX-License-Identifier: Apache-2.0

package status

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/metrics"
	"github.com/connectd/connectd/internal/engine/pipeline"
	"github.com/connectd/connectd/internal/engine/topics"
)

// History has the activity of all connectors in the last 15 minutes; *metrics.History implements it.
type History interface {
	Activity(since int64) (next int64, all map[string]metrics.Activity)
}

// Overview is the response of GET /connectd/v1/connectors.
type Overview struct {
	// Next is the number of the next sample: the value of since for the next request.
	Next int64 `json:"next"`
	// IntervalMs is the time between two samples.
	IntervalMs int64     `json:"interval_ms"`
	Connectors []Summary `json:"connectors"`
}

// Summary is the state of a connector and what it has done lately.
type Summary struct {
	Name  string `json:"name"`
	Type  string `json:"type"`
	Class string `json:"class"`
	// State is FAILED or RESTARTING if one of the tasks is, otherwise that of the connector.
	State string `json:"state"`
	// Tasks counts the tasks by state.
	Tasks map[string]int `json:"tasks"`
	// Error is why the connector or a task has failed, or else the latest error of a record.
	Error string `json:"error,omitempty"`
	// Advice is set if a task has stopped at a record.
	Advice *Advice `json:"advice,omitempty"`
	// ErrorTime is when the latest record failed, in milliseconds since the epoch.
	ErrorTime int64 `json:"error_time,omitempty"`
	// Warnings are the messages of conditions that need attention.
	Warnings []string `json:"warnings,omitempty"`
	// Read, Written and Failed count records since the worker started.
	Read    int64 `json:"read"`
	Written int64 `json:"written"`
	Failed  int64 `json:"failed"`
	// Lag is in records; null if it is unknown. LagBytes is that of a replication slot.
	Lag      *int64 `json:"lag"`
	LagBytes *int64 `json:"lag_bytes,omitempty"`
	// Memory is what the tasks use for records that are not committed yet and for state, in bytes.
	Memory int64 `json:"memory_bytes"`
	// CPU is how many processors converters and transforms have used on average in the latest interval.
	CPU float64 `json:"cpu"`
	// Samples are the records read, written and failed in each interval, the latest one last.
	Samples [][3]int64 `json:"samples"`
}

// Overview describes all connectors, with the samples from number since on. It takes microseconds
// per connector, since clients poll it.
func (r *Reporter) Overview(since int64) Overview {
	out := Overview{IntervalMs: metrics.SampleInterval.Milliseconds(), Connectors: []Summary{}}
	var active map[string]metrics.Activity
	if r.History != nil {
		out.Next, active = r.History.Activity(since)
	}
	for _, name := range r.Catalog.Names() {
		s, exists := r.Catalog.Connector(name)
		if !exists {
			continue
		}
		a, ran := active[name]
		if !ran {
			a.Lag = -1
		}
		out.Connectors = append(out.Connectors, r.summary(name, s, a))
	}
	return out
}

func (r *Reporter) summary(name string, s topics.ConnectorState, a metrics.Activity) Summary {
	class := s.Config["connector.class"]
	out := Summary{
		Name: name, Type: r.Catalog.Type(s.Config), Class: connect.SimpleName(class), Tasks: map[string]int{}, State: string(topics.StateUnassigned),
		Read: a.Total.Read, Written: a.Total.Written, Failed: a.Total.Failed, Error: a.Error, ErrorTime: a.ErrorTime,
		Memory: a.Memory, CPU: a.CPU, Samples: make([][3]int64, len(a.Samples)),
	}
	for i, c := range a.Samples {
		out.Samples[i] = [3]int64{c.Read, c.Written, c.Failed}
	}
	if a.Lag >= 0 {
		out.Lag = &a.Lag
	}
	failure := ""
	if st, ok := r.Statuses.Connector(name); ok {
		out.State, failure = string(st.State), st.Trace
	}
	tasks := r.Statuses.Tasks(name)
	for id := range len(s.Tasks) {
		st, ok := tasks[id]
		if !ok {
			continue
		}
		out.Tasks[string(st.State)]++
		if st.State == topics.StateFailed {
			failure = cmp.Or(failure, st.Trace)
		}
		if st.WorkerID == r.WorkerID {
			r.addReport(&out, id)
		}
	}
	out.State, out.Advice = overallState(out.State, slices.Collect(maps.Keys(out.Tasks))), Advise(failure)
	for _, warning := range r.Warnings(name) {
		out.Warnings = append(out.Warnings, warning.Message)
	}
	slices.Sort(out.Warnings)
	if !strings.HasPrefix(failure, TraceClass+pipeline.ToleranceExceeded) || out.Error == "" {
		out.Error = cmp.Or(strings.TrimPrefix(failure, TraceClass), out.Error)
	}
	return out
}

// addReport adds the warnings of a task, and the lag that it reports itself: sources know it, and the counters have that of
// sinks.
func (r *Reporter) addReport(s *Summary, task int) {
	t := r.counters(s.Name, task)
	if t == nil {
		return
	}
	for _, warning := range t.Warnings() {
		s.Warnings = append(s.Warnings, warning.Message)
	}
	for _, m := range t.Reported() {
		n := int64(m.Value)
		switch m.Name {
		case "slot_lag_bytes":
			s.LagBytes = &n
		case "records_lag_max":
			if s.Lag == nil || *s.Lag < n {
				s.Lag = &n
			}
		}
	}
}
