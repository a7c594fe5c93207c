// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/budget"
	"github.com/connectd/connectd/internal/engine/control"
	"github.com/connectd/connectd/internal/engine/plan"
	"github.com/connectd/connectd/internal/engine/state"
)

// Options are the options of New. Plan, Monitor and Output are required, and Flow unless the pipeline is a trial.
type Options struct {
	Plan    *plan.Plan
	Monitor *control.Monitor
	Flow    *control.Flow
	Output  Output
	// Worked is set once a record has failed although others succeed. The tasks with one configuration share it, so that a
	// restarted task still knows; nil for its own.
	Worked *atomic.Bool
	// Trial says that the pipeline is only used with Try, and tolerates no errors.
	Trial bool
}

// Pipeline takes input records, one after the other, through converters and transforms to the
// output. Each record is processed completely or rolled back, and in the latter case it is
// retried or sent to error handling. It is for one goroutine.
type Pipeline struct {
	ctx    context.Context // ends when the task is stopped
	plan   *plan.Plan
	m      *control.Monitor
	flow   *control.Flow
	chain  *chain
	output Output
	stages Repartitioner // nil if the stages follow each other without topics
	tables *state.Tables // nil unless a transform keeps state
	errors errorHandler
	retry  retry
	ahead  lookahead
	over   <-chan struct{} // see WaitUntil
	outage string          // the subject of the warning about an outage, while it is up
	// stackLogged says that the stack of a panic is in the log. Further ones are only record errors.
	stackLogged bool
	// delivered says that a record has reached the output, and accepted that a sink has taken one.
	delivered, accepted bool
	worked              *atomic.Bool
	skipped             int // consecutive records that have failed

	// The current record is in batch, which is of input in.
	in        *Input
	batch     *connect.Batch
	current   Current
	copy      connect.Record // the copy that transforms may change
	taskError error          // ends the task, whatever errors.tolerance says
}

// New returns a pipeline without state; see Attach. When ctx ends, it stops waiting and returns ErrStopped.
func New(ctx context.Context, o Options) *Pipeline {
	p := &Pipeline{
		ctx: ctx, plan: o.Plan, m: o.Monitor, flow: o.Flow, output: o.Output, worked: cmp.Or(o.Worked, &atomic.Bool{}),
		errors: errorHandler{Errors: o.Plan.Errors, ctx: ctx, plan: o.Plan, m: o.Monitor, output: o.Output},
		retry:  newRetry(o.Plan.Errors, o.Monitor.Now),
	}
	p.errors.Tolerant = p.errors.Tolerant && !o.Trial
	p.chain = newChain(p)
	p.m.Warnings.Clear(warnAllFail, o.Plan.Connector) // of the previous run
	return p
}

// Attach gives the steps their state; nil if it has been closed.
func (p *Pipeline) Attach(t *state.Tables) {
	if p.tables = t; t != nil {
		p.chain.attach(t)
	}
}

// RepartitionWith sets where the records of Repartition steps go. By default they go straight to the next step.
func (p *Pipeline) RepartitionWith(r Repartitioner) { p.stages = r }

// Use announces a batch that has just been read, at a time in milliseconds since the epoch. Records of an earlier batch may
// still be processed afterwards.
func (p *Pipeline) Use(b *connect.Batch, readAt int64) {
	p.batch, p.current.ReadAt = b, readAt
	p.chain.use(&b.Arena, readAt)
}

// enter makes record i of a batch the current one.
func (p *Pipeline) enter(in *Input, b *connect.Batch, i int) {
	if b != p.batch {
		p.Use(b, p.current.ReadAt)
	}
	p.in, p.current.Index, p.current.Raw = in, i, nil
	if i >= 0 && in.serialized {
		p.current.Raw, p.current.SameKey, p.current.SameValue = &b.Records[i], in.sameKey, in.sameValue
	}
}

// ErrStopped is returned when the task is stopped while it processes a record. The record is
// rolled back; those before it can be committed.
var ErrStopped = errors.New("the task is stopping")

