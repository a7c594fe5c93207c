// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"errors"
	"log/slog"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/state"
	"github.com/connectd/connectd/internal/format"
	"github.com/connectd/connectd/internal/testkit"
)

// tracked is a converter, a stateful transform or a predicate that counts how often it is closed. Each Close fails.
type tracked struct {
	connect.Converter
	connect.HeaderConverter
	stateful
	connect.Predicate
	context connect.TransformContext
	closed  int
}

func (p *tracked) Close() error {
	p.closed++
	panic("it cannot be closed")
}

// tracker has all plugins that plans have created.
type tracker struct{ made []*tracked }

func (k *tracker) make(c connect.TransformContext) *tracked {
	k.made = append(k.made, &tracked{context: c})
	return k.made[len(k.made)-1]
}

// options returns those of a source with three converters, and a transform with a predicate. more is laid over its settings.
func (k *tracker) options(more map[string]string) Options {
	info := func(class string) connect.PluginInfo {
		return connect.PluginInfo{Class: class, Config: connect.Define(connect.IntKey("n", 1, ""))}
	}
	config := map[string]string{
		"name": "c", "connector.class": "In", "key.converter": "Tracked", "value.converter": "Tracked", "header.converter": "Tracked",
		"transforms": "a", "transforms.a.type": "Sum", "transforms.a.predicate": "p", "predicates": "p", "predicates.p.type": "Holds",
	}
	maps.Copy(config, more)
	return Options{Connector: "c", Group: "g", Config: config, Plugins: &connect.Plugins{
		Sources: []connect.SourcePlugin{{PluginInfo: info("In")}},
		Sinks:   []connect.SinkPlugin{{PluginInfo: info("Out")}},
		Converters: append(format.Plugins(), connect.ConverterPlugin{
			PluginInfo: info("Tracked"),
			New: func(connect.ConverterContext) (connect.Converter, error) {
				return k.make(connect.TransformContext{}), nil
			},
			NewHeader: func(connect.ConverterContext) (connect.HeaderConverter, error) {
				return k.make(connect.TransformContext{}), nil
			},
		}),
		Transforms: []connect.TransformPlugin{
			{PluginInfo: info("Sum"), New: func(c connect.TransformContext) (connect.Transform, error) { return k.make(c), nil }},
			{PluginInfo: info("Panics"), New: func(connect.TransformContext) (connect.Transform, error) { panic("a bug") }},
		},
		Predicates: []connect.PredicatePlugin{{PluginInfo: info("Holds"), New: func(c connect.TransformContext) (connect.Predicate, error) { return k.make(c), nil }}},
	}}
}

// closed returns how often each plugin was closed, in the order of their creation.
func (k *tracker) closed() (counts []int) {
	for _, p := range k.made {
		counts = append(counts, p.closed)
	}
	return counts
}

func TestSettingsOfAPlan(t *testing.T) {
	type settings struct {
		Errors             Errors
		Transactional      bool
		Boundary           string
		Interval, MaxIdle  time.Duration
		Memory             int64
		Store              state.Kind
		KeepState, Pattern bool
		Topics             []string
	}
	for name, c := range map[string]struct {
		config map[string]string
		change func(*settings)
	}{
		"defaults": {nil, func(*settings) {}},
		"errors": {map[string]string{
			"errors.tolerance": "all", "errors.log.enable": "true", "errors.log.include.messages": "true", "errors.retry.timeout": "5000", "errors.retry.delay.max.ms": "20",
			"errors.deadletterqueue.topic.name": "dead", "errors.deadletterqueue.context.headers.enable": "false", "errors.deadletterqueue.topic.replication.factor": "2",
		}, func(s *settings) {
			s.Errors = Errors{
				Tolerant: true, Log: true, LogMessages: true, RetryTimeout: 5 * time.Second, RetryMaxDelay: 20 * time.Millisecond,
				Topic: "dead", Replication: 2, ReplicationSet: true,
			}
		}},
		"transactions": {map[string]string{"transaction.boundary": "interval", "transaction.boundary.interval.ms": "250", "max.task.idle.ms": "3000"}, func(s *settings) {
			s.Boundary, s.Interval, s.MaxIdle = BoundaryInterval, 250*time.Millisecond, 3*time.Second
		}},
		"at least once": {map[string]string{"delivery": "at-least-once", "transforms": ""}, func(s *settings) { s.Transactional = false }},
		"state": {map[string]string{"memory.max.bytes": "2000000", "state.store": "disk", "state.offsets.missing": "keep"}, func(s *settings) {
			s.Memory, s.Store, s.KeepState = 2_000_000, "disk", true
		}},
		"a sink with state": {map[string]string{"connector.class": "Out", "topics": "a, b"}, func(s *settings) {
			s.Boundary, s.Interval, s.Topics = "", 0, []string{"a", "b"}
		}},
		"a sink without state": {map[string]string{"connector.class": "Out", "topics.regex": "a.*", "transforms": ""}, func(s *settings) {
			s.Boundary, s.Interval, s.Pattern, s.Transactional = "", 0, true, false
		}},
	} {
		t.Run(name, func(t *testing.T) {
			o := new(tracker).options(c.config)
			o.Worker = Worker{FlushInterval: 7 * time.Second, ConnectorMemory: 9 << 20}
			p, err := Build(o)
			testkit.Must(t, err)
			want := settings{
				Errors: Errors{RetryMaxDelay: time.Minute, Replication: 3, Headers: p.Source != nil}, Transactional: true, Boundary: BoundaryPoll, Interval: 7 * time.Second, Memory: 9 << 20, Store: "memory",
			}
			c.change(&want)
			got := settings{p.Errors, p.Transactional, p.Boundary, p.BoundaryInterval, p.MaxIdle, p.MemoryLimit, p.StateStore, p.KeepState, p.TopicsPattern != nil, p.Topics}
			if diff := cmp.Diff(want, got, cmpopts.EquateEmpty()); diff != "" {
				t.Errorf("(-want +got)\n%s", diff)
			}
		})
	}
}

