// SPDX-License-Identifier: Apache-2.0

package runtime

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/metrics"
)

// loop polls the connector and processes what it returns until ctx ends, and then returns nil.
func (r *sourceRun) loop(ctx context.Context) error {
	r.t.running()
	r.silence.begin(r.t.o.Now())
	for ctx.Err() == nil {
		if err := r.out.collect(); err != nil {
			return err
		}
		r.t.hold(r.out.held())
		if err := r.out.closeIfDue(); err != nil {
			return err
		}
		if wait, d := r.mustWait(); wait {
			r.t.waker.wait(ctx, d)
			r.silence.begin(r.t.o.Now())
			continue
		}
		ready, err := r.topics.ready()
		if err != nil {
			return err
		}
		b, err := r.poll(ctx, ready)
		if err != nil {
			return err
		}
		if err := r.process(ctx, b); err != nil {
			return err
		}
		if err := r.processTopics(ctx, ready); err != nil {
			return err
		}
		if err := r.closeSilent(ctx); err != nil {
			return err
		}
	}
	return nil
}

// processTopics processes what the topics have that transforms read. ready says that side inputs have
// records.
func (r *sourceRun) processTopics(ctx context.Context, ready bool) error {
	if r.topics == nil {
		return nil
	}
	if ready {
		if err := r.topics.silent(ctx); err != nil {
			return unlessStopped(ctx, err)
		}
	}
	if err := r.topics.later(ctx); err != nil {
		return unlessStopped(ctx, err)
	}
	if err := r.topics.checkChanged(ctx); err != nil {
		return err
	}
	r.topics.purge(ctx)
	return r.topics.reportTimes(ctx)
}

// mustWait reports whether the connector must not be polled now, and the longest time to wait;
// negative for no limit.
func (r *sourceRun) mustWait() (bool, time.Duration) {
	switch {
	case r.t.paused.Load():
		r.m.SetState(metrics.Paused)
		return true, r.maxWait()
	case r.out.committing && (r.out.boundary == boundaryConnector && r.out.ended || r.out.full()):
		return true, -1
	case r.t.memoryFull():
		r.m.SetState(metrics.Running)
		return true, r.maxWait()
	}
	r.m.SetState(metrics.Running)
	return false, 0
}

// poll polls the connector for a batch. The end of a commit interrupts it, and so does the time at
// which the open transaction is due; the batch is then empty. ready says that side inputs have records,
// which wait for earlier ones of the connector for a moment only.
func (r *sourceRun) poll(ctx context.Context, ready bool) (*sharedBatch, error) {
	b := r.out.pool.batch(&r.t.o.Worker)
	defer r.outageOver()
	for n := 1; ; n++ {
		wait, end := r.t.waker.begin(ctx, r.pollTimeout(ready))
		start := r.t.o.Now()
		err := r.task.Poll(wait, &b.Batch)
		interrupted := wait.Err() != nil
		end()
		if err == nil || interrupted && errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) && interrupted {
			r.countPoll(b, start)
			return b, nil
		}
		b.Reset()
		if ctx.Err() != nil {
			return b, nil
		}
		if !connect.IsRetriable(err) {
			return nil, fmt.Errorf("poll: %w", err)
		}
		// Kafka Connect retries a poll indefinitely too, whatever errors.retry.timeout says.
		r.waiting("poll", err)
		if err := r.await(ctx, err, n, true); err != nil {
			return nil, err
		}
		r.silence.begin(r.t.o.Now())
		if err := r.out.collect(); err != nil {
			return nil, err
		}
	}
}

func (r *sourceRun) countPoll(b *sharedBatch, start time.Time) {
	n := len(b.Records)
	if n == 0 {
		return
	}
	r.idle = false
	if !b.Heartbeat {
		r.silence.end()
	}
	r.m.Polled.Add(int64(n))
	r.m.Active.Add(int64(n))
	metrics.Observe(&r.m.Polls, &r.m.PollNanos, &r.m.PollMaxNanos, int64(r.t.o.Now().Sub(start)))
	r.t.crash("after-read")
}

// idleAfter is the time without records after which the task frees the memory for batches.
const idleAfter = time.Second

