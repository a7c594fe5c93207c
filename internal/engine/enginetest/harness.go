// SPDX-License-Identifier: Apache-2.0

package enginetest

import (
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/broker/brokertest"
	"github.com/connectd/connectd/internal/engine/commit"
	"github.com/connectd/connectd/internal/engine/control"
	"github.com/connectd/connectd/internal/engine/metrics"
	"github.com/connectd/connectd/internal/engine/plan"
	"github.com/connectd/connectd/internal/engine/trace"
	"github.com/connectd/connectd/internal/format"
	"github.com/connectd/connectd/internal/kafka"
	"github.com/connectd/connectd/internal/testkit"
)

// Harness has a broker with the topics of one test, and the options for its tasks.
type Harness struct {
	T        testing.TB
	Addr     string
	Clusters *kafka.Clusters
	Cluster  *kafka.Cluster
	Name     string // of the connector; also makes topics unique
	Source   *Source
	Batch    int  // the most records of a poll; 0 for no limit
	Decodes  bool // the source returns bytes
	// OutputTopic is that of the source plugin.
	OutputTopic func(c connect.Config, input string) string
	// Transforms by class name.
	Transforms   map[string]func() connect.Transform
	Predicates   map[string]func() connect.Predicate
	Converters   []connect.ConverterPlugin
	NewSinkTask  func() connect.SinkTask
	Config       map[string]string
	Worker       plan.Worker
	StateDir     string
	Memory       control.Memory
	WorkerMemory *control.WorkerMemory
	Crash        func(string)
	AtEnd        func() // called before the test waits for its tasks to end
	Number       int    // of the task
	Metrics      *metrics.Task
	Log          *slog.Logger
	Now          func() time.Time // nil for time.Now
	OnTopic      func(topic string)
	Offsets      commit.OffsetStore // a Store, unless a test replaces it
	Taps         *trace.Taps
}

// New returns a harness with a source, and with this configuration over the defaults.
func New(t testing.TB, config map[string]string) *Harness {
	t.Helper()
	return NewOn(t, brokertest.Start(t), config)
}

// NewOn uses the broker at addr.
func NewOn(t testing.TB, addr string, config map[string]string) *Harness {
	t.Helper()
	h := &Harness{T: t, Addr: addr, Clusters: &kafka.Clusters{}, Name: brokertest.Name(t, "c"), Source: newSource(), Config: map[string]string{}, Metrics: &metrics.Task{}, Log: slog.New(slog.DiscardHandler)}
	settings, errs := kafka.ParseSettings(h.props())
	if len(errs) > 0 {
		t.Fatal(errs)
	}
	c, release, err := h.Clusters.Get(t.Context(), settings)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(release)
	h.Cluster = c
	maps.Copy(h.Config, config)
	h.Offsets = &Store{cluster: c, topic: h.Create("offsets", 1, map[string]string{"cleanup.policy": "compact"})}
	return h
}

func (h *Harness) props() map[string]string {
	return map[string]string{"bootstrap.servers": h.Addr}
}

func (h *Harness) plugins() *connect.Plugins {
	p := &connect.Plugins{Converters: append(format.Plugins(), h.Converters...)}
	p.Sources = []connect.SourcePlugin{{
		PluginInfo: connect.PluginInfo{Class: "MemorySource", Config: connect.Define()}, UsesConverters: h.Decodes, OutputTopic: h.OutputTopic,
		NewTask: func() connect.SourceTask { return &sourceTask{m: h.Source, batch: h.Batch} },
	}}
	if h.NewSinkTask != nil {
		p.Sinks = []connect.SinkPlugin{{PluginInfo: connect.PluginInfo{Class: "MemorySink", Config: connect.Define()}, NewTask: h.NewSinkTask}}
	}
	for class, make := range h.Transforms {
		p.Transforms = append(p.Transforms, connect.TransformPlugin{
			PluginInfo: connect.PluginInfo{Class: class, Config: connect.Define()},
			New:        func(connect.TransformContext) (connect.Transform, error) { return make(), nil },
		})
	}
	for class, make := range h.Predicates {
		p.Predicates = append(p.Predicates, connect.PredicatePlugin{
			PluginInfo: connect.PluginInfo{Class: class, Config: connect.Define()},
			New:        func(connect.TransformContext) (connect.Predicate, error) { return make(), nil },
		})
	}
	return p
}

const stringConverter = "org.apache.kafka.connect.storage.StringConverter"

// PlanOptions returns the configuration and the plugins of the next task. In values, {} stands for the prefix of the topics.
func (h *Harness) PlanOptions() plan.Options {
	config := map[string]string{
		"name": h.Name, "connector.class": "MemorySource", "key.converter": stringConverter, "value.converter": stringConverter,
		"errors.deadletterqueue.topic.replication.factor": "1", "errors.log.include.messages": "true",
	}
	if h.NewSinkTask != nil {
		config["connector.class"] = "MemorySink"
	}
	for k, v := range h.Config {
		config[k] = strings.ReplaceAll(v, "{}", h.Name+"-")
	}
	worker := h.Worker
	worker.Common = h.props()
	return plan.Options{Connector: h.Name, Task: h.Number, Group: "g", Config: config, Plugins: h.plugins(), Worker: worker}
}

// WithErrors are the settings with which failed records go to a dead letter queue, with headers.
var WithErrors = map[string]string{"errors.tolerance": "all", "errors.deadletterqueue.topic.name": "{}errors", "errors.deadletterqueue.context.headers.enable": "true"}

// Tolerant returns the settings with which failed records go to a dead letter queue, and retries are quick.
func Tolerant() map[string]string {
	return map[string]string{"errors.tolerance": "all", "errors.deadletterqueue.topic.name": "{}errors", "errors.retry.delay.max.ms": "5"}
}

// Until waits for a condition.
func (h *Harness) Until(what string, holds func() bool) {
	h.T.Helper()
	testkit.Eventually(h.T, what, holds)
}

// AwaitWarning waits until the task has a warning, or, if there is false, until it does not.
func (h *Harness) AwaitWarning(kind, subject string, there bool) {
	h.T.Helper()
	h.Until(fmt.Sprintf("warning %s of %s: %v", kind, subject, there), func() bool {
		return slices.ContainsFunc(h.Metrics.Warnings(), func(x connect.Warning) bool { return x.Kind == kind && x.Subject == subject }) == there
	})
}

// Outage returns the message of the warning about an outage; "" if there is none.
func (h *Harness) Outage() string {
	for _, w := range h.Metrics.Warnings() {
		if w.Kind == "waiting_for_system" {
			return w.Message
		}
	}
	return ""
}

// UntilWaiting waits until the task has a warning about an outage, or until it has none.
func (h *Harness) UntilWaiting(want bool) {
	h.T.Helper()
	h.Until("the warning about the outage is as expected", func() bool { return (h.Outage() != "") == want })
}