func TestDescribingOnlyNeedsValidSteps(t *testing.T) {
	for key, ofStep := range map[string]bool{
		"n": false, "value.converter": false, "key.converter.n": false, "producer.override.max.request.size": false,
		"transforms.a.type": true, "transforms.a.n": true, "predicates.p.n": true,
	} {
		for _, purpose := range []Purpose{ToRun, ToValidate, ToDescribe} {
			o := new(tracker).options(map[string]string{key: "wrong"})
			o.Purpose = purpose
			p, err := Build(o)
			var errs connect.ConfigErrors
			if purpose == ToDescribe && !ofStep {
				if err != nil || p.StatefulStep("a") == nil {
					t.Errorf("with a mistake in %s the steps cannot be described: %v", key, err)
				}
			} else if !errors.As(err, &errs) || len(errs) != 1 || errs[0].Key != key {
				t.Errorf("purpose %d: a mistake in %s gives %v", purpose, key, err)
			}
		}
	}
}

func TestOnlyStepsThatRunMayConnect(t *testing.T) {
	for _, purpose := range []Purpose{ToRun, ToValidate, ToDescribe} {
		o := new(tracker).options(nil)
		o.Purpose = purpose
		p, err := Build(o)
		testkit.Must(t, err)
		for _, plugin := range []any{p.Steps[0].Transform, p.Steps[0].Predicate} {
			if c := plugin.(*tracked).context; c.Offline != (purpose != ToRun) {
				t.Errorf("purpose %d: Offline of %s is %t", purpose, c.Alias, c.Offline)
			}
		}
	}
}

func TestPluginsAreClosedOnce(t *testing.T) {
	for name, c := range map[string]struct {
		config map[string]string
		made   int
		fails  bool
	}{
		"a source":                        {nil, 5, false},
		"a sink":                          {map[string]string{"connector.class": "Out", "topics": "in"}, 5, false},
		"other converters for reading":    {map[string]string{"source.key.converter": "Tracked", "source.value.converter": "Tracked"}, 7, false},
		"a predicate that no step has":    {map[string]string{"predicates": "p,q", "predicates.q.type": "Holds"}, 6, false},
		"a mistake in the connector":      {map[string]string{"n": "wrong"}, 5, true},
		"a mistake in the last converter": {map[string]string{"header.converter": "wrong"}, 4, true},
		"a panic of a later step":         {map[string]string{"transforms": "a,b", "transforms.b.type": "Panics"}, 2, true},
	} {
		t.Run(name, func(t *testing.T) {
			var k tracker
			p, err := Build(k.options(c.config))
			if (err != nil) != c.fails {
				t.Fatalf("Build returned %v", err)
			}
			if err == nil {
				if slices.Max(k.closed()) > 0 {
					t.Errorf("Build has closed plugins: %v", k.closed())
				}
				p.Close()
				p.Close()
			}
			if got := k.closed(); !slices.Equal(got, slices.Repeat([]int{1}, c.made)) {
				t.Errorf("the plugins were closed %v times, want %d of them once", got, c.made)
			}
		})
	}
}

func TestCopyHasItsOwnInstanceOfAStep(t *testing.T) {
	var k tracker
	o := k.options(map[string]string{"transforms": "first,a", "transforms.first.type": "Sum", "transforms.a.n": "7"})
	o.Warnings = connect.NewWarnings(slog.New(slog.DiscardHandler))
	p, err := Build(o)
	testkit.Must(t, err)
	own := len(k.made)
	c, err := p.Copy("a")
	testkit.Must(t, err)
	if len(c.Steps) != 1 || len(p.Steps) != 2 || c.Steps[0].Transform == p.Steps[1].Transform {
		t.Fatalf("the copy has the steps %v, and the plan %v", c.Steps, p.Steps)
	}
	if got := c.Steps[0].Transform.(*tracked).context; got.Alias != "a" || got.Config.Int("n") != 7 || got.Warnings != nil {
		t.Errorf("the copy was created with %+v", got)
	}
	c.Close()
	if got := k.closed(); slices.Max(got[:own]) != 0 || !slices.Equal(got[own:], []int{1, 1}) {
		t.Errorf("the plugins were closed %v times, want only the transform and predicate of the copy", got)
	}
}
