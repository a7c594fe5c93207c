// SPDX-License-Identifier: Apache-2.0

package live

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/problem"
	"github.com/connectd/connectd/internal/engine/trace"
	"github.com/connectd/connectd/internal/engine/worker/catalog"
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
func (t *Tasks) Tap(ctx context.Context, name string, q TapQuery, opened func(), fn func(trace.Trace) bool) error {
	s, err := t.Catalog.Find(name)
	if err != nil {
		return err
	}
	if err := checkTapStep(name, catalog.Transforms(s.Config), q.Step); err != nil {
		return err
	}
	c := t.Running(name)
	if c.Taps == nil {
		return problem.Conflict("Connector %s is being deleted", name)
	}
	tap, err := c.Taps.Open(q.Step, q.Rate)
	if err != nil {
		return &problem.Error{Status: 429, Message: "Connector " + name + " has the maximum number of taps: close one of them"}
	}
	defer tap.Close()
	opened()
	end := time.NewTimer(q.Time)
	defer end.Stop()
	for n := 0; n < q.Limit; n++ {
		select {
		case record := <-tap.Traces():
			if err := t.Readable(record.Topic); err != nil {
				return err
			}
			if !fn(record) {
				return nil
			}
		case <-end.C:
			return nil
		case <-ctx.Done():
			return nil
		case <-c.Done:
			return nil
		}
	}
	return nil
}

// checkTapStep refuses a step that the connector does not have.
func checkTapStep(name string, steps []string, step string) error {
	steps = append(steps, trace.Input, trace.Output)
	if step == "" || slices.Contains(steps, step) {
		return nil
	}
	if near := connect.Nearest(step, steps); near != "" {
		return problem.NotFound("Connector %s has no step %s: did you mean %s?", name, step, near)
	}
	return problem.NotFound("Connector %s has no step %s, but %s", name, step, strings.Join(steps, ", "))
}
