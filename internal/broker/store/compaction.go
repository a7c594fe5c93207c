// SPDX-License-Identifier: Apache-2.0

package store

import (
	"context"
	"hash/maphash"
	"math"
	"slices"

	"github.com/connectd/connectd/internal/recordbatch"
)

// compactionPass says that a compaction covered the offsets below upTo, and that the tombstones
// it retained can be removed delete.retention.ms after the time at.
type compactionPass struct{ upTo, at int64 }

// cleanedRecord is the body of a cleaned entry: the result of a completed compaction.
type cleanedRecord struct {
	Log uint32
	// UpTo is the offset below which the partition is compacted.
	UpTo int64
	// At is the time from which the retained tombstones are kept for delete.retention.ms, or -1
	// if none were retained.
	At int64
	// Swept is the offset below which no tombstones of earlier passes remain.
	Swept int64
}

func (r cleanedRecord) encode(e *encoder) {
	e.u32(r.Log)
	e.i64(r.UpTo)
	e.i64(r.At)
	e.i64(r.Swept)
}

func decodeCleaned(d *decoder) cleanedRecord {
	return cleanedRecord{d.u32(), d.i64(), d.i64(), d.i64()}
}

// applyCleaned applies a completed compaction. The caller holds mu.
func (s *Store) applyCleaned(r cleanedRecord) {
	l := s.logs[r.Log]
	if l == nil {
		return
	}
	l.firstDirty = max(l.firstDirty, r.UpTo)
	l.passes = slices.DeleteFunc(l.passes, func(p compactionPass) bool { return p.upTo <= r.Swept })
	if r.At < 0 {
		return
	}
	if n := len(l.passes); n > 0 && l.passes[n-1].at == r.At {
		l.passes[n-1].upTo = r.UpTo
		return
	}
	l.passes = append(l.passes, compactionPass{r.UpTo, r.At})
}

// tombstoneSteps is the number of steps into which delete.retention.ms is divided when
// recording the time at which tombstones were first compacted. Tombstones are retained for up
// to one step longer.
const tombstoneSteps = 16

// compaction is one pass over a partition of a compacted topic. It first finds the latest
// offset of each key in the dirty part of the log, and then rewrites everything that contains
// older records of these keys. Only committed records count, and nothing at or above the last
// stable offset is touched.
type compaction struct {
	s          *Store
	l          *Log
	policy     *policy
	now        int64
	firstDirty int64 // offset up to which the partition was compacted before
	bound      int64 // offset up to which it will be compacted
	last       int64 // last offset of the last batch below the last stable offset, which is retained
	spans      []span
	aborted    map[int64][]AbortedTxn // by producer
	passes     []compactionPass
	swept      int64
	copy       copier

	seeds      [2]maphash.Seed
	newest     map[[2]uint64]int64
	remains    map[int64]bool // producers with retained records since their last control batch
	tombstones bool           // some were retained
	removed    int64
}

// compactLog compacts a partition if its topic is compacted and its dirty ratio is high enough;
// with all, if anything is dirty.
func (s *Store) compactLog(ctx context.Context, l *Log, all bool, p *throttle) error {
	c := &compaction{s: s, l: l, newest: map[[2]uint64]int64{}, remains: map[int64]bool{}}
	c.copy = copier{s: s, l: l, p: p}
	if !c.begin(all) {
		return nil
	}
	c.seeds = [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}
	if err := c.findNewest(ctx); err != nil {
		return err
	}
	s.o.Crash(crashCleanBeforeCopy)
	if err := c.rewrite(ctx); err != nil {
		return err
	}
	s.cleaned.Add(c.removed)
	s.o.Crash(crashCleanBeforeSync)
	return s.update(func() error {
		r := cleanedRecord{Log: l.id, UpTo: c.bound, At: -1, Swept: c.swept}
		if c.tombstones {
			step := max(c.policy.deleteRetention/tombstoneSteps, 1)
			r.At = (c.now + step - 1) / step * step
		}
		var e encoder
		r.encode(&e)
		if _, err := s.put(entryCleaned, e.b); err != nil {
			return err
		}
		s.applyCleaned(r)
		return nil
	})
}

// begin takes a view of the partition and decides whether to compact it.
func (c *compaction) begin(all bool) bool {
	c.s.mu.Lock()
	defer c.s.mu.Unlock()
	l := c.l
	c.policy = l.topic.policy.Load()
	if c.s.usable() != nil || l.deleted || !c.policy.compact {
		return false
	}
	c.now = c.s.nowMs()
	c.firstDirty = max(l.firstDirty, l.start)
	c.passes = slices.Clone(l.passes)
	for _, p := range c.passes {
		if p.at+c.policy.deleteRetention <= c.now {
			c.swept = p.upTo
		}
	}
	c.selectSpans()
	dirty, total := int64(0), int64(0)
	for _, sp := range c.spans {
		total += int64(sp.bytes)
		if sp.last() >= c.firstDirty {
			dirty += int64(sp.bytes)
		}
	}
	c.aborted = map[int64][]AbortedTxn{}
	for _, a := range l.aborted {
		c.aborted[a.ProducerID] = append(c.aborted[a.ProducerID], a)
	}
	if dirty == 0 || !all && float64(dirty) < c.policy.dirtyRatio*float64(total) {
		return c.swept > 0
	}
	return true
}

