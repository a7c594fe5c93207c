// SPDX-License-Identifier: Apache-2.0

package store

import (
	"context"
	"slices"
	"sync"

	"github.com/connectd/connectd/internal/recordbatch"
)

// Log is a partition. All methods may be called concurrently.
type Log struct {
	s     *Store
	topic *topic
	id    uint32
	part  int32

	// Guarded by the store's mu.
	producers  map[int64]*producerState
	openTxns   map[int64]int64 // producer id → first offset of its open transaction
	replaced   []replacedRange
	passes     []compactionPass // compaction passes whose tombstones are still retained
	firstDirty int64            // offset up to which the log is compacted
	ages       []ageMark        // when records were written, in offset order
	committed  int64            // highest offset that any group has ever committed
	recordsEnd int64            // offset after the last data record; control batches may follow

	// mu guards what readers need; the store's mu is held as well to change it.
	mu       sync.RWMutex
	deleted  bool
	spans    []span
	start    int64
	stable   int64
	end      int64
	size     int64        // sum of the spans' bytes
	aborted  []AbortedTxn // by last offset
	watchers map[chan<- struct{}]int
}

func newLog(s *Store, t *topic, id uint32, part int32) *Log {
	return &Log{
		s: s, topic: t, id: id, part: part,
		producers: map[int64]*producerState{}, openTxns: map[int64]int64{}, watchers: map[chan<- struct{}]int{},
	}
}

func (l *Log) deletedError() error {
	return errorf(CodeUnknownTopicOrPart, "topic %s was deleted", l.topic.name)
}

// Append validates one record batch (magic 2; see [Options.CheckRecords]) and appends it.
// Compacted topics reject records without a key. Append sets the base offset and leader epoch
// in batch, which it does not retain. The batch is visible to readers immediately
// (transactional batches to read-committed readers after EndTxn) and on stable storage after
// the next Sync. A duplicate batch of an idempotent producer returns the offset of the
// original.
//
// Errors: CorruptMessage, InvalidRecord, UnsupportedForFormat, MessageTooLarge,
// InvalidTimestamp, InvalidProducerEpoch, InvalidProducerID, InvalidTxnState, OutOfOrderSequence,
// PolicyViolation (too many producers), UnknownTopicOrPart.
func (l *Log) Append(batch []byte) (base int64, err error) {
	b, err := checkBatch(batch)
	if err != nil {
		return -1, err
	}
	if limit := l.topic.policy.Load().maxBatch; len(batch) > limit {
		return -1, errorf(CodeMessageTooLarge, "record batch of %d bytes is larger than max.message.bytes %d of topic %s", len(batch), limit, l.topic.name)
	}
	if err := l.checkRecords(b, batch); err != nil {
		return -1, err
	}
	now := l.s.nowMs()
	if err := l.checkTimestamps(b, batch, now); err != nil {
		return -1, err
	}
	base, err = l.append(b, batch, now)
	if err != nil {
		return -1, err
	}
	l.notify()
	return base, nil
}

func (l *Log) append(b recordbatch.Head, p []byte, now int64) (int64, error) {
	s := l.s
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.usable(); err != nil {
		return 0, err
	}
	if l.deleted {
		return 0, l.deletedError()
	}
	if base, repeated, err := l.checkProducer(b); repeated || err != nil {
		return base, err
	}
	if err := s.makeRoom(headerSize + 4 + len(p)); err != nil {
		return 0, err
	}
	b.Base = l.end
	recordbatch.SetBase(p, b.Base)
	pos, err := s.wal.putBatch(l.id, p)
	if err != nil {
		return 0, s.fail(err)
	}
	l.appended(b, pos, headerSize+4+len(p), spanAppend)
	l.updateProducer(b, now)
	if b.Transactional() {
		s.txnPIDs[b.ProducerID].addBatch(l, b.Base)
	}
	l.updateLastStable()
	s.wakeSync()
	return b.Base, nil
}

// appended adds a batch of the entry at pos to the index and advances the high watermark. The
// caller holds the store's mu, and calls updateLastStable afterwards.
func (l *Log) appended(b recordbatch.Head, pos int64, size int, kind spanKind) {
	w := &l.s.wal
	sp, grew := w.index.appended(l.id, pos, size, b.Base, b.Last(), b.MaxTimestamp, b.Size, kind)
	w.active.live.Add(int64(b.Size))
	l.mu.Lock()
	defer l.mu.Unlock()
	if grew {
		l.spans[len(l.spans)-1] = sp
	} else {
		l.spans = append(l.spans, sp)
	}
	l.end = b.Last() + 1
	l.size += int64(b.Size)
}

// updateLastStable computes the last stable offset. The caller holds the store's mu.
func (l *Log) updateLastStable() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.updateLastStableLocked()
}

