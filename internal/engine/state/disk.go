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
	"github.com/connectd/connectd/internal/engine/state/changelog"
	"github.com/connectd/connectd/internal/engine/state/layer"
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

// diskStore is a table in its own Pebble database, with the write-ahead log disabled: what a crash loses
// can be restored from the changelog, since the stored position is lost with it.
//
// Committed changes are collected in memory until there are enough of them. A goroutine then writes them to
// the database in one batch with their position. So a key that changes often is written only once, and reads
// of it do not reach the database. The database itself is read through iterators.
type diskStore struct {
	hasher  layer.Hasher
	db      *pebble.DB
	options *pebble.Options
	lock    *pebble.Lock
	dir     string
	label   label
	now     func() int64
	pos     position

	fresh   *layer.Overlay // committed changes that are not being written yet
	limit   int64          // the size of fresh at which it is written
	applied int64          // bytes applied since the last write was started
	begun   int64          // when it was started, in milliseconds
	writing *layer.Overlay // changes that the goroutine writes; nil if there is none
	written chan error

	readers readers
	// failed is closed after a background error, which is failure. Reads still work, but writes may block until
	// the disk has space again.
	failed  chan struct{}
	failure atomic.Pointer[error]
	damaged atomic.Bool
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
		pos: position{Checkpoint: changelog.EmptyCheckpoint, last: -1}, fresh: layer.NewOverlay(true), failed: make(chan struct{}), limit: t.tables.diskBuffer(),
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
	b, closer, err := s.db.Get([]byte{changelog.TagCheckpoint})
	if errors.Is(err, pebble.ErrNotFound) {
		return errNoLocal
	}
	if err != nil {
		return fmt.Errorf("%w: %w", errLocal, err)
	}
	var d header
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
	if p.Commits == 0 {
		return errNoLocal
	}
	s.pos = p
	return nil
}

func (s *diskStore) get(h uint64, tag byte, rest []byte, scratch *layer.Blocks) ([]byte, layer.Ref, error) {
	v, found := s.fresh.Get(h, tag, rest)
	if !found && s.writing != nil {
		v, found = s.writing.Get(h, tag, rest)
	}
	if found {
		if v == nil {
			return nil, layer.Absent, nil
		}
		return v, layer.None, nil
	}
	v, found, err := s.readers.get(scratch.Join(tag, rest), scratch)
	if err != nil {
		s.damaged.Store(true)
	}
	if !found {
		return nil, layer.Absent, err
	}
	return v, layer.None, err
}

func (s *diskStore) cursor(end []byte) (storeCursor, error) {
	r, err := s.readers.take()
	if err != nil {
		return nil, err
	}
	c := &diskCursor{store: s, in: r}
	c.in.end = end
	c.Open(s.fresh, s.writing, &c.in, end)
	return c, nil
}

func (s *diskStore) position() position { return s.pos }

func (s *diskStore) memory() int64 {
	n := s.fresh.Size()
	if s.writing != nil {
		n += s.writing.Size()
	}
	return n
}

// diskCursor merges the changes in memory with the database.
type diskCursor struct {
	layer.Merged
	store *diskStore
	in    reader
}

func (c *diskCursor) Close() error {
	err := c.store.readers.put(c.in)
	if err != nil {
		c.store.damaged.Store(true)
	}
	return err
}

// diskRewrites is how many times the size of the buffer may be applied before it is written, if the same keys
// change again and again. It limits how much of the changelog is replayed after a crash.
const diskRewrites = 8

// diskInterval is the time after which changes are written even if there are few, in milliseconds.
const diskInterval = 5 * 60 * 1000

// diskBuffer is the size of the committed changes that each table collects in memory.
func (t *Tables) diskBuffer() int64 {
	tables := 0
	for i := range t.o.Steps {
		tables += len(t.o.ownership(i).Partitions)
	}
	return t.o.BufferBytes / int64(max(tables, 1))
}

