// SPDX-License-Identifier: Apache-2.0

package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/commit"
	"github.com/connectd/connectd/internal/engine/metrics"
	"github.com/connectd/connectd/internal/engine/pipeline"
)

// loop polls the connector and processes what it returns until ctx ends, and then returns nil.
func (r *run) loop(ctx context.Context) error {
	r.Monitor.Running()
	r.inputs.RestartSilence()
	for ctx.Err() == nil {
		if err := r.out.Step(); err != nil {
			return err
		}
		if wait, d := r.mustWait(); wait {
			r.Flow.Wait(ctx, d)
			r.inputs.RestartSilence()
			continue
		}
		ready, err := r.inputs.Ready()
		if err != nil {
			return err
		}
		b, err := r.poll(ctx, ready)
		if err != nil {
			return err
		}
		if err := r.process(ctx, b); err != nil {
			return err
		}
		if err := r.inputs.Process(ctx, ready, r.State.Owned()); err != nil {
			return err
		}
	}
	return nil
}

// mustWait reports whether the connector must not be polled now, and the longest time to wait;
// negative for no limit.
func (r *run) mustWait() (bool, time.Duration) {
	switch {
	case r.Flow.Paused():
		r.Monitor.Metrics.SetState(metrics.Paused)
		return true, r.out.MaxWait()
	case r.out.Blocked():
		return true, -1
	case r.Flow.MemoryFull():
		r.Monitor.Metrics.SetState(metrics.Running)
		return true, r.out.MaxWait()
	}
	r.Monitor.Metrics.SetState(metrics.Running)
	return false, 0
}

// poll polls the connector for a batch. The end of a commit interrupts it, and so does the time at
// which the open transaction is due; the batch is then empty. ready says that side inputs have records,
// which wait for earlier ones of the connector for a moment only.
func (r *run) poll(ctx context.Context, ready bool) (*commit.Batch, error) {
	b := r.out.Batch()
	defer r.pipeline.OutageOver()
	for n := 1; ; n++ {
		wait, end := r.Flow.Interruptible(ctx, r.pollTimeout(ready))
		start := r.Monitor.Now()
		err := r.task.Poll(wait, &b.Batch)
		interrupted := wait.Err() != nil
		end()
		if err == nil || interrupted && errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) && interrupted {
			r.countPoll(b, start)
			return b, nil
		}
		b.Reset()
		if ctx.Err() != nil {
			return b, nil
		}
		if !connect.IsRetriable(err) {
			return nil, fmt.Errorf("poll: %w", err)
		}
		// Kafka Connect retries a poll indefinitely too, whatever errors.retry.timeout says.
		if err := r.pipeline.Await("poll", err, n, true); err != nil {
			return nil, err
		}
		r.inputs.RestartSilence()
		if err := r.out.Collect(); err != nil {
			return nil, err
		}
	}
}

func (r *run) countPoll(b *commit.Batch, start time.Time) {
	n := len(b.Records)
	if n == 0 {
		return
	}
	r.idle = false
	r.Monitor.Metrics.Polled.Add(int64(n))
	r.Monitor.Metrics.Active.Add(int64(n))
	metrics.Observe(&r.Monitor.Metrics.Polls, &r.Monitor.Metrics.PollNanos, &r.Monitor.Metrics.PollMaxNanos, int64(r.Monitor.Now().Sub(start)))
	r.Monitor.Crash("after-read")
}

// idleAfter is the time without records after which the task frees the memory for batches.
const idleAfter = time.Second

// pollTimeout returns how long a poll may take; negative for no limit.
func (r *run) pollTimeout(ready bool) time.Duration {
	d := r.inputs.MaxWait(ready, r.out.MaxWait())
	if !r.idle && !r.out.Committing() && (d < 0 || d > idleAfter) {
		return idleAfter
	}
	return d
}

// process takes a batch through the pipeline into the open transaction. After a poll without records, it frees the memory
// for batches.
func (r *run) process(ctx context.Context, b *commit.Batch) error {
	if b.Empty() {
		free := !r.out.Committing()
		r.idle = r.idle || free
		r.out.Release(b, free)
		return nil
	}
	r.Flow.Hold(r.out.Held() + int64(b.Bytes()))
	if err := r.openNewState(ctx, b); err != nil {
		return err
	}
	now := r.Monitor.Now()
	r.inputs.Polled(&b.Batch, now)
	r.pipeline.Use(&b.Batch, now.UnixMilli())
	r.out.Begin(b)
	err := r.processRecords(ctx, &b.Batch)
	r.out.End(err == nil)
	return cmp.Or(err, r.pipeline.StoreError())
}

// processRecords processes the records of a batch, each after the records of side inputs that come before it.
func (r *run) processRecords(ctx context.Context, b *connect.Batch) error {
	r.turn.Begin()
	defer r.turn.End()
	defer r.pipeline.ReadAhead(b)()
	filtered, merged := 0, r.inputs.Any()
	for i := range b.Records {
		if merged {
			if err := r.inputs.Before(ctx, b, i); ctx.Err() != nil {
				return pipeline.ErrStopped
			} else if err != nil {
				return err
			}
		}
		before := r.out.Count()
		if err := r.pipeline.Process(r.in, b, i); err != nil {
			return err
		}
		if r.out.Count() == before {
			filtered++
		}
		if err := r.out.Done(i); err != nil {
			return err
		}
		r.turn.Next()
	}
	r.Monitor.Metrics.Dropped.Add(int64(filtered))
	r.pipeline.Report()
	r.Monitor.Crash("after-transform")
	if r.first {
		r.first = false
		r.Monitor.Crash("first-record")
	}
	return nil
}
