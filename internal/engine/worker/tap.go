// SPDX-License-Identifier: Apache-2.0

package worker

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/problem"
	"github.com/connectd/connectd/internal/engine/trace"
)

// TapQuery selects the records that a tap shows.
type TapQuery struct {
	// Step is the alias of a transform, trace.Input or trace.Output; "" for all steps.
	Step string
	// Limit is the number of records, Rate how many of them per second, and Time how long to wait for them.
	Limit, Rate int
	Time        time.Duration
}

// Tap calls fn with records that the tasks of a connector process from now on, until a limit of the query is reached,
// fn returns false, ctx ends, or the connector is deleted. It calls opened before the first one. The tap survives
// restarts of tasks, and shows nothing while they are paused or stopped.
func (w *Worker) Tap(ctx context.Context, name string, q TapQuery, opened func(), fn func(trace.Trace) bool) error {
	s, exists := w.config.Connector(name)
	if !exists {
		return problem.NotFound("Connector %s not found", name)
	}
	if err := checkTapStep(name, s.Config["transforms"], q.Step); err != nil {
		return err
	}
	w.mu.Lock()
	c := w.connectors[name]
	w.mu.Unlock()
	if c == nil {
		return problem.Conflict("Connector %s is being deleted", name)
	}
	tap, err := c.taps.Open(q.Step, q.Rate)
	if err != nil {
		return &problem.Error{Status: 429, Message: "Connector " + name + " has the maximum number of taps: close one of them"}
	}
	defer tap.Close()
	opened()
	end := time.NewTimer(q.Time)
	defer end.Stop()
	for n := 0; n < q.Limit; n++ {
		select {
		case t := <-tap.Traces():
			if err := w.readable(t.Topic); err != nil {
				return err
			}
			if !fn(t) {
				return nil
			}
		case <-end.C:
			return nil
		case <-ctx.Done():
			return nil
		case <-c.ctx.Done():
			return nil
		}
	}
	return nil
}

// checkTapStep refuses a step that the connector does not have.
func checkTapStep(name, transforms, step string) error {
	var steps []string
	for _, alias := range strings.Split(transforms, ",") {
		if alias = strings.TrimSpace(alias); alias != "" {
			steps = append(steps, alias)
		}
	}
	steps = append(steps, trace.Input, trace.Output)
	if step == "" || slices.Contains(steps, step) {
		return nil
	}
	if near := connect.Nearest(step, steps); near != "" {
		return problem.NotFound("Connector %s has no step %s: did you mean %s?", name, step, near)
	}
	return problem.NotFound("Connector %s has no step %s, but %s", name, step, strings.Join(steps, ", "))
}
