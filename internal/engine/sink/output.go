// SPDX-License-Identifier: Apache-2.0

package sink

import (
	"context"
	"fmt"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/commit"
	"github.com/connectd/connectd/internal/engine/control"
	"github.com/connectd/connectd/internal/engine/metrics"
	"github.com/connectd/connectd/internal/engine/pipeline"
)

const warnPutDelayed = "sink_put_delayed"

// output is the output of a sink task. It collects the records made from one fetched batch, and
// passes them to the connector's Put.
type output struct {
	connector string
	m         *control.Monitor
	p         *pipeline.Pipeline
	letters   *commit.Sink
	task      connect.SinkTask // nil until it has been started
	// mayWrite returns errRejoin if other tasks may have the partitions by now.
	mayWrite func(context.Context) error

	// batch holds the records for the next Put, and from the index of the input record that each of them was made from.
	batch   connect.Batch
	from    []int32
	putting bool // the connector may report records
	written int  // records that were put since the last commit
}

// Write implements pipeline.Output.
func (o *output) Write(r *connect.Record, from *pipeline.Current) *pipeline.Failure {
	*o.batch.Add(len(r.RawKey) + len(r.RawValue)) = *r
	o.from = append(o.from, int32(from.Index))
	return nil
}

// WriteDeadLetter implements pipeline.Output.
func (o *output) WriteDeadLetter(d *pipeline.DeadLetter) error { return o.letters.WriteDeadLetter(d) }

// Mark implements pipeline.Output.
func (o *output) Mark() pipeline.Mark {
	return pipeline.Mark{Records: len(o.from), DeadLetters: o.letters.DeadLetters()}
}

// Rollback implements pipeline.Output.
func (o *output) Rollback(m pipeline.Mark) {
	o.batch.Records, o.from = o.batch.Records[:m.Records], o.from[:m.Records]
	o.letters.Truncate(m.DeadLetters)
}

// BeforePause implements pipeline.Output. A sink commits after Put only, so there is nothing to do.
func (o *output) BeforePause() error { return nil }

// reset removes the collected records before a new batch of n input records.
func (o *output) reset(n int) {
	o.batch.Reset()
	o.batch.MaxRecords, o.from = n, o.from[:0]
}

// put passes the collected records to the connector, and retries while it returns retriable errors. It
// gives up with errRejoin when the task is stopped or the generation of the group is over.
func (o *output) put(ctx context.Context) error {
	m := o.m.Metrics
	if len(o.batch.Records) == 0 {
		return nil
	}
	before := o.letters.DeadLetters()
	defer o.p.OutageOver()
	for n := 1; ; n++ {
		if err := o.mayWrite(ctx); err != nil {
			return err
		}
		start := o.m.Now()
		err := o.putOnce(ctx)
		metrics.Observe(&m.Puts, &m.PutNanos, &m.PutMaxNanos, int64(o.m.Now().Sub(start)))
		if err == nil {
			o.p.Accepted()
			o.written += len(o.batch.Records)
			o.m.Crash("after-produce")
			return nil
		}
		if !connect.IsRetriable(err) {
			return fmt.Errorf("put: %w", o.p.Hide(err, o.batch.Records))
		}
		o.letters.Truncate(before) // the connector will report the same records again
		if o.p.Await("put", o.p.Hide(err, o.batch.Records), n, false) != nil {
			return errRejoin // the records are read again from the committed offset
		}
	}
}

// putOnce calls Put. The warning about a delay only guesses at the cause, so it ends when Put returns one, such as a full disk.
func (o *output) putOnce(ctx context.Context) error {
	defer o.m.WarnDelayed(warnPutDelayed, o.connector, control.DelayedAfter, func() string {
		return "The sink has been writing one batch for " + control.DelayedAfter.String() + ", and records are waiting: its target is slow, unavailable, or has no reader."
	})()
	o.putting = true
	defer func() { o.putting = false }()
	return o.task.Put(ctx, &o.batch)
}

// report implements SinkTaskContext.Report.
func (o *output) report(_ context.Context, i int, err error) error {
	if !o.putting || i < 0 || i >= len(o.from) {
		return fmt.Errorf("reported record %d, but the current batch has %d records", i, len(o.from))
	}
	if i > 0 {
		o.p.Accepted()
	}
	return o.p.Reject(&o.batch.Records[i], int(o.from[i]), err)
}
