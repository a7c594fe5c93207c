// SPDX-License-Identifier: Apache-2.0

package store

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/connectd/connectd/internal/backoff"
	"github.com/connectd/connectd/internal/recordbatch"
)

// throttle limits background work to a number of bytes per second; nil does not limit it.
type throttle struct{ bytesPerSecond int64 }

// wait waits for as long as n bytes may take.
func (p *throttle) wait(ctx context.Context, n int) error {
	if p == nil || p.bytesPerSecond <= 0 || n == 0 {
		return ctx.Err()
	}
	if backoff.Wait(ctx, time.Duration(float64(n)/float64(p.bytesPerSecond)*float64(time.Second))) {
		return nil
	}
	return ctx.Err()
}

// maintain runs one round of maintenance. With all, it also compacts partitions below their
// dirty ratio, and the active segment.
func (s *Store) maintain(ctx context.Context, all bool) error {
	s.cleanMu.Lock()
	defer s.cleanMu.Unlock()
	var p *throttle
	if !all {
		p = &throttle{s.o.CleanBytesPerSecond}
	}
	logs, err := s.retain()
	if err != nil {
		return err
	}
	if all {
		if err := s.rollForCompaction(logs); err != nil {
			return err
		}
	}
	for _, l := range logs {
		if err := s.compactLog(ctx, l, all, p); err != nil {
			return err
		}
	}
	return s.reclaim(ctx, p)
}

// retain advances the log start offsets as retention requires and returns all partitions.
func (s *Store) retain() ([]*Log, error) {
	var logs []*Log
	unread := map[string]int64{}
	err := s.update(func() error {
		now := s.nowMs()
		for _, l := range s.logs {
			logs = append(logs, l)
		}
		slices.SortFunc(logs, func(a, b *Log) int { return int(int64(a.id) - int64(b.id)) })
		if err := s.recordAges(logs, now); err != nil {
			return err
		}
		for _, l := range logs {
			start := l.retentionStart(now)
			if n := l.unread(start); n > 0 {
				unread[l.topic.name] += n
			}
			if err := l.moveStart(start); err != nil {
				return err
			}
			l.trim()
		}
		return nil
	})
	for _, topic := range slices.Sorted(maps.Keys(unread)) {
		s.o.Unread(topic, unread[topic])
	}
	return logs, err
}

// retentionStart returns the log start offset that retention by time and size requires. Topics that
// are only compacted keep theirs; nothing at or above the last stable offset is removed. The
// caller holds the store's mu.
func (l *Log) retentionStart(now int64) int64 {
	pol := l.topic.policy.Load()
	l.mu.RLock()
	defer l.mu.RUnlock()
	start := l.start
	if !pol.del {
		return start
	}
	if pol.retentionMs >= 0 {
		start = max(start, min(l.writtenBefore(now-pol.retentionMs), l.stable))
	}
	if pol.retentionBytes < 0 {
		return start
	}
	spans := l.spans[l.find(start):]
	excess := -pol.retentionBytes
	for _, sp := range spans {
		excess += int64(sp.bytes)
	}
	for _, sp := range spans {
		if sp.last() >= l.stable || excess < int64(sp.bytes) {
			break
		}
		excess -= int64(sp.bytes)
		start = sp.last() + 1
	}
	return start
}

// reclaim copies the live batches out of segments that are mostly dead, and removes the
// segments that are then empty.
func (s *Store) reclaim(ctx context.Context, p *throttle) error {
	for _, g := range s.wal.list() {
		if !s.sparse(g) {
			continue
		}
		if err := s.evacuate(ctx, g, p); err != nil {
			return err
		}
	}
	return s.removeEmpty()
}

// sparse reports whether a segment is worth emptying: less than half of it is live, or it is so
// small that copying costs little.
func (s *Store) sparse(g *segment) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	live := g.live.Load()
	if g == s.wal.active || live == 0 {
		return false
	}
	return live < (g.size-g.head)/2 || g.size < s.wal.limit/8
}

// evacuate copies all live batches of a segment to the end of the log.
func (s *Store) evacuate(ctx context.Context, g *segment, p *throttle) error {
	s.mu.Lock()
	var logs []*Log
	for _, l := range s.logs {
		logs = append(logs, l)
	}
	s.mu.Unlock()
	s.o.Crash(crashCleanBeforeCopy)
	for _, l := range logs {
		c := copier{s: s, l: l, p: p}
		for _, sp := range l.spansIn(g) {
			batches, err := s.readBatches(l, sp)
			if err != nil {
				return err
			}
			if err := c.add(ctx, sp, batches); err != nil {
				return err
			}
		}
		if err := c.flush(ctx); err != nil {
			return err
		}
	}
	return nil
}

