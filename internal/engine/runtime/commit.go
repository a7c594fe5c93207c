// SPDX-License-Identifier: Apache-2.0

package runtime

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/metrics"
	"github.com/connectd/connectd/internal/kafka"
)

// errTimedOut is returned when the coordinator has aborted the transaction after
// transaction.timeout.ms, and not because another instance has fenced the task. The task resumes from
// the committed offsets.
var errTimedOut = errors.New("the transaction timed out")

const warnNotAcknowledged = "source_not_acknowledged"

// producer is what a commit needs of kafka.Producer.
type producer interface {
	Send(tp kafka.TopicPartition, rs []kafka.Record)
	Flush(ctx context.Context) error
	SendOffsets(ctx context.Context, g kafka.GroupMetadata, offsets []kafka.TopicOffset) error
	Commit(ctx context.Context) error
	Abort(ctx context.Context) error
	Reinit(ctx context.Context) error
	FirstOffset(tp kafka.TopicPartition) int64
	LastOffset(tp kafka.TopicPartition) int64
	LastError() error
}

var _ producer = (*kafka.Producer)(nil)

// committer commits the transactions of a source task, one at a time. Its methods run on a
// goroutine of their own, while the pipeline fills the next transaction.
type committer struct {
	t             *Task
	producer      producer
	transactional bool               // delivery=exactly-once
	task          connect.SourceTask // nil until it has been started
	offsets       *sourceOffsets
	tracker       connect.CopyTracker // nil unless the task tracks its copies

	parts   int            // parts of the connector's transaction that were sent already
	changes []kafka.Record // for the changelogs; the memory is reused
	inputs  []int64        // for the tracker; the memory is reused
	stored  []kafka.Record // for the offsets topic; the memory is reused
}

// commit returns when the transaction is known to be committed, its changes are in the local state,
// and the connector has been notified. After an error either nothing of the transaction is visible, or
// the outcome is unknown.
func (c *committer) commit(ctx context.Context, tx *transaction) error {
	start := c.t.o.Now()
	if err := c.write(ctx, tx); err != nil {
		c.t.o.Metrics.CommitFailures.Add(1)
		return err
	}
	c.parts = 0
	c.t.crash("after-commit")
	if tx.state != nil {
		tx.state.Committed(changelogOffsets(c.producer, tx.state))
	}
	c.offsets.set(tx.positions)
	c.offsets.set(tx.topicPositions)
	c.count(tx)
	if c.tracker != nil {
		c.reportCopies(tx)
	}
	metrics.Observe(&c.t.o.Metrics.Commits, &c.t.o.Metrics.CommitNanos, &c.t.o.Metrics.CommitMaxNanos, int64(c.t.o.Now().Sub(start)))
	c.t.crash("before-source-commit")
	if len(tx.positions) == 0 {
		return nil
	}
	if !c.transactional && c.t.o.MayWrite != nil {
		if err := c.t.o.MayWrite(ctx); err != nil {
			return err
		}
	}
	if err := c.task.Commit(ctx, tx.positions); ctx.Err() == nil {
		c.t.o.warnings.Check(warnNotAcknowledged, c.t.o.Connector, "The connector could not acknowledge committed records, so its source may retain them. The next commit tries again", err)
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
	if c.parts == 0 || !c.transactional {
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
	c.t.crash("after-produce")
	tx.settle(c.task.Position)
	if err := c.sendPositions(ctx, slices.Concat(tx.positions, tx.topicPositions)); err != nil {
		return fmt.Errorf("write offsets: %w", err)
	}
	c.t.crash("before-endtxn")
	if !c.transactional {
		return nil
	}
	if c.t.o.Crash != nil {
		go c.t.o.Crash("during-endtxn")
	}
	return c.producer.Commit(ctx)
}

func (c *committer) flushOutputs(ctx context.Context, tx *transaction) error {
	for target, rs := range tx.records {
		if len(rs) > 0 {
			c.producer.Send(tx.targets[target], rs)
		}
	}
	if tx.state != nil {
		c.changes = sendChanges(c.producer, tx.state, c.changes[:0], millis(c.t.o.Now))
	}
	return c.producer.Flush(ctx)
}

func (c *committer) sendPositions(ctx context.Context, ps []connect.Position) error {
	if len(ps) == 0 {
		return nil
	}
	records, err := c.t.o.Offsets.Records(c.t.o.Connector, ps)
	if err != nil {
		return err
	}
	topic, now := c.t.o.Offsets.Topic(), millis(c.t.o.Now)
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
	if len(group) == 0 || !c.transactional {
		return nil
	}
	return c.producer.SendOffsets(ctx, kafka.Memberless("connect-"+c.t.o.Connector), group)
}

func (c *committer) count(tx *transaction) {
	m := c.t.o.Metrics
	m.Written.Add(int64(tx.written))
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
	if !c.transactional {
		return err
	}
	if errors.Is(err, kafka.ErrFenced) {
		if again := c.producer.Reinit(ctx); again != nil {
			return fmt.Errorf("%w: %w", ErrFenced, err)
		}
		return fmt.Errorf("%w: %w", errTimedOut, err)
	}
	if abort := c.producer.Abort(ctx); errors.Is(abort, kafka.ErrFenced) {
		return fmt.Errorf("%w: %w", ErrFenced, err)
	} else if abort != nil {
		return fmt.Errorf("%w (aborting the transaction failed as well: %w)", err, abort)
	}
	var refused *kafka.RecordError
	if errors.As(err, &refused) && c.parts == 0 {
		if r := refusedRecord(tx, refused); r != nil {
			return &refusedError{refusalOf(refused.Topic, r), refused}
		}
	}
	return err
}
