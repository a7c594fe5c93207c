// SPDX-License-Identifier: Apache-2.0

package runtime

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/metrics"
	"github.com/connectd/connectd/internal/engine/state"
	"github.com/connectd/connectd/internal/kafka"
)

// flush lets the connector flush what was put, and commits the offsets after it. Error records are
// written before that; with stateful transforms, changelog, error records and offsets are one
// transaction.
func (r *sinkRun) flush(ctx context.Context) error {
	r.flushed = r.t.o.Now()
	var reached []connect.TopicOffset
	for tp, at := range r.next {
		if stored, ok := r.committed[tp]; !ok && at > 0 || ok && at != stored {
			reached = append(reached, connect.TopicOffset{TopicPartition: tp, Offset: at})
		}
	}
	if len(reached) == 0 && len(r.tx.journal) == 0 && (r.tables == nil || r.tables.Pending() == 0) {
		r.warnings.Clear(warnCommitFailed, r.t.o.Connector) // another task may have the partitions by now
		return nil
	}
	slices.SortFunc(reached, func(a, b connect.TopicOffset) int { return compareTopicPartitions(a.TopicPartition, b.TopicPartition) })
	if err := r.mayWrite(ctx); err != nil {
		return err
	}
	durable, err := r.out.task.Flush(ctx, reached)
	if err != nil {
		return fmt.Errorf("flush: %w", err)
	}
	start := r.t.o.Now()
	done := r.t.warnCommitDelayed(r.trouble)
	if r.tables != nil {
		err = r.commitState(ctx, durable)
	} else {
		err = r.commitOffsets(ctx, durable)
	}
	done()
	if err != nil {
		r.m.CommitFailures.Add(1)
		return err
	}
	r.warnings.Clear(warnCommitFailed, r.t.o.Connector)
	for _, o := range durable {
		r.committed[o.TopicPartition] = o.Offset
	}
	for target, rs := range r.tx.records {
		if len(rs) > 0 {
			r.t.checkAge(r.w, r.w.directory.targets[target].Topic, rs)
		}
	}
	r.m.Written.Add(int64(r.tx.written))
	r.m.Active.Add(int64(-r.tx.inputs))
	r.tx.reset()
	metrics.Observe(&r.m.Commits, &r.m.CommitNanos, &r.m.CommitMaxNanos, int64(r.t.o.Now().Sub(start)))
	return nil
}

// commitOffsets commits without stateful transforms: it writes the error records first.
func (r *sinkRun) commitOffsets(ctx context.Context, offsets []connect.TopicOffset) error {
	if err := r.writeErrors(ctx); err != nil {
		return fmt.Errorf("write error records: %w", err)
	}
	r.t.crash("before-source-commit")
	if len(offsets) == 0 {
		return nil
	}
	if err := r.cluster.CommitOffsets(ctx, r.generation.GroupMetadata, offsets); err != nil {
		return r.commitFailed(ctx, err)
	}
	r.t.crash("after-commit")
	return nil
}

// writeErrors writes the error records to the dead letter queue. Those that it refuses are truncated,
// and finally dropped.
func (r *sinkRun) writeErrors(ctx context.Context) error {
	for len(r.tx.journal) > 0 {
		r.sendErrors()
		err := r.client.producer.Flush(ctx)
		if err == nil {
			return nil
		}
		if err := r.fixErrorRecords(ctx, err); err != nil {
			return err
		}
	}
	return nil
}

// trouble returns the last error of the task's producer.
func (r *sinkRun) trouble() error {
	if r.client == nil {
		return nil
	}
	return r.client.producer.LastError()
}

