// SPDX-License-Identifier: Apache-2.0

package worker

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

// WarnResourceLeft is the kind of the worker's warning that a connector, its subject, has left a resource.
const WarnResourceLeft = "resource_left"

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
	pokes chan struct{}
	mu    sync.Mutex
	// seen has the latest finding of each leftover, by its id.
	seen map[string]seenLeftover
}

type seenLeftover struct {
	*finding
	at time.Time
}

// poke requests a check; it never blocks.
func (r *resourceWatch) poke() {
	select {
	case r.pokes <- struct{}{}:
	default:
	}
}

// watchResources checks the resources after each change of a configuration, and at intervals.
func (w *Worker) watchResources() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() {
		tick := time.NewTicker(resourceInterval)
		defer tick.Stop()
		var checked map[string]int64
		for ctx.Err() == nil {
			if now := w.versions(); checked == nil || !maps.Equal(now, checked) {
				checked = now
				w.checkResources(ctx)
			}
			backoff.Wait(ctx, resourcePause)
			select {
			case <-ctx.Done():
			case <-w.watched.pokes:
			case <-tick.C:
				checked = nil
			}
		}
	})
	return func() {
		cancel()
		wg.Wait()
	}
}

// versions changes with each configuration and leftover.
func (w *Worker) versions() map[string]int64 {
	out := map[string]int64{}
	for _, name := range w.config.Names() {
		out["connector "+name] = w.Revision(name).Config
	}
	for _, l := range w.config.Leftovers() {
		out["leftover "+l.ID()] = l.Version
	}
	return out
}

func (w *Worker) checkResources(ctx context.Context) {
	for _, f := range w.examineAll(ctx, "") {
		// Somebody who still uses it after that time has adopted it, such as a connector of another group.
		settled := w.o.Now().Sub(time.UnixMilli(f.stored.Since)) > settling
		if w.leads() && (f.adopted || settled && (f.gone() || f.state.User != "")) {
			w.forgetLeftover(ctx, f.stored)
		}
	}
	w.warnShared(ctx)
}

// forgetLeftover forgets a leftover unless it has been left again in the meantime.
func (w *Worker) forgetLeftover(ctx context.Context, l topics.Leftover) {
	defer w.changes.lock(l.Connector)()
	if !slices.ContainsFunc(w.config.Leftovers(), func(now topics.Leftover) bool { return now.Version == l.Version }) {
		return
	}
	if err := w.config.ForgetLeftover(ctx, l); err != nil {
		w.log.Debug("a resource that is gone is still remembered; retrying later", "connector", l.Connector, "error", err)
	}
}

// warnLeftovers records findings that began at a time, and raises a warning for each connector that has left something.
func (w *Worker) warnLeftovers(began time.Time, found []*finding) {
	r := &w.watched
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, f := range found {
		if id := f.stored.ID(); !r.seen[id].at.After(began) {
			r.seen[id] = seenLeftover{f, began}
		}
	}
	kept, texts := map[string]seenLeftover{}, map[string][]string{}
	for _, l := range w.config.Leftovers() {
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
	w.o.Warnings.Replace(WarnResourceLeft, messages)
}

// warnShared warns about stored connectors that validation would refuse, such as those that Kafka Connect has accepted.
func (w *Worker) warnShared(ctx context.Context) {
	byTitle, s := map[string][]claim{}, &systems{}
	all := w.allClaims()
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
	for _, name := range w.config.Names() {
		w.warningsOf(name).Replace(warnResourceShared, messages[name])
	}
}
