// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"cmp"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/state"
	"github.com/connectd/connectd/internal/java/javaregex"
)

// Plan is what a configuration says: the plugins of a task, how they are connected, and its settings. It does not change
// after Build, and may be read from any goroutine. Its converters and transforms belong to one task.
type Plan struct {
	// Connector, Task, Tasks, Group and Worker are those of Options, with their defaults.
	Connector   string
	Task, Tasks int
	Group       string
	Worker      Worker

	// Source or Sink is the connector's plugin, and Config has its own settings.
	Source *connect.SourcePlugin
	Sink   *connect.SinkPlugin
	Config connect.Config
	// Topics and TopicsPattern say what a sink reads. One of them is set.
	Topics        []string
	TopicsPattern *javaregex.Pattern

	// Read decodes the records of the connector. Its Key and Value are empty for a source that does not read bytes.
	Read Converters
	// Steps are the transforms in their order.
	Steps []Step
	// Write encodes the records of a source, and dead letters.
	Write Converters
	// Creation says how missing topics are created.
	Creation TopicCreation
	Errors   Errors

	// Transactional says that the task writes in transactions: sources unless delivery is at-least-once, and sinks with
	// stateful transforms.
	Transactional bool
	// Boundary and BoundaryInterval say when a source ends a transaction; see transaction.boundary.
	Boundary         string
	BoundaryInterval time.Duration
	// MaxIdle is max.task.idle.ms.
	MaxIdle time.Duration
	// MemoryLimit is memory.max.bytes; zero means no limit.
	MemoryLimit int64
	// StateStore is state.store. KeepState accepts state although the connector has no offsets.
	StateStore state.Kind
	KeepState  bool

	options Options
	props   map[string]string // the connector's properties over the plugin's defaults
	closers []named
}

// Step is one transform, with its predicate.
type Step struct {
	Alias, Class string
	Transform    connect.Transform
	connect.Declaration
	// Routes says that it may change the topic.
	Routes bool
	// Predicate is nil for none.
	Predicate      connect.Predicate
	PredicateClass string
	Negate         bool
	// State is nil if it keeps none.
	State *state.Step
	// Stage counts the Repartition steps before it. Each stage has task partitions of its own.
	Stage int
	// Sides decode the records of its SideInputs, in the same order.
	Sides []Converters
	// RepartitionTopic is the topic after it; "" for none.
	RepartitionTopic string
}

// StateName is the name under which the step has its state.
func (s *Step) StateName() string { return cmp.Or(s.State.Name, s.Alias) }

// Errors has the settings errors.*.
type Errors struct {
	// Tolerant is errors.tolerance=all.
	Tolerant bool
	// Log and LogMessages are errors.log.enable and errors.log.include.messages.
	Log, LogMessages bool
	// RetryTimeout is negative for no limit.
	RetryTimeout, RetryMaxDelay time.Duration
	// Topic is the dead letter queue; "" for none. Headers adds the context of the error to its records.
	Topic   string
	Headers bool
	// Replication is that of Topic. ReplicationSet is false if it is the default.
	Replication    int16
	ReplicationSet bool
}

// Class returns the class of the connector.
func (p *Plan) Class() string {
	if p.Source != nil {
		return p.Source.Class
	}
	return p.Sink.Class
}

// Stateful reports whether any step keeps state.
func (p *Plan) Stateful() bool {
	for i := range p.Steps {
		if p.Steps[i].State != nil {
			return true
		}
	}
	return false
}

// StateSteps describes the stateful steps in order. The result is the caller's.
func (p *Plan) StateSteps() []state.Step {
	var out []state.Step
	for i := range p.Steps {
		if s := p.Steps[i].State; s != nil {
			out = append(out, *s)
		}
	}
	return out
}

// StatefulStep finds a stateful step by its alias or state name; nil if there is none.
func (p *Plan) StatefulStep(name string) *Step {
	for i := range p.Steps {
		if s := &p.Steps[i]; s.State != nil && (s.Alias == name || s.StateName() == name) {
			return s
		}
	}
	return nil
}

// Changelog returns the changelog topic of a step.
func (p *Plan) Changelog(s state.Step) string { return s.Changelog(p.Group, p.Connector) }

