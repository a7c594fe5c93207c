// SPDX-License-Identifier: Apache-2.0

package runtime

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/connectd/connectd/internal/engine/state"
	"github.com/connectd/connectd/internal/kafka"
)

// warnTopicDeleted is the kind of the warning about a deleted output topic.
const warnTopicDeleted = "output_topic_deleted"

// survive returns nil if the task can continue after it could not write to a topic, and adds a warning.
// A deleted output topic is created again by the next topicWriter. Under errors.tolerance=all the task
// continues without a dead letter queue that the brokers refuse, for example because of missing ACLs.
// All other errors are returned, also those about the topics of offsets and state, which the task needs.
func (t *Task) survive(err error) error {
	var bad *kafka.TopicError
	if !errors.As(err, &bad) {
		return err
	}
	errorTopic := bad.Topic == t.p.framework.String(keyErrorTopic)
	text := "The topic was deleted while the connector was writing to it. It is created again, for new records only; to write the earlier ones again, reset the offsets of the connector."
	switch {
	case !errors.Is(bad.Err, kafka.ErrUnknownTopic):
		if !errorTopic || t.p.framework.String(keyTolerance) != "all" {
			return err
		}
		t.errorTopicRefused, t.errorTopicRetry = err, t.o.Now().Add(errorTopicPause)
		return nil
	case t.o.Offsets != nil && bad.Topic == t.o.Offsets.Topic():
		return fmt.Errorf("the offsets topic %s was deleted, and with it the offsets of all source connectors; GET /health says how to continue: %w", bad.Topic, err)
	case slices.ContainsFunc(t.p.chain.stateSteps(), func(s state.Step) bool { return t.changelog(s) == bad.Topic }):
		return fmt.Errorf("the changelog topic %s was deleted, and with it the state of a transform: %w", bad.Topic, err)
	case errorTopic:
		text = "The dead letter queue was deleted. It is created again, for new records only."
	}
	t.o.warnings.Add(warnTopicDeleted, bad.Topic, text, 1)
	return nil
}

// restoreErrorTopic creates the dead letter queue of a sink again, with the same number of partitions, and
// prepares the producer for sending the records again.
func (r *sinkRun) restoreErrorTopic(ctx context.Context) error {
	partitions := int32(1)
	if known := r.w.directory.topics[r.errors.topic]; known != nil {
		partitions = int32(len(known.targets))
	}
	if err := r.t.ensureErrorTopic(ctx, r.client.cluster, partitions); err != nil {
		return err
	}
	n, err := r.client.cluster.Refresh(ctx, r.errors.topic)
	if err != nil {
		return err
	}
	if n < partitions {
		return fmt.Errorf("the dead letter queue %s now has %d partitions instead of %d; the task has to restart", r.errors.topic, n, partitions)
	}
	return r.client.producer.Abort(ctx)
}

// forget drops the offsets of deleted topics. A topic that was deleted and created again under the same
// name is read from the start, since its old offset could skip records.
func (r *sinkRun) forget(ctx context.Context) error {
	sub, done := r.subscription, map[string]bool{}
	for tp := range r.next {
		if _, exists := sub.found[tp.Topic]; !exists {
			delete(r.next, tp)
			continue
		}
		if !slices.Contains(sub.replaced, tp.Topic) {
			continue
		}
		found, err := r.cluster.ListOffsets(ctx, tp.Topic, []int32{tp.Partition}, kafka.Earliest, r.settings.Isolation)
		if err != nil {
			return err
		}
		r.next[tp] = found[tp.Partition]
		kafka.WarnReplaced(r.t.o.warnings, tp.Topic)
		done[tp.Topic] = true
	}
	// The partitions of others will be assigned later.
	sub.replaced = slices.DeleteFunc(sub.replaced, func(topic string) bool { return done[topic] })
	return nil
}
