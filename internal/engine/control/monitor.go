// SPDX-License-Identifier: Apache-2.0

package control

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/metrics"
	"github.com/connectd/connectd/internal/engine/trace"
)

// Monitor is where a task reports what it does. Create it with NewMonitor. Its fields do not change afterwards.
type Monitor struct {
	Log      *slog.Logger
	Warnings *connect.Warnings
	Metrics  *metrics.Task
	// Taps are the people who watch the records of the connector; nil for none.
	Taps *trace.Taps
	// Redact hides the secrets of the configuration; nil if there are none.
	Redact func(text string) string
	// Now is the clock.
	Now func() time.Time
	// OnTopic gets the topics that the task uses, OnRunning is called by Running, and OnCrash by Crash. Each may be nil.
	OnTopic   func(topic string)
	OnRunning func()
	OnCrash   func(point string)

	running bool // OnRunning has been called
}

// NewMonitor completes m for a task. Without Log, Metrics or Now, nothing is logged, the metrics are its own, and the clock
// is time.Now. Warnings are always new. They and the log are redacted.
func NewMonitor(connector string, task int, m Monitor) *Monitor {
	if m.Metrics == nil {
		m.Metrics = &metrics.Task{}
	}
	if m.Log == nil {
		m.Log = slog.New(slog.DiscardHandler)
	}
	if m.Now == nil {
		m.Now = time.Now
	}
	m.Log = connect.RedactingLogger(m.Log.With("component", "runtime", "connector", connector, "task", task), m.Redact)
	m.Warnings = connect.NewWarnings(m.Log)
	m.Warnings.RedactWith(m.Redact)
	return &m
}

// Millis returns the time in milliseconds since the epoch.
func (m *Monitor) Millis() int64 { return m.Now().UnixMilli() }

// Running calls OnRunning the first time that the connector's task has been started. It is for the goroutine of the task.
func (m *Monitor) Running() {
	if !m.running && m.OnRunning != nil {
		m.running = true
		m.OnRunning()
	}
}

// UseTopic reports a topic that records are read from or written to, as Kafka Connect does since KIP-558. Call it once per
// transaction or batch, and not only once: the list of active topics of a connector can be reset at any time.
func (m *Monitor) UseTopic(topic string) {
	if m.OnTopic != nil {
		m.OnTopic(topic)
	}
}

// Crash calls the hook of crash tests at a named point.
func (m *Monitor) Crash(point string) {
	if m.OnCrash != nil {
		m.OnCrash(point)
	}
}

// DelayedAfter is how long most operations may take without a warning.
const DelayedAfter = 10 * time.Second

// WarnDelayed adds a warning if the caller does not call done within this time. done removes it. text returns the message;
// it is called on another goroutine.
func (m *Monitor) WarnDelayed(kind, subject string, after time.Duration, text func() string) (done func()) {
	var mu sync.Mutex
	over, warned := false, false
	timer := time.AfterFunc(after, func() {
		mu.Lock()
		defer mu.Unlock()
		if !over {
			warned = true
			m.Warnings.Set(kind, subject, text())
		}
	})
	return func() {
		timer.Stop()
		mu.Lock()
		defer mu.Unlock()
		over = true
		if warned {
			m.Warnings.Clear(kind, subject)
		}
	}
}

// StopPlugin stops a connector's task. Neither an error nor a panic keeps the caller from releasing everything else.
func StopPlugin(ctx context.Context, log *slog.Logger, task interface{ Stop(context.Context) error }) {
	if err := connect.Guard(func() error { return task.Stop(ctx) }); err != nil {
		log.Info("failed to stop the connector task cleanly", "error", err)
	}
}

// UnlessStopped returns err, or nil if the task was stopped.
func UnlessStopped(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return nil
	}
	return err
}