// OutputTopic returns the topic that a source writes the records of an input topic to; "" if it has no such rule.
func (p *Plan) OutputTopic(input string) string {
	if p.Source == nil || p.Source.OutputTopic == nil {
		return ""
	}
	return p.Source.OutputTopic(p.Config, input)
}

// SourceContext returns as much of the context of a source's task as the plan knows.
func (p *Plan) SourceContext() connect.SourceTaskContext {
	return connect.SourceTaskContext{
		Connector: p.Connector, Task: p.Task, Config: p.Config, Log: p.options.Log, Warnings: p.options.Warnings, Kafka: p.Worker.Common,
		Converters: p.Worker.Converters, KeyConverter: p.Write.Key.Converter, TimeOrder: p.Stateful(), MaxIdle: p.MaxIdle,
	}
}

// named is a plugin that has to be closed.
type named struct {
	connect.Closer
	key string
}

// Close closes converters, transforms and predicates. It logs their errors.
func (p *Plan) Close() {
	for _, c := range p.closers {
		if err := connect.Guard(c.Close); err != nil {
			p.options.Log.Info("failed to close a plugin", "plugin", c.key, "error", err)
		}
	}
	p.closers = nil
}

// Worker are the settings that all tasks of a worker share.
type Worker struct {
	// Common has the Kafka client properties of the worker, such as bootstrap.servers, ssl.* and sasl.*.
	// Producer, Consumer and Admin override them by role, without their prefix, and are themselves
	// overridden by producer.override.* and so on of the connector.
	Common, Producer, Consumer, Admin map[string]string
	// Converters has key.converter, value.converter and header.converter with their properties, for
	// connectors that set none.
	Converters map[string]string
	// Reserved says why connectors must not write to a topic of the worker's cluster, such as "belongs to the worker"; ""
	// if they may. It is called from any goroutine; nil reserves none.
	Reserved func(topic string) string
	// ClusterID is the id of the Kafka cluster.
	ClusterID string
	// FlushInterval is offset.flush.interval.ms; zero means 60 s.
	FlushInterval time.Duration
	// StopTimeout limits how long a commit may take after the context of Run has ended; zero means 5 s.
	StopTimeout time.Duration
	// Replication is the replication factor of changelog topics; zero means the brokers'
	// default.
	Replication int16
	// NoTransactions says that the cluster has no transactions: sources are at least once, and transforms cannot keep state.
	NoTransactions bool
	// RetentionByTimestamp says that retention.ms counts from the timestamps of records, as in Apache Kafka, and not from the
	// time when they were written, as in the embedded broker.
	RetentionByTimestamp bool
	// NoTopicCreation is topic.creation.enable=false.
	NoTopicCreation bool
	// BatchBytes and BatchRecords limit a batch of one poll, TransactionBytes the size of a transaction; zero means
	// the default.
	BatchBytes, BatchRecords, TransactionBytes int
	// ConnectorMemory is the limit for connectors that do not set memory.max.bytes; zero means no limit.
	ConnectorMemory int64
	// RefreshInterval is the interval at which a sink looks for new topics and partitions, and a task with side
	// inputs for changes of their topics; zero means 5 s.
	RefreshInterval time.Duration
}

// The defaults of Worker.
const (
	defaultFlush       = 60 * time.Second
	defaultStop        = 5 * time.Second
	defaultRefresh     = 5 * time.Second
	defaultBatch       = 512 << 10
	defaultRecords     = 8192
	defaultTransaction = 8 << 20
)

func (w *Worker) setDefaults() {
	if w.Reserved == nil {
		w.Reserved = func(string) string { return "" }
	}
	w.FlushInterval = orElse(w.FlushInterval, defaultFlush)
	w.StopTimeout = orElse(w.StopTimeout, defaultStop)
	w.RefreshInterval = orElse(w.RefreshInterval, defaultRefresh)
	w.BatchBytes = orElse(w.BatchBytes, defaultBatch)
	w.BatchRecords = orElse(w.BatchRecords, defaultRecords)
	if w.Replication == 0 {
		w.Replication = -1
	}
	w.TransactionBytes = orElse(w.TransactionBytes, defaultTransaction)
}

func orElse[T int | time.Duration](v, otherwise T) T {
	if v == 0 {
		return otherwise
	}
	return v
}
