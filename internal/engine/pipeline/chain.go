// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"errors"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/metrics"
	"github.com/connectd/connectd/internal/engine/plan"
	"github.com/connectd/connectd/internal/engine/state"
	"github.com/connectd/connectd/internal/engine/trace"
)

// step is one transform of the chain, with its predicate.
type step struct {
	plan.Step
	index int           // in the chain
	timed connect.Timed // nil if it sets no timers

	ctx       connect.Context
	emit      connect.Emit // passes what Apply emits to the next step
	emitTimer connect.Emit // the same for OnTimer
	tables    []*state.Table
	calls     metrics.Calls // since the last countCalls
}

// droppedRecords counts records that a step has dropped for one reason.
type droppedRecords struct {
	step, n int
	why     *connect.DropReason
}

// chain is the transforms of a connector. It runs on the goroutine of the pipeline.
type chain struct {
	steps    []step
	pipeline *Pipeline
	failed   *Failure         // of the current record
	dropped  []droppedRecords // since the last Report

	stage     int   // of the current record
	partition int32 // task partition whose state the steps of the stage use
	source    int32 // Source of the current record

	running int  // the step that is running; len(steps) for the output
	testing bool // its predicate is

	timing  bool          // whether calls are timed: for the first record of a batch, but once in a millisecond at most
	timedAt int64         // the read time of the batch for which that was decided last
	later   time.Duration // what later steps have taken during the current call

	tapped   []*trace.Tap    // the open ones when the current batch began
	recorder *trace.Recorder // made for the first tap
	trace    *trace.Recorder // the same while it records the current record; nil otherwise
}

// newChain connects the steps of the plan with each other, and the last one to the pipeline.
func newChain(p *Pipeline) *chain {
	c := &chain{steps: make([]step, len(p.plan.Steps)), pipeline: p, partition: -1, timedAt: -1}
	for i := range c.steps {
		s := &c.steps[i]
		s.Step, s.index = p.plan.Steps[i], i
		s.timed, _ = s.Transform.(connect.Timed)
		s.ctx.ReportDropped = func(n int, why *connect.DropReason) { c.dropped = append(c.dropped, droppedRecords{i, n, why}) }
		s.emit = func(r *connect.Record) {
			c.pass(i+1, r)
			c.running = i
		}
		if s.Repartition != nil {
			s.emit = func(r *connect.Record) { c.passOn(i, r) }
		}
		s.emitTimer = func(r *connect.Record) { c.passTimer(i+1, r) }
	}
	return c
}

// attach gives the steps their tables.
func (c *chain) attach(t *state.Tables) {
	c.partition = -1
	stateful := 0
	for i := range c.steps {
		s := &c.steps[i]
		if s.State == nil {
			continue
		}
		s.tables = nil
		for _, p := range t.Partitions(s.Alias) {
			table := t.Table(stateful, p)
			for int(p) >= len(s.tables) {
				s.tables = append(s.tables, nil)
			}
			s.tables[p] = table
			if s.timed != nil {
				table.OnTimer(func(at int64, key []byte) { c.fire(i, at, key) })
			}
		}
		stateful++
	}
}

// use sets the arena and the read time of the current batch, and looks for taps.
func (c *chain) use(a *connect.Arena, readAt int64) {
	// A join takes turns between the batches of its inputs, often for a single record.
	c.tapped, c.timing, c.timedAt = c.pipeline.m.Taps.Active(), c.timing || readAt != c.timedAt, readAt
	for i := range c.steps {
		c.steps[i].ctx.Arena, c.steps[i].ctx.ReadAt = a, readAt
	}
}

// usePartition makes the steps of a stage use the state of a task partition.
func (c *chain) usePartition(stage int, partition int32) {
	c.stage, c.partition = stage, partition
	for i := range c.steps {
		if s := &c.steps[i]; s.State != nil && s.Stage == stage {
			s.ctx.State = s.tables[partition]
		}
	}
}

// entry is where the records of an input enter the chain.
type entry struct {
	step int
	side int // number of the side input of that step; -1 for the records of the step before
}

// run passes one record through the steps from its entry on. They may change r. After a failure the
// caller has to roll back outputs and state.
func (c *chain) run(at entry, r *connect.Record) *Failure {
	c.running = at.step
	if stage := c.stageOf(at.step); r.TaskPartition != c.partition || stage != c.stage {
		c.usePartition(stage, r.TaskPartition)
	}
	c.source, c.failed, c.later = r.Source, nil, 0
	if c.trace != nil {
		c.trace.Enter()
	}
	if at.side < 0 {
		c.pass(at.step, r)
		c.timing = false
		return c.failed
	}
	s := &c.steps[at.step]
	if c.trace != nil {
		c.trace.Reach(at.step, r)
	}
	if err := c.call(s, func() error { return s.SideInputs[at.side].Apply(&s.ctx, r, s.emit) }); err != nil {
		c.failAt(at.step, err)
	}
	c.timing = false
	return c.failed
}

