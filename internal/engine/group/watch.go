// SPDX-License-Identifier: Apache-2.0

package group

import (
	"context"
	"errors"
	"net"
	"net/url"
	"slices"
	"syscall"
	"time"

	"github.com/connectd/connectd/internal/backoff"
)

// A worker watches the next one in the order of the ids. If that was killed, its machine refuses connections, and the
// others need not wait for the end of its session. A worker that restarts within that time keeps its tasks.
const (
	// watchInterval is the part of a session after which it is watched again, and patience the part for which its machine
	// has to refuse connections.
	watchInterval = 40
	patience      = 4
)

// warnNotRemoved is the kind of the warning that the tasks of a killed worker are taken over late.
const warnNotRemoved = "worker_not_removed"

// neighbour is the watched worker.
type neighbour struct {
	Worker
	reached bool      // it has accepted a connection
	since   time.Time // when its machine began to refuse connections
}

// watch removes the next worker from the group when its process has ended, until ctx is done.
func (g *Group) watch(ctx context.Context) {
	n := neighbour{}
	for backoff.Wait(ctx, g.o.Session/watchInterval) {
		next, ok := g.neighbour()
		if !ok {
			continue
		}
		if next.URL != n.URL || next.Instance != n.Instance {
			n = neighbour{Worker: next}
		}
		if !n.ended(ctx, g.o.Session) {
			continue
		}
		g.o.Log.Info("worker has ended without leaving the group; others take over its tasks", "worker", n.ID)
		if err := g.o.Cluster.RemoveMember(ctx, g.o.Group, n.Instance); err != nil && ctx.Err() == nil {
			g.o.Warnings.Note(warnNotRemoved, n.ID, "The worker has ended, but could not be removed from the group, so its tasks wait for the end of its session: "+err.Error())
		}
		n = neighbour{Worker: next} // it has to be reached again first
	}
}

// neighbour returns the worker after this one.
func (g *Group) neighbour() (Worker, bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	at := slices.IndexFunc(g.workers, func(w Worker) bool { return w.ID == g.o.Self.ID })
	if at < 0 || len(g.workers) < 2 {
		return Worker{}, false
	}
	return g.workers[(at+1)%len(g.workers)], true
}

// ended connects to the worker, and reports whether its machine has refused that for long enough.
func (n *neighbour) ended(ctx context.Context, session time.Duration) bool {
	u, err := url.Parse(n.URL)
	if err != nil {
		return false
	}
	dialer := net.Dialer{Timeout: session / patience}
	conn, err := dialer.DialContext(ctx, "tcp", u.Host)
	if err == nil {
		n.reached, n.since = true, time.Time{}
		_ = conn.Close() // nothing was sent
		return false
	}
	if !n.reached || !errors.Is(err, syscall.ECONNREFUSED) {
		n.since = time.Time{}
		return false
	}
	if n.since.IsZero() {
		n.since = time.Now()
	}
	return time.Since(n.since) >= session/patience
}
