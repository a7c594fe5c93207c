// SPDX-License-Identifier: Apache-2.0

package worker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/connectd/connectd/internal/engine/group"
	"github.com/connectd/connectd/internal/engine/runtime"
	"github.com/connectd/connectd/internal/engine/secrets"
	"github.com/connectd/connectd/internal/engine/topics"
	"github.com/connectd/connectd/internal/engine/validate"
)

// Worker runs the connectors of the config topic. Its methods are safe for concurrent use.
type Worker struct {
	o       Options
	log     *slog.Logger // Options.Log with the component "worker"
	config  *topics.Config
	masker  secrets.Masker
	offsets Offsets
	status  Statuses
	closers []func()
	// followers are the consumers of the internal topics; the worker is unhealthy if one fails.
	followers []follower

	group  *group.Group // nil if the worker has not joined a group
	lost   atomic.Bool  // it cannot be a member any more
	failed chan error
	// regrouped receives a value after each assignment of the group.
	regrouped chan struct{}

	// changes serializes operations that read and modify the configuration of a connector.
	changes nameLocks
	// resources serializes operations that take or drop a resource in another system.
	resources nameLocks
	claims    claimCache
	watched   resourceWatch

	mu         sync.Mutex
	connectors map[string]*connector
	share      share
	known      map[string]bool // workers that are or were members of the group
	strangers  map[string]bool // others that run connectors of the config topic
	ready      bool            // the internal topics have been read; no connector is started before
	stopping   bool
	wg         sync.WaitGroup
}

// Start reads the internal topics and starts the connectors. ctx only limits the start; use Stop to
// stop the worker.
func Start(ctx context.Context, o Options) (*Worker, error) {
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.NewTask == nil {
		o.NewTask = func(t runtime.TaskOptions) (TaskRunner, error) { return runtime.NewTask(t) }
	}
	w := &Worker{o: o, masker: secrets.Masker{Plugins: o.Plugins, Providers: o.Providers}, log: o.Log.With("component", "worker"), connectors: map[string]*connector{}, known: map[string]bool{}, strangers: map[string]bool{}, failed: make(chan error, 1), regrouped: make(chan struct{}, 1)}
	w.watched.pokes, w.watched.seen = make(chan struct{}, 1), map[string]seenLeftover{}
	if err := w.open(ctx); err != nil {
		w.close()
		w.leave()
		return nil, err
	}
	if o.Metrics != nil {
		o.Metrics.SetConnectorWarnings(w.allConnectorWarnings)
	}
	w.mu.Lock()
	w.ready = true
	w.mu.Unlock()
	for _, name := range w.config.Names() {
		w.wake(name, nil)
	}
	w.closers = append(w.closers, w.watchResources())
	return w, nil
}

// open reads the three internal topics concurrently, and joins the group.
func (w *Worker) open(ctx context.Context) error {
	g, err := w.admit(ctx) // first, so that a worker that does not fit creates no topics
	if err != nil {
		return err
	}
	w.o.Config.Changed = func(name string) {
		w.wake(name, nil)
		w.watched.poke()
	}
	w.o.Config.Restart = func(r topics.Restart) { w.wake(r.Connector, &r) }
	var wg sync.WaitGroup
	errs := make([]error, 3)
	var offsets *topics.Offsets
	var status *topics.Status
	for i, read := range []func() error{
		func() (err error) { w.config, err = topics.OpenConfig(ctx, w.o.Config); return err },
		func() (err error) { offsets, err = topics.OpenOffsets(ctx, w.o.Offsets); return err },
		func() (err error) { status, err = topics.OpenStatus(ctx, w.o.Status); return err },
	} {
		wg.Add(1)
		go func() {
			defer wg.Done()
			errs[i] = read()
		}()
	}
	wg.Wait()
	if w.config != nil {
		w.closers = append(w.closers, w.config.Close)
		w.followers = append(w.followers, follower{w.config.Err, configAdvice})
	}
	if offsets != nil {
		w.offsets = offsets
		w.closers = append(w.closers, offsets.Close)
		w.followers = append(w.followers, follower{offsets.Err, offsetsAdvice})
	}
	if status != nil {
		w.status = status
		w.closers = append(w.closers, status.Close)
		w.followers = append(w.followers, follower{status.Err, restartAdvice})
		w.watch(status)
	}
	if err := errors.Join(append(errs, context.Cause(ctx))...); err != nil {
		return err
	}
	if err := w.join(ctx, g); err != nil {
		return err
	}
	keeping, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		w.keepSessionKey(keeping)
	}()
	w.closers = append(w.closers, func() { cancel(); <-done }, w.startStandby())
	return w.importOffsets(ctx, offsets)
}

// close stops the consumers of the internal topics. It does so concurrently, since each may have to
// wait for a broker.
func (w *Worker) close() {
	var wg sync.WaitGroup
	for _, c := range w.closers {
		wg.Add(1)
		go func() {
			defer wg.Done()
			c()
		}()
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
		w.wg.Add(1)
		go func() {
			defer w.wg.Done()
			c.run()
		}()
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

// takeRestarts returns and removes the pending restart requests.
func (w *Worker) takeRestarts(c *connector) []topics.Restart {
	w.mu.Lock()
	defer w.mu.Unlock()
	rs := c.restarts
	c.restarts = nil
	return rs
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

// Values of the member "type" in responses.
const (
	typeSource  = "source"
	typeSink    = "sink"
	typeUnknown = "unknown"
)

// typeOf returns the type of a connector class.
func (w *Worker) typeOf(class string) string {
	switch {
	case w.o.Plugins.Source(class) != nil:
		return typeSource
	case w.o.Plugins.Sink(class) != nil:
		return typeSink
	default:
		return typeUnknown
	}
}

// taskClass returns the class name of a connector's tasks in Kafka Connect, so that it could run the
// stored task configurations.
func (w *Worker) taskClass(connector string) string {
	if _, info := validate.FindConnector(w.o.Plugins, connector); info != nil {
		connector = info.Class
	}
	if strings.HasPrefix(connector, "org.apache.kafka.connect.") {
		connector = strings.TrimSuffix(connector, "Connector")
	}
	return connector + "Task"
}

func (w *Worker) versionOf(class string) string {
	if p := w.o.Plugins.Source(class); p != nil {
		return p.Version
	}
	if p := w.o.Plugins.Sink(class); p != nil {
		return p.Version
	}
	return ""
}

func list(text string) []string {
	var out []string
	for _, s := range strings.Split(text, ",") {
		if s = strings.TrimSpace(s); s != "" {
			out = append(out, s)
		}
	}
	return out
}
