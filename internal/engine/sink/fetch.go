// SPDX-License-Identifier: Apache-2.0

package sink

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/connectd/connectd/internal/engine/commit"
	"github.com/connectd/connectd/internal/engine/inputs"
	"github.com/connectd/connectd/internal/engine/metrics"
	"github.com/connectd/connectd/internal/engine/pipeline"
	"github.com/connectd/connectd/internal/kafka"
)

// loop fetches, processes and puts records until the generation is over or ctx ends, and then returns
// nil.
func (r *run) loop(ctx context.Context) error {
	for ctx.Err() == nil && !r.isOver() {
		r.Flow.Hold(r.held(nil))
		if r.untilFlush() == 0 || r.commit.Full() || r.Flow.MemoryFull() {
			if err := r.flush(ctx); err != nil {
				return err
			}
		}
		if changed, err := r.refresh(ctx); err != nil || changed {
			return err
		}
		if r.Flow.Paused() {
			r.Monitor.Metrics.SetState(metrics.Paused)
			if err := r.flush(ctx); err != nil {
				return err
			}
			r.Flow.Wait(ctx, r.untilRefresh())
			continue
		}
		r.Monitor.Metrics.SetState(metrics.Running)
		if r.Flow.MemoryFull() {
			r.Flow.Wait(ctx, min(r.untilFlush(), r.untilRefresh()))
			continue
		}
		wait, end := r.Flow.Interruptible(ctx, min(r.untilFlush(), r.untilRefresh()))
		runs, err := r.fetcher.Poll(wait)
		end()
		if err != nil {
			return fmt.Errorf("read topics: %w", err)
		}
		r.Flow.Hold(r.held(runs))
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
func (r *run) untilFlush() time.Duration {
	every := r.Plan.Worker.FlushInterval
	switch held := r.Plan.Sink.HoldsOutput && r.out.written > 0; {
	case held && r.Monitor.Metrics.Lag.Load() == 0:
		every = min(every, commit.Pace)
	case held || r.commit.DeadLetters() > 0:
		every = min(every, visibleAfter)
	}
	return max(0, every-r.Monitor.Now().Sub(r.flushed))
}

// held returns what the task holds in memory, in bytes, with the fetched records that it has not processed.
func (r *run) held(fetched []kafka.Run) int64 {
	n := r.commit.Held()
	for i := range fetched {
		n += fetched[i].Memory
	}
	return n
}

func (r *run) untilRefresh() time.Duration {
	every := r.Plan.Worker.RefreshInterval
	if r.subscription.Incomplete() {
		every = min(every, time.Second) // a named topic will probably be created soon
	}
	return max(0, every-r.Monitor.Now().Sub(r.refreshed))
}

const warnTopicsUnknown = "topic_lookup_failed"

// refresh looks for new topics and partitions. If there are any, the group has to rebalance.
func (r *run) refresh(ctx context.Context) (changed bool, err error) {
	if r.untilRefresh() > 0 {
		return false, nil
	}
	r.refreshed = r.Monitor.Now()
	changed, err = r.subscription.Refresh(ctx)
	if ctx.Err() == nil {
		r.Monitor.Warnings.Check(warnTopicsUnknown, r.Plan.Connector, "New topics and partitions are not read, since the topics cannot be looked up. The task keeps trying", err)
	}
	if err != nil {
		return false, nil
	}
	r.missing.Update(r.Monitor.Warnings, r.subscription.Missing())
	return changed, r.forget(ctx)
}

// take processes fetched records of one partition, in batches.
func (r *run) take(ctx context.Context, run *kafka.Run) error {
	if _, assigned := r.next[run.TopicPartition]; !assigned {
		return nil
	}
	if run.Err != nil {
		return r.fetchFailed(ctx, run)
	}
	rs := run.Records
	if len(rs) > 0 {
		r.Monitor.UseTopic(run.Topic)
	}
	for len(rs) > 0 && rs[0].Offset < r.next[run.TopicPartition] {
		rs = rs[1:] // the connector has requested a later offset
	}
	for len(rs) > 0 {
		n := min(len(rs), r.Plan.Worker.BatchRecords)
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
	r.Monitor.Metrics.Lag.Store(most)
	return nil
}

// fetchFailed handles a partition that cannot be read at its offset.
func (r *run) fetchFailed(ctx context.Context, run *kafka.Run) error {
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
	kafka.WarnMissed(r.Monitor.Warnings, run.TopicPartition, run.Next, at)
	r.next[run.TopicPartition] = at
	r.refreshed = time.Time{} // refresh before the next fetch: the topic may have been created again
	r.fetcher.Assign(kafka.TopicOffset{TopicPartition: run.TopicPartition, Offset: at})
	return nil
}

// process takes records of one partition through the pipeline and puts the result. It returns how many it has taken.
func (r *run) process(ctx context.Context, tp kafka.TopicPartition, rs []kafka.Record) (done int, err error) {
	r.load(tp, rs)
	r.Monitor.Crash("after-read")
	r.pipeline.Use(&r.batch, r.Monitor.Millis())
	done, ended := r.processRecords()
	if ended != nil && !pipeline.IsRecordError(ended) && !errors.Is(ended, pipeline.ErrStopped) {
		return 0, ended
	}
	r.pipeline.Report()
	if err := r.pipeline.StoreError(); err != nil {
		return 0, err
	}
	r.Monitor.Crash("after-transform")
	if r.first {
		r.first = false
		r.Monitor.Crash("first-record")
	}
	if err := r.out.put(ctx); err != nil {
		return 0, err
	}
	r.inputs += done
	if done > 0 {
		r.next[tp] = rs[done-1].Offset + 1
	}
	return done, ended
}

// processRecords takes the records of the batch through the pipeline. It returns how many were processed.
func (r *run) processRecords() (done int, err error) {
	r.turn.Begin()
	defer r.turn.End()
	for i := range r.batch.Records {
		if pipeline.IsLarge(&r.batch) { // the connector gets the values so far, and the rest in another batch
			rest := int64(len(r.batch.Records) - i)
			r.Monitor.Metrics.Polled.Add(-rest)
			r.Monitor.Metrics.Active.Add(-rest)
			return i, nil
		}
		if err := r.pipeline.Process(r.in, &r.batch, i); err != nil {
			return i, err
		}
		r.turn.Next()
	}
	return len(r.batch.Records), nil
}

// load makes a batch of fetched records.
func (r *run) load(tp kafka.TopicPartition, rs []kafka.Record) {
	r.batch.Reset()
	r.batch.MaxRecords = len(rs)
	r.out.reset(len(rs))
	for i := range rs {
		inputs.AddFetched(&r.batch, tp, &rs[i])
	}
	n := int64(len(rs))
	r.Monitor.Metrics.Polled.Add(n)
	r.Monitor.Metrics.Active.Add(n)
}

// rewind moves to the offsets that the connector has requested, and reports whether there were any.
func (r *run) rewind() bool {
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
