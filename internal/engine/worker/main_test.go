// SPDX-License-Identifier: Apache-2.0

package worker

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/broker/brokertest"
	"github.com/connectd/connectd/internal/engine/plan"
	"github.com/connectd/connectd/internal/engine/secrets"
	enginetask "github.com/connectd/connectd/internal/engine/task"
	"github.com/connectd/connectd/internal/engine/topics"
	"github.com/connectd/connectd/internal/engine/worker/catalog/catalogtest"
	"github.com/connectd/connectd/internal/java/javaregex"
	"github.com/connectd/connectd/internal/kafka"
	"github.com/connectd/connectd/internal/testkit"
)

func TestMain(m *testing.M) {
	// The client library's metrics have a goroutine for the whole process.
	goleak.VerifyTestMain(m, goleak.IgnoreAnyFunction(javaregex.Clock), goleak.IgnoreTopFunction("github.com/rcrowley/go-metrics.(*meterArbiter).tick"))
}

// world controls the fake connectors and tasks of a test, and records their calls.
type world struct {
	mu sync.Mutex
	// start and run implement Start of connectors and Run of tasks. By default, connectors start successfully
	// and tasks run until they are canceled.
	start func(name string) error
	run   func(ctx context.Context, task string) error
	// silent tasks do not call OnRunning.
	silent bool
	// signals are the signals that tasks have received, signalled is the result that they return.
	signals   []string
	signalled error
	// tasks overrides the number of tasks of a connector.
	tasks int

	instances map[string]*fakeConnector
	runs      map[string][]*fakeTask // by connector-task, in order
	resolved  map[string]map[string]string
}

func newWorld() *world {
	return &world{instances: map[string]*fakeConnector{}, runs: map[string][]*fakeTask{}, resolved: map[string]map[string]string{}}
}

func (w *world) set(change func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	change()
}

func (w *world) runsOf(task string) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.runs[task])
}

// live returns the sorted names of the running tasks.
func (w *world) live() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	out := []string{}
	for name, runs := range w.runs {
		for _, r := range runs {
			if r.running() {
				out = append(out, name)
			}
		}
	}
	slices.Sort(out)
	return out
}

func (w *world) instance(name string) *fakeConnector {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.instances[name]
}

type fakeConnector struct {
	w *world
	c connect.ConnectorContext
}

func (f *fakeConnector) Start(_ context.Context, c connect.ConnectorContext) error {
	f.w.mu.Lock()
	defer f.w.mu.Unlock()
	f.c = c
	f.w.instances[c.Name] = f
	f.w.resolved[c.Name] = c.Config.Raw()
	if f.w.start == nil {
		return nil
	}
	return f.w.start(c.Name)
}

func (f *fakeConnector) Tasks(_ context.Context, most int) ([]map[string]string, error) {
	f.w.mu.Lock()
	defer f.w.mu.Unlock()
	n := most
	if f.w.tasks > 0 {
		n = f.w.tasks
	}
	out := make([]map[string]string, n)
	for i := range out {
		out[i] = maps.Clone(f.c.Config.Raw())
		out[i]["number"] = strconv.Itoa(i)
	}
	return out, nil
}

func (f *fakeConnector) Stop(context.Context) error { return nil }

type fakeTask struct {
	w    *world
	name string
	o    enginetask.Options

	mu      sync.Mutex
	paused  bool
	started bool
	ended   bool
}

func (t *fakeTask) running() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.started && !t.ended
}

func (t *fakeTask) isPaused() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.paused
}

func (t *fakeTask) set(field *bool, v bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	*field = v
}

func (t *fakeTask) Run(ctx context.Context) error {
	t.set(&t.started, true)
	defer t.set(&t.ended, true)
	t.w.mu.Lock()
	run, silent := t.w.run, t.w.silent
	t.w.mu.Unlock()
	if !silent {
		t.o.OnRunning()
	}
	if run != nil {
		return run(ctx, t.name)
	}
	<-ctx.Done()
	return nil
}

// Signal records the signal and returns world.signalled.
func (t *fakeTask) Signal(_ context.Context, s connect.Signal) error {
	t.w.mu.Lock()
	defer t.w.mu.Unlock()
	t.w.signals = append(t.w.signals, t.name+" "+s.Type)
	return t.w.signalled
}

func (t *fakeTask) Pause()  { t.set(&t.paused, true) }
func (t *fakeTask) Resume() { t.set(&t.paused, false) }

func (w *world) newTask(o enginetask.Options) (TaskRunner, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	t := &fakeTask{w: w, name: fmt.Sprintf("%s-%d", o.Connector, o.Task), o: o}
	w.runs[t.name] = append(w.runs[t.name], t)
	return t, nil
}

// setting is the environment of the workers of a test, which share a broker and topics.
type setting struct {
	cluster *kafka.Cluster
	o       Options
	world   *world
}

func newSetting(t *testing.T) *setting {
	t.Helper()
	t.Parallel() // stopping a worker waits for responses of its broker
	addr := brokertest.Start(t)
	s, errs := kafka.ParseSettings(map[string]string{"bootstrap.servers": addr})
	if len(errs) > 0 {
		t.Fatal(errs)
	}
	c, err := kafka.Open(testkit.Deadline(t), s)
	testkit.Must(t, err)
	t.Cleanup(func() { testkit.Must(t, c.Close()) })
	w := newWorld()
	group := brokertest.Name(t, "workers")
	topic := func(kind string, n int32) topics.Options {
		return topics.Options{Cluster: c, Topic: brokertest.Topic(t, kind), Partitions: n, Replication: 1}
	}
	return &setting{cluster: c, world: w, o: Options{
		Group: group, ID: "w:8083", Plugins: w.plugins(), Settings: plan.Worker{Common: map[string]string{"bootstrap.servers": addr}, Converters: testConverters},
		Cluster: c, Clusters: &kafka.Clusters{}, Config: topics.ConfigOptions{Options: topic("configs", 1), TransactionalID: "connect-cluster-" + group},
		Offsets: topic("offsets", 5), Status: topic("status", 5), StateDir: t.TempDir(), Providers: secrets.Providers{}, Tracking: true, TrackingReset: true,
		GracefulStop: 2 * time.Second, Log: slog.New(slog.NewTextHandler(io.Discard, nil)), NewTask: w.newTask,
	}}
}

// start starts a worker that is stopped at the end of the test.
func (s *setting) start(t *testing.T) *Herder {
	t.Helper()
	w, err := Start(testkit.Deadline(t), s.o)
	testkit.Must(t, err)
	t.Cleanup(func() { testkit.Must(t, w.Stop(testkit.Deadline(t))) })
	return w
}

// states summarizes the status: the state of the connector, followed by those of its tasks.
func states(w *Herder, name string) string {
	s, err := w.Statuses.Status(name)
	if err != nil {
		return err.Error()
	}
	out := s.Connector.State
	for _, t := range s.Tasks {
		out += fmt.Sprintf(" %d:%s", t.ID, t.State)
	}
	return out
}

func eventuallyStates(t testing.TB, w *Herder, name, want string) {
	t.Helper()
	testkit.Succeeds(t, name+" is "+want, func() error {
		if got := states(w, name); got != want {
			return fmt.Errorf("it is %s", got)
		}
		return nil
	})
}

// testConverters are the worker's converter settings in tests.
var testConverters = map[string]string{"key.converter": "StringConverter", "value.converter": "StringConverter"}

func (w *world) plugins() *connect.Plugins {
	return catalogtest.Plugins(func() connect.Connector { return &fakeConnector{w: w} })
}

var source, code = catalogtest.Source, catalogtest.Code
