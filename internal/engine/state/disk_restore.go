// SPDX-License-Identifier: Apache-2.0

package state

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/objstorage/objstorageprovider"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/connectd/connectd/connect"
)

const (
	// restoreDir is the directory within a database for the files of a restore. What a crash leaves there is
	// deleted when the database is opened.
	restoreDir = "restore"
	// lowestLevel is the level of the database that these tables are for.
	lowestLevel = 6
)

// diskRestore fills an empty database with a whole changelog. Writing the changes as they come would write most of
// them several times, since the database merges its files again and again. Instead they are sorted in runs, which are
// merged into tables for the lowest level once the end of the changelog is reached. The database gets these together
// with the position. The files take as much disk space as the state.
type diskRestore struct {
	store *diskStore
	dir   string
	limit int // the size of a buffer at which it is sorted and written; there are two

	fill  *runBuffer
	spare *runBuffer // nil while it is being written
	runs  *os.File
	ends  []int64 // of the runs in the file
	saved chan savedRun
}

// savedRun is the result of writing a buffer.
type savedRun struct {
	buffer *runBuffer
	length int64
	err    error
}

func newDiskRestore(s *diskStore, limit int) *diskRestore {
	return &diskRestore{
		store: s, dir: filepath.Join(s.dir, restoreDir), limit: limit,
		fill: &runBuffer{limit: limit}, spare: &runBuffer{limit: limit}, saved: make(chan savedRun, 1),
	}
}

// add adds a change; a nil value deletes the key.
func (r *diskRestore) add(key, value []byte) error {
	r.fill.add(key, value)
	if r.fill.size() < r.limit {
		return nil
	}
	if err := r.wait(); err != nil {
		return err
	}
	if r.runs == nil {
		if err := r.create(); err != nil {
			return err
		}
	}
	full := r.fill
	r.fill, r.spare = r.spare, nil
	go func() {
		var n int64
		err := connect.Guard(func() (err error) {
			full.sort()
			n, err = full.writeTo(r.runs)
			return err
		})
		r.saved <- savedRun{full, n, err}
	}()
	return nil
}

func (r *diskRestore) create() (err error) {
	if err := os.MkdirAll(r.dir, 0o700); err != nil {
		return err
	}
	r.runs, err = createPrivate(filepath.Join(r.dir, "runs"))
	return err
}

// wait waits until the previous buffer has been written.
func (r *diskRestore) wait() error {
	if r.spare != nil {
		return nil
	}
	saved := <-r.saved
	r.spare = saved.buffer
	r.spare.reset()
	end := saved.length
	if n := len(r.ends); n > 0 {
		end += r.ends[n-1]
	}
	r.ends = append(r.ends, end)
	return saved.err
}

// clear discards all changes so far.
func (r *diskRestore) clear() error {
	err := r.wait()
	r.fill.reset()
	r.ends = nil
	if r.runs != nil && err == nil {
		_, err = r.runs.Seek(0, io.SeekStart)
		err = errors.Join(err, r.runs.Truncate(0))
	}
	return err
}

// finish moves the state into the database.
func (r *diskRestore) finish(ctx context.Context, p position) error {
	if err := r.wait(); err != nil {
		return err
	}
	r.fill.sort()
	var runs []run
	start := int64(0)
	for _, end := range r.ends {
		buffer := make([]byte, min(maxRunRead, max(r.limit/len(r.ends), minRunRead)))
		runs = append(runs, &storedRun{r: io.NewSectionReader(r.runs, start, end-start), buf: buffer})
		start = end
	}
	merger, err := newRunMerger(append(runs, &bufferedRun{b: r.fill}))
	if err != nil {
		return err
	}
	tables, err := r.writeTables(ctx, merger, p)
	if err != nil {
		return err
	}
	if err := r.store.db.Ingest(ctx, tables); err != nil {
		return err
	}
	r.store.pos = p
	return r.store.readers.renew()
}

// writeTables writes the position and the merged runs to files, and returns their paths.
func (r *diskRestore) writeTables(ctx context.Context, merger *runMerger, p position) (paths []string, err error) {
	if err := os.MkdirAll(r.dir, 0o700); err != nil {
		return nil, err
	}
	pos, err := json.Marshal(diskPosition{r.store.label, p.file()})
	if err != nil {
		return nil, err
	}
	var w *sstable.Writer
	defer func() {
		if w != nil {
			err = errors.Join(err, w.Close())
		}
	}()
	size := 0
	set := func(key, value []byte) error {
		if size >= diskTable {
			if err := errors.Join(w.Close(), ctx.Err()); err != nil {
				w = nil
				return err
			}
			w, size = nil, 0
		}
		if w == nil {
			paths = append(paths, filepath.Join(r.dir, fmt.Sprintf("%d.sst", len(paths))))
			if w, err = r.newTable(paths[len(paths)-1]); err != nil {
				return err
			}
		}
		size += len(key) + len(value)
		return w.Set(key, value)
	}
	if err := set([]byte{tagCheckpoint}, pos); err != nil {
		return nil, err
	}
	return paths, merger.each(set)
}

func (r *diskRestore) newTable(path string) (*sstable.Writer, error) {
	f, err := privateFS{vfs.Default}.Create(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return nil, err
	}
	f = vfs.NewSyncingFile(f, vfs.SyncingFileOptions{BytesPerSync: 1 << 20})
	o := r.store.options.MakeWriterOptions(lowestLevel, r.store.db.TableFormat())
	return sstable.NewWriter(objstorageprovider.NewFileWritable(f), o), nil
}

// close deletes the files of the restore.
func (r *diskRestore) close() error {
	err := r.wait()
	if r.runs != nil {
		err = errors.Join(err, r.runs.Close())
	}
	return errors.Join(err, os.RemoveAll(r.dir))
}
