// SPDX-License-Identifier: Apache-2.0

package worker

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/connectd/connectd/internal/backoff"
)

// Leader returns the REST URL of the group's leader, which writes the config topic; "" if it is this worker. For a while
// after the end of the leader, it still returns the old one.
func (w *Worker) Leader(context.Context) (url string, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.share.leads {
		return "", nil
	}
	leader, _ := w.share.Worker(w.share.Leader)
	return strings.TrimSuffix(leader.URL, "/"), nil
}

// Owner returns the REST URL of the worker that runs a task; "" if it is this worker. While none does, it waits until ctx
// ends.
func (w *Worker) Owner(ctx context.Context, connector string, task int) (url string, err error) {
	for {
		if w.has(connector, task) {
			return "", nil
		}
		id := w.status.Tasks(connector)[task].WorkerID
		w.mu.Lock()
		owner, ok := w.share.Worker(id)
		w.mu.Unlock()
		if ok && id != w.o.ID {
			return strings.TrimSuffix(owner.URL, "/"), nil
		}
		if !backoff.Wait(ctx, stopCheck) {
			return "", fmt.Errorf("no worker runs task %s-%d: %w", connector, task, context.Cause(ctx))
		}
	}
}

// Peers returns the REST URLs of the other workers of the group, in order of their worker ids.
func (w *Worker) Peers() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	var urls []string
	for _, other := range w.share.Workers {
		if other.ID != w.o.ID {
			urls = append(urls, strings.TrimSuffix(other.URL, "/"))
		}
	}
	return urls
}

// URL returns the advertised URL of this worker, by which the others know it.
func (w *Worker) URL() string { return w.o.Membership.URL }

// keyRetry is the pause after a session key could not be written.
const keyRetry = time.Second

// keepSessionKey writes session keys while this worker is the leader of a group with others, until ctx is done.
func (w *Worker) keepSessionKey(ctx context.Context) {
	for {
		due := time.NewTimer(time.Hour)
		var failed error
		if w.leads() && len(w.Peers()) > 0 {
			next, err := w.config.RotateSessionKey(ctx, w.o.SessionKeys)
			if err != nil {
				if ctx.Err() == nil && w.leads() {
					failed = err
				}
				next = time.Now().Add(keyRetry)
			}
			due.Reset(time.Until(next))
		}
		w.o.Warnings.Check(warnSessionKey, w.o.Group, "The workers may refuse requests of each other, since the session key cannot be written to the config topic", failed)
		select {
		case <-due.C:
		case <-w.regrouped:
		case <-ctx.Done():
			due.Stop()
			return
		}
		due.Stop()
	}
}
