// SPDX-License-Identifier: Apache-2.0

package store

import (
	"math"

	"github.com/connectd/connectd/internal/recordbatch"
)

// A span is a range of the log that contains batches of one partition in offset order. It never
// crosses a segment boundary.
//
// A framed span is a run of complete entries; entries of other partitions are skipped when
// reading. A raw span consists only of batches of the partition: the single batch of an append
// entry, or consecutive batches of a rewrite entry.
type span struct {
	base      int64 // first offset
	pos       int64 // position of the first entry (framed) or batch (raw)
	maxTs     int64 // highest timestamp in it, including control batches
	lastDelta uint32
	size      uint32 // bytes from pos
	bytes     uint32 // bytes of the partition's batches in it
	kind      spanKind
}

type spanKind uint8

const (
	spanFramed spanKind = iota
	// spanAppend is raw: the batch of an append entry.
	spanAppend
	// spanRewrite is raw: batches within a rewrite entry.
	spanRewrite
)

func (s span) last() int64 { return s.base + int64(s.lastDelta) }

// entryPos is the position of the first entry of the span. For rewritten spans it is neither
// known nor needed.
func (s span) entryPos() int64 {
	if s.kind == spanAppend {
		return s.pos - headerSize - 4
	}
	return s.pos
}

const (
	// spanWindow is the length of log up to which neighbouring batches of a partition share a
	// span. It is small, since readers read whole spans; a transaction with one record takes
	// about 400 bytes of log.
	spanWindow = 8 << 10
	// rewriteSpan is the length up to which rewritten batches share a span.
	rewriteSpan = 64 << 10
)

// logSpan is a span with its partition.
type logSpan struct {
	log uint32
	span
}

// segmentIndex collects the spans of a segment in the order of its entries. How batches are
// grouped into spans depends only on the entries, so that the index built while writing equals
// the one built by reading; rewrite entries and replaced ranges rely on that.
type segmentIndex struct {
	spans  []logSpan
	latest map[uint32]int // span of each partition that may still grow
}

func newSegmentIndex() *segmentIndex { return &segmentIndex{latest: map[uint32]int{}} }

// appended adds the batch [base, last] of an append or end entry of the given size at pos. It
// returns the span that now contains it, and whether that is the partition's previous span,
// extended.
func (x *segmentIndex) appended(log uint32, pos int64, size int, base, last, maxTs int64, bytes int, kind spanKind) (span, bool) {
	if i, ok := x.latest[log]; ok {
		s := &x.spans[i].span
		start := s.entryPos()
		if pos+int64(size)-start <= spanWindow && last-s.base <= math.MaxUint32 {
			s.pos, s.kind = start, spanFramed
			s.size = uint32(pos + int64(size) - start)
			s.lastDelta = uint32(last - s.base)
			s.maxTs = max(s.maxTs, maxTs)
			s.bytes += uint32(bytes)
			return *s, true
		}
	}
	s := span{base: base, pos: pos, maxTs: maxTs, lastDelta: uint32(last - base), size: uint32(size), bytes: uint32(bytes), kind: kind}
	if kind == spanAppend {
		s.pos, s.size = pos+headerSize+4, uint32(bytes)
	}
	x.latest[log] = len(x.spans)
	x.spans = append(x.spans, logSpan{log, s})
	return s, false
}

// rewritten adds the batches of a rewrite entry, which are stored consecutively from pos on,
// and returns their spans.
func (x *segmentIndex) rewritten(log uint32, pos int64, batches []byte) []span {
	var made []span
	for len(batches) > 0 {
		b := recordbatch.Parse(batches)
		batches = batches[b.Size:]
		n := len(made)
		if n > 0 && int(made[n-1].size)+b.Size <= rewriteSpan && b.Last()-made[n-1].base <= math.MaxUint32 {
			s := &made[n-1]
			s.size += uint32(b.Size)
			s.bytes = s.size
			s.lastDelta = uint32(b.Last() - s.base)
			s.maxTs = max(s.maxTs, b.MaxTimestamp)
		} else {
			made = append(made, span{
				base: b.Base, pos: pos, maxTs: b.MaxTimestamp, lastDelta: uint32(b.LastDelta),
				size: uint32(b.Size), bytes: uint32(b.Size), kind: spanRewrite,
			})
		}
		pos += int64(b.Size)
	}
	for _, s := range made {
		x.spans = append(x.spans, logSpan{log, s})
	}
	return made
}

// replacedRange says that the batches of a partition with offsets in [from, to) that are
// located before pos in the log were replaced by the rewrite entry at pos.
type replacedRange struct{ from, to, pos int64 }

// addReplaced adds a range that is newer than all others. The ranges are sorted and disjoint,
// and remain so.
func addReplaced(ranges []replacedRange, r replacedRange) []replacedRange {
	out := make([]replacedRange, 0, len(ranges)+2)
	placed := false
	for _, o := range ranges {
		if o.from < r.from {
			out = append(out, replacedRange{o.from, min(o.to, r.from), o.pos})
		}
		if o.to > r.from && !placed {
			out, placed = append(out, r), true
		}
		if o.to > r.to {
			out = append(out, replacedRange{max(o.from, r.to), o.to, o.pos})
		}
	}
	if !placed {
		out = append(out, r)
	}
	return out
}

// isReplaced reports whether a span was replaced according to ranges.
func isReplaced(ranges []replacedRange, s span) bool {
	low, high := 0, len(ranges)
	for low < high {
		mid := (low + high) / 2
		if ranges[mid].to <= s.base {
			low = mid + 1
		} else {
			high = mid
		}
	}
	return low < len(ranges) && ranges[low].from <= s.base && s.pos < ranges[low].pos
}
