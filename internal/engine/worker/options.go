// SPDX-License-Identifier: Apache-2.0

package worker

import (
	"context"
	"log/slog"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/control"
	"github.com/connectd/connectd/internal/engine/metrics"
	"github.com/connectd/connectd/internal/engine/plan"
	"github.com/connectd/connectd/internal/engine/secrets"
	enginetask "github.com/connectd/connectd/internal/engine/task"
	"github.com/connectd/connectd/internal/engine/topics"
	"github.com/connectd/connectd/internal/engine/validate"
	"github.com/connectd/connectd/internal/engine/worker/status"
	"github.com/connectd/connectd/internal/kafka"
)

// TaskRunner is a task; *enginetask.Task implements it.
type TaskRunner interface {
	Run(ctx context.Context) error
	Pause()
	Resume()
}

// Metrics provides the metrics of tasks.
type Metrics interface {
	SetConnectorWarnings(func() map[string][]connect.Warning)
	Task(connector string, task int) *metrics.Task
	Find(connector string, task int) *metrics.Task
	Keep(connector string, here func(task int) bool)
	Remove(connector string)
}

// Statuses are the operations on the status topic that the worker needs; *topics.Status implements it.
type Statuses interface {
	Connector(name string) (topics.InstanceStatus, bool)
	Tasks(name string) map[int]topics.InstanceStatus
	Topics(connector string) []string
	TopicsOf(o topics.Origin) []string
	HasTopic(connector, topic string) bool
	PutConnector(ctx context.Context, name string, st topics.InstanceStatus) error
	PutTask(ctx context.Context, name string, task int, st topics.InstanceStatus) error
	PutTaskSafely(ctx context.Context, name string, task int, st topics.InstanceStatus) error
	DeleteConnector(ctx context.Context, name string) error
	DeleteTask(ctx context.Context, name string, task int) error
	PutTopic(ctx context.Context, u topics.TopicUse) error
	DeleteTopics(ctx context.Context, connector string) error
}

// Options configure a worker. All fields except functions and Log are required.
type Options struct {
	// Group is group.id; ID is host:port of the advertised REST address.
	Group, ID string
	Plugins   *connect.Plugins
	Settings  plan.Worker
	// Memory limits all connectors together; nil for no limit.
	Memory  *control.WorkerMemory
	Cluster *kafka.Cluster
	// Clusters is the connection pool shared by all tasks.
	Clusters *kafka.Clusters
	Config   topics.ConfigOptions
	Offsets  topics.Options
	Status   topics.Options
	// ServiceTopics are those of other services in the process. They cannot be deleted through the worker.
	ServiceTopics []string
	// EmbeddedTopics are those of them that this process writes. Connectors cannot write to them.
	EmbeddedTopics []string
	// StateDir is the directory of local state stores.
	StateDir string
	// StandbyInterval is how often standby copies of state are brought up to date; zero means every 5 s.
	StandbyInterval time.Duration
	// OffsetsFile is the file with the offsets of a standalone worker; "" for none.
	OffsetsFile string
	// Providers resolve ${provider:…} in configurations.
	Providers secrets.Providers
	// Tracking is topic.tracking.enable, TrackingReset topic.tracking.allow.reset.
	Tracking, TrackingReset bool
	// ShowSecrets says that responses contain configurations as they were written.
	ShowSecrets bool
	// GracefulStop is task.shutdown.graceful.timeout.ms.
	GracefulStop time.Duration
	Override     validate.OverridePolicy
	Metrics      Metrics
	// History is the recent activity for GET /connectd/v1/connectors; nil for none.
	History    status.History
	Membership Membership
	// SessionKeys are the keys that the worker writes while it is the leader.
	SessionKeys topics.SessionKeyOptions
	// Warnings collects warnings about the worker itself; can be nil.
	Warnings *connect.Warnings
	Log      *slog.Logger
	Now      func() time.Time
	Crash    func(point string)
	// NewTask creates tasks; the default is enginetask.New.
	NewTask func(enginetask.Options) (TaskRunner, error)
}
