// SPDX-License-Identifier: Apache-2.0

package commit

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/plan"
	"github.com/connectd/connectd/internal/kafka"
)

// Kinds of warnings about the records of a connect.TopicCopier.
const (
	warnPartitionDropped = "partition_not_preserved"
	warnCopyMoved        = "offsets_not_translated"
)

// copies gives the topics that a connect.TopicCopier finally writes to the partitions of its inputs.
type copies struct {
	layouts  map[string]connect.TopicLayout
	widest   connect.TopicLayout // for records that no input record of the connector has led to
	tracked  bool                // kafka.Record.Offset of a copy is that of its input plus one; of other records, 0
	warnings *connect.Warnings

	prepared map[copyRoute]bool
	last     copyRoute // consecutive records usually have the same
}

// copyRoute is the way of records through the transforms.
type copyRoute struct {
	from, to    string
	partitioned bool // the records still have a partition
}

// startCopies creates the copies in advance if their names are known, so that empty topics are copied too.
func (o *Source) startCopies(ctx context.Context) error {
	copier, ok := o.c.task.(connect.TopicCopier)
	if !ok {
		return nil
	}
	c, w := &copies{layouts: copier.Layouts(), warnings: o.m.Warnings, prepared: map[copyRoute]bool{}}, o.w
	if len(c.layouts) == 0 {
		return nil
	}
	w.copies = c
	for _, l := range c.layouts {
		c.widest.Partitions = max(c.widest.Partitions, l.Partitions)
	}
	if tracker, ok := o.c.task.(connect.CopyTracker); ok && tracker.TracksCopies() {
		if c.tracked = !o.plan.Stateful(); c.tracked {
			o.c.tracker = tracker
		} else {
			c.warnings.Set(warnCopyMoved, o.plan.Connector, "Transforms that keep state change the order of records, so the offsets of consumer groups are not translated. Remove them, or set emit.offset-syncs.enabled=false.")
		}
	}
	if o.plan.Stateful() || slices.ContainsFunc(o.plan.Steps, func(s plan.Step) bool { return s.Routes }) {
		return nil
	}
	names := slices.Sorted(maps.Keys(c.layouts))
	found, err := w.cluster.Find(ctx, names)
	for _, name := range names {
		if err == nil && found[name].Partitions < c.layouts[name].Partitions {
			err = w.fit(ctx, name, c.layouts[name])
		}
	}
	return err
}

// prepareCopy is called before r is appended. in is pipeline.Current.Raw.
func (w *writer) prepareCopy(in, r *connect.Record, out *kafka.Record) error {
	c, route := w.copies, copyRoute{to: r.Topic, partitioned: r.Partition != connect.NoPartition}
	if in != nil {
		route.from = in.Topic
		if c.tracked && r.Partition == in.Partition && r.Topic == in.Topic {
			out.Offset = in.Offset + 1
		}
	}
	if route == c.last || strings.HasPrefix(r.Topic, internalPrefix) {
		return nil
	}
	route.from, route.to = strings.Clone(route.from), strings.Clone(route.to) // they may be in memory of the batch
	if !c.prepared[route] {
		if err := w.openRoute(route); err != nil {
			return err
		}
		c.prepared[route] = true
	}
	c.last = route
	return nil
}

func (w *writer) openRoute(route copyRoute) error {
	c := w.copies
	if !route.partitioned {
		c.warnings.Add(warnPartitionDropped, route.to, "A transform makes new records or gives them new keys, so they are partitioned by key instead of keeping the partitions of their input. If that is intended, use KafkaSource without preserve.partitions.", 1)
		return nil
	}
	if c.tracked && route.from != route.to {
		c.warnings.Set(warnCopyMoved, route.from, "A transform sends records of this topic to another one, for which the offsets of consumer groups are not translated. Name the copies with replication.policy.class instead, or set emit.offset-syncs.enabled=false.")
	}
	layout, known := c.layouts[route.from]
	if !known {
		layout = c.widest
	}
	return w.fit(w.ctx, route.to, layout)
}

// fit creates a topic with a layout, or adds the partitions that it lacks.
func (w *writer) fit(ctx context.Context, name string, l connect.TopicLayout) error {
	if name == "" || w.internal[name] != "" || w.plan.Worker.Reserved(name) != "" {
		return nil // append refuses the records
	}
	spec, err := w.plan.Creation.Spec(name)
	if err != nil {
		return err
	}
	spec.Partitions = l.Partitions
	if l.Replication != 0 {
		spec.Replication = min(l.Replication, int16(w.cluster.Size()))
	}
	if l.Configs != nil {
		spec.Configs = l.Configs
	}
	n, err := w.cluster.EnsurePartitions(ctx, spec)
	if err != nil {
		return fmt.Errorf("topic %s needs %d partitions, so that records keep those of their input: %w", name, l.Partitions, err)
	}
	for t := w.directory.topics[name]; t != nil && int32(len(t.targets)) < n; {
		t.targets = append(t.targets, -1)
	}
	return nil
}

// reportCopies passes the offsets of a committed transaction to the tracker.
func (c *committer) reportCopies(tx *transaction) {
	for target, rs := range tx.records {
		if len(rs) == 0 {
			continue
		}
		c.inputs = c.inputs[:0]
		for i := range rs {
			c.inputs = append(c.inputs, rs[i].Offset-1)
		}
		if first := c.producer.FirstOffset(tx.targets[target]); first >= 0 {
			c.tracker.Copied(tx.targets[target], first, c.inputs)
		}
	}
}