// stageOf returns the stage of a step, or of what follows the last one.
func (c *chain) stageOf(step int) int {
	switch {
	case len(c.steps) == 0:
		return 0
	case step < len(c.steps):
		return c.steps[step].Stage
	}
	last := &c.steps[len(c.steps)-1]
	if last.Repartition != nil {
		return last.Stage + 1
	}
	return last.Stage
}

// pass passes a record to step i and, through it, to the steps after it.
func (c *chain) pass(i int, r *connect.Record) {
	if c.failed != nil {
		return
	}
	if c.trace != nil {
		c.trace.Reach(i, r)
	}
	if c.running = i; i == len(c.steps) {
		r.Source, r.TaskPartition = c.source, c.partition
		c.deliver(r)
		c.blame(r)
		return
	}
	s := &c.steps[i]
	if s.Predicate != nil {
		c.testing = true
		holds, err := s.Predicate.Test(&s.ctx, r)
		c.testing = false
		if err != nil {
			c.fail(s.PredicateClass, err)
			c.blame(r)
			return
		}
		if holds == s.Negate {
			if c.trace != nil {
				c.trace.Bypass(i)
			}
			c.pass(i+1, r)
			return
		}
	}
	if err := c.apply(s, r); err != nil {
		c.failAt(i, err)
		c.blame(r)
	}
}

// blame adds the record that a step got to its failure. The steps before it, which return afterwards, do not replace it.
func (c *chain) blame(r *connect.Record) {
	if c.failed != nil && c.failed.record == nil {
		failed := *r // only this copy is allocated
		c.failed.record = &failed
	}
}

// passOn passes what a Repartition step emits to the next stage.
func (c *chain) passOn(i int, r *connect.Record) {
	if c.failed != nil {
		return
	}
	stage, partition := c.stage, c.partition
	if c.pipeline.stages == nil {
		c.usePartition(stage+1, partition)
		c.pass(i+1, r)
		c.usePartition(stage, partition)
		return
	}
	if c.trace != nil {
		c.trace.Leave(i, r)
	}
	s := &c.steps[i]
	c.failed = c.pipeline.stages.Repartition(r, s.Stage+1, partition, s.tables[partition].StreamTime())
}

// failAt records that a step has failed.
func (c *chain) failAt(i int, err error) {
	if c.trace != nil && c.failed == nil {
		c.trace.Fail(i, errors.New(c.pipeline.errors.redacted(err.Error())))
	}
	c.steps[i].calls.Failures++
	c.fail(c.steps[i].Class, err)
}

func (c *chain) fail(class string, err error) {
	if c.failed == nil {
		c.failed = &Failure{Stage: connect.StageTransformation, Class: class, Err: err}
	}
}

// apply calls a transform for a record.
func (c *chain) apply(s *step, r *connect.Record) error {
	if c.timing {
		return c.call(s, func() error { return s.Transform.Apply(&s.ctx, r, s.emit) })
	}
	s.calls.Records++
	return s.Transform.Apply(&s.ctx, r, s.emit)
}

// call counts a call of a step, and times it if it is for the first record of a batch. Since later steps run within
// the call, their time is subtracted.
func (c *chain) call(s *step, fn func() error) error {
	s.calls.Records++
	if !c.timing {
		return fn()
	}
	start, outer := c.pipeline.m.Now(), c.later
	c.later = 0
	err := fn()
	took := c.pipeline.m.Now().Sub(start)
	s.calls.Timed++
	s.calls.Nanos += int64(took - c.later)
	c.later = outer + took
	return err
}

// deliver passes a record to the output.
func (c *chain) deliver(r *connect.Record) {
	if !c.timing {
		c.failed = c.pipeline.deliver(r)
		return
	}
	start := c.pipeline.m.Now()
	c.failed = c.pipeline.deliver(r)
	c.later += c.pipeline.m.Now().Sub(start)
}

// countCalls adds the calls since the last time to the metrics.
func (c *chain) countCalls(m *metrics.Task) {
	for i := range c.steps {
		if s := &c.steps[i]; s.calls != (metrics.Calls{}) {
			m.AddCalls(s.Alias, s.calls)
			s.calls = metrics.Calls{}
		}
	}
}
