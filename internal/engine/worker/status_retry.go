// SPDX-License-Identifier: Apache-2.0

package worker

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/connectd/connectd/internal/engine/topics"
)

// statusRetryInterval is the delay before failed status updates are retried, in addition to the
// time until an attempt fails.
const statusRetryInterval = time.Second

// pendingWrites are the status updates that have failed, by subject. They are retried until they
// succeed or are replaced by a newer update.
type pendingWrites struct {
	writes map[string]func(context.Context) error
	due    time.Time
}

func taskKey(id int) string { return "task " + strconv.Itoa(id) }

// put writes a status update. If it fails, it is retried later.
func (c *connector) put(what string, write func(context.Context) error) {
	err := write(c.ctx)
	if err == nil || errors.Is(err, context.Canceled) {
		delete(c.pending.writes, what)
		c.warnings.Clear(warnStatusNotWritten, what)
		return
	}
	c.warnings.Check(warnStatusNotWritten, what, "The status may be out of date, since the status topic cannot be written. The worker keeps trying", err)
	c.deferWrite(what, write)
}

func (c *connector) deferWrite(what string, write func(context.Context) error) {
	if c.pending.writes == nil {
		c.pending.writes = map[string]func(context.Context) error{}
	}
	if len(c.pending.writes) == 0 {
		c.pending.due = c.w.o.Now().Add(statusRetryInterval)
	}
	c.pending.writes[what] = write
}

// retryWrites retries pending status updates.
func (c *connector) retryWrites() {
	for _, use := range c.w.takeUses(c) {
		c.deferWrite("topic "+use.Topic+" of "+use.Connector, func(ctx context.Context) error { return c.w.status.PutTopic(ctx, use) })
	}
	now := c.w.o.Now()
	if now.Before(c.pending.due) {
		return
	}
	c.pending.due = now.Add(statusRetryInterval)
	for _, what := range slices.Sorted(maps.Keys(c.pending.writes)) {
		c.put(what, c.pending.writes[what])
	}
}

func (c *connector) putTask(id int, st topics.InstanceStatus) {
	c.put(taskKey(id), func(ctx context.Context) error { return c.w.status.PutTask(ctx, c.name, id, st) })
}

// putTaskSafely writes the status unless another worker owns the task by now.
func (c *connector) putTaskSafely(id int, st topics.InstanceStatus) {
	c.put(taskKey(id), func(ctx context.Context) error { return c.w.status.PutTaskSafely(ctx, c.name, id, st) })
}

func (c *connector) forgetTask(id int) {
	c.put(taskKey(id), func(ctx context.Context) error { return c.w.status.DeleteTask(ctx, c.name, id) })
}

// deferTopicUse leaves the write to the connector's goroutine. It is safe for concurrent use.
func (c *connector) deferTopicUse(use topics.TopicUse) {
	c.w.mu.Lock()
	c.uses = append(c.uses, use)
	c.w.mu.Unlock()
	c.poke()
}

// isDeferred reports whether the use of a topic waits to be written.
func (c *connector) isDeferred(user, topic string) bool {
	c.w.mu.Lock()
	defer c.w.mu.Unlock()
	return slices.ContainsFunc(c.uses, func(u topics.TopicUse) bool { return u.Connector == user && u.Topic == topic })
}

// takeUses returns and removes the topic uses that could not be written.
func (w *Worker) takeUses(c *connector) []topics.TopicUse {
	w.mu.Lock()
	defer w.mu.Unlock()
	uses := c.uses
	c.uses = nil
	return uses
}
