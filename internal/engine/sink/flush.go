// SPDX-License-Identifier: Apache-2.0

package sink

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/commit"
)

// flush lets the connector flush what was put, and commits the offsets after it. Error records are
// written before that; with stateful transforms, changelog, error records and offsets are one
// transaction.
func (r *run) flush(ctx context.Context) error {
	r.flushed = r.Monitor.Now()
	var reached []connect.TopicOffset
	for tp, at := range r.next {
		if stored, ok := r.committed[tp]; !ok && at > 0 || ok && at != stored {
			reached = append(reached, connect.TopicOffset{TopicPartition: tp, Offset: at})
		}
	}
	if len(reached) == 0 && r.commit.Empty() {
		r.Monitor.Warnings.Clear(warnCommitFailed, r.Plan.Connector) // another task may have the partitions by now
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
	if err := r.commit.Commit(ctx, r.cluster, r.generation.GroupMetadata, durable); err != nil {
		return r.commitFailed(ctx, err)
	}
	r.Monitor.Warnings.Clear(warnCommitFailed, r.Plan.Connector)
	for _, o := range durable {
		r.committed[o.TopicPartition] = o.Offset
	}
	r.Monitor.Metrics.Written.Add(int64(r.out.written))
	r.forgetCounts()
	return nil
}

const warnCommitFailed = "commit_failed"

// commitFailed returns errRejoin, so that the records are read again, unless the commit would fail in the same way.
func (r *run) commitFailed(ctx context.Context, err error) error {
	var uncommitted *commit.UncommittedError
	switch {
	case errors.Is(err, commit.ErrResume):
	case !errors.As(err, &uncommitted):
		return err
	case ctx.Err() != nil || r.isOver():
		r.Monitor.Log.Info("the last commit before a rebalance or stop has failed; the records will be read again", "error", err)
	default:
		r.Monitor.Warnings.Check(warnCommitFailed, r.Plan.Connector, "The latest commit has failed, so the records since the one before are delivered again", err)
	}
	return errRejoin
}

// discard drops everything that was not committed.
func (r *run) discard() {
	r.commit.Discard()
	r.forgetCounts()
}

// forgetCounts is called when the records since the last commit are no longer active.
func (r *run) forgetCounts() {
	r.Monitor.Metrics.Active.Add(int64(-r.inputs))
	r.inputs, r.out.written = 0, 0
	r.out.reset(0)
}
