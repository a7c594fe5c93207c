// SPDX-License-Identifier: Apache-2.0

package state

import (
	"context"
	"errors"
	"fmt"

	"github.com/connectd/connectd/connect"
)

// snapshots writes the snapshots of memory stores: in the background after enough changes, and on Close.
// There is at most one goroutine.
type snapshots struct {
	cancel context.CancelFunc
	done   chan struct{} // closed when the goroutine has ended; nil if there is none
}

// startDue starts to write the snapshots that are due. The caller holds Tables.mu for writing.
func (s *snapshots) startDue(t *Tables) {
	if t.o.Kind != Memory || t.o.Dir == "" || s.busy() {
		return
	}
	var due []*Table
	now := t.now()
	for _, table := range t.tables {
		m := table.store.(*memoryStore)
		if !t.due(m, now) {
			continue
		}
		m.changed, m.begun = 0, now
		due = append(due, table)
	}
	if len(due) > 0 {
		s.start(due)
	}
}

// due reports whether a snapshot is worthwhile. Its cost depends on the size of the table; its benefit is that
// a restart does not have to replay the changes since the previous one.
func (t *Tables) due(m *memoryStore, now int64) bool {
	switch {
	case m.changed == 0:
		return false
	case m.changed >= max(t.o.SnapshotBytes, m.data.Size()):
		return true
	}
	return now-m.begun >= t.o.SnapshotEvery.Milliseconds() && m.changed >= m.data.Size()/8
}

func (s *snapshots) busy() bool {
	if s.done == nil {
		return false
	}
	select {
	case <-s.done:
		s.wait()
		return false
	default:
		return true
	}
}

// The kind and the message of the warning that a local copy cannot be written.
const (
	WarnNotSaved = "state_copy_not_written"
	NotSaved     = "The local copy of the state cannot be written, so the next start takes longer. Nothing is lost. Check the disk of data.dir"
)

func (s *snapshots) start(due []*Table) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	s.cancel, s.done = cancel, done
	go func() {
		defer close(done)
		for _, table := range due {
			err := connect.Guard(func() error { return table.snapshot(ctx) })
			if ctx.Err() == nil {
				table.tables.o.Warnings.Check(WarnNotSaved, fmt.Sprint(table.topic, "-", table.partition), NotSaved, err)
			}
		}
	}()
}

// wait stops the goroutine and waits for it.
func (s *snapshots) wait() {
	if s.done == nil {
		return
	}
	s.cancel()
	<-s.done
	s.cancel, s.done = nil, nil
}

// writeLast writes a final snapshot of each table that has changed since its last one.
func (s *snapshots) writeLast(ctx context.Context, t *Tables) error {
	if t.o.Kind != Memory || t.o.Dir == "" {
		return nil
	}
	var errs []error
	for _, table := range t.tables {
		m := table.store.(*memoryStore)
		if m.pos.Commits != m.written && m.pos.Commits > 0 {
			errs = append(errs, table.snapshot(ctx))
		}
	}
	return errors.Join(errs...)
}

// snapshot writes the table's snapshot.
func (t *Table) snapshot(ctx context.Context) error {
	m := t.store.(*memoryStore)
	commits, err := t.writeSnapshot(ctx, m)
	if err != nil {
		return t.wrap("write a snapshot of the", err)
	}
	m.written = commits
	return nil
}