// Process processes record i of a batch. A *RecordError ends the task after the records before
// this one have been committed, and so does ErrStopped.
func (p *Pipeline) Process(in *Input, b *connect.Batch, i int) error {
	p.enter(in, b, i)
	if b == p.ahead.batch {
		p.lookAhead(in, i)
	}
	if IsLarge(b) {
		if p.shed(b, i); p.ctx.Err() != nil { // such records are slow
			return ErrStopped
		}
	}
	f := p.attempt()
	if f != nil {
		return p.retryRecord(f)
	}
	if p.skipped > 0 {
		p.endSkipping()
	}
	return nil
}

// Try processes record i of a batch once, without error handling. If it fails, it has left no trace but in the taps.
func (p *Pipeline) Try(in *Input, b *connect.Batch, i int) *Failure {
	p.enter(in, b, i)
	defer p.Report()
	return p.attempt()
}

// attempt processes the current record once, and rolls everything back if it fails.
func (p *Pipeline) attempt() *Failure {
	if p.chain.tapped != nil {
		p.beginTrace()
	}
	start := p.begin()
	f := p.processOnce(&p.batch.Records[p.current.Index])
	if f != nil {
		p.rollback(start)
	}
	if p.chain.trace != nil {
		p.endTrace(f)
	}
	return f
}

// processOnce has the only handler of panics on the path of a record.
func (p *Pipeline) processOnce(r *connect.Record) (f *Failure) {
	p.batch.Arena.Allow(budget.Record)
	defer func() {
		p.batch.Arena.Allow(0)
		if x := recover(); x != nil {
			f = p.panicked(x)
		}
	}()
	if r.Err != nil {
		return &Failure{Stage: connect.StageTaskPoll, Err: r.Err}
	}
	if !p.in.serialized {
		p.copy = *r
		return p.chain.run(p.in.entry, &p.copy)
	}
	f = p.decode(r)
	p.copy = *r
	if f != nil {
		return f
	}
	if len(r.Headers) > 0 {
		if f := p.in.decodeHeaders(&p.batch.Arena, &p.copy); f != nil {
			return f
		}
	}
	if p.in.fromSide {
		p.copy.Topic = p.in.output
	}
	return p.chain.run(p.in.entry, &p.copy)
}

// deliver writes a record that has passed all transforms.
func (p *Pipeline) deliver(r *connect.Record) *Failure {
	f := p.output.Write(r, &p.current)
	if f != nil {
		if p.ctx.Err() != nil {
			p.taskError = ErrStopped
		} else if f.EndsTask {
			p.taskError = f.Err
		}
		return f
	}
	p.delivered = true
	return nil
}

// retryRecord handles the failure of the current record. It waits for the end of an outage, and sends a record that is at
// fault to error handling.
func (p *Pipeline) retryRecord(f *Failure) error {
	f, err := p.outlast(f, true, p.attempt)
	if f == nil {
		return err
	}
	p.m.Metrics.Errors.Add(1)
	p.m.Metrics.LastError.Store(p.m.Millis())
	if err := p.StoreError(); err != nil {
		return err
	}
	p.m.Metrics.Failures.Add(1)
	p.begin()
	if re := p.giveUp(f); re != nil {
		return re
	}
	p.countSkipped(f)
	return nil
}

// giveUp sends the current record, or what a timer released while it was processed, to error
// handling. A result that is not nil ends the task.
func (p *Pipeline) giveUp(f *Failure) *RecordError {
	o := p.in.origin(p.batch, p.current.Index)
	if f.Stage != connect.StageTaskPoll {
		o.changed = &p.copy
	}
	if f.released != nil {
		o.rawKey, o.rawValue, o.headers, o.timer = nil, nil, nil, true
		return p.ending(p.errors.handle(f.released, f, o), f)
	}
	return p.ending(p.errors.handle(&p.batch.Records[p.current.Index], f, o), f)
}

// Accepted notes that a sink has taken records, which the error of a later one mentions.
func (p *Pipeline) Accepted() { p.accepted = true }

// Reject sends a record that a sink has refused to error handling. from is the index of the input record that it was made
// from, in the newest batch. It returns a *RecordError if that ends the task, and err itself if the record is not at fault.
func (p *Pipeline) Reject(r *connect.Record, from int, err error) error {
	if blameless(err) {
		return err
	}
	p.m.Metrics.Errors.Add(1)
	p.m.Metrics.Failures.Add(1)
	p.m.Metrics.LastError.Store(p.m.Millis())
	o := p.in.origin(p.batch, from)
	o.changed = r
	if from >= 0 { // a timer that was due at the start has no input record
		r = &p.batch.Records[from]
	}
	f := &Failure{Stage: connect.StageTaskPut, Class: ClassSinkTask, Err: err}
	if re := p.ending(p.errors.handle(r, f, o), f); re != nil {
		return re
	}
	return nil
}

