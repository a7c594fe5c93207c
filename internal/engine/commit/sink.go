// SPDX-License-Identifier: Apache-2.0

package commit

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/control"
	"github.com/connectd/connectd/internal/engine/metrics"
	"github.com/connectd/connectd/internal/engine/pipeline"
	"github.com/connectd/connectd/internal/engine/plan"
	"github.com/connectd/connectd/internal/engine/state"
	"github.com/connectd/connectd/internal/kafka"
)

// Sink commits for a sink task: its consumer offsets, after its dead letters or, with stateful transforms, in one transaction
// with dead letters and changelog. It is for the goroutine of the task.
type Sink struct {
	plan    *plan.Plan
	m       *control.Monitor
	w       *writer // nil if there are neither dead letters nor state
	tx      transaction
	tables  *state.Tables
	changes []kafka.Record // for the changelogs; the memory is reused
}

// UncommittedError says that offsets were not committed, for a reason that may pass.
type UncommittedError struct{ Err error }

func (e *UncommittedError) Error() string { return e.Err.Error() }

// NewSink opens a Client if the task writes to Kafka. ctx ends when the task is stopped.
func NewSink(ctx context.Context, o Options) (*Sink, error) {
	s := &Sink{plan: o.Plan, m: o.Monitor}
	if !o.Plan.Stateful() && o.Plan.Errors.Topic == "" {
		return s, nil
	}
	c, err := Open(ctx, o)
	if err != nil {
		return nil, err
	}
	if s.w, err = c.newWriter(ctx); err != nil {
		c.Close()
		return nil, err
	}
	return s, nil
}

// Close releases the connection.
func (s *Sink) Close() {
	if s.w != nil {
		s.w.Close()
	}
}

// Attach sets the state that is committed with the offsets; nil for none.
func (s *Sink) Attach(t *state.Tables) { s.tables = t }

// WriteDeadLetter is that of pipeline.Output.
func (s *Sink) WriteDeadLetter(d *pipeline.DeadLetter) error { return s.w.deadLetter(&s.tx, d) }

// DeadLetters returns the number of those that are not committed.
func (s *Sink) DeadLetters() int { return len(s.tx.journal) }

// Truncate removes all but the first n of them.
func (s *Sink) Truncate(n int) {
	s.tx.truncate(n)
	s.tx.errors = n
}

// Empty reports whether there is nothing to commit but offsets.
func (s *Sink) Empty() bool {
	return len(s.tx.journal) == 0 && (s.tables == nil || s.tables.Pending() == 0)
}

// Full reports whether dead letters or changes of state have reached the maximum size of a transaction.
func (s *Sink) Full() bool {
	most := s.plan.Worker.TransactionBytes
	return s.tx.size() >= most || s.tables != nil && s.tables.Pending() >= int64(most)
}

// Held returns the bytes of memory that dead letters and state take.
func (s *Sink) Held() int64 {
	n := int64(s.tx.size())
	if s.tables != nil {
		n += s.tables.Pending() + s.tables.Memory()
	}
	return n
}

// Discard drops everything that was not committed.
func (s *Sink) Discard() {
	if s.tables != nil {
		s.tables.Abort()
	}
	s.tx.reset()
}

// Commit commits the offsets of a member of a consumer group on the cluster that it reads. After an *UncommittedError or
// ErrResume the task can continue from the committed offsets, once it has called Discard.
func (s *Sink) Commit(ctx context.Context, cluster *kafka.Cluster, member kafka.GroupMetadata, offsets []connect.TopicOffset) (err error) {
	start := s.m.Now()
	done := warnCommitDelayed(s.m, s.plan.Connector, s.trouble)
	if s.tables != nil {
		err = s.commitState(ctx, member, offsets)
	} else {
		err = s.commitOffsets(ctx, cluster, member, offsets)
	}
	done()
	m := s.m.Metrics
	if err != nil {
		m.CommitFailures.Add(1)
		return err
	}
	for target, rs := range s.tx.records {
		if len(rs) > 0 {
			s.w.checkAge(s.w.directory.targets[target].Topic, rs)
		}
	}
	s.tx.reset()
	metrics.Observe(&m.Commits, &m.CommitNanos, &m.CommitMaxNanos, int64(s.m.Now().Sub(start)))
	return nil
}

// trouble returns the last error of the task's producer.
func (s *Sink) trouble() error {
	if s.w == nil {
		return nil
	}
	return s.w.producer.LastError()
}

// commitOffsets commits without stateful transforms: it writes the error records first.
func (s *Sink) commitOffsets(ctx context.Context, cluster *kafka.Cluster, member kafka.GroupMetadata, offsets []connect.TopicOffset) error {
	if err := s.writeErrors(ctx); err != nil {
		return fmt.Errorf("write error records: %w", err)
	}
	s.m.Crash("before-source-commit")
	if len(offsets) == 0 {
		return nil
	}
	if err := cluster.CommitOffsets(ctx, member, offsets); err != nil {
		return uncommitted(err)
	}
	s.m.Crash("after-commit")
	return nil
}

