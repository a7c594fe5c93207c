// SPDX-License-Identifier: Apache-2.0

package runtime

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/metrics"
	"github.com/connectd/connectd/internal/kafka"
)

// orderWait is how long the task waits for records of the connector before it processes those of side
// inputs, which may be later. See max.task.idle.ms.
const orderWait = 10 * time.Millisecond

// orderWait returns the longest time that a side input of the connector's stage asks for; the others wait for
// maxIdle.
func (c *chain) orderWait(maxIdle time.Duration) time.Duration {
	wait := time.Duration(0)
	for i := range c.steps {
		s := &c.steps[i]
		if s.stage > 0 {
			continue
		}
		for _, side := range s.declared.SideInputs {
			if own := time.Duration(side.IdleAfter) * time.Millisecond; own > 0 {
				wait = max(wait, own)
			} else {
				wait = max(wait, maxIdle)
			}
		}
	}
	return max(wait, orderWait)
}

// readTables reads side inputs that are tables up to their end, before the first record that may need
// them.
func (ti *topicInputs) readTables(ctx context.Context) error {
	for _, tp := range ti.read {
		for tp.Next < tp.tableEnd {
			if err := ti.fetcher.Wait(ctx, tp.Group); err != nil {
				return err
			}
			if err := ti.process(ctx, tp.Group, math.MaxInt64, true); err != nil {
				return err
			}
		}
	}
	return nil
}

// before processes the records that come before record i of a batch of the connector: those of its task
// partition that are not later.
func (ti *topicInputs) before(ctx context.Context, b *connect.Batch, i int) error {
	p, until := b.Records[i].TaskPartition, b.Records[i].Timestamp
	if until == connect.NoTimestamp {
		until = math.MaxInt64
	}
	if p == ti.current && until < ti.nextAt {
		return nil
	}
	ti.seen[p], ti.current, ti.nextAt = ti.polledAt, p, math.MaxInt64
	delete(ti.since, p)
	g := group(0, p)
	if !ti.fetcher.Follows(g) {
		return nil
	}
	for first := true; first || ti.fetcher.Lags(g); first = false {
		if !first {
			if err := ti.pauseWithin(ctx); err != nil {
				return err
			}
		}
		if err := ti.fetcher.Wait(ctx, g); err != nil {
			return err
		}
		if err := ti.process(ctx, g, until, false); err != nil {
			return err
		}
	}
	if tp, next := ti.fetcher.First(g); tp != nil {
		ti.nextAt = next.Timestamp
	}
	if r := ti.r; r.chain.steps[0].ctx.Arena != &b.Arena {
		r.chain.use(&b.Arena, r.out.w.now)
	}
	return nil
}

// pauseWithin does for a large backlog of a side input, which a record of the connector waits for, what the loop of the task
// does between two batches: it counts the memory, and waits while the connector is paused.
func (ti *topicInputs) pauseWithin(ctx context.Context) error {
	r := ti.r
	r.t.hold(r.out.held())
	if !r.t.paused.Load() || r.out.withinTransaction() {
		return nil
	}
	if !r.tx.empty() {
		if err := r.out.overflow(); err != nil {
			return err
		}
	}
	if err := r.out.wait(); err != nil {
		return err
	}
	r.m.SetState(metrics.Paused)
	for r.t.paused.Load() && ctx.Err() == nil {
		r.t.waker.wait(ctx, -1)
	}
	r.m.SetState(metrics.Running)
	return ctx.Err()
}

// silent processes the records of task partitions for which the connector has had none for some time,
// although it has read them to their end.
func (ti *topicInputs) silent(ctx context.Context) error {
	now := ti.r.t.o.Now()
	for _, p := range ti.stages[0].own {
		since, waits := ti.since[p]
		if !waits || now.Sub(since) < ti.r.orderWait || !ti.readToEnd(p) {
			continue
		}
		g := group(0, p)
		if err := ti.process(ctx, g, math.MaxInt64, false); err != nil {
			return err
		}
		if !ti.fetcher.Lags(g) { // what is not fetched yet has waited as long
			delete(ti.since, p)
		}
	}
	return nil
}

// readToEnd reports whether the connector has read a task partition to its end, as far as it knows.
func (ti *topicInputs) readToEnd(partition int32) bool {
	e, able := ti.r.task.(connect.EndReporter)
	return !able || e.ReadToEnd(partition)
}

// atEnd reports whether all records of the topics are processed that the broker is known to have.
func (ti *topicInputs) atEnd() bool {
	if ti == nil {
		return true
	}
	for _, tp := range ti.read {
		if !ti.fetcher.ReadToEnd(tp.Group) {
			return false
		}
	}
	return true
}

