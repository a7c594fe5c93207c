// SPDX-License-Identifier: Apache-2.0

package runtime

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/browse"
	"github.com/connectd/connectd/internal/kafka"
)

// maxDryRunSide is how many records a dry run reads of each partition that a transform reads.
const maxDryRunSide = 100_000

// sideRecord is a record of a topic that a transform reads.
type sideRecord struct {
	browse.RawRecord
	in *input
}

// readTopics reads what a dry run needs from the worker's cluster: the topics of a sink, and those that transforms read.
func (d *dryRun) readTopics(ctx context.Context) error {
	t := d.r.task
	if t.p.sink == nil && len(d.r.SideTopics()) == 0 {
		return nil
	}
	settings, err := t.clientSettings(t.o.Worker.Consumer, consumerOverride, map[string]string{"client.id": t.clientID()})
	if err != nil {
		return err
	}
	within, cancel := context.WithTimeout(ctx, dryRunConnect)
	defer cancel()
	cluster, release, err := t.cluster(within, settings)
	if err != nil {
		return err
	}
	defer release()
	if err := d.readSides(ctx, cluster); err != nil || t.p.sink == nil {
		return err
	}
	topics, err := newSubscription(t.p.framework, cluster)
	if err != nil {
		return err
	}
	if _, err := topics.refresh(ctx); err != nil {
		return err
	}
	if missing := topics.missing(); len(missing) > 0 {
		return fmt.Errorf("no topic %s exists", missing[0])
	}
	var all []browse.RawRecord
	for _, name := range slices.Sorted(maps.Keys(topics.found)) {
		some, err := browse.Raw(ctx, cluster, name, nil, d.left)
		if err != nil {
			return err
		}
		all = append(all, some...)
	}
	slices.SortStableFunc(all, func(a, b browse.RawRecord) int { return cmp.Compare(a.Timestamp, b.Timestamp) })
	in := newTopicInput(t.p)
	for i := range all {
		d.b.Reset()
		addFetched(&d.b, all[i].TopicPartition, &all[i].Record)
		if err := d.record(ctx, in, &d.b, 0); err != nil {
			return err
		}
	}
	return nil
}

// readSides processes the tables that transforms read, and keeps the records of streams for later.
func (d *dryRun) readSides(ctx context.Context, cluster *kafka.Cluster) error {
	p := d.r.task.p
	for i := range p.chain.steps {
		s := &p.chain.steps[i]
		for n, side := range s.declared.SideInputs {
			at := entry{i, n}
			in := &input{key: p.sideKeys[at], value: p.sideValues[at], header: p.header, serialized: true, entry: at, fromSide: true}
			if f := p.source; f != nil && f.OutputTopic != nil {
				in.output = f.OutputTopic(p.plugin, side.Topic)
			}
			in.headerValue = in.rawHeader
			records, err := browse.Raw(ctx, cluster, side.Topic, nil, maxDryRunSide)
			if err != nil {
				return fmt.Errorf("transform %s: %w", s.alias, err)
			}
			for _, r := range records {
				if one := (sideRecord{r, in}); side.Table {
					d.side(ctx, &one)
				} else {
					d.sides = append(d.sides, one)
				}
			}
		}
	}
	slices.SortStableFunc(d.sides, func(a, b sideRecord) int { return cmp.Compare(a.Timestamp, b.Timestamp) })
	return nil
}

// side passes a record of a side input through the transforms. It is not shown.
func (d *dryRun) side(ctx context.Context, r *sideRecord) {
	var b connect.Batch
	addFetched(&b, r.TopicPartition, &r.Record)
	d.process(ctx, r.in, &b, 0)
}