// selectSpans copies the spans that can be compacted: those before the first one that may still
// grow, is younger than min.compaction.lag.ms, or reaches the last stable offset.
func (c *compaction) selectSpans() {
	l := c.l
	active := c.s.wal.active.base
	c.bound = l.stable
	for _, sp := range l.spans[l.find(l.start):] {
		grows := sp.kind != spanRewrite && sp.pos >= active
		young := c.policy.compactionLag > 0 && sp.maxTs > c.now-c.policy.compactionLag
		if grows || young || sp.last() >= l.stable {
			c.bound = min(l.stable, sp.base)
			break
		}
		c.spans = append(c.spans, sp)
	}
	c.last = math.MaxInt64
	if n := len(c.spans); n > 0 && c.bound == l.stable {
		c.last = c.spans[n-1].last()
	}
}

// isAborted reports whether a batch belongs to an aborted transaction.
func (c *compaction) isAborted(b recordbatch.Head) bool {
	if !b.Transactional() {
		return false
	}
	return slices.ContainsFunc(c.aborted[b.ProducerID], func(a AbortedTxn) bool {
		return a.FirstOffset <= b.Base && b.Base <= a.LastOffset
	})
}

func (c *compaction) hash(key []byte) [2]uint64 {
	return [2]uint64{maphash.Bytes(c.seeds[0], key), maphash.Bytes(c.seeds[1], key)}
}

// findNewest fills newest from the dirty part of the log, up to the limit on keys.
func (c *compaction) findNewest(ctx context.Context) error {
	for i, sp := range c.spans {
		if sp.last() < c.firstDirty {
			continue
		}
		if len(c.newest) >= c.s.o.CleanKeys {
			c.bound, c.spans = sp.base, c.spans[:i]
			return nil
		}
		batches, err := c.s.readBatches(c.l, sp)
		if err != nil {
			return err
		}
		if err := c.copy.p.wait(ctx, len(batches)); err != nil {
			return err
		}
		for len(batches) > 0 {
			b := recordbatch.Parse(batches)
			c.addKeys(b, batches[:b.Size])
			batches = batches[b.Size:]
		}
	}
	return nil
}

// addKeys adds the keys of a committed batch. A batch whose records cannot be read replaces
// nothing.
func (c *compaction) addKeys(b recordbatch.Head, p []byte) {
	if b.Control() || c.isAborted(b) {
		return
	}
	whole := recordbatch.Each(b, p, func(recordbatch.RawRecord) bool { return true }) == nil
	if !whole {
		return
	}
	// The batch was read to its end just now, so this cannot fail.
	_ = recordbatch.Each(b, p, func(r recordbatch.RawRecord) bool {
		if r.Key != nil && r.Offset >= c.firstDirty {
			h := c.hash(r.Key)
			c.newest[h] = max(c.newest[h], r.Offset)
		}
		return true
	})
}

// rewrite rewrites the spans from which something is removed.
func (c *compaction) rewrite(ctx context.Context) error {
	for _, sp := range c.spans {
		batches, err := c.s.readBatches(c.l, sp)
		if err != nil {
			return err
		}
		if err := c.copy.p.wait(ctx, len(batches)); err != nil {
			return err
		}
		kept, changed := c.filter(batches)
		if !changed {
			err = c.copy.flush(ctx)
		} else {
			err = c.copy.add(ctx, sp, kept)
		}
		if err != nil {
			return err
		}
	}
	return c.copy.flush(ctx)
}

// filter returns the batches to retain, and whether anything was removed.
func (c *compaction) filter(batches []byte) (kept []byte, changed bool) {
	for rest := batches; len(rest) > 0; {
		b := recordbatch.Parse(rest)
		p := rest[:b.Size]
		rest = rest[b.Size:]
		out := c.filterBatch(b, p)
		changed = changed || len(out) != len(p)
		kept = append(kept, out...)
	}
	return kept, changed
}

// Filter returns what is retained of one batch. The last batch below the last stable
// offset is retained unchanged, so that consumers reach the end of the log, and so is a batch
// whose records cannot be read.
func (c *compaction) filterBatch(b recordbatch.Head, p []byte) []byte {
	id := b.ProducerID
	keepAll := b.Last() >= c.last
	if keepAll {
		c.bound = min(c.bound, b.Base) // it is compacted once others follow
	}
	if b.Control() {
		stays := keepAll || c.remains[id]
		delete(c.remains, id)
		if !stays {
			return nil
		}
		return p
	}
	if c.isAborted(b) {
		if keepAll {
			c.remains[id] = true
			return p
		}
		c.removed += int64(b.Count)
		return nil
	}
	out, removed := p, 0
	if !keepAll {
		var err error
		if out, removed, err = recordbatch.Filter(b, p, c.retains); err != nil {
			out = p
		}
	}
	c.removed += int64(removed)
	if len(out) > 0 && b.Transactional() {
		c.remains[id] = true
	}
	return out
}

// retains decides whether to retain a committed record.
func (c *compaction) retains(r recordbatch.RawRecord) bool {
	if r.Key == nil {
		return true
	}
	if newest, ok := c.newest[c.hash(r.Key)]; ok && r.Offset < newest {
		return false
	}
	if !r.Tombstone {
		return true
	}
	if r.Offset < c.swept {
		return false
	}
	c.tombstones = c.tombstones || r.Offset >= c.firstDirty
	return true
}

// rollForCompaction seals the active segment if it contains dirty records of a compacted
// partition.
func (s *Store) rollForCompaction(logs []*Log) error {
	return s.update(func() error {
		for _, l := range logs {
			if l.deleted || !l.topic.policy.Load().compact {
				continue
			}
			if n := len(l.spans); n > 0 && l.spans[n-1].kind != spanRewrite && l.spans[n-1].pos >= s.wal.active.base && l.firstDirty < l.stable {
				return s.roll()
			}
		}
		return nil
	})
}
