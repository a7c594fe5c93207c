// SPDX-License-Identifier: Apache-2.0

package runtime

import (
	"context"
	"strings"
	"sync"
	"time"

	"github.com/connectd/connectd/internal/kafka"
)

// The kinds of warnings about operations that take long.
const (
	warnCommitDelayed = "commit_delayed"
	warnJoinDelayed   = "group_join_delayed"
	warnPutDelayed    = "sink_put_delayed"
)

// How long an operation may take without a warning. By default, a Kafka cluster needs 9 s to replace a failed broker, and
// the commits that wait for it have to be visible.
const (
	delayedAfter       = 10 * time.Second
	commitDelayedAfter = 5 * time.Second
)

// warnDelayed adds a warning if the caller does not call done within this time. done removes it. text returns the message;
// it is called on another goroutine.
func (t *Task) warnDelayed(kind, subject string, after time.Duration, text func() string) (done func()) {
	var mu sync.Mutex
	over, warned := false, false
	timer := time.AfterFunc(after, func() {
		mu.Lock()
		defer mu.Unlock()
		if !over {
			warned = true
			t.o.warnings.Set(kind, subject, text())
		}
	})
	return func() {
		timer.Stop()
		mu.Lock()
		defer mu.Unlock()
		over = true
		if warned {
			t.o.warnings.Clear(kind, subject)
		}
	}
}

// cluster connects to a cluster like Clusters.Get. Until release is called, the task has a warning while
// no broker responds.
func (t *Task) cluster(ctx context.Context, s kafka.Settings) (c *kafka.Cluster, release func(), err error) {
	brokers := strings.Join(s.Brokers, ",")
	done := t.warnDelayed(kafka.WarnUnreachable, brokers, delayedAfter, func() string {
		return "No broker of " + brokers + " responds, and the task cannot start. Check bootstrap.servers and the network."
	})
	c, free, err := t.o.Clusters.Get(ctx, s)
	done()
	if err != nil {
		return nil, nil, err
	}
	stop := c.Warn(t.o.warnings)
	return c, func() {
		stop()
		free()
	}, nil
}

// warnCommitDelayed warns if a commit takes long. trouble returns the error of the last failed request.
func (t *Task) warnCommitDelayed(trouble func() error) (done func()) {
	return t.warnDelayed(warnCommitDelayed, t.o.Connector, commitDelayedAfter, func() string {
		why := "no response from a broker yet"
		if err := trouble(); err != nil {
			why = err.Error()
		}
		return "No commit has completed for " + commitDelayedAfter.String() + ", and records are waiting: " + why
	})
}
