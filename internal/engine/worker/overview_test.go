// SPDX-License-Identifier: Apache-2.0

package worker

import (
	"errors"
	"reflect"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/metrics"
	"github.com/connectd/connectd/internal/engine/secrets"
	"github.com/connectd/connectd/internal/engine/status"
	"github.com/connectd/connectd/internal/testkit"
	"github.com/connectd/connectd/transforms"
)

func TestOverview(t *testing.T) {
	s := newSetting(t)
	registry := metrics.NewRegistry(nil)
	history := metrics.NewHistory(registry)
	s.o.Metrics, s.o.History = registry, history
	s.world.failTimes(1, errors.New("the disk is full"))
	w := s.start(t)
	create(t, w, "broken", source("restart.max.attempts", "0"))
	eventuallyStates(t, w, "broken", "RUNNING 0:FAILED")
	create(t, w, "fine", source())
	eventuallyStates(t, w, "fine", "RUNNING 0:RUNNING")
	task := registry.Task("fine", 0)
	task.Polled.Add(5)
	task.SetPlugin(reporter(func() []connect.Metric {
		return []connect.Metric{{Name: "records_lag_max", Value: 3}, {Name: "slot_lag_bytes", Value: 99}}
	}))
	history.Sample()

	o := w.Statuses.Overview(0)
	if o.Next != 1 || o.IntervalMs != 5000 || len(o.Connectors) != 2 {
		t.Fatalf("the overview is %+v", o)
	}
	broken, fine := o.Connectors[0], o.Connectors[1]
	if broken.State != "FAILED" || broken.Error != "the disk is full" || !reflect.DeepEqual(broken.Tasks, map[string]int{"FAILED": 1}) {
		t.Errorf("the failed connector is %+v", broken)
	}
	if fine.State != "RUNNING" || fine.Type != "source" || fine.Class != "FakeSource" || fine.Read != 5 || *fine.Lag != 3 || *fine.LagBytes != 99 ||
		!reflect.DeepEqual(fine.Samples, [][3]int64{{5, 0, 0}}) {
		t.Errorf("the running connector is %+v", fine)
	}
}

func TestPipeline(t *testing.T) {
	s := newSetting(t)
	s.o.Plugins.Transforms = transforms.Plugins()
	s.o.Metrics = metrics.NewRegistry(nil)
	s.o.Providers = secrets.Providers{"env": func(string, string) (string, bool, error) { return "verysecret", true, nil }}
	w := s.start(t)
	create(t, w, "c", source("topic", "out", "errors.deadletterqueue.topic.name", "dead", "transforms", "f",
		"transforms.f.type", "Filter", "transforms.f.condition", "value.x != '${env:X}'"))
	task := s.o.Metrics.Task("c", 0)
	task.Puts.Add(2) // a source has none of its own
	task.PutNanos.Add(3_456_789)
	task.AddCalls("f", metrics.Calls{Records: 5, Failures: 1, Timed: 2, Nanos: 7_000})
	eventuallyStates(t, w, "c", "RUNNING 0:RUNNING")
	p, err := w.Statuses.Pipeline("c")
	testkit.Must(t, err)
	if p.Activity.Puts != 2 || p.Activity.PutMs != 3.456 {
		t.Errorf("the activity is %+v", p.Activity)
	}
	if got := p.Activity.Transforms["f"]; got != (status.TransformActivity{Records: 5, Failures: 1, Timed: 2, TimedMs: 0.007}) {
		t.Errorf("the activity of the transform is %+v", got)
	}
	p.Activity = status.StageActivity{}
	want := status.Pipeline{From: "FakeSource f", To: "topic out", Topics: []string{}, DeadLetterQueue: "dead",
		Steps: []status.Step{{Name: "f", Type: "Filter", Text: "keep records where value.x != '${env:X}'"}}}
	if !reflect.DeepEqual(p, want) {
		t.Errorf("the pipeline is %+v", p)
	}
	if _, err := w.Statuses.Pipeline("nobody"); code(err) != 404 {
		t.Errorf("unknown connector: %v", err)
	}
}

// reporter is a task with metrics of its own.
type reporter func() []connect.Metric

func (r reporter) Metrics() []connect.Metric { return r() }
