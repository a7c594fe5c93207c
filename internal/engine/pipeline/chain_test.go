// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"errors"
	"testing"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/control"
	"github.com/connectd/connectd/internal/engine/metrics"
	"github.com/connectd/connectd/internal/engine/plan"
)

// The time of a step does not contain that of later ones, and only the first record of a batch is timed.
func TestCallsOfTransforms(t *testing.T) {
	at := time.Unix(1, 0)
	pass := func(_ *connect.Context, r *connect.Record, emit connect.Emit) error {
		at = at.Add(3)
		emit(r)
		return nil
	}
	slow := func(*connect.Context, *connect.Record, connect.Emit) error {
		at = at.Add(20)
		return errors.New("broken")
	}
	c := New(t.Context(), Options{
		Plan:    &plan.Plan{Steps: []plan.Step{{Alias: "a", Transform: function(pass)}, {Alias: "b", Transform: function(slow)}}},
		Monitor: control.NewMonitor("c", 0, control.Monitor{Now: func() time.Time { return at }}),
	}).chain
	c.use(nil, 0)
	for range 3 {
		if f := c.run(entry{side: -1}, &connect.Record{}); f == nil {
			t.Fatal("the record has not failed")
		}
	}
	var m metrics.Task
	c.countCalls(&m)
	c.countCalls(&m)
	a, b := m.Calls()["a"], m.Calls()["b"]
	if want := (metrics.Calls{Records: 3, Timed: 1, Nanos: 3}); a != want {
		t.Errorf("calls of a are %+v, want %+v", a, want)
	}
	if want := (metrics.Calls{Records: 3, Failures: 3, Timed: 1, Nanos: 20}); b != want {
		t.Errorf("calls of b are %+v, want %+v", b, want)
	}
}

// function is a transform without state.
type function func(c *connect.Context, r *connect.Record, emit connect.Emit) error

func (f function) Apply(c *connect.Context, r *connect.Record, emit connect.Emit) error {
	return f(c, r, emit)
}
