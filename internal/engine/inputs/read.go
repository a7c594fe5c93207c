// SPDX-License-Identifier: Apache-2.0

package inputs

import (
	"context"
	"math"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/control"
	"github.com/connectd/connectd/internal/engine/metrics"
	"github.com/connectd/connectd/internal/engine/plan"
	"github.com/connectd/connectd/internal/kafka"
)

// orderWait is how long the task waits for records of the connector before it processes those of side
// inputs, which may be later. See max.task.idle.ms.
const orderWait = 10 * time.Millisecond

// longestOrderWait returns the longest time that a side input of the connector's stage asks for; the others wait for
// max.task.idle.ms.
func longestOrderWait(p *plan.Plan) time.Duration {
	wait := time.Duration(0)
	for i := range p.Steps {
		s := &p.Steps[i]
		if s.Stage > 0 {
			continue
		}
		for _, side := range s.SideInputs {
			if own := time.Duration(side.IdleAfter) * time.Millisecond; own > 0 {
				wait = max(wait, own)
			} else {
				wait = max(wait, p.MaxIdle)
			}
		}
	}
	return max(wait, orderWait)
}

// Polled is called before the records of a batch of the connector are processed, each after a call of Before.
func (ti *Inputs) Polled(b *connect.Batch, at time.Time) {
	ti.polledAt = at
	if len(b.Records) > 0 && !b.Heartbeat {
		ti.silence.end()
	}
}

// Process is called after each poll. It processes what the topics have that does not wait for records of the connector, and
// closes steps after a silence. ready is the result of Ready before the poll, and owned are the task partitions of the connector
// whose state is open.
func (ti *Inputs) Process(ctx context.Context, ready bool, owned []int32) error {
	if ready {
		if err := ti.silent(ctx); err != nil {
			return control.UnlessStopped(ctx, err)
		}
	}
	if err := ti.later(ctx); err != nil {
		return control.UnlessStopped(ctx, err)
	}
	if ti.Any() {
		if err := ti.checkChanged(ctx); err != nil {
			return err
		}
		ti.purge(ctx)
		if err := ti.reportTimes(); err != nil {
			return err
		}
	}
	return control.UnlessStopped(ctx, ti.closeSilent(owned))
}

// MaxWait returns how long the connector may be polled, so that Process is called in time, and at most d. Negative durations
// have no limit.
func (ti *Inputs) MaxWait(ready bool, d time.Duration) time.Duration {
	d = shorter(d, ti.silence.untilDue(ti.m.Now()))
	switch {
	case !ti.Any():
		return d
	case ready:
		return shorter(d, ti.orderWait)
	case ti.timesDue:
		return shorter(d, timePace)
	case len(ti.stages) > 1:
		return shorter(d, time.Second) // to find out which task partitions are idle
	}
	return shorter(d, ti.plan.Worker.RefreshInterval)
}

// readTables reads side inputs that are tables up to their end, before the first record that may need
// them.
func (ti *Inputs) readTables(ctx context.Context) error {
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

// Before processes the records that come before record i of a batch of the connector: those of its task
// partition that are not later.
func (ti *Inputs) Before(ctx context.Context, b *connect.Batch, i int) error {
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
	return nil
}

// pauseWithin does for a large backlog of a side input, which a record of the connector waits for, what the loop of the task
// does between two batches: it counts the memory, and waits while the connector is paused.
func (ti *Inputs) pauseWithin(ctx context.Context) error {
	ti.flow.Hold(ti.out.Held())
	if !ti.flow.Paused() {
		return nil
	}
	if committed, err := ti.out.CommitNow(); err != nil || !committed {
		return err
	}
	ti.m.Metrics.SetState(metrics.Paused)
	for ti.flow.Paused() && ctx.Err() == nil {
		ti.flow.Wait(ctx, -1)
	}
	ti.m.Metrics.SetState(metrics.Running)
	return ctx.Err()
}

// silent processes the records of task partitions for which the connector has had none for some time,
// although it has read them to their end.
func (ti *Inputs) silent(ctx context.Context) error {
	now := ti.m.Now()
	for _, p := range ti.stages[0].own {
		since, waits := ti.since[p]
		if !waits || now.Sub(since) < ti.orderWait || !ti.readToEnd(p) {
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
func (ti *Inputs) readToEnd(partition int32) bool {
	e, able := ti.task.(connect.EndReporter)
	return !able || e.ReadToEnd(partition)
}

// Ready reports whether a side input of the first stage has records. Those wait for earlier ones of the
// connector from now on.
func (ti *Inputs) Ready() (bool, error) {
	if !ti.Any() {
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
			ti.since[p] = ti.m.Now()
		}
	}
	return found, nil
}

// later processes the records of the stages after the first.
func (ti *Inputs) later(ctx context.Context) error {
	if len(ti.stages) == 1 {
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
func (ti *Inputs) process(ctx context.Context, g int64, until int64, tablesOnly bool) error {
	used := false
	defer func() {
		if used {
			ti.pipeline.Report()
		}
	}()
	for lags := ti.fetcher.Lags(g); !lags && ctx.Err() == nil; {
		op, rec := ti.fetcher.FirstOf(g, func(p *kafka.OrderedPartition) bool { return !tablesOnly || ti.read[p].side.Table })
		if op == nil || rec.Timestamp > until {
			return nil
		}
		if !used || ti.batch.Full() {
			ti.useBatch()
			used = true
		}
		bytes := ti.batch.Bytes()
		if err := ti.one(ti.read[op], rec); err != nil {
			return err
		}
		lags = ti.fetcher.Take(op)
		ti.moved(ti.batch.Bytes() - bytes)
		if err := ti.out.MakeRoom(); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// one processes one record.
func (ti *Inputs) one(tp *topicPartition, rec *kafka.Record) error {
	if tp.side.Topic == "" {
		return ti.between(tp, rec)
	}
	if tp.stage > 0 {
		ti.pipeline.SetLimit(tp.stage, tp.task, ti.stages[tp.stage].times[tp.task].limit(ti.now))
	}
	b := &ti.batch
	AddFetched(b, tp.TopicPartition, rec)
	b.Records[len(b.Records)-1].TaskPartition = tp.task
	return ti.pipeline.Process(tp.input, b, len(b.Records)-1)
}

// useBatch prepares the batch for the next records. It is used until it is full: between two records of the connector
// there is often only one of a topic.
func (ti *Inputs) useBatch() {
	ti.silence.end()
	if ti.batch.Full() {
		ti.batch.Reset()
	}
	ti.now = ti.m.Now()
	ti.out.Open()
	ti.pipeline.Use(&ti.batch, ti.now.UnixMilli())
}

// AddFetched adds a fetched record to a batch.
func AddFetched(b *connect.Batch, tp kafka.TopicPartition, k *kafka.Record) {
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
