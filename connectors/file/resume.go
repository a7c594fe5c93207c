// SPDX-License-Identifier: Apache-2.0

package file

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
)

// resume determines the position in a path that the task opens for the first time. It may replace
// t.f by the file that had this name when the task stopped.
func (t *tail) resume() error {
	if s := t.storedForFile(); s != nil {
		t.at = s.at
		if s.path != t.path {
			t.markProgress() // renamed, and both names are read by this connector
		}
		return nil
	}
	s := t.storedForPath()
	switch {
	case s == nil:
		return t.startNew()
	case !s.known:
		t.useUnverified(s.at)
		return nil
	}
	moved, covered := t.findMoved(s)
	if moved != nil {
		return t.readMovedFirst(moved, s)
	}
	if s.id.head > 0 && t.task.continues(t.f, t.size, s.id, s.at) {
		t.at = s.at // same content in a different file, for example after a restore
		return nil
	}
	if s.at.bytes > 0 && !covered {
		t.task.warnings.Add(replacedFile, t.path, "The file "+t.path+" was replaced or rewritten while the task was stopped, and the new one is read from its beginning. "+
			"Lines that were appended to the old one after the last commit are lost; keep renamed files in their directory until they have been read.", 1)
	}
	t.markProgress()
	return nil
}

// storedForFile returns the highest offset that was committed for this file under any name.
func (t *tail) storedForFile() *storedOffset {
	var best *storedOffset
	for _, s := range t.task.offsetsByInode[t.id.inode()] {
		if (best == nil || s.at.bytes > best.at.bytes) && t.task.continues(t.f, t.size, s.id, s.at) {
			best = s
		}
	}
	return best
}

func (t *tail) storedForPath() *storedOffset { return t.task.offsetByPath[t.path] }

// startNew starts reading a file without an offset. With start=end, it starts after the last
// complete line. The position is committed, so that a restart does not change it and finds the file
// even if it has been renamed.
func (t *tail) startNew() error {
	t.markProgress()
	if !t.task.set.fromEnd || !t.task.first {
		return nil
	}
	end := t.size
	buf := make([]byte, 64<<10)
	for end > 0 {
		from := max(end-int64(len(buf)), 0)
		n, err := t.f.ReadAt(buf[:end-from], from)
		if err != nil && !errors.Is(err, io.EOF) {
			return fmt.Errorf("read %s: %w", t.path, err)
		}
		if at := lastLineEnd(buf[:n], end == t.size); at > 0 {
			end = from + int64(at)
			break
		}
		end = from
	}
	t.at = uncounted(end)
	return nil
}

// lastLineEnd returns the index after the last line end in b, or 0. If b is the end of the file, a
// \r at its end does not count, because a \n may follow.
func lastLineEnd(b []byte, last bool) int {
	for i := len(b); i > 0; i-- {
		if b[i-1] == '\n' || b[i-1] == '\r' && (i < len(b) || !last) {
			return i
		}
	}
	return 0
}

// useUnverified continues at a position that was stored by Kafka Connect or an operator.
func (t *tail) useUnverified(at filePosition) {
	if at.bytes > t.size {
		t.task.warnings.Add(replacedFile, t.path, fmt.Sprintf("The file %s has %d bytes and is shorter than its offset %d, so it is read from its beginning. "+
			"If it was replaced, lines that were appended to the old one after the last commit are lost; otherwise correct the offset.", t.path, t.size, at.bytes), 1)
		return
	}
	t.at = at
}

// findMoved opens the file that had the path when the offset was stored, if it is still in the same
// directory: it was renamed, or copied before it was truncated. covered means that another tail
// reads it.
func (t *tail) findMoved(s *storedOffset) (moved *os.File, covered bool) {
	dir, since := dirOf(t.path), 0
	renamed, _ := t.task.inodes.find(dir, s.id.inode(), t.task.scans, &since)
	for i, path := range append([]string{renamed}, t.task.inodes.copies(dir, s.id, t.task.scans)...) {
		if path == "" || path == filepath.Clean(t.path) {
			continue
		}
		f, same := t.task.matchStored(path, s)
		switch {
		case f == nil:
			continue
		case t.task.glob && t.task.paths[path] != nil:
			covered = true
		case same || i > 0:
			return f, false
		}
		f.Close()
	}
	return nil, covered
}

// matchStored opens path if it has the bytes that were read up to the offset. same means that it has the
// same inode.
func (t *sourceTask) matchStored(path string, s *storedOffset) (f *os.File, same bool) {
	f, err := openFile(path)
	if err != nil {
		return nil, false
	}
	info, err := f.Stat()
	if err != nil || !t.continues(f, info.Size(), s.id, s.at) {
		f.Close()
		return nil, false
	}
	return f, inodeOf(info) == s.id.inode()
}

// readMovedFirst continues with the file that had this path before. The new file follows.
func (t *tail) readMovedFirst(moved *os.File, s *storedOffset) error {
	t.task.log.Info("file was renamed, reading the rest of it first", "file", t.path, "renamed", moved.Name())
	err := t.f.Close()
	t.f, t.moved, t.idIndex, t.at = moved, true, 0, s.at
	return errors.Join(err, t.identify())
}
