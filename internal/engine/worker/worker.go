// SPDX-License-Identifier: Apache-2.0

package worker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/connectd/connectd/internal/engine/group"
	"github.com/connectd/connectd/internal/engine/problem"
	enginetask "github.com/connectd/connectd/internal/engine/task"
	"github.com/connectd/connectd/internal/engine/topics"
	"github.com/connectd/connectd/internal/engine/validate"
	"github.com/connectd/connectd/internal/engine/worker/catalog"
	"github.com/connectd/connectd/internal/engine/worker/live"
)

// Worker runs the connectors of the config topic. Its methods are safe for concurrent use.
type Worker struct {
	o         Options
	log       *slog.Logger // Options.Log with the component "worker"
	config    *topics.Config
	catalog   *catalog.Catalog
	validator *validate.Validator
	offsets   *topics.Offsets
	status    Statuses
	closers   []func()
	// followers are the consumers of the internal topics; the worker is unhealthy if one fails.
	followers []follower

	group  *group.Group // nil if the worker has not joined a group
	lost   atomic.Bool  // it cannot be a member any more
	failed chan error
	// regrouped receives a value after each assignment of the group.
	regrouped chan struct{}
	// changed receives a value after each change of a configuration.
	changed chan struct{}

	mu         sync.Mutex
	connectors map[string]*connector
	share      share
	known      map[string]bool // workers that are or were members of the group
	strangers  map[string]bool // others that run connectors of the config topic
	ready      bool            // the internal topics have been read; no connector is started before
	stopping   bool
	wg         sync.WaitGroup
}

func newWorker(o Options) *Worker {
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.NewTask == nil {
		o.NewTask = func(t enginetask.Options) (TaskRunner, error) { return enginetask.New(t) }
	}
	return &Worker{
		o: o, log: o.Log.With("component", "worker"), connectors: map[string]*connector{}, known: map[string]bool{}, strangers: map[string]bool{},
		validator: &validate.Validator{Plugins: o.Plugins, Override: o.Override, Providers: o.Providers, Settings: o.Settings, Group: o.Group},
		failed:    make(chan error, 1), regrouped: make(chan struct{}, 1), changed: make(chan struct{}, 1),
	}
}

// run starts the connectors. It does not wait for them.
func (w *Worker) run() {
	if w.o.Metrics != nil {
		w.o.Metrics.SetConnectorWarnings(w.allConnectorWarnings)
	}
	w.mu.Lock()
	w.ready = true
	w.mu.Unlock()
	for _, name := range w.config.Names() {
		w.wake(name, nil)
	}
}

// open reads the three internal topics concurrently, and joins the group. It returns the status topic.
func (w *Worker) open(ctx context.Context) (*topics.Status, error) {
	g, err := w.admit(ctx) // first, so that a worker that does not fit creates no topics
	if err != nil {
		return nil, err
	}
	w.o.Config.Changed = func(name string) {
		w.wake(name, nil)
		notify(w.changed)
	}
	w.o.Config.Restart = func(r topics.Restart) { w.wake(r.Connector, &r) }
	var wg sync.WaitGroup
	errs := make([]error, 3)
	var status *topics.Status
	for i, read := range []func() error{
		func() (err error) { w.config, err = topics.OpenConfig(ctx, w.o.Config); return err },
		func() (err error) { w.offsets, err = topics.OpenOffsets(ctx, w.o.Offsets); return err },
		func() (err error) { status, err = topics.OpenStatus(ctx, w.o.Status); return err },
	} {
		wg.Go(func() { errs[i] = read() })
	}
	wg.Wait()
	if w.config != nil {
		w.closers = append(w.closers, w.config.Close)
		w.followers = append(w.followers, follower{w.config.Err, configAdvice})
	}
	if w.offsets != nil {
		w.closers = append(w.closers, w.offsets.Close)
		w.followers = append(w.followers, follower{w.offsets.Err, offsetsAdvice})
	}
	if status != nil {
		w.status = status
		w.closers = append(w.closers, status.Close)
		w.followers = append(w.followers, follower{status.Err, restartAdvice})
		w.watch(status)
	}
	if err := errors.Join(append(errs, context.Cause(ctx))...); err != nil {
		return nil, err
	}
	w.catalog = &catalog.Catalog{Config: w.config, Group: w.o.Group, Plugins: w.o.Plugins, Providers: w.o.Providers}
	w.catalog.OwnTopics = append([]string{w.o.Config.Topic, w.o.Offsets.Topic, w.o.Status.Topic}, w.o.EmbeddedTopics...)
	w.o.Settings.Reserved, w.validator.Settings.Reserved = w.catalog.Reserved, w.catalog.Reserved
	if err := w.join(ctx, g); err != nil {
		return nil, err
	}
	w.background(w.keepSessionKey)
	w.background(w.keepLocalState)
	return status, nil
}

