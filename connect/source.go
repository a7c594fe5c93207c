// SPDX-License-Identifier: Apache-2.0

package connect

import (
	"context"
	"log/slog"
	"time"
)

// ConnectorContext is what the engine passes to a connector in Start.
type ConnectorContext struct {
	Name   string
	Config Config
	Log    *slog.Logger
	// Warnings receives problems that users must know about although the connector keeps running.
	Warnings *Warnings
	// Kafka are the client properties of the worker's Kafka cluster.
	Kafka map[string]string
	// Reconfigure makes the engine call Tasks again and restart the tasks if their configurations
	// have changed. It does not block and may be called from any goroutine, even before Start has
	// returned.
	Reconfigure func()
	// Fail makes the connector FAILED with this error. It does not block and may be called from any
	// goroutine.
	Fail func(error)
	// DryRun is set if the records are only shown. The connector must not change anything then.
	DryRun bool
}

// Connector divides the work of a source or sink connector among tasks. [SimpleConnector] suffices
// if there is nothing to divide.
//
// The engine calls Start once, then Tasks any number of times but never concurrently, and Stop at
// the end. A connector may watch the external system, for example for new files or topics, in
// goroutines of its own and call Reconfigure.
type Connector interface {
	// Start checks what can only be checked by accessing the external system, and begins to watch
	// it. ctx is only valid until Start returns. After an error the connector is FAILED: Tasks is
	// not called, but Stop is.
	Start(ctx context.Context, c ConnectorContext) error
	// Tasks returns the configuration of each task, at most max. The result should not depend on
	// anything but the configuration and the state of the external system, since tasks are
	// restarted when theirs changes. The index is the task id.
	Tasks(ctx context.Context, max int) ([]map[string]string, error)
	// Stop ends the goroutines of the connector and returns when they have ended. It is called even
	// if Start has failed, and may be called twice.
	Stop(ctx context.Context) error
}

// SourceTaskContext is what the engine passes to a source task in Start.
type SourceTaskContext struct {
	Connector string
	Task      int
	Config    Config
	Log       *slog.Logger
	// Warnings receives problems that users must know about although the task keeps running.
	Warnings *Warnings
	// Kafka are the client properties of the worker's Kafka cluster.
	Kafka map[string]string
	// Converters are the worker's converter settings, value.converter and value.converter.* for
	// example, which apply if the connector does not set a converter.
	Converters map[string]string
	// KeyConverter is the task's converter for keys, for sources that read back what they have
	// produced. It may only be used in the goroutine that calls Poll.
	KeyConverter Converter
	// Offsets returns the committed source offset of each of these source partitions, null where
	// there is none. The order of map entries and the width of integers do not matter.
	Offsets func(ctx context.Context, partitions []Value) ([]Value, error)
	// AllOffsets returns all committed source offsets of the connector, for tasks that cannot
	// construct the source partition that they are looking for.
	AllOffsets func(ctx context.Context) ([]Position, error)
	// EarlierTopics returns the topics, after transforms, to which connectors with this name or this origin have written
	// or begun to write: see SourcePlugin.OriginKey. They may have been deleted since. It is nil without an OriginKey.
	EarlierTopics func() []string
	// TimeOrder is set if transforms keep state, since their results depend on the order of records. A
	// task that reads several inputs of one task partition, such as topics, then returns their records in
	// the order of timestamps: it waits for those that an input already has, and for others up to MaxIdle.
	TimeOrder bool
	// MaxIdle is max.task.idle.ms of the connector.
	MaxIdle time.Duration
	// MemoryLimit is memory.max.bytes of the connector; 0 for none. The engine counts the records that Poll has returned. A task
	// keeps what it reads ahead well below the limit.
	MemoryLimit int64
	// AtLeastOnce is set if records are not written in one transaction with their offsets. After a crash, records
	// may exist whose offsets were never committed.
	AtLeastOnce bool
	// Identity is the same for all runs of this task, on whichever worker, and differs from that of all other tasks. The
	// previous runs can no longer commit when the task is started, but may still hold connections and locks: their worker
	// may be suspended or cut off. The task can take these away from them. It is "" in a dry run.
	Identity string
	// Confirm returns an error if another worker may run the task by now; the task should then fail with it. A task that was
	// suspended calls it before it concludes from the state of the external system that data is lost, or changes that system.
	// It may be called from any goroutine, and is nil if there are no other workers.
	Confirm func(ctx context.Context) error
	// DryRun is set if the records are only shown. There are no committed offsets then, and the task must not
	// leave anything in the external system, even if the process is killed.
	DryRun bool
}

// SourceTask reads records from an external system.
//
// Start is called first. Then Poll is called repeatedly from one goroutine, while another calls
// Position and Commit concurrently. Stop is called last, after all of them have returned. A task is
// never started twice: a restart creates a new one.
type SourceTask interface {
	// Start connects to the external system and seeks to the committed offsets. ctx is valid until
	// the task stops, but goroutines that Start creates must be ended by Stop. After a
	// [RetriableError], the engine tries again with a new task; any other error
	// fails the task.
	Start(ctx context.Context, t SourceTaskContext) error
	// Poll appends the available records to b until b.Full, and returns without waiting for more.
	// If there are none, it waits until there are or until ctx is done; in the latter case it
	// returns nil and leaves b empty. A record that cannot be decoded is added with Record.Err set.
	// If Poll returns an error, b is discarded; the call is repeated after a [RetriableError], and
	// the task fails after any other.
	Poll(ctx context.Context, b *Batch) error
	// Position returns the source offset that belongs to b.Records[i]. It is called only for
	// records whose offset is committed, and concurrently with Poll, which may be filling another
	// batch: it must depend on b alone.
	Position(b *Batch, i int) Position
	// Commit is called after a transaction with these source offsets, one for each source
	// partition, is known to have been committed. This is the time to acknowledge them to the
	// external system, such as by advancing a replication slot. Calls do not overlap, and offsets
	// never go back. An error is logged, and the next call has newer offsets. If the task cannot
	// continue, return the error from Poll.
	Commit(ctx context.Context, ps []Position) error
	// Stop releases all resources and returns when the task's goroutines have ended. It is called
	// even if Start has failed.
	Stop(ctx context.Context) error
}

// TaskPartitioned is implemented by source tasks whose records have other task partitions than 0.
type TaskPartitioned interface {
	// TaskPartitions returns the task partitions of this task's records and the total number in
	// all tasks of the connector. It is called once, after Start.
	TaskPartitions() (own []int32, total int32)
}

// Metric is a measurement that a task reports in addition to those of the engine.
type Metric struct {
	// Name follows the conventions of Prometheus, with the unit as suffix and without a
	// prefix: "slot_lag_bytes". Names that end in "_total" are counters, all others gauges.
	// It is exported as connectd_connector_NAME. Names are unique within a task.
	Name string
	// Help is one sentence, the same for all values of the name.
	Help  string
	Value float64
}

// MetricsReporter is implemented by source and sink tasks that have metrics of their own,
// such as the lag of a replication slot. Metrics is called at any time between Start and
// Stop, from any goroutine, and must return immediately, without I/O.
type MetricsReporter interface {
	Metrics() []Metric
}

// EndReporter is a TaskPartitioned source task that knows whether it has read all there is.
type EndReporter interface {
	// ReadToEnd reports whether the task has returned all records of a task partition that its
	// source had when it was asked last.
	ReadToEnd(partition int32) bool
}
