// SPDX-License-Identifier: Apache-2.0

package group

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// assign is called on the leader. It returns an Assignment for each member.
func (g *Group) assign(_ string, members map[string][]byte) (map[string][]byte, error) {
	g.settled()
	claims := make(map[string]*claim, len(members))
	for id, metadata := range members {
		c, err := decodeClaim(metadata)
		if err != nil {
			return nil, err
		}
		claims[id] = c
	}
	out := make(map[string][]byte, len(members))
	for id, reason := range refusals(claims) {
		out[id] = encodeJSON(&Assignment{Refused: reason})
		delete(claims, id)
	}
	if !slices.ContainsFunc(slices.Collect(maps.Values(claims)), func(c *claim) bool { return c.Instance == g.o.Self.Instance }) {
		// This worker does not fit, and may not even know the connectors. The others keep their tasks, and join again.
		for id := range claims {
			out[id] = encodeJSON(&Assignment{})
		}
		return out, nil
	}
	base := Assignment{Leader: g.o.Self.ID}
	for _, c := range claims {
		base.Workers = append(base.Workers, c.Worker)
	}
	slices.SortFunc(base.Workers, func(a, b Worker) int { return cmp.Compare(a.ID, b.ID) })
	now := time.Now()
	tasks := assign(claims, g.o.Jobs(), func(worker string) bool { return g.waiting(worker, now) })
	maps.DeleteFunc(g.waits, func(worker string, until time.Time) bool {
		_, back := base.Worker(worker)
		return back || !now.Before(until)
	})
	for id := range claims {
		a := base
		if a.Tasks = tasks[id]; len(claims) == 1 && len(g.waits) == 0 {
			a.All, a.Tasks = true, nil
		}
		out[id] = encodeJSON(&a)
	}
	return out, nil
}

// waiting reports whether the tasks of an absent worker are kept for it. When its time is over, the group rebalances.
func (g *Group) waiting(worker string, now time.Time) bool {
	if g.o.ReturnDelay <= 0 {
		return false
	}
	until, known := g.waits[worker]
	if !known {
		until = now.Add(g.o.ReturnDelay)
		g.waits[worker] = until
		time.AfterFunc(g.o.ReturnDelay, g.Rebalance)
	}
	return now.Before(until)
}