// commitState commits with stateful transforms. After a failure both the state and the offsets are those
// of the last commit.
func (r *sinkRun) commitState(ctx context.Context, offsets []connect.TopicOffset) error {
	frozen, err := r.tables.Freeze()
	if err != nil {
		return err
	}
	r.sendErrors()
	if err = r.writeState(ctx, frozen, offsets); err == nil {
		r.t.crash("after-commit")
		frozen.Committed(changelogOffsets(r.client.producer, frozen))
		return r.tables.Apply()
	}
	// Abort gets a new producer epoch, unless another instance has fenced this one.
	if abort := r.client.producer.Abort(ctx); errors.Is(abort, kafka.ErrFenced) {
		return fmt.Errorf("%w: %w", ErrFenced, err)
	} else if abort != nil {
		return fmt.Errorf("%w (aborting the transaction failed as well: %w)", err, abort)
	}
	var topic *kafka.TopicError
	switch left := r.fixErrorRecords(ctx, err); {
	case left == nil:
		r.log.Info("the dead letter queue has refused records; resuming from the committed offsets", "error", err)
		return errRejoin
	case errors.As(err, &topic):
		return left
	}
	return r.commitFailed(ctx, err)
}

const warnCommitFailed = "commit_failed"

// commitFailed returns errRejoin, so that the records are read again, unless the commit would fail in the same way.
func (r *sinkRun) commitFailed(ctx context.Context, err error) error {
	var denied *kafka.DeniedError
	var refused *kafka.RecordError
	switch {
	case errors.As(err, &denied) || errors.As(err, &refused):
		return fmt.Errorf("commit: %w", err)
	case ctx.Err() != nil || r.isOver():
		r.log.Info("the last commit before a rebalance or stop has failed; the records will be read again", "error", err)
	default:
		r.warnings.Check(warnCommitFailed, r.t.o.Connector, "The latest commit has failed, so the records since the one before are delivered again", err)
	}
	return errRejoin
}

func (r *sinkRun) writeState(ctx context.Context, frozen *state.Batch, offsets []connect.TopicOffset) error {
	p := r.client.producer
	r.changes = sendChanges(p, frozen, r.changes[:0], millis(r.t.o.Now))
	if err := p.Flush(ctx); err != nil {
		return err
	}
	if len(offsets) > 0 {
		if err := p.SendOffsets(ctx, r.generation.GroupMetadata, offsets); err != nil {
			return err
		}
	}
	r.t.crash("before-endtxn")
	if r.t.o.Crash != nil {
		go r.t.o.Crash("during-endtxn")
	}
	return p.Commit(ctx)
}

// sendErrors passes the error records to the producer, which sends them with the next Flush.
func (r *sinkRun) sendErrors() {
	for target, rs := range r.tx.records {
		if len(rs) > 0 {
			r.client.producer.Send(r.w.directory.targets[target], rs)
		}
	}
}

// discard drops everything that was not committed.
func (r *sinkRun) discard() {
	if r.tables != nil {
		r.tables.Abort()
	}
	r.m.Active.Add(int64(-r.tx.inputs))
	r.tx.reset()
}

// sendChanges passes frozen changes of state to the producer, which sends them with the next Flush. The
// records use memory, which is returned for the next call.
func sendChanges(p producer, frozen *state.Batch, memory []kafka.Record, now int64) []kafka.Record {
	for _, c := range frozen.Changes() {
		from := len(memory)
		memory = slices.Grow(memory, c.Len())
		for key, value := range c.All() {
			memory = append(memory, kafka.Record{Key: key, Value: value, Timestamp: now})
		}
		p.Send(kafka.TopicPartition{Topic: c.Topic, Partition: c.Partition}, memory[from:])
	}
	return memory
}

// changelogOffsets returns the offsets of the last changes in each changelog partition.
func changelogOffsets(p producer, frozen *state.Batch) []state.Offset {
	var at []state.Offset
	for _, c := range frozen.Changes() {
		if last := p.LastOffset(kafka.TopicPartition{Topic: c.Topic, Partition: c.Partition}); last >= 0 {
			at = append(at, state.Offset{Topic: c.Topic, Partition: c.Partition, Last: last})
		}
	}
	return at
}
