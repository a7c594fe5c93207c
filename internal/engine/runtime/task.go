// SPDX-License-Identifier: Apache-2.0

package runtime

import (
	"context"
	"maps"
	"sync/atomic"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/metrics"
	"github.com/connectd/connectd/internal/engine/state"
	"github.com/connectd/connectd/internal/kafka"
)

// Task is one task of a connector. Run is called once; Pause and Resume may be
// called from any goroutine at any time.
type Task struct {
	o       TaskOptions
	p       *parts
	paused  atomic.Bool
	waker   waker
	tables  atomic.Pointer[state.Tables] // for queries of the state; nil while it is not open
	noState atomic.Bool                  // the task owns no task partitions
	signals signals
	// memoryLimit is memory.max.bytes.
	memoryLimit int64
	interrupt   context.CancelFunc // ends TaskOptions.stopping

	// The following belong to the goroutine of Run.

	reportedRunning bool // OnRunning has been called
	// errorTopicRefused is why the brokers do not accept records for the dead letter queue; nil if
	// they do. It is tried again at errorTopicRetry.
	errorTopicRefused error
	errorTopicRetry   time.Time
	// memoryReached is the kind of the warning about the memory limit that is reached, "" if none is; memoryReleased ends it.
	memoryReached  string
	memoryReleased func()
}

// NewTask checks the configuration and creates connector, converters and transforms, without any
// connection. Mistakes in the configuration are returned as connect.ConfigErrors. A task that is never
// run needs no cleanup.
func NewTask(o TaskOptions) (*Task, error) {
	o.setDefaults()
	var interrupt context.CancelFunc
	o.stopping, interrupt = context.WithCancel(context.Background())
	var p *parts
	err := connect.Guard(func() (err error) {
		p, err = build(&o)
		return err
	})
	if err != nil {
		interrupt()
		return nil, err
	}
	kind := metrics.Source
	if p.sink != nil {
		kind = metrics.Sink
	}
	o.Metrics.SetKind(kind)
	if previous := o.Metrics.SetWarnings(o.warnings); o.Retried {
		o.warnings.Inherit(previous)
	}
	for _, w := range o.Warnings {
		o.warnings.Set(w.Kind, w.Subject, w.Message)
	}
	limit := o.Worker.ConnectorMemory
	if !p.framework.IsNull(keyMemory) {
		limit = p.framework.Int64(keyMemory)
	}
	return &Task{o: o, p: p, memoryLimit: limit, interrupt: interrupt}, nil
}

// Run runs the task until ctx ends or it fails. When ctx ends, it commits the open transaction and
// returns nil. All goroutines of the task have ended and all resources are released when it returns.
//
// The error is a *RecordError if a record has failed under errors.tolerance=none, and wraps ErrFenced if
// another instance has taken over. After any other error the task can be restarted. That includes a
// panic of a plugin on a goroutine of the task, whose error has the stack: it does not affect other tasks.
func (t *Task) Run(ctx context.Context) error {
	defer t.p.chain.close(t.o.Log)
	defer t.releaseMemory()
	defer context.AfterFunc(ctx, t.interrupt)()
	hard, release := t.afterStop(ctx)
	defer release()
	return connect.Guard(func() error {
		if t.p.source != nil {
			return t.runSource(ctx, hard)
		}
		return t.runSink(ctx, hard)
	})
}

// afterStop returns the context of commits. It ends StopTimeout after ctx, so that the open transaction
// can still be committed.
func (t *Task) afterStop(ctx context.Context) (hard context.Context, release func()) {
	hard, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() {
		timer := time.AfterFunc(t.o.Worker.StopTimeout, cancel)
		context.AfterFunc(hard, func() { timer.Stop() })
	})
	return hard, func() {
		stop()
		cancel()
	}
}

// Pause makes the task commit the open transaction and stop polling. It keeps its connections. Pause
// returns at once, and may be called before Run.
func (t *Task) Pause() {
	t.paused.Store(true)
	t.waker.wake()
}

// Resume undoes Pause. It returns at once.
func (t *Task) Resume() {
	t.paused.Store(false)
	t.waker.wake()
}

// clientSettings returns the Kafka client settings for a role. Later ones win: those of the worker, those
// of the worker for the role, more, and the connector's overrides.
func (t *Task) clientSettings(role map[string]string, override string, more map[string]string) (kafka.Settings, error) {
	props := maps.Clone(t.o.Worker.Common)
	if props == nil {
		props = map[string]string{}
	}
	maps.Copy(props, role)
	maps.Copy(props, more)
	maps.Copy(props, connect.WithPrefix(t.p.props, override))
	settings, errs := kafka.ParseSettings(props)
	for i := range errs {
		if connect.WithPrefix(t.p.props, override)[errs[i].Key] != "" {
			errs[i].Key = override + errs[i].Key
		}
	}
	return settings, errs.OrNil()
}

// running calls OnRunning the first time that the connector's task has been started.
func (t *Task) running() {
	if t.reportedRunning || t.o.OnRunning == nil {
		return
	}
	t.reportedRunning = true
	t.o.OnRunning()
}

// crash calls the hook of crash tests at a named point.
func (t *Task) crash(point string) {
	if t.o.Crash != nil {
		t.o.Crash(point)
	}
}
