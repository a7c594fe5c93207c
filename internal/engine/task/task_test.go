// SPDX-License-Identifier: Apache-2.0

package task

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/enginetest"
	"github.com/connectd/connectd/internal/engine/metrics"
	"github.com/connectd/connectd/internal/engine/plan"
	"github.com/connectd/connectd/internal/format"
)

// A plugin panics when it is created, and a placeholder was not resolved.
func TestPanicOfAPluginAndUnresolvedPlaceholder(t *testing.T) {
	plugins := &connect.Plugins{
		Converters: format.Plugins(),
		Sources:    []connect.SourcePlugin{{PluginInfo: connect.PluginInfo{Class: "Source", Config: connect.Define()}}},
		Transforms: []connect.TransformPlugin{{PluginInfo: connect.PluginInfo{Class: "Panics", Config: connect.Define()},
			New: func(connect.TransformContext) (connect.Transform, error) { panic("a mistake of the plugin") }}},
	}
	config := map[string]string{"name": "x", "connector.class": "Source", "key.converter": "String", "value.converter": "String", "more": "a ${vault:b} c"}
	m := &metrics.Task{}
	before := []connect.Warning{{Kind: "known_before", Subject: "b", Message: "It is known."}}
	if _, err := New(Options{Connector: "x", Config: config, Plugins: plugins, Metrics: m, Warnings: before}); err != nil {
		t.Fatal(err)
	}
	if w := m.Warnings(); len(w) != 2 || w[0].Kind != "known_before" || w[1].Kind != plan.PlaceholderUnresolved || w[1].Subject != "more" {
		t.Errorf("the warnings are %+v", w)
	}
	config["transforms"], config["transforms.a.type"] = "a", "Panics"
	if _, err := New(Options{Connector: "x", Config: config, Plugins: plugins}); err == nil || !strings.Contains(err.Error(), "a mistake of the plugin") {
		t.Errorf("the panic became %v", err)
	}
}

func TestAPanicFailsTheTask(t *testing.T) {
	cases := map[string]func(h *enginetest.Harness){
		"in Start": func(h *enginetest.Harness) { h.Source.OnStart = func() error { panic("oops") } },
		"in Poll": func(h *enginetest.Harness) {
			h.Source.OnPoll = func(int) error {
				h.Source.Unlock() // Poll does not unlock it after a panic
				panic("oops")
			}
		},
		"in Commit": func(h *enginetest.Harness) { h.Source.BeforeCommit = func() { panic("oops") } },
	}
	for name, set := range cases {
		t.Run(name, func(t *testing.T) {
			h := enginetest.New(t, nil)
			set(h)
			h.Source.Add(enginetest.Text(h.Topic("out"), "a"))
			err := run(h).Wait()
			if err == nil || !strings.Contains(err.Error(), "panic: oops") || !strings.Contains(err.Error(), "enginetest/source.go") && name != "in Start" {
				t.Errorf("Run returned %v", err)
			}
		})
	}
}

func TestStopWhileABrokerIsUnavailable(t *testing.T) {
	h := enginetest.New(t, nil)
	o := options(h)
	o.Worker.Common = map[string]string{"bootstrap.servers": "127.0.0.1:1"}
	task, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if err := task.Run(ctx); err != nil {
		t.Errorf("Run returned %v", err)
	}
}

func TestLossIsRememberedAfterAnAutomaticRestart(t *testing.T) {
	h := enginetest.New(t, nil)
	for _, retried := range []bool{true, false} {
		first, err := New(options(h))
		if err != nil {
			t.Fatal(err)
		}
		first.m.Warnings.Add("records_skipped", "s", "lost", 1)
		first.m.Warnings.Set("waiting_for_system", "s", "waiting")
		o := options(h)
		o.Retried = retried
		if _, err := New(o); err != nil {
			t.Fatal(err)
		}
		if got := h.Metrics.Warnings(); (len(got) == 1) != retried || h.Outage() != "" {
			t.Errorf("with Retried=%v the warnings are %v", retried, got)
		}
	}
}

// Sources and sinks report their active topics. Only repeated reports fill the list again after a reset.
func TestTasksReportActiveTopicsRepeatedly(t *testing.T) {
	t.Parallel()
	h, _, in := enginetest.NewSinkHarness(t, 1, nil)
	read, written := make(chan string, 1000), make(chan string, 1000)
	h.OnTopic = func(topic string) { read <- topic }
	r := run(h)
	h.Produce(in, 0, "a")
	source := enginetest.New(t, nil)
	source.OnTopic = func(topic string) { written <- topic }
	out := source.Topic("out")
	s := run(source)
	for _, side := range []struct {
		topics chan string
		topic  string
		more   func()
	}{{read, in, func() { h.Produce(in, 0, "b") }}, {written, out, func() { source.Source.Add(enginetest.Text(out, "x")) }}} {
		reported := 0
		h.Until("topic "+side.topic+" is reported three times", func() bool {
			side.more()
			select {
			case topic := <-side.topics:
				if topic != side.topic {
					t.Errorf("reported %s", topic)
				}
				reported++
			default:
			}
			return reported == 3
		})
	}
	r.Stop()
	s.Stop()
}
