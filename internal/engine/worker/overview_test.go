// SPDX-License-Identifier: Apache-2.0

package worker

import (
	"errors"
	"reflect"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/metrics"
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

// reporter is a task with metrics of its own.
type reporter func() []connect.Metric

func (r reporter) Metrics() []connect.Metric { return r() }
