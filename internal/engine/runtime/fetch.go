// SPDX-License-Identifier: Apache-2.0

package runtime

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/metrics"
	"github.com/connectd/connectd/internal/kafka"
)

// loop fetches, processes and puts records until the generation is over or ctx ends, and then returns
// nil.
func (r *sinkRun) loop(ctx context.Context) error {
	for ctx.Err() == nil && !r.isOver() {
		r.t.hold(r.held(nil))
		if r.untilFlush() == 0 || r.full() {
			if err := r.flush(ctx); err != nil {
				return err
			}
		}
		if changed, err := r.refresh(ctx); err != nil || changed {
			return err
		}
		if r.t.paused.Load() {
			r.m.SetState(metrics.Paused)
			if err := r.flush(ctx); err != nil {
				return err
			}
			r.t.waker.wait(ctx, r.untilRefresh())
			continue
		}
		r.m.SetState(metrics.Running)
		if r.t.memoryFull() {
			r.t.waker.wait(ctx, min(r.untilFlush(), r.untilRefresh()))
			continue
		}
		wait, end := r.t.waker.begin(ctx, min(r.untilFlush(), r.untilRefresh()))
		runs, err := r.fetcher.Poll(wait)
		end()
		if err != nil {
			return fmt.Errorf("read topics: %w", err)
		}
		r.t.hold(r.held(runs))
		for i := range runs {
			if err := r.take(ctx, &runs[i]); err != nil {
				return err
			}
		}
	}
	return nil
}

// visibleAfter is how long error records, and the output of a sink that holds it, wait at most for their flush. Kafka
// Connect writes error records at once.
const visibleAfter = time.Second

// untilFlush returns the time until the next flush, which is due once per interval even if no records
// arrive.
func (r *sinkRun) untilFlush() time.Duration {
	every := r.t.o.Worker.FlushInterval
	switch held := r.t.p.sink.HoldsOutput && r.tx.written > 0; {
	case held && r.m.Lag.Load() == 0:
		every = min(every, commitPace)
	case held || len(r.tx.journal) > 0:
		every = min(every, visibleAfter)
	}
	return max(0, every-r.t.o.Now().Sub(r.flushed))
}

// full reports whether error records or changes of state have reached the maximum size of a
// transaction, or the connector its memory limit.
func (r *sinkRun) full() bool {
	most := r.t.o.Worker.TransactionBytes
	return r.tx.size() >= most || r.tables != nil && r.tables.Pending() >= int64(most) || r.t.memoryFull()
}

// held returns what the task holds in memory, in bytes, with the fetched records that it has not processed.
func (r *sinkRun) held(fetched []kafka.Run) int64 {
	n := int64(r.tx.size())
	if r.tables != nil {
		n += r.tables.Pending() + r.tables.Memory()
	}
	for i := range fetched {
		n += fetched[i].Memory
	}
	return n
}

func (r *sinkRun) untilRefresh() time.Duration {
	every := r.t.o.Worker.RefreshInterval
	if !r.subscription.complete() && r.subscription.regex == nil {
		every = min(every, time.Second) // a named topic will probably be created soon
	}
	return max(0, every-r.t.o.Now().Sub(r.refreshed))
}

const warnTopicsUnknown = "topic_lookup_failed"

// refresh looks for new topics and partitions. If there are any, the group has to rebalance.
func (r *sinkRun) refresh(ctx context.Context) (changed bool, err error) {
	if r.untilRefresh() > 0 {
		return false, nil
	}
	r.refreshed = r.t.o.Now()
	changed, err = r.subscription.refresh(ctx)
	if ctx.Err() == nil {
		r.warnings.Check(warnTopicsUnknown, r.t.o.Connector, "New topics and partitions are not read, since the topics cannot be looked up. The task keeps trying", err)
	}
	if err != nil {
		return false, nil
	}
	r.missing.Update(r.t.o.warnings, r.subscription.missing())
	return changed, r.forget(ctx)
}

// take processes fetched records of one partition, in batches.
func (r *sinkRun) take(ctx context.Context, run *kafka.Run) error {
	if _, assigned := r.next[run.TopicPartition]; !assigned {
		return nil
	}
	if run.Err != nil {
		return r.fetchFailed(ctx, run)
	}
	rs := run.Records
	if len(rs) > 0 {
		r.active.use(run.Topic)
	}
	for len(rs) > 0 && rs[0].Offset < r.next[run.TopicPartition] {
		rs = rs[1:] // the connector has requested a later offset
	}
	for len(rs) > 0 {
		n := min(len(rs), r.t.o.Worker.BatchRecords)
		if ctx.Err() != nil || r.isOver() {
			return nil
		}
		n, err := r.process(ctx, run.TopicPartition, rs[:n])
		if err != nil {
			return err
		}
		if r.rewind() {
			return nil // the rest is not at the requested offset
		}
		rs = rs[n:]
	}
	r.next[run.TopicPartition] = run.Next
	r.lag[run.TopicPartition] = run.End - run.Next
	most := int64(0)
	for _, n := range r.lag {
		most = max(most, n)
	}
	r.m.Lag.Store(most)
	return nil
}

