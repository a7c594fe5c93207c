// SPDX-License-Identifier: Apache-2.0

package resources

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/connectd/connectd/internal/backoff"
	"github.com/connectd/connectd/internal/engine/topics"
)

// WarnLeft is the kind of the worker's warning that a connector, its subject, has left a resource.
const WarnLeft = "resource_left"

// warnResourceShared is the kind of a connector's warning that another one has the same exclusive resource.
const warnResourceShared = "resource_shared"

const (
	// resourceInterval is how often resources are checked while no connector changes.
	resourceInterval = time.Minute
	// resourcePause is the least time between two checks.
	resourcePause = 200 * time.Millisecond
)

// resourceWatch keeps the warnings about resources up to date.
type resourceWatch struct {
	mu sync.Mutex
	// seen has the latest finding of each leftover, by its id.
	seen map[string]seenLeftover
}

type seenLeftover struct {
	*finding
	at time.Time
}

// Watch checks the resources after each change of a configuration, and at intervals, until ctx is done.
func (t *Tracker) Watch(ctx context.Context, changes <-chan struct{}) {
	tick := time.NewTicker(resourceInterval)
	defer tick.Stop()
	var checked map[string]int64
	for ctx.Err() == nil {
		if now := t.versions(); checked == nil || !maps.Equal(now, checked) {
			checked = now
			t.check(ctx)
		}
		backoff.Wait(ctx, resourcePause)
		select {
		case <-ctx.Done():
		case <-changes:
		case <-tick.C:
			checked = nil
		}
	}
}

// versions changes with each configuration and leftover.
func (t *Tracker) versions() map[string]int64 {
	out := map[string]int64{}
	for _, name := range t.Catalog.Names() {
		s, _ := t.Catalog.Connector(name)
		out["connector "+name] = s.Version
	}
	for _, l := range t.Catalog.Leftovers() {
		out["leftover "+l.ID()] = l.Version
	}
	return out
}

func (t *Tracker) check(ctx context.Context) {
	for _, f := range t.examineAll(ctx, "") {
		// Somebody who still uses it after that time has adopted it, such as a connector of another group.
		settled := t.Now().Sub(time.UnixMilli(f.stored.Since)) > settling
		if t.Leads() && (f.adopted || settled && (f.gone() || f.state.User != "")) {
			t.forgetLeftover(ctx, f.stored)
		}
	}
	t.warnShared(ctx)
}

// forgetLeftover forgets a leftover unless it has been left again in the meantime.
func (t *Tracker) forgetLeftover(ctx context.Context, l topics.Leftover) {
	defer t.Catalog.Lock(l.Connector)()
	if !slices.ContainsFunc(t.Catalog.Leftovers(), func(now topics.Leftover) bool { return now.Version == l.Version }) {
		return
	}
	if err := t.Catalog.ForgetLeftover(ctx, l); err != nil {
		t.Log.Debug("a resource that is gone is still remembered; retrying later", "connector", l.Connector, "error", err)
	}
}

// warnLeftovers records findings that began at a time, and raises a warning for each connector that has left something.
func (t *Tracker) warnLeftovers(began time.Time, found []*finding) {
	r := &t.watched
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.seen == nil {
		r.seen = map[string]seenLeftover{}
	}
	for _, f := range found {
		if id := f.stored.ID(); !r.seen[id].at.After(began) {
			r.seen[id] = seenLeftover{f, began}
		}
	}
	kept, texts := map[string]seenLeftover{}, map[string][]string{}
	for _, l := range t.Catalog.Leftovers() {
		if f, ok := r.seen[l.ID()]; ok {
			kept[l.ID()] = f
			if !f.gone() {
				texts[l.Connector] = append(texts[l.Connector], f.describe().Message)
			}
		}
	}
	r.seen = kept
	messages := map[string]string{}
	for name, all := range texts {
		messages[name] = strings.Join(all, " ") + " Or run connectd leftovers drop " + name + "; connectd leftovers dismiss " + name + " only removes this warning."
	}
	t.Warnings.Replace(WarnLeft, messages)
}

// warnShared warns about stored connectors that validation would refuse, such as those that Kafka Connect has accepted.
func (t *Tracker) warnShared(ctx context.Context) {
	byTitle, s := map[string][]claim{}, &systems{}
	all := t.allClaims()
	for _, c := range all {
		byTitle[c.title()] = append(byTitle[c.title()], c)
	}
	messages := map[string]map[string]string{} // by connector and key
	for _, c := range all {
		alike := byTitle[c.title()]
		if len(alike) == 1 || !slices.ContainsFunc(alike, func(o claim) bool { return o.Exclusive }) {
			continue
		}
		if found, ok := s.conflict(ctx, c, alike); ok && found.Refused {
			if messages[c.connector] == nil {
				messages[c.connector] = map[string]string{}
			}
			messages[c.connector][c.Key] = found.Message
		}
	}
	for _, name := range t.Catalog.Names() {
		t.WarningsOf(name).Replace(warnResourceShared, messages[name])
	}
}
