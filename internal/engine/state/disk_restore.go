// SPDX-License-Identifier: Apache-2.0

package state

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/objstorage/objstorageprovider"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/connectd/connectd/internal/engine/state/changelog"
	"github.com/connectd/connectd/internal/engine/state/extsort"
)

const (
	// restoreDir is the directory within a database for the files of a restore. What a crash leaves there is
	// deleted when the database is opened.
	restoreDir = "restore"
	// lowestLevel is the level of the database that these tables are for.
	lowestLevel = 6
)

// restore fills an empty database with a whole changelog. Writing the changes as they come would write most of
// them several times, since the database merges its files again and again. Instead replay adds them to a sorter with buffers
// of limit bytes, and they are written to tables for the lowest level once the end of the changelog is reached. The database
// gets these together with the position that replay returns. The files take as much disk space as the state.
func (s *diskStore) restore(ctx context.Context, limit int, replay func(*extsort.Sorter) (position, error)) (err error) {
	dir := filepath.Join(s.dir, restoreDir)
	sorter := extsort.New(filepath.Join(dir, "runs"), limit)
	defer func() { err = errors.Join(err, sorter.Close(), os.RemoveAll(dir)) }()
	p, err := replay(sorter)
	if err != nil {
		return err
	}
	tables, err := s.writeTables(ctx, dir, sorter, p)
	if err != nil {
		return err
	}
	if err := s.db.Ingest(ctx, tables); err != nil {
		return err
	}
	s.pos = p
	return s.readers.renew()
}

// writeTables writes the position and the sorted keys to files in dir, and returns their paths.
func (s *diskStore) writeTables(ctx context.Context, dir string, sorter *extsort.Sorter, p position) (paths []string, err error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	pos, err := json.Marshal(header{s.label, p.file()})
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
			paths = append(paths, filepath.Join(dir, fmt.Sprintf("%d.sst", len(paths))))
			if w, err = s.newTable(paths[len(paths)-1]); err != nil {
				return err
			}
		}
		size += len(key) + len(value)
		return w.Set(key, value)
	}
	if err := set([]byte{changelog.TagCheckpoint}, pos); err != nil {
		return nil, err
	}
	err = sorter.Each(set)
	return paths, err
}

func (s *diskStore) newTable(path string) (*sstable.Writer, error) {
	f, err := privateFS{vfs.Default}.Create(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return nil, err
	}
	f = vfs.NewSyncingFile(f, vfs.SyncingFileOptions{BytesPerSync: 1 << 20})
	o := s.options.MakeWriterOptions(lowestLevel, s.db.TableFormat())
	return sstable.NewWriter(objstorageprovider.NewFileWritable(f), o), nil
}
