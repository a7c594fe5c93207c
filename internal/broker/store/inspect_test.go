// SPDX-License-Identifier: Apache-2.0

package store

import "context"

// Topic returns the topic name.
func (l *Log) Topic() string { return l.topic.name }

// Partition returns the partition number.
func (l *Log) Partition() int32 { return l.part }

// Clean runs one round of retention, log compaction and reclaiming now, without throttling and
// over everything that is committed.
func (s *Store) Clean(ctx context.Context) error { return s.maintain(ctx, true) }

// Stats are counters and sizes of a store at one point in time.
type Stats struct {
	Segments   int
	DiskBytes  int64 // of all segments
	LiveBytes  int64 // of batches that may still be read
	Spans      int   // index entries in memory, 40 bytes each
	Topics     int
	Partitions int
	Producers  int // tracked producer states, summed over partitions
	Groups     int
	OpenTxns   int

	Syncs          int64 // since Open
	CleanedRecords int64 // records removed by log compaction since Open
	RemovedBytes   int64 // bytes of removed segments since Open
}

// Stats returns counters and sizes.
func (s *Store) Stats() Stats {
	s.mu.Lock()
	defer s.mu.Unlock()
	st := Stats{
		Topics: len(s.topics), Partitions: len(s.logs), Producers: s.producerCount, Groups: len(s.groups),
		Syncs: s.wal.syncs.Load(), CleanedRecords: s.cleaned.Load(), RemovedBytes: s.dropped.Load(),
	}
	for _, g := range s.wal.list() {
		st.Segments++
		st.DiskBytes += g.size
		st.LiveBytes += g.live.Load()
	}
	for _, t := range s.txns {
		if t.open() {
			st.OpenTxns++
		}
	}
	for _, l := range s.logs {
		l.mu.RLock()
		st.Spans += len(l.spans)
		l.mu.RUnlock()
	}
	return st
}
