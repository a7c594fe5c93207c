// SPDX-License-Identifier: Apache-2.0

package task

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/broker/brokertest"
	"github.com/connectd/connectd/internal/engine/control"
	"github.com/connectd/connectd/internal/engine/metrics"
	"github.com/connectd/connectd/internal/engine/pipeline"
	"github.com/connectd/connectd/internal/engine/plan"
	"github.com/connectd/connectd/internal/engine/trace"
	"github.com/connectd/connectd/internal/format"
	"github.com/connectd/connectd/internal/kafka"
	"github.com/connectd/connectd/internal/testkit"
)

const deadline = testkit.Patience

// taskHarness has a broker with the topics of one test, and the options for its tasks.
type taskHarness struct {
	t        testing.TB
	addr     string
	clusters *kafka.Clusters
	cluster  *kafka.Cluster
	name     string // of the connector; also makes topics unique
	source   *memorySource
	batch    int
	decodes  bool // the source returns bytes
	// outputTopic is that of the source plugin.
	outputTopic func(c connect.Config, input string) string
	// transforms by class name.
	transforms   map[string]func() connect.Transform
	predicates   map[string]func() connect.Predicate
	converters   []connect.ConverterPlugin
	sink         func() connect.SinkTask
	config       map[string]string
	worker       plan.Worker
	stateDir     string
	memory       control.Memory
	workerMemory *control.WorkerMemory
	crash        func(string)
	atEnd        func() // called before the test waits for its tasks to end
	number       int    // of the task
	metrics      *metrics.Task
	log          *slog.Logger
	now          func() time.Time // nil for time.Now
	topics       chan string      // gets the topics of OnTopic; nil for none
	taps         *trace.Taps
}

func newHarness(t testing.TB, config map[string]string) *taskHarness {
	t.Helper()
	return newHarnessOn(t, brokertest.Start(t), config)
}

// newHarnessOn uses the broker at addr.
func newHarnessOn(t testing.TB, addr string, config map[string]string) *taskHarness {
	t.Helper()
	h := &taskHarness{t: t, addr: addr, clusters: &kafka.Clusters{}, name: brokertest.Name(t, "c"), source: newMemorySource(), config: map[string]string{}, metrics: &metrics.Task{}, log: slog.New(slog.DiscardHandler)}
	settings, errs := kafka.ParseSettings(h.props())
	if len(errs) > 0 {
		t.Fatal(errs)
	}
	c, release, err := h.clusters.Get(t.Context(), settings)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(release)
	h.cluster = c
	for k, v := range config {
		h.config[k] = v
	}
	h.create("offsets", 1, map[string]string{"cleanup.policy": "compact"})
	return h
}

func (h *taskHarness) props() map[string]string {
	return map[string]string{"bootstrap.servers": h.addr}
}

func (h *taskHarness) topic(name string) string { return h.name + "-" + name }

func (h *taskHarness) create(name string, partitions int32, configs map[string]string) string {
	h.t.Helper()
	if _, err := h.cluster.EnsureTopic(h.t.Context(), kafka.TopicSpec{Name: h.topic(name), Partitions: partitions, Replication: 1, Configs: configs}); err != nil {
		h.t.Fatal(err)
	}
	return h.topic(name)
}

func (h *taskHarness) plugins() *connect.Plugins {
	p := &connect.Plugins{Converters: append(format.Plugins(), h.converters...)}
	p.Sources = []connect.SourcePlugin{{
		PluginInfo: connect.PluginInfo{Class: "MemorySource", Config: connect.Define()}, UsesConverters: h.decodes, OutputTopic: h.outputTopic,
		NewTask: func() connect.SourceTask { return &memorySourceTask{m: h.source, batch: h.batch} },
	}}
	if h.sink != nil {
		p.Sinks = []connect.SinkPlugin{{PluginInfo: connect.PluginInfo{Class: "MemorySink", Config: connect.Define()}, NewTask: h.sink}}
	}
	for class, make := range h.transforms {
		p.Transforms = append(p.Transforms, connect.TransformPlugin{
			PluginInfo: connect.PluginInfo{Class: class, Config: connect.Define()},
			New:        func(connect.TransformContext) (connect.Transform, error) { return make(), nil },
		})
	}
	for class, make := range h.predicates {
		p.Predicates = append(p.Predicates, connect.PredicatePlugin{
			PluginInfo: connect.PluginInfo{Class: class, Config: connect.Define()},
			New:        func(connect.TransformContext) (connect.Predicate, error) { return make(), nil },
		})
	}
	return p
}

const stringConverter = "org.apache.kafka.connect.storage.StringConverter"

func (h *taskHarness) options() Options {
	config := map[string]string{
		"name": h.name, "connector.class": "MemorySource", "key.converter": stringConverter, "value.converter": stringConverter,
		"errors.deadletterqueue.topic.replication.factor": "1", "errors.log.include.messages": "true",
	}
	if h.sink != nil {
		config["connector.class"] = "MemorySink"
	}
	for k, v := range h.config {
		config[k] = strings.ReplaceAll(v, "{}", h.name+"-")
	}
	worker := h.worker
	worker.Common = h.props()
	var onTopic func(string)
	if h.topics != nil {
		onTopic = func(topic string) { h.topics <- topic }
	}
	return Options{
		OnTopic: onTopic, Taps: h.taps, Memory: &h.memory, WorkerMemory: h.workerMemory,
		Connector: h.name, Task: h.number, Group: "g", Config: config, Plugins: h.plugins(), Clusters: h.clusters, Worker: worker, StateDir: h.stateDir,
		Offsets: &store{h.cluster, h.topic("offsets")}, Metrics: h.metrics, Crash: h.crash, Log: h.log, Now: h.now,
	}
}

