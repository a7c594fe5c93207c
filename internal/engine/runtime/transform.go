// SPDX-License-Identifier: Apache-2.0

package runtime

import (
	"cmp"
	"log/slog"
	"slices"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/metrics"
	"github.com/connectd/connectd/internal/engine/state"
	"github.com/connectd/connectd/internal/engine/trace"
)

// failure says at which stage a record failed, and why.
type failure struct {
	stage connect.Stage
	class string // the plugin or Java class that ran
	err   error
	// released is the output of a timer that failed; nil if the input record did.
	released *connect.Record
	// record is what the step that failed got; nil if it is the input record.
	record *connect.Record
	// decoding says that a converter could not read the record, as opposed to writing it.
	decoding bool
}

// step is one transform of the chain, with its predicate.
type step struct {
	alias, class, stateName string
	index                   int  // in the chain
	allowEmpty              bool // may start without state although there are offsets
	transform               connect.Transform
	declared                connect.Declaration
	timed                   connect.Timed // nil if it sets no timers
	spec                    connect.StateSpec
	stateful                int // number among the stateful steps; -1 for none
	stage                   int // see stage
	predicate               connect.Predicate
	predicateClass          string
	negate                  bool
	routes                  bool // may change the topic

	ctx       connect.Context
	emit      connect.Emit // passes what Apply emits to the next step
	emitTimer connect.Emit // the same for OnTimer
	tables    []*state.Table
	calls     metrics.Calls // since the last countCalls
}

// stateID is the name under which the step has its state.
func (s *step) stateID() string { return cmp.Or(s.stateName, s.alias) }

// droppedRecords counts records that a step has dropped for one reason.
type droppedRecords struct {
	step, n int
	why     *connect.DropReason
}

// chain is the transforms of a connector. It runs on the goroutine of the pipeline.
type chain struct {
	steps    []step
	pipeline *pipeline
	failed   *failure         // of the current record
	dropped  []droppedRecords // since the last countDropped

	stage     int   // of the current record
	partition int32 // task partition whose state the steps of the stage use
	source    int32 // Source of the current record

	running int  // the step that is running; len(steps) for the output
	testing bool // its predicate is

	timing  bool          // whether calls are timed: for the first record of a batch, but once in a millisecond at most
	timedAt int64         // the read time of the batch for which that was decided last
	later   time.Duration // what later steps have taken during the current call

	taps     *trace.Taps  // of the connector; can be nil
	tapped   []*trace.Tap // the open ones when the current batch began
	task     int
	recorder *trace.Recorder // made for the first tap
	trace    *trace.Recorder // the same while it records the current record; nil otherwise
}

// begin connects the last step to the pipeline.
func (c *chain) begin(p *pipeline) {
	c.pipeline, c.partition, c.timedAt = p, -1, -1
	for i := range c.steps {
		s := &c.steps[i]
		s.ctx.ReportDropped = func(n int, why *connect.DropReason) { c.dropped = append(c.dropped, droppedRecords{i, n, why}) }
		s.emit = func(r *connect.Record) {
			c.pass(i+1, r)
			c.running = i
		}
		if s.declared.Repartition != nil {
			s.emit = func(r *connect.Record) { c.passOn(i, r) }
		}
		s.emitTimer = func(r *connect.Record) { c.passTimer(i+1, r) }
	}
}

// stateSteps describes the stateful steps in order.
func (c *chain) stateSteps() []state.Step {
	var out []state.Step
	for i := range c.steps {
		if s := &c.steps[i]; s.stateful >= 0 {
			out = append(out, state.Step{Alias: s.alias, Name: s.stateName, Spec: s.spec, AllowEmpty: s.allowEmpty})
		}
	}
	return out
}

// statefulStep finds a stateful step by its alias or state name; nil if there is none.
func (c *chain) statefulStep(name string) *step {
	for i := range c.steps {
		if s := &c.steps[i]; s.stateful >= 0 && (s.alias == name || s.stateName == name && name != "") {
			return s
		}
	}
	return nil
}

