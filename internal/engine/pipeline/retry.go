// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"context"
	"math"
	"math/rand/v2"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/backoff"
	"github.com/connectd/connectd/internal/engine/plan"
)

// firstRetryDelay is the pause after the first failure, as in RetryWithToleranceOperator of
// Kafka Connect 4.3. It doubles with each attempt.
const firstRetryDelay = 300 * time.Millisecond

// retry decides whether and when an operation is retried, by errors.retry.timeout and
// errors.retry.delay.max.ms.
type retry struct {
	timeout  time.Duration // negative for no limit
	maxDelay time.Duration
	now      func() time.Time
	// sleep waits for d. It returns false if ctx ended before that.
	sleep func(ctx context.Context, d time.Duration) bool
	// random returns a number from 0 to n-1.
	random func(n int64) int64
}

func newRetry(e plan.Errors, now func() time.Time) retry {
	return retry{timeout: e.RetryTimeout, maxDelay: e.RetryMaxDelay, now: now, sleep: backoff.Wait, random: rand.Int64N}
}

// delay returns the pause after failure number n (from 1) of an operation that was started at start and has
// failed with err. It returns false if the operation must not be retried.
func (r *retry) delay(err error, n int, start time.Time) (time.Duration, bool) {
	if !connect.IsRetriable(err) || r.timeout == 0 {
		return 0, false
	}
	p := backoff.Policy{Initial: firstRetryDelay, Max: r.maxDelay, Random: r.random}
	if r.maxDelay <= 0 {
		p.Max = math.MaxInt64
	}
	d := p.Pause(n)
	if after := asked(err); after > 0 {
		d = after
	}
	if r.timeout < 0 {
		return d, true
	}
	left := r.timeout - r.now().Sub(start)
	if left <= 0 {
		return 0, false
	}
	return min(d, left), true
}

// endless returns the pause after failure number n (from 1) of an operation that is retried until it
// succeeds, whatever errors.retry.timeout says.
func (r *retry) endless(err error, n int) time.Duration {
	if after := asked(err); after > 0 {
		return after
	}
	most := r.maxDelay
	if most <= 0 {
		most = firstRetryDelay
	}
	return backoff.Policy{Initial: firstRetryDelay, Max: most, Random: r.random}.Pause(n)
}

// do calls op until it succeeds or must not be retried any more. before is called before each pause.
func (r *retry) do(ctx context.Context, before func(err error, d time.Duration), op func() error) error {
	start := r.now()
	for n := 1; ; n++ {
		err := op()
		if err == nil {
			return nil
		}
		d, again := r.delay(err, n, start)
		if !again {
			return err
		}
		before(err, d)
		if !r.sleep(ctx, d) {
			return err
		}
	}
}
