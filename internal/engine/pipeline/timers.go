// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"cmp"
	"slices"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/state"
)

// Table returns the state of a step in a task partition; nil if it is not open.
func (p *Pipeline) Table(step int, partition int32) *state.Table {
	if tables := p.chain.steps[step].tables; p.tables != nil && partition >= 0 && int(partition) < len(tables) {
		return tables[partition]
	}
	return nil
}

// SetLimit sets the latest stream time of the steps of a stage in a task partition.
func (p *Pipeline) SetLimit(stage int, partition int32, limit int64) {
	for i := range p.chain.steps {
		if s := &p.chain.steps[i]; s.Stage == stage && s.State != nil {
			s.tables[partition].SetLimit(limit)
		}
	}
}

// Waits reports whether a step has timers in a task partition that are not due yet.
func (p *Pipeline) Waits(stage int, partition int32) bool {
	return slices.ContainsFunc(p.chain.steps, func(s step) bool {
		return s.Stage == stage && s.timed != nil && s.tables[partition].Waits()
	})
}

// FireDue fires the timers of a task partition that became due before the task was stopped, in the stage that an input
// leads to. What they emit uses the memory of b. The errors are those of Process.
func (p *Pipeline) FireDue(in *Input, b *connect.Batch, partition int32) error {
	if !slices.ContainsFunc(p.chain.steps, func(s step) bool { return s.timed != nil }) {
		return nil
	}
	return p.timers(in, b, partition, func(_ *step, t *state.Table) { t.FireDue() })
}

// Advance is like FireDue, but moves stream time to a time in milliseconds first.
func (p *Pipeline) Advance(in *Input, b *connect.Batch, partition int32, to int64) error {
	return p.timers(in, b, partition, func(_ *step, t *state.Table) { t.Advance(to) })
}

// CloseStep fires all timers of a step in all task partitions or, with release, makes it emit the records that it holds
// back; see connect.Declaration. in leads to its stage.
func (p *Pipeline) CloseStep(in *Input, b *connect.Batch, index int, release bool) error {
	for partition, table := range p.chain.steps[index].tables {
		if table == nil {
			continue
		}
		err := p.timers(in, b, int32(partition), func(s *step, t *state.Table) {
			switch {
			case s.index != index:
			case release:
				p.chain.release(s, t)
			default:
				t.FireAll()
			}
		})
		if err != nil {
			return err
		}
	}
	p.Report()
	return p.StoreError()
}

// timers runs timers of a task partition without a record; see chain.timers.
func (p *Pipeline) timers(in *Input, b *connect.Batch, partition int32, fn func(s *step, t *state.Table)) error {
	p.Use(b, p.m.Millis())
	p.enter(in, b, -1)
	attempt := func() *Failure {
		if p.chain.tapped != nil {
			p.beginTrace()
		}
		start := p.begin()
		f := p.chain.timers(p.chain.stageOf(in.entry.step), partition, fn)
		if p.chain.trace != nil {
			p.endTrace(f)
		}
		if f != nil {
			p.rollback(start)
		}
		return f
	}
	f, err := p.outlast(attempt(), false, attempt) // the callers count on the same transaction afterwards
	if f == nil {
		return err
	}
	if f.released == nil {
		f.released = &connect.Record{Partition: connect.NoPartition, TaskPartition: partition, Timestamp: connect.NoTimestamp}
	}
	if re := p.giveUp(f); re != nil {
		return re
	}
	return nil
}

// timerFailed sends the output of a timer to error handling. It returns false if the input record
// has to fail as well: under errors.tolerance=none, and if no record is at fault.
func (p *Pipeline) timerFailed(f *Failure) bool {
	if p.taskError != nil || !p.errors.Tolerant || blameless(f.Err) {
		return false
	}
	if re := p.giveUp(f); re != nil {
		p.taskError = re
		return false
	}
	p.m.Metrics.Errors.Add(1)
	p.m.Metrics.Failures.Add(1)
	return true
}

// timers calls fn for the timed steps of a stage with their state in a task partition, whose timers
// may fire.
func (c *chain) timers(stage int, partition int32, fn func(s *step, t *state.Table)) *Failure {
	c.usePartition(stage, partition)
	c.failed = nil
	for i := range c.steps {
		if s := &c.steps[i]; s.timed != nil && s.Stage == stage {
			c.guarded(i, func() { fn(s, s.tables[partition]) })
		}
	}
	return c.failed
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
			c.fail(s.Class, err)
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

// release makes a step emit the records that it holds back.
func (c *chain) release(s *step, t *state.Table) {
	t.Release(func(at int64, key []byte) (fire bool) {
		if c.failed != nil {
			return false
		}
		ok := c.runTimer(s, at, key, func() (err error) {
			fire, err = s.Release(&s.ctx, at, key, s.emitTimer)
			return err
		})
		if !ok {
			t.DeleteTimer(at, key) // as if it had fired
		}
		return ok && fire
	})
}

// guarded calls do, and makes a failure of its panic. Timers use it, since each of them and each of their outputs fails alone.
func (c *chain) guarded(step int, do func()) {
	before := c.running
	defer func() {
		if x := recover(); x != nil {
			c.failed = cmp.Or(c.failed, c.pipeline.panicked(x))
		}
		c.running = before
	}()
	c.running = step
	do()
}
