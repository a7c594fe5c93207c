// SPDX-License-Identifier: Apache-2.0

package commit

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

const warnNotAcknowledged = "source_not_acknowledged"

// committer commits the transactions of a source task, one at a time. Its methods run on a
// goroutine of their own, while the pipeline fills the next transaction.
type committer struct {
	*Client
	task    connect.SourceTask // nil until it has been started
	offsets *Offsets
	tracker connect.CopyTracker // nil unless the task tracks its copies

	parts   int            // parts of the connector's transaction that were sent already
	changes []kafka.Record // for the changelogs; the memory is reused
	inputs  []int64        // for the tracker; the memory is reused
	stored  []kafka.Record // for the offsets topic; the memory is reused
}

// commit returns when the transaction is known to be committed, its changes are in the local state,
// and the connector has been notified. After an error either nothing of the transaction is visible, or
// the outcome is unknown.
func (c *committer) commit(ctx context.Context, tx *transaction) error {
	start := c.m.Now()
	if err := c.write(ctx, tx); err != nil {
		c.m.Metrics.CommitFailures.Add(1)
		return err
	}
	c.parts = 0
	c.m.Crash("after-commit")
	if tx.state != nil {
		tx.state.Committed(changelogOffsets(c.producer, tx.state))
	}
	c.offsets.set(tx.positions)
	c.offsets.set(tx.topicPositions)
	c.count(tx)
	if c.tracker != nil {
		c.reportCopies(tx)
	}
	metrics.Observe(&c.m.Metrics.Commits, &c.m.Metrics.CommitNanos, &c.m.Metrics.CommitMaxNanos, int64(c.m.Now().Sub(start)))
	c.m.Crash("before-source-commit")
	if len(tx.positions) == 0 {
		return nil
	}
	if c.mayWrite != nil {
		if err := c.mayWrite(ctx); err != nil {
			return err
		}
	}
	if err := c.task.Commit(ctx, tx.positions); ctx.Err() == nil {
		c.m.Warnings.Check(warnNotAcknowledged, c.plan.Connector, "The connector could not acknowledge committed records, so its source may retain them. The next commit tries again", err)
	}
	return nil
}

// sendPart sends the records of a part of the connector's transaction and leaves the Kafka transaction
// open.
func (c *committer) sendPart(ctx context.Context, tx *transaction) error {
	c.parts++
	return c.flushOutputs(ctx, tx)
}

// abortParts aborts what sendPart has sent of a transaction that will not be completed.
func (c *committer) abortParts(ctx context.Context) error {
	if c.parts == 0 || !c.plan.Transactional {
		return nil
	}
	c.parts = 0
	if err := c.producer.Abort(ctx); err != nil {
		return fmt.Errorf("abort the connector's unfinished transaction: %w", err)
	}
	return nil
}

// write sends everything in one Kafka transaction: output, error and changelog records first, then the
// offsets, then EndTxn.
func (c *committer) write(ctx context.Context, tx *transaction) error {
	if err := c.flushOutputs(ctx, tx); err != nil {
		return err
	}
	c.m.Crash("after-produce")
	tx.settle(c.task.Position)
	if err := c.sendPositions(ctx, slices.Concat(tx.positions, tx.topicPositions)); err != nil {
		return fmt.Errorf("write offsets: %w", err)
	}
	c.m.Crash("before-endtxn")
	if !c.plan.Transactional {
		return nil
	}
	return c.endTransaction(ctx)
}

func (c *committer) flushOutputs(ctx context.Context, tx *transaction) error {
	c.send(tx)
	if tx.state != nil {
		c.changes = sendChanges(c.producer, tx.state, c.changes[:0], c.m.Millis())
	}
	return c.producer.Flush(ctx)
}

