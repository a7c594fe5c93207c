// SPDX-License-Identifier: Apache-2.0

package state

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"

	"github.com/connectd/connectd/connect"
)

const (
	diskSuffix = "db"
	// diskMemtable is the size of a memtable. Larger batches do not need one.
	diskMemtable = 1 << 20
	// diskTable is the size of the files of a database. The Bloom filter of a file is read as a whole: with Pebble's
	// size of 128 MiB it has a megabyte, which a random read of a large state often has to load.
	diskTable = 8 << 20
	// damagedMark is a file that marks the database as unreadable.
	damagedMark = "DAMAGED"
)

// diskCache is the block cache that the stores of a task share.
type diskCache = pebble.Cache

func newDiskCache(size int64) *diskCache { return pebble.NewCache(size) }

// diskStore is a table in its own Pebble database, with the write-ahead log disabled: what a crash loses
// can be restored from the changelog, since the stored position is lost with it.
//
// Committed changes are collected in memory until there are enough of them. A goroutine then writes them to
// the database in one batch with their position. So a key that changes often is written only once, and reads
// of it do not reach the database. The database itself is read through iterators.
type diskStore struct {
	hasher
	db      *pebble.DB
	options *pebble.Options
	lock    *pebble.Lock
	dir     string
	label   label
	now     func() int64
	pos     position

	fresh   *overlay // committed changes that are not being written yet
	limit   int64    // the size of fresh at which it is written
	applied int64    // bytes applied since the last write was started
	begun   int64    // when it was started, in milliseconds
	writing *overlay // changes that the goroutine writes; nil if there is none
	written chan error

	readers readers
	// failed is closed after a background error, which is failure. Reads still work, but writes may block until
	// the disk has space again.
	failed  chan struct{}
	failure atomic.Pointer[error]
	damaged atomic.Bool
}

// diskPosition is the value stored for tagCheckpoint.
type diskPosition struct {
	Label    label        `json:"label"`
	Position filePosition `json:"position"`
}

// diskLog adapts the logger for Pebble.
type diskLog struct {
	warnings *connect.Warnings
	store    *diskStore
}

// Infof is a no-op.
func (diskLog) Infof(string, ...any) {}

// Errorf raises a warning; failed operations also return their errors.
func (l diskLog) Errorf(format string, args ...any) {
	l.warnings.Note("state_store_error", "disk", "The state store has reported an error. Check the disk of data.dir: "+fmt.Sprintf(format, args...))
}

// Fatalf is called after an error that Pebble cannot recover from, such as a full disk while it writes its manifest. That
// happens on Pebble's own goroutines, where a panic would end the process. The store takes no more changes instead, and the
// task fails.
func (l diskLog) Fatalf(format string, args ...any) {
	l.store.fail(fmt.Errorf("fatal Pebble error: "+format, args...))
}

// openDisk opens or creates the table's database. It returns errLocal if the database is corrupt, and
// another error if it is in use.
func (t *Table) openDisk(dir string) (*diskStore, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	if err := stores.failure(dir); err != nil {
		return nil, fmt.Errorf("%s is still being closed after an error: %w", dir, err)
	}
	lock, err := pebble.LockDirectory(dir, t.tables.o.fs)
	if err != nil {
		return nil, fmt.Errorf("lock %s: %w", dir, err)
	}
	s := &diskStore{
		hasher: t.tables.hasher, lock: lock, dir: dir, label: t.label(), now: t.tables.now, begun: t.tables.now(),
		pos: position{checkpoint: emptyCheckpoint, last: -1}, fresh: newOverlay(t.isSorted()), failed: make(chan struct{}), limit: t.tables.diskBuffer(),
	}
	o := &pebble.Options{
		FS:    t.tables.o.fs, // Pebble's default adds disk health checks, whose goroutine outlives a failed open
		Cache: t.tables.cache, Lock: lock, Logger: diskLog{t.tables.o.Warnings, s},
		DisableWAL: true, MemTableSize: diskMemtable, MemTableStopWritesThreshold: diskStall, MaxOpenFiles: 512,
		EventListener: &pebble.EventListener{
			BackgroundError: s.backgroundError,
			DataCorruption: func(info pebble.DataCorruptionInfo) { // the default is Fatalf
				s.damaged.Store(true)
				s.fail(info.Details)
			},
		},
	}
	for i := range o.Levels {
		o.Levels[i].FilterPolicy = bloom.FilterPolicy(10)
		o.TargetFileSizes[i] = diskTable
	}
	o.EnsureDefaults()
	s.options = o
	if err := os.RemoveAll(filepath.Join(dir, restoreDir)); err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	if err := errors.Join(removeLogs(dir), checkSpace(o.FS, dir)); err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	_, err = os.Stat(filepath.Join(dir, damagedMark))
	if err == nil {
		return nil, errors.Join(fmt.Errorf("%w: it is corrupt", errLocal), lock.Close())
	}
	if s.db, err = pebble.Open(dir, o); err != nil {
		return nil, errors.Join(fmt.Errorf("%w: open %s: %w", errLocal, dir, err), lock.Close())
	}
	s.readers.db, s.readers.now = s.db, s.now
	return s, nil
}

// loadPosition reads the stored position. It returns errNoLocal if the database does not contain a complete
// transaction.
func (s *diskStore) loadPosition() error {
	b, closer, err := s.db.Get([]byte{tagCheckpoint})
	if errors.Is(err, pebble.ErrNotFound) {
		return errNoLocal
	}
	if err != nil {
		return fmt.Errorf("%w: %w", errLocal, err)
	}
	var d diskPosition
	if err := errors.Join(json.Unmarshal(b, &d), closer.Close()); err != nil {
		return fmt.Errorf("%w: decode its position: %w", errLocal, err)
	}
	if err := d.Label.check(s.label); err != nil {
		return err
	}
	p, err := d.Position.position()
	if err != nil {
		return fmt.Errorf("%w: %w", errLocal, err)
	}
	if p.commits == 0 {
		return errNoLocal
	}
	s.pos = p
	return nil
}

func (s *diskStore) get(h uint64, tag byte, rest []byte, scratch *blocks) ([]byte, ref, error) {
	v, found := s.fresh.get(h, tag, rest)
	if !found && s.writing != nil {
		v, found = s.writing.get(h, tag, rest)
	}
	if found {
		if v == nil {
			return nil, absent, nil
		}
		return v, none, nil
	}
	v, found, err := s.readers.get(scratch.join(tag, rest), scratch)
	if err != nil {
		s.damaged.Store(true)
	}
	if !found {
		return nil, absent, err
	}
	return v, none, err
}

func (s *diskStore) cursor(end []byte) (storeCursor, error) {
	r, err := s.readers.take()
	if err != nil {
		return nil, err
	}
	c := &diskCursor{store: s, in: r}
	c.end, c.in.end = end, end
	c.layers = append(c.layers, newEntriesCursor(&s.fresh.entries))
	if s.writing != nil {
		c.layers = append(c.layers, newEntriesCursor(&s.writing.entries))
	}
	c.layers = append(c.layers, &c.in)
	return c, nil
}

func (s *diskStore) position() position { return s.pos }

func (s *diskStore) memory() int64 {
	n := s.fresh.size
	if s.writing != nil {
		n += s.writing.size
	}
	return n
}

// diskCursor merges the changes in memory with the database.
type diskCursor struct {
	merged
	store *diskStore
	in    reader
}

func (c *diskCursor) close() error {
	err := c.store.readers.put(c.in)
	if err != nil {
		c.store.damaged.Store(true)
	}
	return err
}
