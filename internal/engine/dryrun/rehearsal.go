// SPDX-License-Identifier: Apache-2.0

package dryrun

import (
	"context"
	"fmt"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/control"
	"github.com/connectd/connectd/internal/engine/pipeline"
	"github.com/connectd/connectd/internal/engine/plan"
	"github.com/connectd/connectd/internal/engine/state"
	"github.com/connectd/connectd/internal/engine/trace"
)

// Rehearsal runs the transforms of a connector on records that the caller supplies, with empty state in
// memory: without a worker, topics and converters. All records are in one task partition. It is for one
// goroutine.
type Rehearsal struct {
	plan *plan.Plan
	m    *control.Monitor
	p    *pipeline.Pipeline
	b    connect.Batch
	out  output
}

// NewRehearsal makes the transforms. The errors are those of plan.Build.
func NewRehearsal(ctx context.Context, o plan.Options) (*Rehearsal, error) {
	return newRehearsal(ctx, o, nil)
}

func newRehearsal(ctx context.Context, o plan.Options, taps *trace.Taps) (_ *Rehearsal, err error) {
	r := &Rehearsal{m: control.NewMonitor(o.Connector, o.Task, control.Monitor{Log: o.Log, Taps: taps})}
	o.Log, o.Warnings = r.m.Log, r.m.Warnings
	if r.plan, err = plan.Build(o); err != nil {
		return nil, err
	}
	r.p = pipeline.New(ctx, pipeline.Options{Plan: r.plan, Monitor: r.m, Output: &r.out, Trial: true})
	if steps := r.plan.StateSteps(); len(steps) > 0 {
		tables, err := state.Open(ctx, state.Options{Group: "rehearsal", Connector: o.Connector, Steps: steps, Partitions: []int32{0}, Changelog: noChangelog{}})
		if err != nil {
			r.Close()
			return nil, err
		}
		r.p.Attach(tables)
	}
	return r, nil
}

// Process passes a record through the transforms and returns copies of what they emit, also for timers
// that are due. A record of a topic that a transform reads goes there, and any other one to the first
// transform. After an error the record has left no trace.
func (r *Rehearsal) Process(rec connect.Record) ([]connect.Record, error) {
	r.out.records, rec.TaskPartition = nil, 0
	var entries []*pipeline.Input
	for i := range r.plan.Steps {
		for n, side := range r.plan.Steps[i].SideInputs {
			if side.Topic == rec.Topic {
				entries = append(entries, pipeline.DecodedInput(i, n))
			}
		}
	}
	if len(entries) == 0 {
		entries = append(entries, pipeline.DecodedInput(0, -1))
		if s := r.plan.Source; s != nil && s.OutputTopic != nil {
			rec.Topic = r.plan.OutputTopic(rec.Topic)
		}
	}
	for _, in := range entries {
		r.b.Reset()
		*r.b.Add(0) = rec
		r.p.Use(&r.b, 0)
		if f := r.p.Try(in, &r.b, 0); f != nil {
			return nil, fmt.Errorf("%s: %w", f.Class, f.Err)
		}
	}
	return r.out.records, nil
}

// SideTopics returns the topics that transforms read.
func (r *Rehearsal) SideTopics() []string {
	var all []string
	for _, s := range r.plan.Explain() {
		all = append(all, s.Reads...)
	}
	return all
}

// Close closes the plugins.
func (r *Rehearsal) Close() { r.plan.Close() }

// output collects copies of records, or checks them.
type output struct {
	records []connect.Record
	check   func(*connect.Record, *pipeline.Current) *pipeline.Failure // nil to collect
}

// Write implements pipeline.Output.
func (o *output) Write(r *connect.Record, from *pipeline.Current) *pipeline.Failure {
	if o.check != nil {
		return o.check(r, from)
	}
	out := *r
	out.Topic, out.Key, out.Value, out.Headers = strings.Clone(r.Topic), connect.Clone(r.Key), connect.Clone(r.Value), nil
	for _, h := range r.Headers {
		out.Headers = append(out.Headers, connect.Header{Key: strings.Clone(h.Key), Schema: h.Schema, Value: connect.Clone(h.Value)})
	}
	o.records = append(o.records, out)
	return nil
}

// A trial has neither dead letters nor pauses, and its failure drops all outputs.
func (*output) WriteDeadLetter(*pipeline.DeadLetter) error { return nil }
func (*output) BeforePause() error                         { return nil }
func (*output) Mark() pipeline.Mark                        { return pipeline.Mark{} }
func (*output) Rollback(pipeline.Mark)                     {}

// noChangelog is that of state without a history.
type noChangelog struct{}

// Bounds implements state.Changelog.
func (noChangelog) Bounds(context.Context, string, int32) (start, end int64, err error) {
	return 0, 0, nil
}

// Replay implements state.Changelog.
func (noChangelog) Replay(context.Context, string, int32, int64, func(int64, []byte, []byte) error) (int64, error) {
	return 0, nil
}
