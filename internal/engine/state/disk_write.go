// SPDX-License-Identifier: Apache-2.0

package state

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2"

	"github.com/connectd/connectd/connect"
)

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
func (s *diskStore) apply(o *overlay, p position) error {
	if err := s.poll(); err != nil {
		return err
	}
	if o.clears {
		s.fresh.reset()
		s.fresh.clears = true
	}
	s.applied += o.size
	err := o.each(func(key, value []byte) error {
		if key[0] <= tagCheckpoint { // part of the position
			return nil
		}
		v := tombstone
		if value != nil {
			v = s.fresh.newValue(value)
		}
		_, old := s.fresh.write(s.hash(key[0], key[1:]), key[0], key[1:], v)
		s.fresh.freeValue(old)
		return nil
	})
	if err != nil {
		return err
	}
	s.pos = p
	if s.fresh.clears { // reads have to see it in the database
		return errors.Join(s.write(), s.wait())
	}
	if s.fresh.size >= s.limit || s.applied >= diskRewrites*s.limit || s.fresh.changed > 0 && p.at-s.begun >= diskInterval {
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
	s.fresh = newOverlay(changes.scans)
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
func (s *diskStore) writeBatch(changes *overlay, p position) error {
	const recordLen = 16 // at most, without key and value
	b := s.db.NewBatchWithSize(int(changes.size) + changes.changed*recordLen + 1024)
	defer b.Close()
	if changes.clears {
		if err := b.DeleteRange([]byte{tagTimer}, []byte{tagValue + 1}, nil); err != nil {
			return err
		}
	}
	err := changes.each(func(key, value []byte) error {
		if value == nil {
			return b.Delete(key, nil)
		}
		return b.Set(key, value, nil)
	})
	if err == nil {
		err = s.setPosition(b, p)
	}
	if err == nil {
		err = b.Commit(pebble.NoSync)
	}
	if err == nil {
		err = s.flush()
	}
	return errors.Join(err, s.readers.renew())
}

func (s *diskStore) setPosition(w pebble.Writer, p position) error {
	b, err := json.Marshal(diskPosition{s.label, p.file()})
	if err != nil {
		return err
	}
	return w.Set([]byte{tagCheckpoint}, b, pebble.NoSync)
}

// close writes the remaining changes and closes the database.
func (s *diskStore) close() error {
	err := s.wait()
	if s.writing != nil {
		return errors.Join(err, s.releaseAfterWrite())
	}
	if s.damaged.Load() {
		err = errors.Join(err, os.WriteFile(filepath.Join(s.dir, damagedMark), nil, 0o600))
	} else if err == nil && s.pos.commits > 0 {
		s.pos.at = s.now() // the store is up to date as of now
		err = s.writeBatch(s.fresh, s.pos)
	}
	return errors.Join(err, s.release())
}

func (s *diskStore) release() error {
	return errors.Join(s.readers.renew(), s.db.Close(), s.lock.Close())
}
