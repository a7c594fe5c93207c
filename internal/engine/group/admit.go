// SPDX-License-Identifier: Apache-2.0

package group

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/connectd/connectd/internal/backoff"
	"github.com/connectd/connectd/internal/kafka"
)

const (
	// probeTimeout is how long a member may take to answer at its address.
	probeTimeout = 2 * time.Second
	// describePatience is how long a start waits for the end of a rebalance, during which the brokers do not show claims, and
	// describeInterval how often it asks.
	describePatience = 2 * time.Second
	describeInterval = 50 * time.Millisecond
)

// admit compares this worker with the members and the record of the group before it joins. A join would be too late for two
// things: the internal topics exist by then, and the brokers have removed a member with the same instance id.
func (g *Group) admit(ctx context.Context) error {
	self := &g.o.Self
	copied := false
	for _, c := range g.claims(ctx) {
		if c.Instance != self.Instance && c.ID != self.ID {
			if err := g.compare(ctx, c); err != nil {
				return err
			}
			continue
		}
		if !g.answers(ctx, c) {
			continue // the predecessor of this process, which was killed
		}
		if reason := conflict(self, &c.Worker); reason != "" {
			return g.refused(reason)
		}
		copied = true
		g.o.Log.Info("data.dir is a copy of that of a running worker; taking a new identity", "worker", c.ID)
	}
	if err := g.checkRecord(ctx); err != nil || !copied {
		return err
	}
	var err error
	self.Instance, err = g.o.Renew()
	return err
}

// refused returns the error of a worker that does not fit.
func (g *Group) refused(reason string) error {
	return fmt.Errorf("cannot join group %s: %s", g.o.Group, reason)
}

// compare returns an error if the settings of this worker do not fit those of a member.
func (g *Group) compare(ctx context.Context, member *claim) error {
	if len(differences(g.o.Self.Required, member.Required)) > 0 {
		return g.refused(conflict(&g.o.Self, &member.Worker))
	}
	if member.Required != nil {
		return nil
	}
	// An older version does not name its topics, but it has created them.
	found, err := g.o.Cluster.Find(ctx, slices.Collect(maps.Values(g.o.Topics)))
	if err != nil {
		return err
	}
	for _, setting := range slices.Sorted(maps.Keys(g.o.Topics)) {
		if _, exists := found[g.o.Topics[setting]]; !exists {
			return g.refused(fmt.Sprintf("%s is %s here, which does not exist, so the worker %s uses another topic. All workers of a group need the same value: correct it here, or set another group.id",
				setting, g.o.Topics[setting], member.ID))
		}
	}
	return nil
}

// answers reports whether the process that has made a claim answers at its address.
func (g *Group) answers(ctx context.Context, c *claim) bool {
	if g.o.Probe == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	process, err := g.o.Probe(ctx, c.URL)
	return err == nil && process == c.Process
}

// claims returns the claims of the present members, as far as the brokers show them. What it misses, the leader checks.
func (g *Group) claims(ctx context.Context) []*claim {
	patience, cancel := context.WithTimeout(ctx, describePatience)
	defer cancel()
	for {
		kind, members, err := g.o.Cluster.GroupMembers(ctx, g.o.Group)
		if err != nil || kind != protocolType {
			return nil // the join reports it
		}
		hidden := func(m kafka.GroupMember) bool { return m.Instance == g.o.Self.Instance && len(m.Metadata) == 0 }
		if g.o.Probe != nil && slices.ContainsFunc(members, hidden) && backoff.Wait(patience, describeInterval) {
			continue
		}
		var claims []*claim
		for _, m := range members {
			if c, err := decodeClaim(m.Metadata); err == nil { // otherwise it is a worker of Kafka Connect
				claims = append(claims, c)
			}
		}
		return claims
	}
}
