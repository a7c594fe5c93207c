// SPDX-License-Identifier: Apache-2.0

package state

import (
	"iter"
	"sync/atomic"

	"github.com/connectd/connectd/internal/engine/state/changelog"
	"github.com/connectd/connectd/internal/engine/state/layer"
)

// Batch is the set of state changes of one transaction. It is immutable: the committer reads it while the
// pipeline fills the next one.
type Batch struct {
	tables    *Tables
	parts     []tableChanges
	committed atomic.Bool
}

// tableChanges are the changes of a batch in one table.
type tableChanges struct {
	table      *Table
	overlay    *layer.Overlay
	checkpoint changelog.Checkpoint // after the batch
	last       int64                // the offset of its last changelog record; -1 if unknown
}

// Changes are the changes of a batch in one changelog partition, with one change per key.
type Changes struct {
	Topic     string
	Partition int32
	overlay   *layer.Overlay
}

// Len returns the number of changes.
func (c Changes) Len() int { return c.overlay.Len() }

// All returns keys and values in the order in which they must be written; a nil value is a tombstone. The bytes
// are owned by the batch and valid until it is committed or aborted.
func (c Changes) All() iter.Seq2[[]byte, []byte] { return c.overlay.All }

// Offset is the offset of a batch's last record in a changelog partition.
type Offset struct {
	Topic     string
	Partition int32
	Last      int64
}

// Empty reports whether the batch has no changes. An empty batch needs no transaction, but Committed may be
// called for it.
func (b *Batch) Empty() bool { return len(b.parts) == 0 }

// Changes returns the changes of each changelog partition. They must be written in the same transaction as the
// source or consumer offsets.
func (b *Batch) Changes() []Changes {
	out := make([]Changes, len(b.parts))
	for i := range b.parts {
		p := &b.parts[i]
		out[i] = Changes{p.table.topic, p.table.partition, p.overlay}
	}
	return out
}

// Committed must be called when the batch's transaction has been committed, with the offsets of its changelog
// records. Partitions without an offset keep their previous position, and replay the batch at the next
// restore. Queries see the new values immediately. The stores are updated by the next Begin, Freeze or Apply
// of the pipeline.
func (b *Batch) Committed(offsets []Offset) {
	for i := range b.parts {
		p := &b.parts[i]
		p.last = lastOffset(offsets, p.table.topic, p.table.partition)
	}
	b.tables.mu.Lock() // a View sees all changes of the batch or none
	defer b.tables.mu.Unlock()
	b.committed.Store(true)
}

func lastOffset(offsets []Offset, topic string, partition int32) int64 {
	for _, o := range offsets {
		if o.Partition == partition && o.Topic == topic {
			return o.Last
		}
	}
	return -1
}

// freeze freezes the active overlay if the table has changed. The first batch of a changelog contains the
// owner; each batch ends with a checkpoint.
func (t *Table) freeze() (tableChanges, bool) {
	first := t.base.Commits == 0
	if !first && t.active.Len() == 0 && t.now == t.base {
		if t.active.Used() {
			t.active.Reset() // written and rolled back
			t.forget()
		}
		return tableChanges{}, false
	}
	if first {
		own := t.tables.o.owner(t.step)
		own.Incarnation = changelog.IncarnationText(t.now.Incarnation)
		t.reserve(changelog.TagOwner, own.Encode())
	}
	t.now.Commits++
	t.reserve(changelog.TagCheckpoint, t.now.Encode())
	t.base = t.now
	p := tableChanges{table: t, overlay: t.active, checkpoint: t.now, last: -1}
	t.frozen, t.active, t.spare = t.active, t.spare, nil
	t.forget()
	if t.active == nil {
		t.active = layer.NewOverlay(t.isSorted())
	}
	return p, true
}

// isSorted reports whether the layers of the table keep values sorted. Those of a database always are, so that the
// keys can be listed in its order.
func (t *Table) isSorted() bool { return t.ordered || t.tables.o.Kind == Disk }

// reserve writes an owner or checkpoint record. It is not rolled back.
func (t *Table) reserve(tag byte, value []byte) {
	t.active.Set(t.tables.hasher, []byte{tag}, value)
}

// apply applies the changes of a committed batch to the store.
func (t *Table) apply(p *tableChanges) error {
	pos := t.store.position()
	pos.Checkpoint, pos.at = p.checkpoint, t.tables.now()
	if p.last >= 0 {
		pos.last = p.last
	}
	if err := t.store.apply(p.overlay, pos); err != nil {
		return t.wrap("apply", err)
	}
	return nil
}

// abort discards all changes that are not in the store.
func (t *Table) abort() {
	t.active.Reset()
	t.frozen = nil
	t.forget()
	t.loadCheckpoint()
}

// loadCheckpoint sets the times of the table to those of its store. The earliest timer is not known then.
func (t *Table) loadCheckpoint() {
	t.now = t.store.position().Checkpoint
	t.base = t.now
	t.low = timerBound{}
	t.firing = false
}

// close releases the table's store.
func (t *Table) close() error {
	defer t.uncount()
	if err := t.store.close(); err != nil {
		return t.wrap("close", err)
	}
	return nil
}
