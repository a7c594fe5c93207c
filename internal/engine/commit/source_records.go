// SPDX-License-Identifier: Apache-2.0

package commit

import (
	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/pipeline"
	"github.com/connectd/connectd/internal/kafka"
)

// This file is how records get into the open transaction of a Source.

// Batch returns an empty batch with the limits of a poll. It is given back with End or Release.
func (o *Source) Batch() *Batch { return o.pool.batch(&o.plan.Worker) }

// Release gives back an empty batch, and with all the memory that is kept for later ones.
func (o *Source) Release(b *Batch, all bool) {
	if o.pool.release(b); all {
		o.pool.clear()
	}
}

// Open starts the time of the open transaction, unless it runs already.
func (o *Source) Open() {
	if o.tx.opened.IsZero() {
		o.tx.opened = o.m.Now()
	}
}

// Begin is called before the records of a batch of the connector are processed. If the transaction is closed before End,
// the rest of the batch belongs to the next one.
func (o *Source) Begin(b *Batch) {
	o.Open()
	o.batch, o.limit = b, o.plan.Worker.TransactionBytes+b.Bytes()
	o.tx.hold(b)
}

// Done records that record i of that batch is finished: written, filtered out, or sent to the dead letter queue.
func (o *Source) Done(i int) error {
	o.tx.done(o.batch, i)
	if o.tx.size() < o.limit || i+1 == len(o.batch.Records) {
		return nil
	}
	return o.overflow()
}

// manySources is the number of source partitions from which on it costs more to ask for their
// positions after each batch than to hold the batches until the commit.
const manySources = 16

// End gives that batch back. complete says that all its records are done.
func (o *Source) End(complete bool) {
	b, tx := o.batch, o.tx
	if o.batch = nil; complete {
		tx.progress(b.number, b.Progress)
		tx.urgent, o.ended = tx.urgent || b.Urgent, b.EndsTransaction
		// The output has its own copies, so that the batches can be reused at once, while they are still in the processor's caches.
		if o.onlyOffsets() || len(tx.sources) <= manySources {
			tx.compact(o.c.task.Position, o.pool.release)
		}
	}
	o.pool.release(b)
}

// Moved records that a position of the Inputs has changed, with a record of this many bytes.
func (o *Source) Moved(bytes int) {
	o.tx.bytes += bytes
	o.tx.topicInputs = true
}

// MakeRoom closes the open transaction if it is full. Between Begin and End the batch does not count, since the next transaction
// would have it too.
func (o *Source) MakeRoom() error {
	limit := o.plan.Worker.TransactionBytes
	if o.batch != nil {
		limit = o.limit
	}
	if o.size() < int64(limit) && !o.flow.MemoryFull() {
		return nil
	}
	return o.overflow()
}

// Count returns the number of records that were written so far, dead letters included.
func (o *Source) Count() int { return o.closed + len(o.tx.journal) }

// Write implements pipeline.Output.
func (o *Source) Write(r *connect.Record, from *pipeline.Current) *pipeline.Failure {
	return o.w.write(o.tx, r, from)
}

// WriteDeadLetter implements pipeline.Output.
func (o *Source) WriteDeadLetter(d *pipeline.DeadLetter) error { return o.w.deadLetter(o.tx, d) }

// Mark implements pipeline.Output.
func (o *Source) Mark() pipeline.Mark {
	return pipeline.Mark{Records: len(o.tx.journal), DeadLetters: o.tx.errors}
}

// Rollback implements pipeline.Output.
func (o *Source) Rollback(m pipeline.Mark) {
	o.tx.truncate(m.Records)
	o.tx.errors = m.DeadLetters
}

// InternalTopic is a topic that is closed to the records of transforms.
type InternalTopic struct{ name string }

// NewInternalTopic returns the topic with this name.
func NewInternalTopic(name string) InternalTopic { return InternalTopic{internalPrefix + name} }

// Buffer returns an empty slice to append the next value for WriteInternal to.
func (o *Source) Buffer() []byte { return o.tx.buffer.tail() }

// WriteInternal writes a value to the topic between two stages. One that only brings the time does not count as a record.
func (o *Source) WriteInternal(t InternalTopic, partition int32, value []byte, timestamp int64, onlyTime bool) *pipeline.Failure {
	f := o.w.append(o.tx, t.name, partition, kafka.Record{Value: o.tx.buffer.keep(value), Timestamp: timestamp})
	if f == nil && onlyTime {
		o.tx.times++
	}
	return f
}