// ready reports whether a side input of the first stage has records. Those wait for earlier ones of the
// connector from now on.
func (ti *topicInputs) ready() (bool, error) {
	if ti == nil {
		return false, nil
	}
	ti.current = connect.NoPartition
	if err := ti.fetcher.Collect(); err != nil {
		return false, err
	}
	found := false
	for _, p := range ti.stages[0].own {
		if tp, _ := ti.fetcher.First(group(0, p)); tp == nil {
			continue
		}
		found = true
		if _, waits := ti.since[p]; !waits {
			ti.since[p] = ti.r.t.o.Now()
		}
	}
	return found, nil
}

// maxWait returns how long the connector may be polled, so that what the topics need is done in time; 0
// for any time, if there are none.
func (ti *topicInputs) maxWait(ready bool, order time.Duration) time.Duration {
	switch {
	case ti == nil:
		return 0
	case ready:
		return order
	case ti.timesDue:
		return timePace
	case len(ti.stages) > 1:
		return time.Second // to find out which task partitions are idle
	}
	return ti.r.t.o.Worker.RefreshInterval
}

// later processes the records of the stages after the first.
func (ti *topicInputs) later(ctx context.Context) error {
	if ti == nil || len(ti.stages) == 1 {
		return nil
	}
	if err := ti.fetcher.Collect(); err != nil {
		return err
	}
	for i, st := range ti.stages[1:] {
		for _, p := range st.own {
			if err := ti.process(ctx, group(i+1, p), math.MaxInt64, false); err != nil {
				return err
			}
		}
	}
	return nil
}

// process takes records of a task partition through the pipeline, in the order of their timestamps,
// until there is none with a timestamp up to until, or the next one is not fetched yet. tablesOnly leaves
// out the inputs that are no tables.
func (ti *topicInputs) process(ctx context.Context, g int64, until int64, tablesOnly bool) error {
	used := false
	defer func() {
		if used {
			ti.r.countDropped()
		}
	}()
	for lags := ti.fetcher.Lags(g); !lags && ctx.Err() == nil; {
		op, rec := ti.fetcher.FirstOf(g, func(p *kafka.OrderedPartition) bool { return !tablesOnly || ti.read[p].side.Table })
		if op == nil || rec.Timestamp > until {
			return nil
		}
		if !used || ti.batch.Full() {
			ti.useBatch(ctx)
			used = true
		}
		bytes := ti.batch.Bytes()
		if err := ti.one(ctx, ti.read[op], rec); err != nil {
			return err
		}
		ti.r.tx.bytes += ti.batch.Bytes() - bytes
		lags = ti.fetcher.Take(op)
		ti.changed, ti.r.tx.topicInputs = true, true
		if ti.r.out.full() {
			if err := ti.r.out.overflow(); err != nil {
				return err
			}
			ti.r.tx.hold(ti.batch)
		}
	}
	return ctx.Err()
}

// useBatch makes the batch for the next records part of the open transaction. A batch is used until it
// is full: between two records of the connector there is often only one of a topic.
func (ti *topicInputs) useBatch(ctx context.Context) {
	r := ti.r
	r.silence.end()
	if ti.batch != nil && ti.batch.Full() {
		r.out.pool.release(ti.batch)
		ti.batch = nil
	}
	if ti.batch == nil {
		ti.batch = r.out.pool.batch(&r.t.o.Worker)
	}
	if !slices.Contains(r.tx.batches, ti.batch) {
		r.tx.hold(ti.batch)
	}
	ti.now = r.t.o.Now()
	if r.tx.opened.IsZero() {
		r.tx.opened = ti.now
	}
	r.out.w.ctx, r.out.w.now = ctx, ti.now.UnixMilli()
	r.chain.use(&ti.batch.Arena, r.out.w.now)
}

// one processes one record.
func (ti *topicInputs) one(ctx context.Context, tp *topicPartition, rec *kafka.Record) error {
	if tp.side.Topic == "" {
		return ti.between(ctx, tp, rec)
	}
	if tp.stage > 0 {
		ti.setLimit(tp.stage, tp.task, ti.stages[tp.stage].times[tp.task].limit(ti.now))
	}
	b := &ti.batch.Batch
	addFetched(b, tp.TopicPartition, rec)
	b.Records[len(b.Records)-1].TaskPartition = tp.task
	return ti.newest(ctx, tp)
}

// newest takes the newest record of the batch through the pipeline.
func (ti *topicInputs) newest(ctx context.Context, tp *topicPartition) error {
	journal, errs := len(ti.r.tx.journal), ti.r.tx.errors
	tx := ti.r.tx
	err := ti.r.pipeline.record(ctx, &tp.input, &ti.batch.Batch, len(ti.batch.Records)-1)
	if ti.r.tx != tx {
		journal, errs = 0, 0
		ti.r.tx.hold(ti.batch)
	}
	ti.r.tx.written += len(ti.r.tx.journal) - journal - (ti.r.tx.errors - errs)
	return err
}