func (c *committer) sendPositions(ctx context.Context, ps []connect.Position) error {
	if len(ps) == 0 {
		return nil
	}
	records, err := c.store.Records(c.plan.Connector, ps)
	if err != nil {
		return err
	}
	topic, now := c.store.Topic(), c.m.Millis()
	c.stored = c.stored[:0]
	for _, r := range records {
		c.stored = append(c.stored, kafka.Record{Key: r.Key, Value: r.Value, Timestamp: now})
	}
	for i, r := range records {
		c.producer.Send(kafka.TopicPartition{Topic: topic, Partition: r.Partition}, c.stored[i:i+1:i+1])
	}
	if err := c.producer.Flush(ctx); err != nil {
		return err
	}
	var group []kafka.TopicOffset
	for i := range ps {
		if ps[i].Group.Topic != "" {
			group = append(group, ps[i].Group)
		}
	}
	if len(group) == 0 || !c.plan.Transactional {
		return nil
	}
	return c.producer.SendOffsets(ctx, kafka.Memberless("connect-"+c.plan.Connector), group)
}

func (c *committer) count(tx *transaction) {
	m := c.m.Metrics
	m.Written.Add(int64(tx.written()))
	m.Active.Add(int64(-tx.inputs))
	n := int64(tx.inputs)
	if n > m.TransactionRecordsMax.Load() {
		m.TransactionRecordsMax.Store(n)
	}
	if least := m.TransactionRecordsMin.Load(); n > 0 && (least == 0 || n < least) {
		m.TransactionRecordsMin.Store(n)
	}
}

// failed aborts the transaction after a failed commit, so that it does not block read_committed
// consumers until its timeout. It returns the error for the task.
func (c *committer) failed(ctx context.Context, tx *transaction, err error) error {
	if !c.plan.Transactional {
		return err
	}
	if errors.Is(err, kafka.ErrFenced) {
		if again := c.producer.Reinit(ctx); again != nil {
			return fmt.Errorf("%w: %w", ErrFenced, err)
		}
		return fmt.Errorf("%w: %w", errTimedOut, err)
	}
	if err := c.abort(ctx, err); err != nil {
		return err
	}
	var refused *kafka.RecordError
	if errors.As(err, &refused) && c.parts == 0 {
		if r := refusedRecord(tx, refused); r != nil {
			return &refusedError{refusalOf(refused.Topic, r), refused}
		}
	}
	return err
}

// send passes the records of a transaction to the producer, which sends them with the next Flush.
func (c *Client) send(tx *transaction) {
	for target, rs := range tx.records {
		if len(rs) > 0 {
			c.producer.Send(tx.targets[target], rs)
		}
	}
}

// endTransaction commits the Kafka transaction.
func (c *Client) endTransaction(ctx context.Context) error {
	if c.m.OnCrash != nil {
		go c.m.Crash("during-endtxn")
	}
	return c.producer.Commit(ctx)
}

// abort aborts the transaction that has failed with cause. That gets a new producer epoch, unless another instance has fenced
// this one.
func (c *Client) abort(ctx context.Context, cause error) error {
	switch err := c.producer.Abort(ctx); {
	case errors.Is(err, kafka.ErrFenced):
		return fmt.Errorf("%w: %w", ErrFenced, cause)
	case err != nil:
		return fmt.Errorf("%w (aborting the transaction failed as well: %w)", cause, err)
	}
	return nil
}

// sendChanges passes frozen changes of state to the producer, which sends them with the next Flush. The
// records use memory, which is returned for the next call.
func sendChanges(p *kafka.Producer, frozen *state.Batch, memory []kafka.Record, now int64) []kafka.Record {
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
func changelogOffsets(p *kafka.Producer, frozen *state.Batch) []state.Offset {
	var at []state.Offset
	for _, c := range frozen.Changes() {
		if last := p.LastOffset(kafka.TopicPartition{Topic: c.Topic, Partition: c.Partition}); last >= 0 {
			at = append(at, state.Offset{Topic: c.Topic, Partition: c.Partition, Last: last})
		}
	}
	return at
}
