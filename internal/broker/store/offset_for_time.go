// SPDX-License-Identifier: Apache-2.0

package store

import (
	"errors"
	"math"

	"github.com/connectd/connectd/internal/recordbatch"
)

// OffsetForTime finds the first record with a timestamp (ms) of at least ts, and returns its
// offset and timestamp, or -1, -1 if there is none. Control batches are ignored.
func (l *Log) OffsetForTime(ts int64) (offset, timestamp int64, err error) {
	offset, timestamp = -1, -1
	err = l.searchTimes(ts, func(r recordbatch.RawRecord) bool {
		offset, timestamp = r.Offset, r.Timestamp
		return false
	})
	return offset, timestamp, err
}

// OffsetOfMaxTime finds the first record with the highest timestamp; -1, -1 if the partition is
// empty.
func (l *Log) OffsetOfMaxTime() (offset, timestamp int64, err error) {
	offset, timestamp = -1, -1
	greatest := int64(math.MinInt64)
	for _, sp := range l.readable() {
		greatest = max(greatest, sp.maxTs)
	}
	// The highest timestamp of a span may belong to a control batch: then search all records.
	for _, least := range []int64{greatest, math.MinInt64} {
		err = l.searchTimes(least, func(r recordbatch.RawRecord) bool {
			if offset < 0 || r.Timestamp > timestamp {
				offset, timestamp = r.Offset, r.Timestamp
			}
			return true
		})
		if err != nil || offset >= 0 {
			break
		}
	}
	return offset, timestamp, err
}

// readable returns a copy of the spans from the log start offset on.
func (l *Log) readable() []span {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return append([]span(nil), l.spans[l.find(l.start):]...)
}

// searchTimes calls fn for the records with timestamps of at least ts, in offset
// order, until it returns false.
func (l *Log) searchTimes(ts int64, fn func(recordbatch.RawRecord) bool) error {
	if err := l.s.Err(); err != nil {
		return err
	}
	start, _, _ := l.Offsets()
	for _, sp := range l.readable() {
		if sp.maxTs < ts {
			continue
		}
		more, err := l.searchSpan(sp, start, ts, fn)
		if errors.Is(err, errRemoved) {
			// The batches were copied elsewhere in the meantime: search the remaining ones
			// again.
			return l.searchTimes(ts, fn)
		}
		if err != nil || !more {
			return err
		}
	}
	return nil
}

func (l *Log) searchSpan(sp span, start, ts int64, fn func(recordbatch.RawRecord) bool) (more bool, err error) {
	batches, err := l.s.readBatches(l, sp)
	if err != nil {
		return false, err
	}
	more = true
	for len(batches) > 0 && more {
		b := recordbatch.Parse(batches)
		p := batches[:b.Size]
		batches = batches[b.Size:]
		if b.Control() || b.MaxTimestamp < ts {
			continue
		}
		err := recordbatch.Each(b, p, func(r recordbatch.RawRecord) bool {
			if r.Timestamp >= ts && r.Offset >= start {
				more = fn(r)
			}
			return more
		})
		if err != nil {
			return false, errorf(CodeCorruptMessage, "read batch at offset %d of %s-%d: %w", b.Base, l.topic.name, l.part, err)
		}
	}
	return more, nil
}
