// SPDX-License-Identifier: Apache-2.0

package runtime

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/budget"
	"github.com/connectd/connectd/internal/engine/metrics"
	"github.com/connectd/connectd/internal/engine/state"
	"github.com/connectd/connectd/internal/kafka"
)

// errStopped is returned when the task is stopped while it processes a record. The record is
// rolled back; those before it can be committed.
var errStopped = errors.New("the task is stopping")

// output is where records go after the last transform: topicOutput for sources, sinkOutput for
// sinks. Only Rehearsal, which runs transforms without a task, has another one.
type output interface {
	// write adds a record to the open transaction of the pipeline, which removes it again if
	// the input record fails later.
	write(r *connect.Record) *failure
	// beforePause is called before the pipeline waits to retry a record. The transaction then
	// holds nothing of that record, and may be committed during the pause.
	beforePause()
}

// pipeline takes input records, one after the other, through converters and transforms to the
// output. Each record is processed completely or rolled back, and in the latter case it is
// retried or sent to error handling.
type pipeline struct {
	t        *Task
	chain    *chain
	output   output
	writer   *topicWriter  // nil if nothing is written to topics
	tx       *transaction  // the open one
	tables   *state.Tables // nil unless a transform keeps state
	errors   errorHandler
	retry    retry
	m        *metrics.Task
	log      *slog.Logger
	warnings *connect.Warnings
	topics   *topicInputs // nil if the connector is the only input
	turn     turn
	ahead    lookahead
	over     <-chan struct{} // closed when a sink has to give up its partitions
	outage   string          // the subject of the warning about an outage, while it is up
	// stackLogged says that the stack of a panic is in the log. Further ones are only record errors.
	stackLogged bool

	// delivered says that a record has reached the output, and accepted that a sink has taken one.
	delivered, accepted bool
	skipped             int // consecutive records that have failed

	// The current record: index in batch, which is of input in.
	ctx       context.Context
	in        *input
	batch     *connect.Batch
	index     int
	copy      connect.Record // the copy that transforms may change
	taskError error          // ends the task, whatever errors.tolerance says
}

func (t *Task) newPipeline(ctx context.Context, c *client, w *topicWriter) (*pipeline, error) {
	p := &pipeline{
		t: t, chain: t.p.chain, writer: w, tx: &transaction{}, errors: t.newErrorHandler(w), retry: newRetry(t.p.framework, t.o.Now),
		m: t.o.Metrics, log: t.o.Log, warnings: t.o.warnings, turn: turn{m: t.o.Metrics},
	}
	if p.errors.topic != "" {
		if err := t.ensureErrorTopic(ctx, c.cluster, 1); err != nil {
			return nil, err
		}
	}
	p.warnings.Clear(warnAllFail, t.o.Connector) // of the previous run
	p.chain.begin(p)
	return p, nil
}