// fetchFailed handles a partition that cannot be read at its offset.
func (r *sinkRun) fetchFailed(ctx context.Context, run *kafka.Run) error {
	switch {
	case errors.Is(run.Err, kafka.ErrUnknownTopic):
		// The topic was deleted, or a broker that has just started does not know it yet. The next
		// refresh finds out.
		r.refreshed = time.Time{}
		r.fetcher.Assign(kafka.TopicOffset{TopicPartition: run.TopicPartition, Offset: run.Next})
		return nil
	case !errors.Is(run.Err, kafka.ErrOffsetOutOfRange):
		return fmt.Errorf("read %s-%d: %w", run.Topic, run.Partition, run.Err)
	}
	at, err := r.resetOffset(ctx, run.TopicPartition)
	if err != nil {
		return err
	}
	kafka.WarnMissed(r.t.o.warnings, run.TopicPartition, run.Next, at)
	r.next[run.TopicPartition] = at
	r.refreshed = time.Time{} // refresh before the next fetch: the topic may have been created again
	r.fetcher.Assign(kafka.TopicOffset{TopicPartition: run.TopicPartition, Offset: at})
	return nil
}

// process takes records of one partition through the pipeline and puts the result. It returns how many it has taken.
func (r *sinkRun) process(ctx context.Context, tp kafka.TopicPartition, rs []kafka.Record) (done int, err error) {
	r.load(tp, rs)
	r.t.crash("after-read")
	now := millis(r.t.o.Now)
	if r.w != nil {
		r.w.ctx, r.w.now = ctx, now
	}
	r.chain.use(&r.batch.Arena, now)
	done, ended := r.processRecords(ctx)
	if ended != nil && !isRecordError(ended) && !errors.Is(ended, errStopped) {
		return 0, ended
	}
	r.countDropped()
	if err := r.storeError(); err != nil {
		return 0, err
	}
	r.t.crash("after-transform")
	if r.first {
		r.first = false
		r.t.crash("first-record")
	}
	if err := r.out.put(ctx); err != nil {
		return 0, err
	}
	r.tx.inputs += done
	if done > 0 {
		r.next[tp] = rs[done-1].Offset + 1
	}
	return done, ended
}

// processRecords takes the records of the batch through the pipeline. It returns how many were processed.
func (r *sinkRun) processRecords(ctx context.Context) (done int, err error) {
	r.turn.begin()
	defer r.turn.end()
	for i := range r.batch.Records {
		if isLarge(&r.batch) { // the connector gets the values so far, and the rest in another batch
			rest := int64(len(r.batch.Records) - i)
			r.m.Polled.Add(-rest)
			r.m.Active.Add(-rest)
			return i, nil
		}
		if err := r.record(ctx, r.in, &r.batch, i); err != nil {
			return i, err
		}
		r.turn.next()
	}
	return len(r.batch.Records), nil
}

func isRecordError(err error) bool {
	var bad *RecordError
	return errors.As(err, &bad)
}

// load makes a batch of fetched records.
func (r *sinkRun) load(tp kafka.TopicPartition, rs []kafka.Record) {
	r.batch.Reset()
	r.batch.MaxRecords = len(rs)
	r.out.reset(len(rs))
	for i := range rs {
		addFetched(&r.batch, tp, &rs[i])
	}
	n := int64(len(rs))
	r.m.Polled.Add(n)
	r.m.Active.Add(n)
}

// addFetched adds a fetched record to a batch.
func addFetched(b *connect.Batch, tp kafka.TopicPartition, k *kafka.Record) {
	rec := b.Add(len(k.Key) + len(k.Value))
	rec.Topic, rec.Partition, rec.Offset, rec.TaskPartition = tp.Topic, tp.Partition, k.Offset, tp.Partition
	rec.Timestamp, rec.RawKey, rec.RawValue = k.Timestamp, k.Key, k.Value
	if k.LogAppendTime {
		rec.TimestampType = connect.LogAppendTime
	}
	if len(k.Headers) == 0 {
		return
	}
	rec.Headers = b.Arena.Headers(len(k.Headers))
	for j, h := range k.Headers {
		rec.Headers[j].Key = h.Key
		if h.Value != nil {
			rec.Headers[j].Value = connect.Bytes(h.Value)
		}
	}
}

// rewind moves to the offsets that the connector has requested, and reports whether there were any.
func (r *sinkRun) rewind() bool {
	if len(r.rewound) == 0 {
		return false
	}
	for _, o := range r.rewound {
		if _, assigned := r.next[o.TopicPartition]; assigned {
			r.next[o.TopicPartition] = o.Offset
			r.fetcher.Assign(o)
		}
	}
	r.rewound = nil
	return true
}
