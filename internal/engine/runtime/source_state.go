// SPDX-License-Identifier: Apache-2.0

package runtime

import (
	"context"
	"fmt"
	"slices"

	"github.com/connectd/connectd/connect"
)

// openState restores the state of the task partitions that the connector names. Without any, the first
// task has partition 0.
func (r *sourceRun) openState(ctx context.Context) error {
	if err := r.checkInputs(ctx); err != nil {
		return err
	}
	var own []int32
	total := int32(0)
	if sp, ok := r.task.(connect.TaskPartitioned); ok {
		own, total = sp.TaskPartitions()
	} else if r.t.o.Task == 0 {
		own = []int32{0}
	}
	if len(own) == 0 && r.topics == nil {
		r.t.noState.Store(true)
		return nil
	}
	if err := r.restore(ctx, own, total); err != nil {
		return err
	}
	return r.topics.open(ctx, own, total)
}

// checkInputs refuses topics that are not partitioned as the stateful transforms need it.
func (r *sourceRun) checkInputs(ctx context.Context) error {
	inputs := r.t.p.source.InputTopics
	if !r.chain.stateful() || inputs == nil {
		return nil
	}
	topics, err := inputs(ctx, r.t.p.plugin, r.t.o.Worker.Common)
	if err != nil {
		return fmt.Errorf("look up the topics: %w", err)
	}
	return checkInputs(r.chain, r.t.p.props, topics).OrNil()
}

func (r *sourceRun) restore(ctx context.Context, own []int32, total int32) error {
	hasOffsets := func(partition int32) bool { return r.out.c.offsets.has(partition, r.topics.isBeforeRepartition) }
	lacksOffsets := func(partition int32) bool { return r.out.c.offsets.lacks(partition, false) }
	if err := r.restorer.open(ctx, own, total, hasOffsets, lacksOffsets); err != nil {
		return err
	}
	if !r.chain.timed() {
		return nil
	}
	b := r.out.pool.batch(&r.t.o.Worker)
	defer r.out.pool.release(b)
	r.tx.hold(b)
	r.out.w.ctx, r.out.w.now = ctx, millis(r.t.o.Now)
	for _, p := range own {
		if err := r.fireDue(ctx, r.in, &b.Batch, p); err != nil {
			return err
		}
	}
	return nil
}

// openNewState opens the state of task partitions that occur in a batch for the first time, for
// connectors that do not name their partitions.
func (r *sourceRun) openNewState(ctx context.Context, b *sharedBatch) error {
	if !r.chain.stateful() {
		return nil
	}
	var missing []int32
	for i := range b.Records {
		p := b.Records[i].TaskPartition
		if r.tables != nil && r.chain.owns(p) || slices.Contains(missing, p) {
			continue
		}
		missing = append(missing, p)
	}
	if len(missing) == 0 {
		return nil
	}
	if err := r.out.drain(nil); err != nil {
		return err
	}
	return r.restore(ctx, append(missing, r.restorer.owned...), 0)
}
