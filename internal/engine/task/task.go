// SPDX-License-Identifier: Apache-2.0

package task

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/commit"
	"github.com/connectd/connectd/internal/engine/control"
	"github.com/connectd/connectd/internal/engine/metrics"
	"github.com/connectd/connectd/internal/engine/plan"
	"github.com/connectd/connectd/internal/engine/sink"
	"github.com/connectd/connectd/internal/engine/source"
	"github.com/connectd/connectd/internal/engine/state/taskstate"
	"github.com/connectd/connectd/internal/engine/trace"
	"github.com/connectd/connectd/internal/kafka"
)

// Options configure a task. Connector, Group, Config, Plugins, Clusters and, for sources, Offsets are
// required.
type Options struct {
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
	Worker             plan.Worker
	// StateDir is the directory of this connector for local copies of state; "" for no local copy.
	StateDir string
	Offsets  commit.OffsetStore
	// Taps are the people who watch the records of the connector; nil for none.
	Taps *trace.Taps
	// Memory is shared by the tasks of the connector on this worker; nil for its own.
	Memory *control.Memory
	// WorkerMemory limits all connectors together; nil for no limit.
	WorkerMemory *control.WorkerMemory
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
	// MayWrite returns an error that wraps commit.ErrFenced if another worker may have run the task since Confirm. A source without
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
}

// Task is one task of a connector. Run is called once; the other methods may be called from any goroutine at any time.
type Task struct {
	taskstate.Reader
	o         Options
	plan      *plan.Plan
	m         *control.Monitor
	flow      *control.Flow
	state     *taskstate.State
	running   atomic.Pointer[connect.SourceTask] // nil unless a source runs
	interrupt context.CancelFunc                 // ends plan.Options.Stopping
}

// New checks the configuration and creates connector, converters and transforms, without any
// connection. Mistakes in the configuration are returned as connect.ConfigErrors. A task that is never
// run needs no cleanup.
func New(o Options) (*Task, error) {
	m := control.NewMonitor(o.Connector, o.Task, control.Monitor{
		Log: o.Log, Metrics: o.Metrics, Taps: o.Taps, Redact: o.Redact, Now: o.Now, OnTopic: o.OnTopic, OnRunning: o.OnRunning, OnCrash: o.Crash,
	})
	stopping, interrupt := context.WithCancel(context.Background())
	p, err := plan.Build(plan.Options{
		Connector: o.Connector, Task: o.Task, Tasks: o.Tasks, Group: o.Group, Config: o.Config, TaskConfig: o.TaskConfig,
		Plugins: o.Plugins, Worker: o.Worker, Log: m.Log, Warnings: m.Warnings, Stopping: stopping,
	})
	if err != nil {
		interrupt()
		return nil, err
	}
	kind := metrics.Source
	if p.Sink != nil {
		kind = metrics.Sink
	}
	m.Metrics.SetKind(kind)
	if previous := m.Metrics.SetWarnings(m.Warnings); o.Retried {
		m.Warnings.Inherit(previous)
	}
	for _, w := range o.Warnings {
		m.Warnings.Set(w.Kind, w.Subject, w.Message)
	}
	flow := control.NewFlow(m, control.Limits{Connector: o.Connector, Task: o.Task, Max: p.MemoryLimit, Shared: o.Memory, Worker: o.WorkerMemory})
	state := taskstate.New(p, m, o.StateDir)
	return &Task{Reader: state, o: o, plan: p, m: m, flow: flow, state: state, interrupt: interrupt}, nil
}

// Run runs the task until ctx ends or it fails. When ctx ends, it commits the open transaction and
// returns nil. All goroutines of the task have ended and all resources are released when it returns.
//
// The error is a *pipeline.RecordError if a record has failed under errors.tolerance=none, and wraps commit.ErrFenced if
// another instance has taken over. After any other error the task can be restarted. That includes a
// panic of a plugin on a goroutine of the task, whose error has the stack: it does not affect other tasks.
func (t *Task) Run(ctx context.Context) error {
	defer t.plan.Close()
	defer t.flow.ReleaseMemory()
	defer context.AfterFunc(ctx, t.interrupt)()
	hard, release := t.afterStop(ctx)
	defer release()
	o := commit.Options{Plan: t.plan, Monitor: t.m, Clusters: t.o.Clusters, Offsets: t.o.Offsets, MayWrite: t.o.MayWrite}
	return connect.Guard(func() error {
		if t.plan.Sink != nil {
			return sink.Run(ctx, hard, sink.Options{Options: o, Flow: t.flow, State: t.state, Worked: t.o.Worked})
		}
		return source.Run(ctx, hard, source.Options{Options: o, Flow: t.flow, State: t.state, Running: &t.running, Confirm: t.o.Confirm, Worked: t.o.Worked, EarlierTopics: t.o.EarlierTopics})
	})
}

// afterStop returns the context of commits. It ends StopTimeout after ctx, so that the open transaction
// can still be committed.
func (t *Task) afterStop(ctx context.Context) (hard context.Context, release func()) {
	hard, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() {
		timer := time.AfterFunc(t.plan.Worker.StopTimeout, cancel)
		context.AfterFunc(hard, func() { timer.Stop() })
	})
	return hard, func() {
		stop()
		cancel()
	}
}

// Pause makes the task commit the open transaction and stop polling. It keeps its connections. Pause
// returns at once, and may be called before Run.
func (t *Task) Pause() { t.flow.Pause() }

// Resume undoes Pause. It returns at once.
func (t *Task) Resume() { t.flow.Resume() }