// updateLastStableLocked is updateLastStable for callers that also hold l.mu.
func (l *Log) updateLastStableLocked() {
	stable := l.end
	for _, first := range l.openTxns {
		stable = min(stable, first)
	}
	l.stable = max(stable, l.start)
}

// notify wakes the watchers.
func (l *Log) notify() {
	l.mu.RLock()
	defer l.mu.RUnlock()
	for ch := range l.watchers {
		select {
		case ch <- struct{}{}:
		default:
		}
	}
}

// Watch sends to ch, without blocking, whenever the high watermark or the last stable offset
// has advanced, the topic was deleted or the store closed. ch should have a capacity of one.
func (l *Log) Watch(ch chan<- struct{}) (cancel func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.watchers[ch]++
	var once sync.Once
	return func() {
		once.Do(func() {
			l.mu.Lock()
			defer l.mu.Unlock()
			if l.watchers[ch]--; l.watchers[ch] == 0 {
				delete(l.watchers, ch)
			}
		})
	}
}

// Offsets returns the log start offset, the last stable offset and the high watermark.
func (l *Log) Offsets() (start, stable, end int64) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.start, l.stable, l.end
}

// Size returns the total size of the readable batches in bytes.
func (l *Log) Size() int64 {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.size
}

// dropData removes all data of a partition whose topic was deleted. The caller holds the
// store's mu.
func (l *Log) dropData() {
	l.mu.Lock()
	l.deleted = true
	for _, sp := range l.spans {
		l.s.wal.addLive(sp.pos, -int64(sp.bytes))
	}
	l.spans, l.aborted, l.size = nil, nil, 0
	l.mu.Unlock()
	l.notify()
}

// DeleteBefore advances the log start offset to offset (-1: to the high watermark) and returns
// the new log start offset when it is durable. An offset below the current one changes nothing.
// Errors: OffsetOutOfRange, PolicyViolation for topics that are only compacted,
// UnknownTopicOrPart.
func (l *Log) DeleteBefore(ctx context.Context, offset int64) (start int64, err error) {
	if err := ctx.Err(); err != nil {
		return -1, err
	}
	err = l.s.commit(func() error {
		if l.deleted {
			return l.deletedError()
		}
		if !l.topic.policy.Load().del {
			return errorf(CodePolicyViolation, "records of topic %s cannot be deleted: its cleanup.policy is compact", l.topic.name)
		}
		if offset == -1 {
			offset = l.end
		}
		if offset < 0 || offset > l.end {
			return errorf(CodeOffsetOutOfRange, "offset %d of %s-%d is above the high watermark %d", offset, l.topic.name, l.part, l.end)
		}
		return l.moveStart(offset)
	})
	start, _, _ = l.Offsets()
	return start, err
}

// moveStart appends the entry that advances the log start offset, and applies it. The caller
// holds the store's mu.
func (l *Log) moveStart(offset int64) error {
	if offset <= l.start {
		return nil
	}
	var e encoder
	e.u32(l.id)
	e.i64(offset)
	if _, err := l.s.put(entryLogStart, e.b); err != nil {
		return err
	}
	l.applyStart(offset)
	return nil
}

// applyStart advances the log start offset and drops what is below it. The caller holds the
// store's mu.
func (l *Log) applyStart(offset int64) {
	l.mu.Lock()
	l.start = max(l.start, offset)
	l.end = max(l.end, l.start)
	l.mu.Unlock()
	l.ages = slices.DeleteFunc(l.ages, func(m ageMark) bool { return m.offset <= offset })
	l.trim()
	l.updateLastStable()
}

// trim drops spans and aborted transactions below the log start offset, except spans of the
// active segment, which may still grow: how batches are grouped into spans must not depend on
// when they are dropped. The caller holds the store's mu.
func (l *Log) trim() {
	active := l.s.wal.active.base
	l.mu.Lock()
	defer l.mu.Unlock()
	n := 0
	for n < len(l.spans) && l.spans[n].last() < l.start && l.spans[n].pos < active {
		l.s.wal.addLive(l.spans[n].pos, -int64(l.spans[n].bytes))
		l.size -= int64(l.spans[n].bytes)
		n++
	}
	if n > 0 {
		l.spans = shrink(l.spans, n)
	}
	if n = slices.IndexFunc(l.aborted, func(a AbortedTxn) bool { return a.LastOffset >= l.start }); n < 0 {
		n = len(l.aborted)
	}
	if n > 0 {
		l.aborted = shrink(l.aborted, n)
	}
}

// shrink copies all but the first n elements, so that their memory is released.
func shrink[T any](list []T, n int) []T {
	rest := list[n:]
	return append(make([]T, 0, len(rest)+len(rest)/8), rest...)
}