func (p *Pipeline) takeTaskError() error {
	err := p.taskError
	p.taskError = nil
	return err
}

// StoreError returns the error of the state store, if it has failed: no record is to blame for it.
func (p *Pipeline) StoreError() error {
	if p.tables == nil {
		return nil
	}
	return p.tables.Err()
}

// savepoint is a point in the processing of one input record to which everything can be rolled
// back.
type savepoint struct {
	output  Mark
	dropped int // entries of the chain's list
	state   state.Mark
}

// begin returns the savepoint before an input record.
func (p *Pipeline) begin() savepoint {
	sp := savepoint{output: p.output.Mark(), dropped: len(p.chain.dropped)}
	if p.tables != nil {
		sp.state = p.tables.Begin()
	}
	return sp
}

// savepoint returns one within an input record.
func (p *Pipeline) savepoint() savepoint {
	sp := savepoint{output: p.output.Mark(), dropped: len(p.chain.dropped)}
	if p.tables != nil {
		sp.state = p.tables.Mark()
	}
	return sp
}

func (p *Pipeline) rollback(sp savepoint) {
	p.output.Rollback(sp.output)
	p.chain.dropped = p.chain.dropped[:sp.dropped]
	if p.tables != nil {
		p.tables.Rollback(sp.state)
	}
}

// Report reports what transforms have done since the last call as metrics, and the records that they have dropped
// as warnings too.
func (p *Pipeline) Report() {
	all := p.chain.dropped
	for i, e := range all {
		if e.n == 0 {
			continue // counted with an earlier entry
		}
		for j := i + 1; j < len(all); j++ {
			if all[j].step == e.step && all[j].why == e.why {
				e.n += all[j].n
				all[j].n = 0
			}
		}
		if e.why.Late {
			p.m.Metrics.Late.Add(int64(e.n))
		}
		p.m.Warnings.Add(e.why.Kind, p.chain.steps[e.step].Alias, e.why.Message, int64(e.n))
	}
	p.chain.dropped = all[:0]
	p.chain.countCalls(p.m.Metrics)
}

// largeArena is the growth of a batch's arena from which on no more records are decoded into it. Small messages can have large
// values, so the size of a batch says nothing about that.
const largeArena = 32 << 20

// IsLarge reports whether the values of a batch take so much memory that no more should be added.
func IsLarge(b *connect.Batch) bool { return b.Arena.Grown() > largeArena }

// shed leaves the values of the records before record i to the garbage collector. The output has its own copies of them. Since
// nothing is overwritten, all other values stay valid.
func (p *Pipeline) shed(b *connect.Batch, i int) {
	b.Arena = connect.Arena{}
	for j := 0; j < i && p.in.serialized; j++ {
		b.Records[j].Key, b.Records[j].Value = connect.Null(), connect.Null()
	}
}

// panicked returns the failure of the current record for a panic, at the converter or step that was running.
func (p *Pipeline) panicked(x any) *Failure {
	f := &Failure{Stage: connect.StageTransformation}
	c := p.chain
	switch {
	case p.in.decoding != inNothing:
		f.Stage, f.Class = p.in.decoding.converter(&p.in.read)
		f.decoding, p.copy = true, p.batch.Records[p.current.Index]
	case c.running >= len(c.steps):
		f.Stage, f.Class = p.current.Encoding.converter(&p.plan.Write)
	case c.testing:
		f.Class = c.steps[c.running].PredicateClass
	default:
		f.Class = c.steps[c.running].Class
		c.steps[c.running].calls.Failures++
	}
	p.in.decoding, c.testing, c.timing = inNothing, false, false
	var stack []byte
	if stack, f.Err = budget.Recovered(x); stack != nil && !p.stackLogged {
		p.stackLogged = true
		p.m.Log.Info("stack of the first panic while processing a record", "class", f.Class, "stack", string(stack))
	}
	return f
}
