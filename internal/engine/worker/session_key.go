// SPDX-License-Identifier: Apache-2.0

package worker

import (
	"context"
	"time"
)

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