// pollTimeout returns how long a poll may take; negative for no limit.
func (r *sourceRun) pollTimeout(ready bool) time.Duration {
	d := shorter(r.maxWait(), r.silence.untilDue(r.t.o.Now()))
	if most := r.topics.maxWait(ready, r.orderWait); most > 0 {
		d = shorter(d, most)
	}
	if !r.idle && !r.out.committing && (d < 0 || d > idleAfter) {
		return idleAfter
	}
	return d
}

// maxWait returns how long the loop may wait: until the open transaction is due. During a commit there
// is no limit, since its end wakes the loop.
func (r *sourceRun) maxWait() time.Duration {
	if r.out.committing {
		return -1
	}
	return r.out.untilDue()
}

// process takes a batch through the pipeline into the open transaction.
func (r *sourceRun) process(ctx context.Context, b *sharedBatch) error {
	if b.Empty() {
		r.freeMemory(b)
		return nil
	}
	if r.tx.opened.IsZero() {
		r.tx.opened = r.t.o.Now()
	}
	r.t.hold(r.out.held() + int64(b.Bytes()))
	if err := r.openNewState(ctx, b); err != nil {
		return err
	}
	r.out.w.ctx, r.out.w.now = ctx, millis(r.t.o.Now)
	r.chain.use(&b.Arena, r.out.w.now)
	if r.topics != nil {
		r.topics.polledAt = r.t.o.Now()
	}
	n, err := r.processRecords(ctx, b)
	if err == nil {
		r.tx.progress(n, b.Progress)
		r.tx.urgent = r.tx.urgent || b.Urgent
		r.out.ended = b.EndsTransaction
		if r.canReleaseBatches() {
			r.tx.compact(r.task.Position, r.out.pool.release)
		}
		err = r.storeError()
	}
	r.out.pool.release(b) // the reference of poll
	return err
}

// processRecords processes the records of a batch. It returns the number of the batch in the
// transaction that is open afterwards.
func (r *sourceRun) processRecords(ctx context.Context, b *sharedBatch) (int32, error) {
	tx := r.tx
	n := tx.hold(b)
	filtered, limit := 0, r.t.o.Worker.TransactionBytes+b.Bytes()
	r.turn.begin()
	defer r.turn.end()
	r.ahead.begin(&b.Batch)
	defer r.ahead.begin(nil) // the batch is reused, also for side inputs
	for i := range b.Records {
		r.lookAhead(r.in, i)
		if r.topics != nil {
			if err := r.processBefore(ctx, b, i); err != nil {
				return n, err
			}
			if r.tx != tx {
				tx = r.tx
				n = tx.hold(b)
			}
		}
		journal, errs := len(tx.journal), tx.errors
		err := r.record(ctx, r.in, &b.Batch, i)
		if r.tx != tx { // closed during the pause before a retry
			tx, journal, errs = r.tx, 0, 0
			n = tx.hold(b)
		}
		if len(tx.journal) == journal {
			filtered++
		}
		tx.written += len(tx.journal) - journal - (tx.errors - errs)
		if err != nil {
			return n, err
		}
		tx.done(n, b, i)
		r.turn.next()
		if tx.size() >= limit && i+1 < len(b.Records) {
			if err := r.out.overflow(); err != nil {
				return n, err
			}
			tx = r.tx
			n = tx.hold(b)
		}
	}
	r.m.Dropped.Add(int64(filtered))
	r.countDropped()
	r.t.crash("after-transform")
	if r.first {
		r.first = false
		r.t.crash("first-record")
	}
	return n, nil
}

// processBefore processes the records of side inputs that come before record i of a batch.
func (r *sourceRun) processBefore(ctx context.Context, b *sharedBatch, i int) error {
	err := r.topics.before(ctx, &b.Batch, i)
	if ctx.Err() != nil {
		return errStopped
	}
	return err
}

// manySources is the number of source partitions from which on it costs more to ask for their
// positions after each batch than to hold the batches until the commit.
const manySources = 16

// canReleaseBatches reports whether the batches can be released before the commit. The output has its
// own copies, so that they can be reused at once, while they are still in the processor's caches.
func (r *sourceRun) canReleaseBatches() bool {
	return r.out.onlyOffsets() || len(r.tx.sources) <= manySources
}

// freeMemory frees the memory for batches after a poll without records.
func (r *sourceRun) freeMemory(b *sharedBatch) {
	if r.out.committing {
		r.out.pool.release(b)
		return
	}
	r.idle = true
	r.out.pool.clear()
}
