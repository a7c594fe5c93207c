// SPDX-License-Identifier: Apache-2.0

package state

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Pebble repeats a flush that has failed at once and without end, and blocks whatever waits for it, even its own Open. This
// file turns that into an error of the task.
const (
	// diskStall is the number of memtables at which Pebble blocks writes. It is out of reach: the store waits for each flush itself.
	diskStall = 1 << 16
	// diskRetry is the pause after a background error.
	diskRetry = 50 * time.Millisecond
	// diskPatience is how long a store that has failed waits for its last write before it closes in the background.
	diskPatience = 2 * time.Second
	// spaceFile is written before a database is opened, with spaceBytes: more than Open writes.
	spaceFile  = "SPACE"
	spaceBytes = 64 << 10
)

// checkSpace returns an error if the directory of a database cannot be written to. An Open that fails for this reason leaks a
// goroutine, and cannot be distinguished from one of a corrupt database.
func checkSpace(fs vfs.FS, dir string) error {
	path := filepath.Join(dir, spaceFile)
	f, err := fs.Create(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	_, err = f.Write(make([]byte, spaceBytes))
	return errors.Join(err, f.Close(), fs.Remove(path))
}

// removeLogs removes the write-ahead logs of a database, which Pebble creates although they stay empty. Open would replay them,
// and wait for a flush.
func removeLogs(dir string) error {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if err == nil && strings.HasSuffix(e.Name(), ".log") {
			err = os.Remove(filepath.Join(dir, e.Name()))
		}
	}
	return err
}

// backgroundError is called by Pebble after a flush or compaction has failed.
func (s *diskStore) backgroundError(err error) {
	s.fail(err)
	time.Sleep(diskRetry)
}

// flush waits until the database has written its memtables, or has failed to.
func (s *diskStore) flush() error {
	done, err := s.db.AsyncFlush()
	if err != nil {
		return err
	}
	select {
	case <-done:
		return nil
	case <-s.failed:
		return s.err()
	}
}

// releaseAfterWrite closes a database that has failed during a write. That is only possible after the write, which Pebble
// blocks while too many files wait for compaction. Until then the database is locked, and opening it reports the failure.
func (s *diskStore) releaseAfterWrite() error {
	select {
	case <-s.written:
		return s.release()
	case <-time.After(diskPatience):
	}
	stores.closing.Store(s.dir, s.err())
	go func() {
		<-s.written
		_ = s.release() // the failure has been reported
		stores.closing.Delete(s.dir)
	}()
	return nil
}