// running is a running task.
type running struct {
	*Task
	t      testing.TB
	cancel context.CancelFunc
	// started is closed by OnRunning.
	started, done chan struct{}
	err           error
}

func (h *taskHarness) run() *running {
	h.t.Helper()
	o, started := h.options(), make(chan struct{})
	o.OnRunning = func() { close(started) }
	task, err := New(o)
	if err != nil {
		h.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	r := &running{Task: task, t: h.t, cancel: cancel, started: started, done: make(chan struct{})}
	go func() {
		defer close(r.done)
		r.err = task.Run(ctx)
	}()
	h.t.Cleanup(func() {
		cancel()
		if h.atEnd != nil {
			h.atEnd()
		}
		<-r.done
	})
	return r
}

// stop stops the task gracefully.
func (r *running) stop() {
	r.t.Helper()
	r.cancel()
	if err := r.wait(); err != nil {
		r.t.Fatalf("stopped task: %v", err)
	}
}

// wait waits for the task to end and returns the error of Run.
func (r *running) wait() error {
	r.t.Helper()
	select {
	case <-r.done:
		return r.err
	case <-time.After(deadline):
		r.t.Fatal("the task did not end")
		return nil
	}
}

// recordError waits until a record fails the task.
func (r *running) recordError() *pipeline.RecordError {
	r.t.Helper()
	var re *pipeline.RecordError
	if err := r.wait(); !errors.As(err, &re) {
		r.t.Fatalf("Run returned %v, want a pipeline.RecordError", err)
	}
	return re
}

// read returns the committed records of a topic, ordered by partition. It waits for the end of open transactions.
func (h *taskHarness) read(topic string) []kafka.Record {
	h.t.Helper()
	return h.readWith(h.cluster.Replay, topic)
}

// replay is Cluster.Replay or Cluster.ReplayStable.
type replay func(ctx context.Context, topic string, partitions []int32, from map[int32]int64, fn func(int32, *kafka.Record) error) (map[int32]int64, error)

func (h *taskHarness) readWith(replay replay, topic string) []kafka.Record {
	h.t.Helper()
	n, err := h.cluster.Refresh(h.t.Context(), topic)
	if errors.Is(err, kafka.ErrUnknownTopic) {
		return nil
	}
	if err != nil {
		h.t.Fatal(err)
	}
	var all []int32
	for p := range n {
		all = append(all, p)
	}
	ctx, cancel := context.WithTimeout(h.t.Context(), deadline)
	defer cancel()
	byPartition := make([][]kafka.Record, n)
	if _, err = replay(ctx, topic, all, nil, func(p int32, r *kafka.Record) error {
		byPartition[p] = append(byPartition[p], *r)
		return nil
	}); err != nil {
		h.t.Fatal(err)
	}
	var out []kafka.Record
	for _, rs := range byPartition {
		out = append(out, rs...)
	}
	return out
}

func values(rs []kafka.Record) []string {
	var out []string
	for i := range rs {
		if rs[i].Value == nil {
			out = append(out, "<null>")
			continue
		}
		out = append(out, string(rs[i].Value))
	}
	return out
}

// await reads a topic until it holds n records. The task may have an open transaction.
func (h *taskHarness) await(topic string, n int) []kafka.Record {
	h.t.Helper()
	var rs []kafka.Record
	h.until(fmt.Sprintf("%d records in %s", n, topic), func() bool {
		rs = h.readWith(h.cluster.ReplayStable, topic)
		return len(rs) >= n
	})
	if len(rs) > n {
		h.t.Fatalf("%s holds %d records, want %d: %q", topic, len(rs), n, values(rs))
	}
	return rs
}

// until waits for a condition.
func (h *taskHarness) until(what string, holds func() bool) {
	h.t.Helper()
	testkit.Eventually(h.t, what, holds)
}

// offset returns the committed position of the memory source; -1 for none.
func (h *taskHarness) offset() int64 {
	h.t.Helper()
	ps, err := (&store{h.cluster, h.topic("offsets")}).Load(h.t.Context(), h.name)
	if err != nil {
		h.t.Fatal(err)
	}
	if len(ps) == 0 {
		return -1
	}
	v, _ := ps[0].Offset.Get("position")
	return v.Int()
}

func header(r kafka.Record, name string) string {
	for _, h := range r.Headers {
		if h.Key == name {
			return string(h.Value)
		}
	}
	return "<none>"
}

func after(d time.Duration) <-chan time.Time { return time.After(d) }

// localCopy returns the directory for the next task's local copy of the state. It is either empty or a copy of
// the files of the last task, as if that had been killed.
func (h *taskHarness) localCopy(t *testing.T, r *rand.Rand) string {
	t.Helper()
	dir := t.TempDir()
	if r.IntN(3) == 0 {
		return dir
	}
	if err := os.CopyFS(dir, os.DirFS(h.stateDir)); err != nil {
		t.Fatal(err)
	}
	return dir
}