// attach gives the steps their tables.
func (c *chain) attach(t *state.Tables) {
	c.partition = -1
	for i := range c.steps {
		s := &c.steps[i]
		if s.stateful < 0 {
			continue
		}
		s.tables = nil
		for _, p := range t.Partitions(s.alias) {
			table := t.Table(s.stateful, p)
			for int(p) >= len(s.tables) {
				s.tables = append(s.tables, nil)
			}
			s.tables[p] = table
			if s.timed != nil {
				table.OnTimer(func(at int64, key []byte) { c.fire(i, at, key) })
			}
		}
	}
}

// add appends a step.
func (c *chain) add(s step) {
	s.index, s.stateful = len(c.steps), -1
	if st, ok := s.transform.(connect.Stateful); ok {
		s.spec, s.stateful = st.StateSpec(), len(c.stateSteps())
	}
	s.timed, _ = s.transform.(connect.Timed)
	if n := len(c.steps); n > 0 {
		s.stage = c.steps[n-1].stage
		if c.steps[n-1].declared.Repartition != nil {
			s.stage++
			// Are the records that the step before brings together the groups of this one?
			sameGroups := s.declared.GroupedBy != "" && s.declared.GroupedBy == c.steps[n-1].declared.GroupedBy
			s.spec.ByRecordKey = s.spec.ByRecordKey || sameGroups
		}
	}
	c.steps = append(c.steps, s)
}

// repartitions reports whether any step repartitions. Unlike most of the chain, it may be called while the task runs.
func (c *chain) repartitions() bool {
	for i := range c.steps {
		if c.steps[i].declared.Repartition != nil {
			return true
		}
	}
	return false
}

// stateful reports whether any step keeps state.
func (c *chain) stateful() bool {
	return slices.ContainsFunc(c.steps, func(s step) bool { return s.stateful >= 0 })
}

// timed reports whether any step sets timers.
func (c *chain) timed() bool {
	return slices.ContainsFunc(c.steps, func(s step) bool { return s.timed != nil })
}

// owns reports whether the state of a task partition of the first stage is open.
func (c *chain) owns(p int32) bool {
	for i := range c.steps {
		if s := &c.steps[i]; s.stateful >= 0 && s.stage == 0 {
			return p >= 0 && int(p) < len(s.tables) && s.tables[p] != nil
		}
	}
	return true
}

// use sets the arena and the read time of the current batch, and looks for taps.
func (c *chain) use(a *connect.Arena, readAt int64) {
	// A join takes turns between the batches of its inputs, often for a single record.
	c.tapped, c.timing, c.timedAt = c.taps.Active(), c.timing || readAt != c.timedAt, readAt
	for i := range c.steps {
		c.steps[i].ctx.Arena, c.steps[i].ctx.ReadAt = a, readAt
	}
}

