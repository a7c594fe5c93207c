// SPDX-License-Identifier: Apache-2.0

package store

import (
	"slices"

	"context"
	"sort"

	"github.com/connectd/connectd/internal/recordbatch"
)

// rewriteRecord is the body of a rewrite entry: it replaces the batches of one partition with
// offsets in [From, To) by Batches, which may be empty. Offsets do not change. The entry is
// applied atomically.
type rewriteRecord struct {
	Log      uint32
	From, To int64
	Batches  []byte
}

// rewriteHead is the length of the body before the batches.
const rewriteHead = 4 + 8 + 8

func (r rewriteRecord) encode(e *encoder) {
	e.u32(r.Log)
	e.i64(r.From)
	e.i64(r.To)
	e.b = append(e.b, r.Batches...)
}

func decodeRewrite(body []byte) (rewriteRecord, error) {
	d := decoder{b: body}
	r := rewriteRecord{Log: d.u32(), From: d.i64(), To: d.i64()}
	if d.bad {
		return r, errShort
	}
	r.Batches = d.b
	for rest := d.b; len(rest) > 0; {
		n := recordbatch.Size(rest)
		if n == 0 {
			return r, errShort
		}
		b := recordbatch.Parse(rest)
		if b.LastDelta < 0 || b.Base < r.From || b.Last() >= r.To {
			return r, errShort
		}
		rest = rest[n:]
	}
	return r, nil
}

// applyRewrite replaces the old spans in the index by those of the rewrite entry at pos. The
// caller holds mu.
func (s *Store) applyRewrite(r rewriteRecord, pos int64) {
	made := s.wal.index.rewritten(r.Log, pos+headerSize+rewriteHead, r.Batches)
	l := s.logs[r.Log]
	if l == nil {
		return
	}
	for _, sp := range made {
		s.wal.active.live.Add(int64(sp.bytes))
	}
	l.replaced = addReplaced(l.replaced, replacedRange{r.From, r.To, pos})
	l.mu.Lock()
	defer l.mu.Unlock()
	from, to := l.between(r.From, r.To)
	for _, sp := range l.spans[from:to] {
		s.wal.addLive(sp.pos, -int64(sp.bytes))
		l.size -= int64(sp.bytes)
	}
	for _, sp := range made {
		l.size += int64(sp.bytes)
	}
	l.spans = slices.Replace(l.spans, from, to, made...)
	l.forgetAborted(r)
}

// forgetAborted removes the aborted transactions whose control batch the rewrite has removed;
// their records were removed before it. If such a transaction remained listed, consumers would
// skip the producer's next records. The caller holds the log's mu.
func (l *Log) forgetAborted(r rewriteRecord) {
	if len(l.aborted) == 0 {
		return
	}
	markers := map[int64]bool{}
	for rest := r.Batches; len(rest) > 0; {
		b := recordbatch.Parse(rest)
		if b.Control() {
			markers[b.Base] = true
		}
		rest = rest[b.Size:]
	}
	l.aborted = slices.DeleteFunc(l.aborted, func(a AbortedTxn) bool {
		return a.LastOffset >= r.From && a.LastOffset < r.To && !markers[a.LastOffset]
	})
}

// putRewrite appends and applies a rewrite entry. The caller holds mu.
func (s *Store) putRewrite(r rewriteRecord) error {
	e := encoder{b: make([]byte, 0, rewriteHead+len(r.Batches))}
	r.encode(&e)
	pos, err := s.put(entryRewrite, e.b)
	if err != nil {
		return err
	}
	s.applyRewrite(r, pos)
	return nil
}

// copyBytes is the target size of a rewrite entry.
const copyBytes = 1 << 20

// copier collects the batches that replace neighbouring spans of a partition and writes them as
// rewrite entries.
type copier struct {
	s     *Store
	l     *Log
	p     *throttle
	spans []span // spans that rec replaces; neighbours in the index
	rec   rewriteRecord
}

// add replaces a span with batches. Spans are added in offset order; one that is not adjacent
// to the previous span starts a new rewrite entry.
func (c *copier) add(ctx context.Context, sp span, batches []byte) error {
	full := len(c.rec.Batches)+len(batches) > copyBytes
	if n := len(c.spans); n > 0 && (full || !c.l.adjacent(c.spans[n-1], sp)) {
		if err := c.flush(ctx); err != nil {
			return err
		}
	}
	if len(c.spans) == 0 {
		c.rec = rewriteRecord{Log: c.l.id, From: sp.base, Batches: c.rec.Batches[:0]}
	}
	c.spans = append(c.spans, sp)
	c.rec.To = sp.last() + 1
	c.rec.Batches = append(c.rec.Batches, batches...)
	return nil
}

// flush writes the collected batches.
func (c *copier) flush(ctx context.Context) error {
	if len(c.spans) == 0 {
		return nil
	}
	err := c.s.update(func() error {
		// The log start offset may have moved past the first spans in the meantime. If the
		// index differs in any other way from what was read, nothing may be replaced.
		if c.l.deleted || !c.l.holds(c.rec.From, c.rec.To, c.spans) {
			return nil
		}
		return c.s.putRewrite(c.rec)
	})
	c.spans = c.spans[:0]
	if err != nil {
		return err
	}
	return c.p.wait(ctx, len(c.rec.Batches))
}

// adjacent reports whether b follows a in the index.
func (l *Log) adjacent(a, b span) bool {
	l.mu.RLock()
	defer l.mu.RUnlock()
	i := l.find(a.base)
	return i+1 < len(l.spans) && l.spans[i] == a && l.spans[i+1] == b
}

// holds reports whether the spans of the index in [from, to) are the last ones of spans.
func (l *Log) holds(from, to int64, spans []span) bool {
	l.mu.RLock()
	defer l.mu.RUnlock()
	low, high := l.between(from, to)
	have := l.spans[low:high]
	return len(have) > 0 && len(have) <= len(spans) && slices.Equal(have, spans[len(spans)-len(have):])
}

// between returns the index range of the spans whose first offsets are in [from, to). The
// caller holds mu.
func (l *Log) between(from, to int64) (int, int) {
	low := sort.Search(len(l.spans), func(i int) bool { return l.spans[i].base >= from })
	high := low + sort.Search(len(l.spans)-low, func(i int) bool { return l.spans[low+i].base >= to })
	return low, high
}
