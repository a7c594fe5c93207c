// SPDX-License-Identifier: Apache-2.0

package store

import "context"

const (
	// writeOutBytes is the amount of written log for which the operating system is asked to
	// start writing to disk, so that little is left for the next sync.
	writeOutBytes = 1 << 20
	// syncBytes is the amount of unsynced log at which a background sync starts, so that
	// sealing a segment, which blocks all writers, has little left to sync. Transactions of the
	// usual size are synced earlier by their commit; they would otherwise have to wait for a
	// background sync.
	syncBytes = 32 << 20
	// pageBytes is the page size that write-out is aligned to. A partially filled page is not
	// written out, since it would be written twice.
	pageBytes = 4 << 10
)

// wakeSync wakes syncLoop when a large part of the log is only in memory. The caller holds mu.
func (s *Store) wakeSync() {
	w := &s.wal
	durable := w.durable.Load()
	if w.written.Load()-max(w.writeOutEnd, durable) < writeOutBytes && w.end-durable < syncBytes {
		return
	}
	select {
	case s.syncWanted <- struct{}{}:
	default:
	}
}

// syncLoop writes the log to disk in the background until ctx ends.
func (s *Store) syncLoop(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.failed:
			return
		case <-s.syncWanted:
		}
		if err := s.syncInBackground(ctx); err != nil && ctx.Err() == nil && s.Err() == nil {
			s.o.Warnings.Note(warnMaintenance, "sync", "The embedded broker could not write its log to disk ahead of time, so commits may be slow. Check the disk: "+err.Error())
		}
	}
}

// syncInBackground starts writing the log to disk, and syncs it if much of it is not durable.
func (s *Store) syncInBackground(ctx context.Context) error {
	var g *segment
	var from, to int64
	var late bool
	err := s.update(func() error {
		w := &s.wal
		g = w.active
		from, to = w.writeOutRange()
		w.writeOutEnd = max(w.writeOutEnd, to)
		late = w.end-w.durable.Load() >= syncBytes
		return nil
	})
	if err != nil {
		return err
	}
	if to > from {
		g.writeOut(from, to)
	}
	if late {
		return s.Sync(ctx)
	}
	return nil
}

// writeOutRange returns the range of the active segment that is in the file in whole pages, is
// not durable, and for which write-out has not been requested.
func (w *wal) writeOutRange() (from, to int64) {
	base := w.active.base
	from = max(w.writeOutEnd, w.durable.Load(), base)
	to = w.written.Load()
	return from, to - (to-base)%pageBytes
}

// writeOut asks the operating system to start writing the log in [from, to) to disk.
func (g *segment) writeOut(from, to int64) {
	g.mu.RLock()
	defer g.mu.RUnlock()
	if !g.removed {
		g.file.WriteOut(from-g.base, to-from)
	}
}

// warnMaintenance is the kind of the warnings about work in the background.
const warnMaintenance = "broker_maintenance_failed"
