// SPDX-License-Identifier: Apache-2.0

package commit

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"

	"github.com/connectd/connectd/internal/engine/control"
	"github.com/connectd/connectd/internal/engine/state"
	"github.com/connectd/connectd/internal/kafka"
)

// ErrResume is wrapped by errors after which a task continues from its committed offsets.
var ErrResume = errors.New("the task resumes from its committed offsets")

// errTimedOut is returned when the coordinator has aborted the transaction after
// transaction.timeout.ms, and not because another instance has fenced the task. The task resumes from
// the committed offsets.
var errTimedOut = errors.New("the transaction timed out")

const warnTimedOut = "transaction_timed_out"

// Recover returns nil if a source can start again from its committed offsets after a run has ended with err: when a
// transaction has timed out, when a broker has refused a record, which the next run recognizes, when an output
// topic was deleted, and when an input has changed. Otherwise it returns the error of the task.
func (c *Client) Recover(ctx context.Context, err error) error {
	var refused *refusedError
	var topic *kafka.TopicError
	switch {
	case errors.As(err, &refused) && c.refused[refused.refusal] == nil:
		c.refused[refused.refusal] = refused.err
		return nil
	case refused != nil || ctx.Err() != nil:
		return err
	case errors.Is(err, errTimedOut) && !c.timedOut:
		c.timedOut = true
		c.m.Warnings.Note(warnTimedOut, c.plan.Connector, "The task has resumed from its committed offsets, and nothing is lost. If this happens again it fails: "+
			"raise producer.override.transaction.timeout.ms. The cause: "+err.Error())
		return nil
	case errors.As(err, &topic):
		if err := c.survive(err); err != nil {
			return err
		}
	case !errors.Is(err, ErrResume) && !errors.Is(err, kafka.ErrOffsetOutOfRange):
		return err
	}
	return control.UnlessStopped(ctx, c.producer.Abort(ctx))
}

// warnTopicDeleted is the kind of the warning about a deleted output topic.
const warnTopicDeleted = "output_topic_deleted"

// survive returns nil if the task can continue after it could not write to a topic, and adds a warning.
// A deleted output topic is created again by the next writer. Under errors.tolerance=all the task
// continues without a dead letter queue that the brokers refuse, for example because of missing ACLs.
// All other errors are returned, also those about the topics of offsets and state, which the task needs.
func (c *Client) survive(err error) error {
	var bad *kafka.TopicError
	if !errors.As(err, &bad) {
		return err
	}
	errorTopic := bad.Topic == c.plan.Errors.Topic
	text := "The topic was deleted while the connector was writing to it. It is created again, for new records only; to write the earlier ones again, reset the offsets of the connector."
	switch {
	case !errors.Is(bad.Err, kafka.ErrUnknownTopic):
		if !errorTopic || !c.plan.Errors.Tolerant {
			return err
		}
		c.errorTopicRefused, c.errorTopicRetry = err, c.m.Now().Add(errorTopicPause)
		return nil
	case c.store != nil && bad.Topic == c.store.Topic():
		return fmt.Errorf("the offsets topic %s was deleted, and with it the offsets of all source connectors; GET /health says how to continue: %w", bad.Topic, err)
	case slices.ContainsFunc(c.plan.StateSteps(), func(s state.Step) bool { return c.plan.Changelog(s) == bad.Topic }):
		return fmt.Errorf("the changelog topic %s was deleted, and with it the state of a transform: %w", bad.Topic, err)
	case errorTopic:
		text = "The dead letter queue was deleted. It is created again, for new records only."
	}
	c.m.Warnings.Add(warnTopicDeleted, bad.Topic, text, 1)
	return nil
}

// refusal identifies a record that a broker refused although it had passed all checks. The
// refusal aborts the transaction. The next attempt reads the same record again from the
// committed offset, recognizes it and sends only this one to error handling.
type refusal struct {
	topic string
	hash  [sha256.Size]byte
}

func refusalOf(topic string, r *kafka.Record) refusal {
	h := sha256.New()
	for _, part := range [][]byte{r.Key, r.Value} {
		// Writing to a hash does not fail.
		_, _ = fmt.Fprintf(h, "%d:", len(part))
		_, _ = h.Write(part)
	}
	return refusal{topic, [sha256.Size]byte(h.Sum(nil))}
}

// refusedError ends an attempt of the task because a broker refused one record.
type refusedError struct {
	refusal refusal
	err     error
}

func (e *refusedError) Error() string { return e.err.Error() }

func (e *refusedError) Unwrap() error { return e.err }

// refusedRecord finds a refused record in its transaction. It returns nil for a record of the
// changelog or the offsets topic.
func refusedRecord(tx *transaction, e *kafka.RecordError) *kafka.Record {
	for target, rs := range tx.records {
		if tx.targets[target] == e.TopicPartition && e.Index < len(rs) {
			return &rs[e.Index]
		}
		if target == len(tx.targets)-1 {
			break
		}
	}
	return nil
}