// spansIn returns the partition's spans that are in a segment, by offset.
func (l *Log) spansIn(g *segment) []span {
	l.mu.RLock()
	defer l.mu.RUnlock()
	var list []span
	for _, sp := range l.spans {
		if sp.pos >= g.base && sp.pos < g.base+g.size {
			list = append(list, sp)
		}
	}
	return list
}

// readBatches returns the batches of a span, including control batches. Their checksums are
// verified again, so that damage since the append is never copied.
func (s *Store) readBatches(l *Log, sp span) ([]byte, error) {
	sc := scratches.Get().(*scratch)
	defer scratches.Put(sc)
	w := window{log: l.id, from: sp.base, to: sp.last() + 1, limit: int(sp.bytes), first: true, last: -1}
	b, err := s.readSpan(&w, sp, sc, make([]byte, 0, sp.bytes), 0)
	if err != nil {
		return nil, err
	}
	if len(b) != int(sp.bytes) {
		return nil, s.fail(fmt.Errorf("read %s-%d at offset %d: got %d bytes, the index has %d", l.topic.name, l.part, sp.base, len(b), sp.bytes))
	}
	for rest := b; len(rest) > 0; {
		n := recordbatch.Size(rest)
		if n == 0 || !recordbatch.Valid(rest[:n]) {
			return nil, s.fail(fmt.Errorf("read %s-%d at offset %d: corrupt record batch", l.topic.name, l.part, sp.base))
		}
		rest = rest[n:]
	}
	return b, nil
}

// removeEmpty drops the sealed segments without spans. The drop entry, and with it everything
// copied before, is durable before the files are removed.
func (s *Store) removeEmpty() error {
	s.o.Crash(crashCleanBeforeDrop)
	var gone []*segment
	var end int64
	err := s.update(func() error {
		gone = s.emptySegments()
		for _, g := range gone {
			var e encoder
			e.i64(g.base)
			if _, err := s.put(entryDrop, e.b); err != nil {
				return err
			}
			s.wal.setSegments(slices.DeleteFunc(slices.Clone(s.wal.list()), func(o *segment) bool { return o == g }))
		}
		end = s.wal.end
		return nil
	})
	if err != nil || len(gone) == 0 {
		return err
	}
	if err := s.syncTo(end); err != nil {
		return err
	}
	s.o.Crash(crashCleanBeforeRemove)
	for _, g := range gone {
		if err := errors.Join(g.close(), removeSegment(s.o.FS, g.path)); err != nil {
			return s.fail(err)
		}
		s.dropped.Add(g.size)
		s.o.Crash(crashCleanAfterRemove)
	}
	return nil
}

// emptySegments returns the sealed segments without spans. The live byte counters only provide
// the candidates; the index decides. The caller holds mu.
func (s *Store) emptySegments() []*segment {
	var empty []*segment
	for _, g := range s.wal.list() {
		if g != s.wal.active && g.live.Load() <= 0 {
			empty = append(empty, g)
		}
	}
	if len(empty) == 0 {
		return nil
	}
	used := map[*segment]bool{}
	for _, l := range s.logs {
		l.mu.RLock()
		for _, sp := range l.spans {
			if i := segmentAt(empty, sp.pos); i != nil && sp.pos < i.base+i.size {
				used[i] = true
			}
		}
		l.mu.RUnlock()
	}
	return slices.DeleteFunc(empty, func(g *segment) bool { return used[g] })
}

// removeSegment removes a segment file and its sidecar, if it has one.
func removeSegment(fs FS, path string) error {
	if err := fs.Remove(path); err != nil {
		return fmt.Errorf("remove segment: %w", err)
	}
	sidecar := strings.TrimSuffix(path, segmentSuffix) + sidecarSuffix
	names, err := fs.List(filepath.Dir(path))
	if err != nil {
		return fmt.Errorf("remove segment: %w", err)
	}
	if !slices.Contains(names, filepath.Base(sidecar)) {
		return nil
	}
	if err := fs.Remove(sidecar); err != nil {
		return fmt.Errorf("remove segment: %w", err)
	}
	return nil
}
