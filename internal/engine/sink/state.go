// SPDX-License-Identifier: Apache-2.0

package sink

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/connectd/connectd/internal/engine/pipeline"
	"github.com/connectd/connectd/internal/engine/state"
	"github.com/connectd/connectd/internal/kafka"
)

// openState restores the state of the assigned partitions. Partitions with the same number belong to one
// task partition, whatever their topic.
func (r *run) openState(ctx context.Context, assigned []kafka.TopicPartition) error {
	if !r.Plan.Stateful() {
		return nil
	}
	topics := r.subscription.Counts()
	if errs := r.Plan.CheckTopics(topics); len(errs) > 0 {
		return errs
	}
	var total int32
	for _, n := range topics {
		total = n // the same for all topics
	}
	var own []int32
	for _, tp := range assigned {
		if !slices.Contains(own, tp.Partition) {
			own = append(own, tp.Partition)
		}
	}
	lacksOffsets, err := r.lacksOffsets(ctx)
	if err != nil {
		return err
	}
	err = r.State.Open(ctx, r.cluster, []state.Ownership{{Partitions: own, HasOffsets: r.hasOffsets, LacksOffsets: lacksOffsets}}, total)
	r.pipeline.Attach(r.State.Tables())
	r.commit.Attach(r.State.Tables())
	if err != nil {
		return err
	}
	for _, p := range own {
		r.accepted[p] = true
	}
	r.load(kafka.TopicPartition{}, nil)
	var ended error
	for i := 0; i < len(own) && ended == nil; i++ {
		ended = r.pipeline.FireDue(r.in, &r.batch, own[i])
	}
	if ended != nil && !pipeline.IsRecordError(ended) && !errors.Is(ended, pipeline.ErrStopped) {
		return ended
	}
	return cmp.Or(r.out.put(ctx), ended) // the state of the timers that have fired is committed in either case
}

// lacksOffsets returns a function that reports whether the group has no offset for a task partition, in any topic that it has
// read. Those that this run has accepted before pass: their offsets can only have gone with a deleted topic, which is a warning.
func (r *run) lacksOffsets(ctx context.Context) (func(partition int32) bool, error) {
	all, err := r.cluster.GroupOffsets(ctx, r.Plan.ConsumerGroup(), nil)
	return func(partition int32) bool {
		return !r.accepted[partition] && !slices.ContainsFunc(all, func(o kafka.TopicOffset) bool { return o.Partition == partition })
	}, err
}

// hasOffsets reports whether the group has committed an offset for a task partition.
func (r *run) hasOffsets(partition int32) bool {
	for tp := range r.committed {
		if tp.Partition == partition {
			return true
		}
	}
	return false
}
