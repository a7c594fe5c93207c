// SPDX-License-Identifier: Apache-2.0

package state

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/cockroachdb/pebble/v2"

	"github.com/connectd/connectd/internal/engine/state/changelog"
	"github.com/connectd/connectd/internal/engine/state/layer"
)

// Open restores the state of a task from its local stores, if they are valid, and from the changelogs. It
// returns a RefusedError if a changelog does not match the connector's offsets. The task must have
// initialized its transactional ID before, which fences earlier instances.
func Open(ctx context.Context, o Options) (*Tables, error) {
	o = o.withDefaults()
	if err := o.check(); err != nil {
		return nil, err
	}
	t := &Tables{hasher: layer.NewHasher(), o: o}
	if o.Kind == Disk {
		t.cache = pebble.NewCache(o.CacheBytes)
	}
	if o.Dir != "" {
		if err := os.MkdirAll(o.Dir, 0o700); err != nil {
			return nil, fmt.Errorf("create state directory: %w", err)
		}
	}
	for i := range o.Steps {
		for _, p := range o.ownership(i).Partitions {
			table, err := t.open(ctx, i, p)
			if err != nil {
				return nil, errors.Join(err, t.release())
			}
			t.tables = append(t.tables, table)
		}
	}
	t.measure()
	return t, nil
}

// release closes the stores.
func (t *Tables) release() error {
	var errs []error
	for _, table := range t.tables {
		errs = append(errs, table.close())
	}
	if t.cache != nil {
		t.cache.Unref()
		t.cache = nil
	}
	return errors.Join(errs...)
}

func (t *Tables) open(ctx context.Context, step int, partition int32) (*Table, error) {
	spec := t.o.Steps[step]
	table := &Table{
		tables: t, step: step, partition: partition, ordered: spec.Spec.Ordered,
		topic: TopicName(t.o.Group, t.o.Connector, spec.stateName()),
	}
	table.active = layer.NewOverlay(table.isSorted())
	if t.o.Dir != "" && !t.o.refreshes {
		if err := stores.open(ctx, t.o.storePath(table.topic, partition)); err != nil {
			return nil, err
		}
		table.counted = true
	}
	r := restore{Table: table, step: spec, log: t.o.Changelog}
	if err := r.run(ctx); err != nil {
		table.uncount()
		return nil, err
	}
	if err := r.checkOffsets(); err != nil {
		return nil, errors.Join(err, table.close())
	}
	if m, ok := table.store.(*memoryStore); ok {
		m.begun = t.now()
	}
	table.loadCheckpoint()
	return table, nil
}

// owner is the expected owner of a step's changelog.
func (o Options) owner(step int) changelog.Owner {
	s := o.Steps[step]
	return changelog.Owner{Format: changelog.Format, Group: o.Group, Connector: o.Connector, Step: s.stateName(), Version: s.Spec.Version}
}
