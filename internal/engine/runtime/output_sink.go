// SPDX-License-Identifier: Apache-2.0

package runtime

import (
	"context"
	"fmt"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/metrics"
)

// classSinkTask is the class in error headers of a record that the connector has reported.
const classSinkTask = "org.apache.kafka.connect.sink.SinkTask"

// sinkOutput is the output of a sink task. It collects the records made from one fetched batch, and
// passes them to the connector's Put.
type sinkOutput struct {
	t       *Task
	p       *pipeline        // its transaction has the collected records
	task    connect.SinkTask // nil until it has been started
	group   membership
	putting bool // the connector may report records
}

// membership is that of a sink task in its consumer group.
type membership interface {
	// mayWrite returns errRejoin if other tasks may have the partitions by now.
	mayWrite(ctx context.Context) error
}

var _ output = (*sinkOutput)(nil)

// write implements output.
func (o *sinkOutput) write(r *connect.Record) *failure {
	tx := o.p.tx
	*tx.put.Add(len(r.RawKey) + len(r.RawValue)) = *r
	tx.from = append(tx.from, int32(o.p.index))
	return nil
}

// beforePause implements output. A sink commits after Put only, so there is nothing to do.
func (o *sinkOutput) beforePause() {}

// reset removes the collected records before a new batch of n input records.
func (o *sinkOutput) reset(n int) {
	tx := o.p.tx
	tx.put.Reset()
	tx.put.MaxRecords, tx.from = n, tx.from[:0]
}

// put passes the collected records to the connector, and retries while it returns retriable errors. It
// gives up with errRejoin when the task is stopped or the generation of the group is over.
func (o *sinkOutput) put(ctx context.Context) error {
	tx, m := o.p.tx, o.p.m
	if len(tx.put.Records) == 0 {
		return nil
	}
	before := tx.mark()
	defer o.p.outageOver()
	for n := 1; ; n++ {
		if err := o.group.mayWrite(ctx); err != nil {
			return err
		}
		start := o.t.o.Now()
		err := o.putOnce(ctx)
		metrics.Observe(&m.Puts, &m.PutNanos, &m.PutMaxNanos, int64(o.t.o.Now().Sub(start)))
		if err == nil {
			o.p.accepted = true
			tx.written += len(tx.put.Records)
			o.t.crash("after-produce")
			return nil
		}
		if !connect.IsRetriable(err) {
			return fmt.Errorf("put: %w", o.p.errors.hide(err, tx.put.Records))
		}
		tx.truncate(before.journal) // the connector will report the same records again
		o.p.waiting("put", o.p.errors.hide(err, tx.put.Records))
		if o.p.await(ctx, err, n, false) != nil {
			return errRejoin // the records are read again from the committed offset
		}
	}
}

// putOnce calls Put. The warning about a delay only guesses at the cause, so it ends when Put returns one, such as a full disk.
func (o *sinkOutput) putOnce(ctx context.Context) error {
	defer o.t.warnDelayed(warnPutDelayed, o.t.o.Connector, delayedAfter, func() string {
		return "The sink has been writing one batch for " + delayedAfter.String() + ", and records are waiting: its target is slow, unavailable, or has no reader."
	})()
	o.putting = true
	defer func() { o.putting = false }()
	return o.task.Put(ctx, &o.p.tx.put)
}

// report implements SinkTaskContext.Report.
func (o *sinkOutput) report(_ context.Context, i int, err error) error {
	tx, m := o.p.tx, o.p.m
	if !o.putting || i < 0 || i >= len(tx.from) {
		return fmt.Errorf("reported record %d, but the current batch has %d records", i, len(tx.from))
	}
	if blameless(err) {
		return err // Put returns it
	}
	m.Errors.Add(1)
	m.Failures.Add(1)
	m.LastError.Store(millis(o.t.o.Now))
	r, from := &tx.put.Records[i], int(tx.from[i])
	origin := o.p.in.origin(o.p.batch, from)
	origin.changed = r
	if from >= 0 { // a timer that was due at the start has no input record
		r = &o.p.batch.Records[from]
	}
	f := &failure{stage: connect.StageTaskPut, class: classSinkTask, err: err}
	if re := o.p.errors.handle(r, f, origin, tx); re != nil {
		o.p.accepted = o.p.accepted || i > 0
		return o.p.ending(re, f)
	}
	return nil
}