// record processes record i of a batch. A *RecordError ends the task after the records before
// this one have been committed, and so does errStopped.
func (p *pipeline) record(ctx context.Context, in *input, b *connect.Batch, i int) error {
	p.ctx, p.in, p.batch, p.index = ctx, in, b, i
	if isLarge(b) {
		if p.shed(b, i); ctx.Err() != nil { // such records are slow
			return errStopped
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

// attempt processes the current record once, and rolls everything back if it fails.
func (p *pipeline) attempt() *failure {
	if p.chain.tapped != nil {
		p.beginTrace()
	}
	start := p.begin()
	f := p.processOnce(&p.batch.Records[p.index])
	if f != nil {
		p.rollback(start)
	}
	if p.chain.trace != nil {
		p.endTrace(f)
	}
	return f
}

// processOnce has the only handler of panics on the path of a record.
func (p *pipeline) processOnce(r *connect.Record) (f *failure) {
	p.batch.Arena.Allow(budget.Record)
	defer func() {
		p.batch.Arena.Allow(0)
		if x := recover(); x != nil {
			f = p.panicked(x)
		}
	}()
	if r.Err != nil {
		return &failure{stage: connect.StageTaskPoll, err: r.Err}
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

// serialized returns the current input record if it was read as bytes; nil otherwise.
func (p *pipeline) serialized() *connect.Record {
	if p.index < 0 || !p.in.serialized {
		return nil
	}
	return &p.batch.Records[p.index]
}

// deliver writes a record that has passed all transforms.
func (p *pipeline) deliver(r *connect.Record) *failure {
	f := p.output.write(r)
	if f != nil {
		p.findTaskError(f)
		return f
	}
	p.delivered = true
	return nil
}

// findTaskError sets taskError if the record is not to blame for a failure to write it.
func (p *pipeline) findTaskError(f *failure) {
	var denied *kafka.DeniedError
	switch {
	case p.ctx.Err() != nil:
		p.taskError = errStopped
	case errors.As(f.err, &denied):
		p.taskError = f.err
	}
}

// retryRecord handles the failure of the current record. It waits for the end of an outage, and sends a record that is at
// fault to error handling.
func (p *pipeline) retryRecord(f *failure) error {
	f, err := p.outlast(f, true, p.attempt)
	if f == nil {
		return err
	}
	p.m.Errors.Add(1)
	p.m.LastError.Store(millis(p.retry.now))
	if err := p.storeError(); err != nil {
		return err
	}
	p.m.Failures.Add(1)
	p.begin()
	if re := p.giveUp(f); re != nil {
		return re
	}
	p.countSkipped(f)
	return nil
}

// giveUp sends the current record, or what a timer released while it was processed, to error
// handling. A result that is not nil ends the task.
func (p *pipeline) giveUp(f *failure) *RecordError {
	o := p.in.origin(p.batch, p.index)
	if f.stage != connect.StageTaskPoll {
		o.changed = &p.copy
	}
	if f.released != nil {
		o.rawKey, o.rawValue, o.headers, o.timer = nil, nil, nil, true
		return p.ending(p.errors.handle(f.released, f, o, p.tx), f)
	}
	return p.ending(p.errors.handle(&p.batch.Records[p.index], f, o, p.tx), f)
}

// timerFailed sends the output of a timer to error handling. It returns false if the input record
// has to fail as well: under errors.tolerance=none, and if no record is at fault.
func (p *pipeline) timerFailed(f *failure) bool {
	if p.taskError != nil || !p.errors.tolerant || blameless(f.err) {
		return false
	}
	if re := p.giveUp(f); re != nil {
		p.taskError = re
		return false
	}
	p.m.Errors.Add(1)
	p.m.Failures.Add(1)
	return true
}

// fireDue fires the timers of a task partition that became due before the task was stopped. in and
// b, which is empty, are those of the first records to come.
func (p *pipeline) fireDue(ctx context.Context, in *input, b *connect.Batch, partition int32) error {
	return p.timers(ctx, in, b, partition, func(_ *step, t *state.Table) { t.FireDue() })
}

// timers runs timers of a task partition without a record; see chain.timers.
func (p *pipeline) timers(ctx context.Context, in *input, b *connect.Batch, partition int32, fn func(s *step, t *state.Table)) error {
	p.ctx, p.in, p.batch, p.index = ctx, in, b, -1
	p.chain.use(&b.Arena, millis(p.retry.now))
	tx, journal, errs := p.tx, len(p.tx.journal), p.tx.errors
	defer func() { tx.written += len(tx.journal) - journal - (tx.errors - errs) }()
	attempt := func() *failure {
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

func (p *pipeline) takeTaskError() error {
	err := p.taskError
	p.taskError = nil
	return err
}

// storeError returns the error of the state store, if it has failed: no record is to blame for it.
func (p *pipeline) storeError() error {
	if p.tables == nil {
		return nil
	}
	return p.tables.Err()
}

// savepoint is a point in the processing of one input record to which everything can be rolled
// back.
type savepoint struct {
	tx      txMark
	dropped int // entries of the chain's list
	state   state.Mark
}

// begin returns the savepoint before an input record.
func (p *pipeline) begin() savepoint {
	sp := savepoint{tx: p.tx.mark(), dropped: len(p.chain.dropped)}
	if p.tables != nil {
		sp.state = p.tables.Begin()
	}
	return sp
}

// savepoint returns one within an input record.
func (p *pipeline) savepoint() savepoint {
	sp := savepoint{tx: p.tx.mark(), dropped: len(p.chain.dropped)}
	if p.tables != nil {
		sp.state = p.tables.Mark()
	}
	return sp
}

func (p *pipeline) rollback(sp savepoint) {
	p.tx.rollback(sp.tx)
	p.chain.dropped = p.chain.dropped[:sp.dropped]
	if p.tables != nil {
		p.tables.Rollback(sp.state)
	}
}

// countDropped reports what transforms have done since the last call as metrics, and the records that they have dropped
// as warnings too.
func (p *pipeline) countDropped() {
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
			p.m.Late.Add(int64(e.n))
		}
		p.warnings.Add(e.why.Kind, p.chain.steps[e.step].alias, e.why.Message, int64(e.n))
	}
	p.chain.dropped = all[:0]
	p.chain.countCalls(p.m)
}

// millis returns the time in milliseconds since the epoch.
func millis(now func() time.Time) int64 { return now().UnixMilli() }