// background runs a function until close ends its context.
func (w *Worker) background(run func(context.Context)) {
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() { run(ctx) })
	w.closers = append(w.closers, func() { cancel(); wg.Wait() })
}

// close stops the consumers of the internal topics. It does so concurrently, since each may have to
// wait for a broker.
func (w *Worker) close() {
	var wg sync.WaitGroup
	for _, c := range w.closers {
		wg.Go(c)
	}
	wg.Wait()
	w.closers = nil
}

// wake wakes the connector's goroutine, and starts it if there is none.
func (w *Worker) wake(name string, restart *topics.Restart) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.stopping || !w.ready {
		return
	}
	c := w.connectors[name]
	if c == nil {
		if _, exists := w.config.Connector(name); !exists {
			return
		}
		c = newConnector(w, name)
		w.connectors[name] = c
		w.wg.Go(c.run)
	}
	if restart != nil {
		c.restarts = append(c.restarts, *restart)
	}
	c.poke()
}

// gone is called by a connector's goroutine after the connector has been deleted and stopped. It
// returns false if the connector has been created again in the meantime.
func (w *Worker) gone(c *connector) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	close(c.removed)
	c.removed = make(chan struct{})
	if _, exists := w.config.Connector(c.name); exists && !w.stopping {
		return false
	}
	delete(w.connectors, c.name)
	c.cancel()
	return true
}

// Stop stops all connectors gracefully and waits for them.
func (w *Worker) Stop(ctx context.Context) error {
	w.mu.Lock()
	w.stopping = true
	for _, c := range w.connectors {
		c.cancel()
	}
	w.mu.Unlock()
	done := make(chan struct{})
	go func() {
		w.wg.Wait()
		close(done)
	}()
	select {
	case <-done:
	case <-ctx.Done():
		return fmt.Errorf("stop the connectors: %w", context.Cause(ctx))
	}
	w.close()
	w.leave()
	return nil
}

// removal returns a function that waits until a connector has stopped. It must be called before the
// connector is deleted.
func (w *Worker) removal(name string) func(context.Context) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	c := w.connectors[name]
	if c == nil {
		return func(context.Context) error { return nil }
	}
	removed := c.removed
	return func(ctx context.Context) error {
		select {
		case <-removed:
			return nil
		case <-ctx.Done():
			return problem.Internal("%v", fmt.Errorf("the connector is deleted, but its tasks are still running: %w", context.Cause(ctx)))
		}
	}
}

func (w *Worker) connectorNamed(name string) *connector {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.connectors[name]
}

// setRunner makes a task available to requests; nil removes it.
func (w *Worker) setRunner(c *connector, id int, runner TaskRunner) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if c.runners[id] = runner; runner == nil {
		delete(c.runners, id)
	}
}

// running returns what runs of a connector on this worker.
func (w *Worker) running(name string) live.Connector {
	w.mu.Lock()
	defer w.mu.Unlock()
	c := w.connectors[name]
	if c == nil {
		return live.Connector{}
	}
	return live.Connector{Tasks: maps.Clone(c.runners), Taps: c.taps, Done: c.ctx.Done()}
}

// notify sends to a channel with a buffer, unless a value is waiting in it already.
func notify(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