// apply adds the changes to those in memory, and starts to write them if there are enough.
func (s *diskStore) apply(o *layer.Overlay, p position) error {
	if err := s.poll(); err != nil {
		return err
	}
	if o.Clears() {
		s.fresh.Clear()
	}
	s.applied += o.Size()
	for key, value := range o.All {
		if key[0] > changelog.TagCheckpoint { // the others are part of the position
			s.fresh.Set(s.hasher, key, value)
		}
	}
	s.pos = p
	if s.fresh.Clears() { // reads have to see it in the database
		return errors.Join(s.write(), s.wait())
	}
	if s.fresh.Size() >= s.limit || s.applied >= diskRewrites*s.limit || s.fresh.Len() > 0 && p.at-s.begun >= diskInterval {
		return s.write()
	}
	return nil
}

// write starts to write the changes in memory, after the previous ones.
func (s *diskStore) write() error {
	if err := s.wait(); err != nil {
		return err
	}
	changes, p := s.fresh, s.pos
	s.writing, s.written = changes, make(chan error, 1)
	s.fresh = layer.NewOverlay(true)
	s.applied, s.begun = 0, p.at
	go func(written chan error) {
		written <- connect.Guard(func() error { return s.writeBatch(changes, p) })
	}(s.written)
	return nil
}

// fail remembers the first background error.
func (s *diskStore) fail(err error) {
	if s.failure.CompareAndSwap(nil, &err) {
		close(s.failed)
	}
}

// err returns the first background error.
func (s *diskStore) err() error {
	if err := s.failure.Load(); err != nil {
		return *err
	}
	return nil
}

// poll releases the changes that have been written.
func (s *diskStore) poll() error {
	select {
	case err := <-s.written:
		s.end(err)
	default:
	}
	return s.err()
}

// wait waits until the changes have been written that write was called for. After an error they may still be
// on their way.
func (s *diskStore) wait() error {
	if s.writing != nil {
		select {
		case err := <-s.written:
			s.end(err)
		case <-s.failed:
		}
	}
	return s.err()
}

// end releases the changes that have been written. After an error nothing else may be written, since the
// position would include the missing changes.
func (s *diskStore) end(err error) {
	s.writing, s.written = nil, nil
	if err != nil {
		s.fail(err)
	}
}

// writeBatch writes changes and the position in one batch. After a crash the database has either both or
// neither.
func (s *diskStore) writeBatch(changes *layer.Overlay, p position) error {
	const recordLen = 16 // at most, without key and value
	b := s.db.NewBatchWithSize(int(changes.Size()) + changes.Len()*recordLen + 1024)
	defer b.Close()
	if changes.Clears() {
		if err := b.DeleteRange([]byte{changelog.TagTimer}, []byte{changelog.TagValue + 1}, nil); err != nil {
			return err
		}
	}
	pos, err := json.Marshal(header{s.label, p.file()})
	for key, value := range changes.All {
		if err != nil {
			break
		}
		if value == nil {
			err = b.Delete(key, nil)
		} else {
			err = b.Set(key, value, nil)
		}
	}
	if err == nil {
		err = b.Set([]byte{changelog.TagCheckpoint}, pos, nil)
	}
	if err == nil {
		err = b.Commit(pebble.NoSync)
	}
	if err == nil {
		err = s.flush()
	}
	return errors.Join(err, s.readers.renew())
}

// close writes the remaining changes and closes the database.
func (s *diskStore) close() error {
	err := s.wait()
	if s.writing != nil {
		return errors.Join(err, s.releaseAfterWrite())
	}
	if s.damaged.Load() {
		err = errors.Join(err, os.WriteFile(filepath.Join(s.dir, damagedMark), nil, 0o600))
	} else if err == nil && s.pos.Commits > 0 {
		s.pos.at = s.now() // the store is up to date as of now
		err = s.writeBatch(s.fresh, s.pos)
	}
	return errors.Join(err, s.release())
}

func (s *diskStore) release() error {
	return errors.Join(s.readers.renew(), s.db.Close(), s.lock.Close())
}