// usePartition makes the steps of a stage use the state of a task partition.
func (c *chain) usePartition(stage int, partition int32) {
	c.stage, c.partition = stage, partition
	for i := range c.steps {
		if s := &c.steps[i]; s.stateful >= 0 && s.stage == stage {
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
func (c *chain) run(at entry, r *connect.Record) *failure {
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
	if err := c.call(s, func() error { return s.declared.SideInputs[at.side].Apply(&s.ctx, r, s.emit) }); err != nil {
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
		return c.steps[step].stage
	}
	last := &c.steps[len(c.steps)-1]
	if last.declared.Repartition != nil {
		return last.stage + 1
	}
	return last.stage
}

// waits reports whether a step has timers in a task partition that are not due yet.
func (c *chain) waits(stage int, partition int32) bool {
	return slices.ContainsFunc(c.steps, func(s step) bool {
		return s.stage == stage && s.timed != nil && s.tables[partition].Waits()
	})
}

// timers calls fn for the timed steps of a stage with their state in a task partition, whose timers
// may fire.
func (c *chain) timers(stage int, partition int32, fn func(s *step, t *state.Table)) *failure {
	c.usePartition(stage, partition)
	c.failed = nil
	for i := range c.steps {
		if s := &c.steps[i]; s.timed != nil && s.stage == stage {
			c.guarded(i, func() { fn(s, s.tables[partition]) })
		}
	}
	return c.failed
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
	if s.predicate != nil {
		c.testing = true
		holds, err := s.predicate.Test(&s.ctx, r)
		c.testing = false
		if err != nil {
			c.fail(s.predicateClass, err)
			c.blame(r)
			return
		}
		if holds == s.negate {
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

// passOn passes what a Repartition step emits to the topic between the stages.
func (c *chain) passOn(i int, r *connect.Record) {
	if c.failed == nil {
		c.failed = c.pipeline.repartition(i, r)
	}
}

// failAt records that a step has failed.
func (c *chain) failAt(i int, err error) {
	if c.trace != nil && c.failed == nil {
		c.trace.Fail(i, err)
	}
	c.steps[i].calls.Failures++
	c.fail(c.steps[i].class, err)
}

func (c *chain) fail(class string, err error) {
	if c.failed == nil {
		c.failed = &failure{stage: connect.StageTransformation, class: class, err: err}
	}
}

// fire calls a timer that is due. If the transform fails, the changes of the timer are rolled
// back, and it does not fire again.
func (c *chain) fire(i int, at int64, key []byte) {
	if c.failed != nil {
		return
	}
	s := &c.steps[i]
	c.runTimer(s, at, key, func() error { return s.timed.OnTimer(&s.ctx, at, key, s.emitTimer) })
}

// runTimer calls fn, which handles a timer. If fn fails, its changes are rolled back, and ok is false.
func (c *chain) runTimer(s *step, at int64, key []byte, fn func() error) (ok bool) {
	before := c.pipeline.savepoint()
	c.guarded(s.index, func() {
		if err := fn(); err != nil {
			c.fail(s.class, err)
		}
	})
	if c.failed == nil || c.failed.released != nil { // an output has failed, and passTimer has handled it
		return true
	}
	r := connect.Record{Partition: connect.NoPartition, Source: c.source, TaskPartition: c.partition, Timestamp: at, Key: connect.Bytes(key)}
	c.recoverTimer(before, &r)
	return false
}

// passTimer passes a record that a timer released to the steps after it. If the record fails, it is
// rolled back alone.
func (c *chain) passTimer(i int, r *connect.Record) {
	if c.failed != nil {
		return
	}
	before, released := c.pipeline.savepoint(), *r
	if c.trace != nil {
		defer c.trace.Timer(i - 1)()
	}
	c.guarded(i, func() { c.pass(i, r) })
	if c.failed != nil {
		failed := released // only this copy is allocated
		c.recoverTimer(before, &failed)
	}
}

func (c *chain) recoverTimer(before savepoint, r *connect.Record) {
	f := c.failed
	f.released = r
	r.Source, r.TaskPartition = c.source, c.partition
	c.pipeline.rollback(before)
	if c.pipeline.timerFailed(f) {
		c.failed = nil
	}
}

// close closes transforms and predicates. c may be nil.
func (c *chain) close(log *slog.Logger) {
	if c == nil {
		return
	}
	for i := range c.steps {
		closePart(c.steps[i].transform, c.steps[i].alias, log)
		closePart(c.steps[i].predicate, c.steps[i].alias, log)
	}
}

func closePart(part any, alias string, log *slog.Logger) {
	closer, ok := part.(connect.Closer)
	if !ok {
		return
	}
	if err := connect.Guard(closer.Close); err != nil {
		log.Info("failed to close transform", "transform", alias, "error", err)
	}
}