// commitState commits with stateful transforms. After a failure both the state and the offsets are those
// of the last commit.
func (s *Sink) commitState(ctx context.Context, member kafka.GroupMetadata, offsets []connect.TopicOffset) error {
	frozen, err := s.tables.Freeze()
	if err != nil {
		return err
	}
	p := s.w.producer
	s.sendErrors()
	s.changes = sendChanges(p, frozen, s.changes[:0], s.m.Millis())
	if err = p.Flush(ctx); err == nil && len(offsets) > 0 {
		err = p.SendOffsets(ctx, member, offsets)
	}
	if err == nil {
		s.m.Crash("before-endtxn")
		err = s.w.endTransaction(ctx)
	}
	if err == nil {
		s.m.Crash("after-commit")
		frozen.Committed(changelogOffsets(p, frozen))
		return s.tables.Apply()
	}
	if err := s.w.abort(ctx, err); err != nil {
		return err
	}
	var topic *kafka.TopicError
	switch left := s.fixErrorRecords(ctx, err); {
	case left == nil:
		s.m.Log.Info("the dead letter queue has refused records; resuming from the committed offsets", "error", err)
		return ErrResume
	case errors.As(err, &topic):
		return left
	}
	return uncommitted(err)
}

// uncommitted returns an *UncommittedError, unless the next commit would fail in the same way.
func uncommitted(err error) error {
	var denied *kafka.DeniedError
	var refused *kafka.RecordError
	if errors.As(err, &denied) || errors.As(err, &refused) {
		return fmt.Errorf("commit: %w", err)
	}
	return &UncommittedError{err}
}

// sendErrors passes the error records to the producer, which sends them with the next Flush.
func (s *Sink) sendErrors() {
	s.tx.targets = s.w.directory.targets
	s.w.send(&s.tx)
}

// writeErrors writes the error records to the dead letter queue. Those that it refuses are truncated,
// and finally dropped.
func (s *Sink) writeErrors(ctx context.Context) error {
	for len(s.tx.journal) > 0 {
		s.sendErrors()
		err := s.w.producer.Flush(ctx)
		if err == nil {
			return nil
		}
		if err := s.fixErrorRecords(ctx, err); err != nil {
			return err
		}
	}
	return nil
}

// fixErrorRecords handles a failure to write error records, so that the others can be sent again. It
// returns err if that has another cause.
func (s *Sink) fixErrorRecords(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return err
	}
	var refused *kafka.RecordError
	if errors.As(err, &refused) && refused.Topic == s.plan.Errors.Topic {
		s.truncate(refused)
		return s.w.producer.Abort(ctx)
	}
	if err := s.w.survive(err); err != nil {
		return err
	}
	if s.w.errorTopicRefused == nil {
		return s.restoreErrorTopic(ctx)
	}
	s.w.lost(s.tx.errors, s.w.errorTopicRefused)
	s.tx.truncate(0)
	s.tx.errors = 0
	return s.w.producer.Abort(ctx)
}

// truncate truncates an error record that a broker has refused, or drops it if it is as short as
// possible already. With stateful transforms the records are read and written again, so that noting the
// refusal is enough.
func (s *Sink) truncate(refused *kafka.RecordError) {
	target := slices.Index(s.w.directory.targets, refused.TopicPartition)
	if target < 0 || target >= len(s.tx.records) || refused.Index >= len(s.tx.records[target]) {
		return
	}
	rs := s.tx.records[target]
	bad := &rs[refused.Index]
	if s.tables != nil {
		s.w.refused[refusalOf(refused.Topic, bad)] = refused
		return
	}
	for _, t := range truncations {
		if less := t.apply(bad); less.Size() < bad.Size() {
			*bad = less
			return
		}
	}
	s.w.lost(1, refused)
	s.tx.records[target] = slices.Delete(rs, refused.Index, refused.Index+1)
	at := slices.Index(s.tx.journal, int32(target))
	s.tx.journal = slices.Delete(s.tx.journal, at, at+1)
	s.tx.errors--
}

// restoreErrorTopic creates the dead letter queue of a sink again, with the same number of partitions, and
// prepares the producer for sending the records again.
func (s *Sink) restoreErrorTopic(ctx context.Context) error {
	partitions := int32(1)
	if known := s.w.directory.topics[s.plan.Errors.Topic]; known != nil {
		partitions = int32(len(known.targets))
	}
	if err := s.w.ensureErrorTopic(ctx, partitions); err != nil {
		return err
	}
	n, err := s.w.cluster.Refresh(ctx, s.plan.Errors.Topic)
	if err != nil {
		return err
	}
	if n < partitions {
		return fmt.Errorf("the dead letter queue %s now has %d partitions instead of %d; the task has to restart", s.plan.Errors.Topic, n, partitions)
	}
	return s.w.producer.Abort(ctx)
}
