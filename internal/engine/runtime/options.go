// SPDX-License-Identifier: Apache-2.0

package runtime

import (
	"context"
	"log/slog"
	"math"
	"sync/atomic"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/metrics"
	"github.com/connectd/connectd/internal/engine/trace"
	"github.com/connectd/connectd/internal/kafka"
)

// TaskOptions configure a task. Connector, Group, Config, Plugins, Clusters and, for sources, Offsets are
// required.
type TaskOptions struct {
	Connector string
	Task      int
	// Tasks is how many tasks the connector has; 0 counts as 1. They share the task partitions
	// after a Repartition.
	Tasks int
	// Group is group.id of the worker, the prefix of transactional ids and changelogs.
	Group string
	// Config is the connector's configuration with resolved placeholders. TaskConfig is what
	// Connector.Tasks returned for this task; for the keys of the plugin it has precedence.
	Config, TaskConfig map[string]string
	Plugins            *connect.Plugins
	Clusters           *kafka.Clusters
	Worker             WorkerSettings
	// StateDir is the directory of this connector for local copies of state; "" for no local copy.
	StateDir string
	Offsets  OffsetStore
	// Taps are the people who watch the records of the connector; nil for none.
	Taps *trace.Taps
	// Memory is shared by the tasks of the connector on this worker; nil for its own.
	Memory *Memory
	// Metrics are the metrics of the task; nil for none.
	Metrics *metrics.Task
	// Log is the logger of the task and its plugins, which adds the attributes component, connector and
	// task; nil for none.
	Log *slog.Logger
	// Redact hides the secrets of the configuration in log and warnings; nil if there are none.
	Redact func(text string) string
	// Now is the clock; nil for time.Now.
	Now func() time.Time
	// Crash is called at named points of the pipeline, for crash tests; nil for none.
	Crash func(point string)
	// Confirm returns an error if the task must not run. It is called after the task has fenced its predecessor, and
	// before it reads the source offsets; nil for none.
	Confirm func(context.Context) error
	// MayWrite returns an error that wraps ErrFenced if another worker may have run the task since Confirm. A source without
	// transactions calls it before each write and acknowledgement; nil for none.
	MayWrite func(context.Context) error
	// OnTopic is called with the topics that the task reads or writes, repeatedly while there are
	// records, on goroutines of the task; nil for none.
	OnTopic func(topic string)
	// EarlierTopics is that of connect.SourceTaskContext.
	EarlierTopics func() []string
	// OnRunning is called once, when the task has started the plugin and is about to read the first
	// record; nil for none.
	OnRunning func()

	// Warnings were found before the task was created. The task reports them with its own.
	Warnings []connect.Warning
	// Worked is set once a record has failed although others succeed. The tasks with one configuration share it, so that a
	// restarted task still knows; nil for its own.
	Worked *atomic.Bool
	// Retried says that the task is restarted automatically. It keeps the warnings about lost data that Metrics has.
	Retried bool
	// Offline says that the task is created only to validate its configuration, and will not run.
	Offline bool

	// warnings has the warnings of this task; never nil after setDefaults.
	warnings *connect.Warnings
	// stopping ends the requests of converters and transforms when the task is stopped; nil if it is never run.
	stopping context.Context
}

// WorkerSettings are the settings that all tasks of a worker share.
type WorkerSettings struct {
	// Common has the Kafka client properties of the worker, such as bootstrap.servers, ssl.* and sasl.*.
	// Producer, Consumer and Admin override them by role, without their prefix, and are themselves
	// overridden by producer.override.* and so on of the connector.
	Common, Producer, Consumer, Admin map[string]string
	// Converters has key.converter, value.converter and header.converter with their properties, for
	// connectors that set none.
	Converters map[string]string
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
	// Memory limits all connectors together; nil for no limit.
	Memory *WorkerMemory
	// RefreshInterval is the interval at which a sink looks for new topics and partitions, and a task with side
	// inputs for changes of their topics; zero means 5 s.
	RefreshInterval time.Duration
}

// OffsetRecord is one record of the offsets topic. A nil Value is a tombstone.
type OffsetRecord struct {
	Partition  int32
	Key, Value []byte
}

// OffsetStore reads the offsets topic and encodes its records. Implementations are safe for concurrent use by
// many tasks.
type OffsetStore interface {
	// Topic returns the offsets topic, which is on the cluster of the task's producer.
	Topic() string
	// Load returns the committed positions of the connector, one for each source partition. It reads
	// up to the current end of the topic, including records that are not committed yet.
	Load(ctx context.Context, connector string) ([]connect.Position, error)
	// Records returns one record for each of these positions, in the same order. A source partition that
	// is already in the topic keeps its key and partition there. A null Offset becomes a tombstone. The
	// store considers a position committed when it has read it from the topic.
	Records(connector string, ps []connect.Position) ([]OffsetRecord, error)
}

// OffsetRepair is implemented by an OffsetStore that can find keys whose newest record belongs to an aborted
// transaction. Consumers with isolation.level=read_uncommitted would use that record, so that the committed
// offset has to be written again.
type OffsetRepair interface {
	// Aborted returns the committed positions of those source partitions whose newest record in the topic
	// was aborted.
	Aborted(ctx context.Context, connector string, partitions []connect.Value) ([]connect.Position, error)
}

// The defaults of WorkerSettings.
const (
	defaultFlush       = 60 * time.Second
	defaultStop        = 5 * time.Second
	defaultRefresh     = 5 * time.Second
	defaultBatch       = 512 << 10
	defaultRecords     = 8192
	defaultTransaction = 8 << 20
)

func (o *TaskOptions) setDefaults() {
	if o.Metrics == nil {
		o.Metrics = &metrics.Task{}
	}
	if o.Worked == nil {
		o.Worked = &atomic.Bool{}
	}
	if o.Memory == nil {
		o.Memory = &Memory{}
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	o.Log = connect.RedactingLogger(o.Log.With("component", "runtime", "connector", o.Connector, "task", o.Task), o.Redact)
	o.warnings = connect.NewWarnings(o.Log)
	o.warnings.RedactWith(o.Redact)
	if o.Now == nil {
		o.Now = time.Now
	}
	w := &o.Worker
	w.FlushInterval = orElse(w.FlushInterval, defaultFlush)
	w.StopTimeout = orElse(w.StopTimeout, defaultStop)
	w.RefreshInterval = orElse(w.RefreshInterval, defaultRefresh)
	w.BatchBytes = orElse(w.BatchBytes, defaultBatch)
	w.BatchRecords = orElse(w.BatchRecords, defaultRecords)
	if w.Replication == 0 {
		w.Replication = -1
	}
	w.TransactionBytes = orElse(w.TransactionBytes, defaultTransaction)
	if w.Memory == nil {
		w.Memory = &WorkerMemory{Limit: math.MaxInt64}
	}
	if w.ConnectorMemory == 0 {
		w.ConnectorMemory = math.MaxInt64
	}
}

func orElse[T int | time.Duration](v, otherwise T) T {
	if v == 0 {
		return otherwise
	}
	return v
}
