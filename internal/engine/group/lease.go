// SPDX-License-Identifier: Apache-2.0

package group

import (
	"context"
	"errors"
)

// ErrInterrupted means that the worker has been out of its group, so that others may have run its tasks.
var ErrInterrupted = errors.New("the worker has lost the membership of its group since the task started")

// Lease is one uninterrupted membership of the worker. It protects tasks that no transactional id fences.
type Lease struct {
	g      *Group
	member string // the brokers give the worker another id after they have removed it
}

// Lease returns the membership of the newest assignment.
func (g *Group) Lease() Lease {
	g.mu.Lock()
	defer g.mu.Unlock()
	return Lease{g, g.current.Member}
}

// Check returns nil if the membership still lasts, and ErrInterrupted if it is over. It only asks the group, and waits for it,
// if the worker has not heard from it recently.
func (l Lease) Check(ctx context.Context) error {
	l.g.mu.Lock()
	current := l.g.current
	l.g.mu.Unlock()
	if !current.Recent() {
		if err := l.g.Confirm(ctx); err != nil {
			return err
		}
	}
	if l.g.Lease() != l {
		return ErrInterrupted
	}
	return nil
}
