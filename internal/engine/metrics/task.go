// SPDX-License-Identifier: Apache-2.0

package metrics

import (
	"sync/atomic"

	"github.com/connectd/connectd/connect"
)

// State is the state of a connector or task, as in the status metric.
type State string

// The states.
const (
	Unassigned State = "unassigned"
	Running    State = "running"
	Paused     State = "paused"
	Stopped    State = "stopped"
	Failed     State = "failed"
	Restarting State = "restarting"
)

// Task has the counters of one task. They are safe for concurrent use. A nil *Task must not be used.
type Task struct {
	// Polled counts the records that a source has returned or a sink has read. Written counts those that were
	// committed to topics or passed to the sink. Dropped counts those for which the transforms returned nothing.
	Polled, Written, Dropped atomic.Int64
	// Late counts records, or parts of records, that arrived after their window had closed.
	Late atomic.Int64
	// Commits and CommitFailures count transactions. CommitNanos is their total time, CommitMaxNanos the
	// longest.
	Commits, CommitFailures, CommitNanos, CommitMaxNanos atomic.Int64
	// Active is the number of records that were polled but are not committed yet.
	Active atomic.Int64
	// Polls counts the polls that returned records. PollNanos is their total time, PollMaxNanos the longest.
	Polls, PollNanos, PollMaxNanos atomic.Int64
	// Puts counts calls of a sink's Put. PutNanos is their total time, PutMaxNanos the longest.
	Puts, PutNanos, PutMaxNanos atomic.Int64
	// Errors counts record errors, one for each attempt. Failures counts records that failed after all
	// retries, Skipped those that errors.tolerance=all has skipped. Retries counts retried operations, Logged
	// the record errors in the log, and ErrorRecords the records sent to the dead letter queue.
	Errors, Failures, Skipped, Retries, Logged, ErrorRecords atomic.Int64
	// ErrorRecordFailures counts records that could not be written to the dead letter queue.
	ErrorRecordFailures atomic.Int64
	// LastError is the time of the last error, in milliseconds since the epoch.
	LastError atomic.Int64
	// Lag is the largest lag of an input partition, in records; Partitions is the number of input
	// partitions.
	Lag, Partitions atomic.Int64
	// TransactionRecordsMin and TransactionRecordsMax are the number of records in the smallest and the largest
	// committed transaction; 0 before the first one.
	TransactionRecordsMin, TransactionRecordsMax atomic.Int64
	// Memory is what the task holds in memory, in bytes: records that are not committed yet, and state.
	Memory atomic.Int64
	// CPUNanos is the CPU time that converters and transforms have used.
	CPUNanos atomic.Int64

	state atomic.Value
	kind  atomic.Int32
	// plugin is the connector's task while it runs.
	plugin atomic.Pointer[any]
	// errorText is the message of the last record that failed.
	errorText atomic.Pointer[string]

	warnings   atomic.Pointer[connect.Warnings]
	transforms transforms
}

// SetWarnings sets the warnings of the task's current attempt, and returns those of the previous one.
func (t *Task) SetWarnings(w *connect.Warnings) (previous *connect.Warnings) {
	return t.warnings.Swap(w)
}

// Warnings returns the warnings of the task's current attempt; nil if there are none.
func (t *Task) Warnings() []connect.Warning { return t.warnings.Load().List() }

// SetPlugin sets the connector's task, which may report metrics and tables of its own; nil removes it.
func (t *Task) SetPlugin(task any) { t.plugin.Store(&task) }

// Reported returns the connector's own metrics; nil if it has none, the task is not running, or the connector panics.
func (t *Task) Reported() []connect.Metric { return ask(t, connect.MetricsReporter.Metrics) }

// Tables returns the coverage of the connector's tables; nil as for Reported.
func (t *Task) Tables() []connect.TableCoverage { return ask(t, connect.CoverageReporter.Tables) }

// ask calls a method of the connector's task, if it has it.
func ask[Reporter, T any](t *Task, method func(Reporter) []T) (out []T) {
	task := t.plugin.Load()
	if task == nil {
		return nil
	}
	if r, ok := (*task).(Reporter); ok {
		_ = connect.Guard(func() error {
			out = method(r)
			return nil
		})
	}
	return out
}

// SetErrorText sets the message of the last record that failed. It must not contain secrets.
func (t *Task) SetErrorText(text string) { t.errorText.Store(&text) }

// ErrorText returns the message set by SetErrorText; "" if no record has failed.
func (t *Task) ErrorText() string {
	if text := t.errorText.Load(); text != nil {
		return *text
	}
	return ""
}

// SetKind sets whether the task belongs to a source or a sink.
func (t *Task) SetKind(k Kind) { t.kind.Store(int32(k)) }

// Kind returns the kind set by SetKind.
func (t *Task) Kind() Kind { return Kind(t.kind.Load()) }

// SetState sets the state of the task.
func (t *Task) SetState(s State) {
	if t.State() != s {
		t.state.Store(s)
	}
}

// State returns the state set by SetState; initially Unassigned.
func (t *Task) State() State {
	if s, ok := t.state.Load().(State); ok {
		return s
	}
	return Unassigned
}

// Observe adds an event of this duration to a count, a sum and a maximum.
func Observe(count, sum, most *atomic.Int64, nanos int64) {
	count.Add(1)
	sum.Add(nanos)
	for {
		old := most.Load()
		if nanos <= old || most.CompareAndSwap(old, nanos) {
			return
		}
	}
}
