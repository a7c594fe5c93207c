// SPDX-License-Identifier: Apache-2.0

package metrics

import (
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Kind determines which metrics a task has.
type Kind int32

// The kinds of tasks. Until its kind is set, a task has only the metrics common to both.
const (
	anyTask Kind = iota
	Source
	Sink
)

// metric is one row of the table: a value of a task.
type metric struct {
	desc  *prometheus.Desc
	kind  prometheus.ValueType
	of    Kind
	value func(t *Task) float64
}

func describe(group, name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc(group+"_"+name, help, labels, nil)
}

func row(group, name, help string, kind prometheus.ValueType, of Kind, value func(t *Task) float64) metric {
	return metric{describe(group, name, help, "connector", "task"), kind, of, value}
}

func count(group, name, help string, of Kind, field func(t *Task) *atomic.Int64) metric {
	return row(group, name, help, prometheus.CounterValue, of, func(t *Task) float64 { return float64(field(t).Load()) })
}

func gauge(group, name, help string, of Kind, field func(t *Task) *atomic.Int64) metric {
	return row(group, name, help, prometheus.GaugeValue, of, func(t *Task) float64 { return float64(field(t).Load()) })
}

func millis(group, name, help string, of Kind, field func(t *Task) *atomic.Int64) metric {
	return row(group, name, help, prometheus.GaugeValue, of, func(t *Task) float64 { return float64(field(t).Load()) / float64(time.Millisecond) })
}

func seconds(group, name, help string, of Kind, field func(t *Task) *atomic.Int64) metric {
	return row(group, name, help, prometheus.CounterValue, of, func(t *Task) float64 { return float64(field(t).Load()) / float64(time.Second) })
}

// mean divides a sum of nanoseconds by a count, and returns milliseconds.
func mean(group, name, help string, of Kind, sum, n func(t *Task) *atomic.Int64) metric {
	return row(group, name, help, prometheus.GaugeValue, of, func(t *Task) float64 {
		return ratio(float64(sum(t).Load())/float64(time.Millisecond), float64(n(t).Load()))
	})
}

func ratio(a, b float64) float64 {
	if b == 0 {
		return 0
	}
	return a / b
}

// Prefixes of names. Metrics that Kafka Connect does not have begin with connectd_.
const (
	groupTask   = "kafka_connect_connector_task_metrics"
	groupSource = "kafka_connect_source_task_metrics"
	groupSink   = "kafka_connect_sink_task_metrics"
	groupErrors = "kafka_connect_task_error_metrics"
	groupWorker = "kafka_connect_connect_worker_metrics"
	groupOwn    = "connectd_task"
)

func commits(t *Task) *atomic.Int64 { return &t.Commits }
func polls(t *Task) *atomic.Int64   { return &t.Polls }
func puts(t *Task) *atomic.Int64    { return &t.Puts }

// table lists the metrics of tasks. Those of Kafka Connect have the names that its JMX
// exporters commonly give them in Prometheus. Where Kafka Connect samples rates and averages
// over a window, these cover the time since the worker started; use rate() on the totals.
var table = []metric{
	millis(groupTask, "offset_commit_max_time_ms", "Longest commit in milliseconds.", anyTask, func(t *Task) *atomic.Int64 { return &t.CommitMaxNanos }),
	mean(groupTask, "offset_commit_avg_time_ms", "Average commit time in milliseconds.", anyTask, func(t *Task) *atomic.Int64 { return &t.CommitNanos }, commits),
	row(groupTask, "offset_commit_success_percentage", "Share of commits that succeeded, from 0 to 1.", prometheus.GaugeValue, anyTask, func(t *Task) float64 {
		return ratio(float64(t.Commits.Load()), float64(t.Commits.Load()+t.CommitFailures.Load()))
	}),
	row(groupTask, "offset_commit_failure_percentage", "Share of commits that failed, from 0 to 1.", prometheus.GaugeValue, anyTask, func(t *Task) float64 {
		return ratio(float64(t.CommitFailures.Load()), float64(t.Commits.Load()+t.CommitFailures.Load()))
	}),

	count(groupOwn, "commits_total", "Commits that succeeded.", anyTask, commits),
	count(groupOwn, "commit_failures_total", "Commits that failed.", anyTask, func(t *Task) *atomic.Int64 { return &t.CommitFailures }),
	seconds(groupOwn, "commit_seconds_total", "Time spent on commits.", anyTask, func(t *Task) *atomic.Int64 { return &t.CommitNanos }),
	gauge(groupOwn, "memory_bytes", "Memory that the task uses for records that are not committed yet and for state.", anyTask, func(t *Task) *atomic.Int64 { return &t.Memory }),
	seconds(groupOwn, "processing_cpu_seconds_total", "CPU time of converters and transforms, without that of the connector and of commits.", anyTask, func(t *Task) *atomic.Int64 { return &t.CPUNanos }),
	count(groupOwn, "records_without_output_total", "Records for which the transforms returned nothing: they were filtered out, or only changed state.", anyTask, func(t *Task) *atomic.Int64 { return &t.Dropped }),
	count(groupOwn, "records_late_total", "Records, or parts of records, that arrived after their window had closed.", anyTask, func(t *Task) *atomic.Int64 { return &t.Late }),

	count(groupSource, "source_record_poll_total", "Records returned by the connector.", Source, func(t *Task) *atomic.Int64 { return &t.Polled }),
	count(groupSource, "source_record_write_total", "Records committed to topics.", Source, func(t *Task) *atomic.Int64 { return &t.Written }),
	gauge(groupSource, "source_record_active_count", "Records polled and not yet committed.", Source, func(t *Task) *atomic.Int64 { return &t.Active }),
	millis(groupSource, "poll_batch_max_time_ms", "Longest poll that returned records, in milliseconds.", Source, func(t *Task) *atomic.Int64 { return &t.PollMaxNanos }),
	mean(groupSource, "poll_batch_avg_time_ms", "Average time of polls that returned records, in milliseconds.", Source, func(t *Task) *atomic.Int64 { return &t.PollNanos }, polls),
	gauge(groupSource, "transaction_size_min", "Records in the smallest transaction.", Source, func(t *Task) *atomic.Int64 { return &t.TransactionRecordsMin }),
	gauge(groupSource, "transaction_size_max", "Records in the largest transaction.", Source, func(t *Task) *atomic.Int64 { return &t.TransactionRecordsMax }),
	row(groupSource, "transaction_size_avg", "Average number of records per transaction.", prometheus.GaugeValue, Source, func(t *Task) float64 {
		return ratio(float64(t.Written.Load()), float64(t.Commits.Load()))
	}),

	count(groupSink, "sink_record_read_total", "Records read from topics.", Sink, func(t *Task) *atomic.Int64 { return &t.Polled }),
	count(groupSink, "sink_record_send_total", "Records passed to the sink and committed.", Sink, func(t *Task) *atomic.Int64 { return &t.Written }),
	gauge(groupSink, "sink_record_active_count", "Records read and not yet committed.", Sink, func(t *Task) *atomic.Int64 { return &t.Active }),
	gauge(groupSink, "sink_record_lag_max", "Largest lag of a partition, in records.", Sink, func(t *Task) *atomic.Int64 { return &t.Lag }),
	gauge(groupSink, "partition_count", "Partitions assigned to the task.", Sink, func(t *Task) *atomic.Int64 { return &t.Partitions }),
	count(groupSink, "offset_commit_completion_total", "Offset commits that succeeded.", Sink, commits),
	millis(groupSink, "put_batch_max_time_ms", "Longest put in milliseconds.", Sink, func(t *Task) *atomic.Int64 { return &t.PutMaxNanos }),
	mean(groupSink, "put_batch_avg_time_ms", "Average time of a put in milliseconds.", Sink, func(t *Task) *atomic.Int64 { return &t.PutNanos }, puts),

	count(groupErrors, "total_record_errors", "Record errors; each attempt counts.", anyTask, func(t *Task) *atomic.Int64 { return &t.Errors }),
	count(groupErrors, "total_record_failures", "Records that failed after all retries.", anyTask, func(t *Task) *atomic.Int64 { return &t.Failures }),
	count(groupErrors, "total_records_skipped", "Records skipped because of errors.tolerance=all.", anyTask, func(t *Task) *atomic.Int64 { return &t.Skipped }),
	count(groupErrors, "total_retries", "Operations retried.", anyTask, func(t *Task) *atomic.Int64 { return &t.Retries }),
	count(groupErrors, "total_errors_logged", "Record errors that were logged.", anyTask, func(t *Task) *atomic.Int64 { return &t.Logged }),
	count(groupErrors, "deadletterqueue_produce_requests", "Records sent to the dead letter queue.", anyTask, func(t *Task) *atomic.Int64 { return &t.ErrorRecords }),
	count(groupErrors, "deadletterqueue_produce_failures", "Records that could not be written to the dead letter queue.", anyTask, func(t *Task) *atomic.Int64 { return &t.ErrorRecordFailures }),
	gauge(groupErrors, "last_error_timestamp", "Time of the last error, in milliseconds since the epoch.", anyTask, func(t *Task) *atomic.Int64 { return &t.LastError }),
}

// connectorRow counts the tasks of a connector, by state.
type connectorRow struct {
	desc  *prometheus.Desc
	state State // "" counts all
}

func (c *connectorRow) count(tasks []*Task) float64 {
	n := 0
	for _, t := range tasks {
		if c.state == "" || t.State() == c.state {
			n++
		}
	}
	return float64(n)
}

func tasksIn(state State, name string) connectorRow {
	return connectorRow{describe(groupWorker, "connector_"+name+"_task_count", strings.ToUpper(name[:1])+name[1:]+" tasks of the connector.", "connector"), state}
}

var connectorTable = []connectorRow{
	tasksIn("", "total"), tasksIn(Running, "running"), tasksIn(Paused, "paused"), tasksIn(Failed, "failed"),
	tasksIn(Unassigned, "unassigned"), tasksIn(Restarting, "restarting"),
}

var (
	warningsDesc = prometheus.NewDesc("connectd_task_warnings",
		"Occurrences of each kind of warning since the task started; absent once resolved. GET /connectors/{name}/status has the details.",
		[]string{"connector", "task", "kind"}, nil)
	connectorWarningsDesc = prometheus.NewDesc("connectd_connector_warnings",
		"Occurrences of each kind of warning about a connector itself; absent once resolved. GET /connectors/{name}/status has the details.",
		[]string{"connector", "kind"}, nil)
	workerWarningsDesc = prometheus.NewDesc("connectd_worker_warnings",
		"Occurrences of each kind of warning about the worker or the embedded broker; absent once resolved. GET /health has the details.",
		[]string{"kind"}, nil)
	statusDesc     = describe(groupTask, "status", "1 for the current state of the task.", "connector", "task", "status")
	connectorCount = describe(groupWorker, "connector_count", "Connectors with tasks on this worker.")
	taskCount      = describe(groupWorker, "task_count", "Tasks on this worker.")
)
