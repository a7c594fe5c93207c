// SPDX-License-Identifier: Apache-2.0

package broker

import (
	"context"
	"time"

	"github.com/connectd/connectd/internal/broker/group"
	"github.com/connectd/connectd/internal/broker/store"
)

const (
	// groupInterval is the precision of group timeouts.
	groupInterval = 50 * time.Millisecond
	// expiryInterval is the interval at which expired offsets are deleted.
	expiryInterval = time.Minute
)

// runTimers applies group timeouts, expires offsets and updates warnings.
func (b *Broker) runTimers(ctx context.Context) {
	ticker := time.NewTicker(groupInterval)
	defer ticker.Stop()
	next, look := b.o.Now().Add(expiryInterval), b.o.Now()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		b.groups.Tick()
		if now := b.o.Now(); !now.Before(look) {
			look = now.Add(warningInterval)
			b.updateWarnings()
		}
		if b.o.Now().Before(next) {
			continue
		}
		next = b.o.Now().Add(expiryInterval)
		if err := b.expireOffsets(ctx); ctx.Err() == nil && b.store.Err() == nil {
			b.o.Warnings.Check("broker_maintenance_failed", "group offsets", "The embedded broker keeps the offsets of unused groups, since it cannot delete them", err)
		}
	}
}

// expireOffsets deletes the offsets of groups that have had no members for the retention time,
// if they were committed before that. It then removes groups of which nothing remains.
func (b *Broker) expireOffsets(ctx context.Context) error {
	kept := map[string]bool{}
	for _, name := range b.store.Groups() {
		kept[name] = true
		err := b.groups.Exclusive(name, func(d group.Description) error { return b.expireGroup(ctx, name, d) })
		if err != nil {
			return err
		}
	}
	for _, d := range b.groups.List() {
		if len(d.Members) == 0 && !kept[d.Name] && b.o.Now().Sub(d.EmptySince) > expiryInterval {
			b.groups.Forget(d.Name)
		}
	}
	return nil
}

// expireGroup is called while the group's membership cannot change.
func (b *Broker) expireGroup(ctx context.Context, name string, d group.Description) error {
	// Members from before the broker's start have not had a chance to rejoin yet.
	since := b.started
	if d.EmptySince.After(since) {
		since = d.EmptySince
	}
	before := b.o.Now().Add(-b.o.OffsetsRetention)
	if len(d.Members) > 0 || since.After(before) {
		return nil
	}
	offsets, err := b.store.Offsets(ctx, name)
	if err != nil {
		return err
	}
	var gone []store.TopicPartition
	for _, o := range offsets {
		if o.Offset >= 0 && !o.Pending && o.Committed.Before(before) {
			gone = append(gone, store.TopicPartition{Topic: o.Topic, Partition: o.Partition})
		}
	}
	if len(gone) == 0 {
		return nil
	}
	return b.store.DeleteOffsets(ctx, name, gone)
}
