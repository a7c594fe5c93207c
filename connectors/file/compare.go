// SPDX-License-Identifier: Apache-2.0

package file

import (
	"fmt"
	"os"
	"time"
)

const (
	// compareRate limits the bytes per second that a task reads to compare files completely, and compareBurst is for how
	// long it can save them up.
	compareRate  = 8 << 20
	compareBurst = 32 * time.Second
	// clockTick is longer than the resolution of modification times on common file systems. A file that has changed so
	// recently can change again without getting a new time.
	clockTick = 50 * time.Millisecond
)

// mayCompare reports whether the task can afford to compare a file completely.
func (t *sourceTask) mayCompare() bool { return !t.now().Before(t.compareFrom) }

// compare reports whether f still has the bytes that were read up to a position. It always compares the first and the
// last of them. postponed means that the rest has to be compared later.
func (t *sourceTask) compare(f *os.File, id identity, at filePosition) (same, postponed bool) {
	switch {
	case !id.startsWith(f):
		return false, false
	case at.sum.unknown:
		return true, false
	case !at.endsIn(f):
		return false, false
	case recentFrom(at.bytes) == 0 || at.bytes > wholeBytes:
		return true, false
	case !t.mayCompare():
		return true, true
	}
	if earliest := t.now().Add(-compareBurst); t.compareFrom.Before(earliest) {
		t.compareFrom = earliest
	}
	t.compareFrom = t.compareFrom.Add(time.Duration(at.bytes) * time.Second / compareRate)
	return at.wholeIn(f), false
}

// continues reports whether reading can continue at a position in a file of this size. The tail that does so compares
// the file again.
func (t *sourceTask) continues(f *os.File, size int64, id identity, at filePosition) bool {
	if size < at.bytes {
		return false
	}
	same, _ := t.compare(f, id, at)
	return same
}

// checkFile updates the size of the file, and reports whether there is something to read. If the file no longer has the
// bytes that were read, it is read from the beginning.
func (t *tail) checkFile() (more bool, err error) {
	info, err := t.f.Stat()
	if err != nil {
		return false, fmt.Errorf("stat %s: %w", t.path, err)
	}
	changed := !t.unchanged(info)
	if !changed && !t.needsComparison() {
		return t.size > t.at.bytes+t.seen, nil
	}
	size, recent := info.Size(), time.Since(info.ModTime()).Abs() < clockTick
	same, postponed := t.task.compare(t.f, t.id, t.at)
	if !same || size < t.at.bytes {
		t.startAgain()
	}
	if changed && size <= t.size {
		t.long = nil
	}
	if t.long == nil {
		t.seen = 0 // the incomplete line may be another one
	}
	if size != t.size {
		t.grew = t.task.now()
	}
	t.size, t.modified, t.unsure = size, info.ModTime(), recent || postponed
	if t.id.head < headBytes && size > int64(t.id.head) || t.at == (filePosition{}) {
		if err := t.identify(); err != nil {
			return false, err
		}
	}
	return t.size > t.at.bytes+t.seen, nil
}

func (t *tail) unchanged(info os.FileInfo) bool {
	return info.Size() == t.size && info.ModTime().Equal(t.modified)
}

// needsComparison reports whether the file is to be compared although it does not seem to have changed.
func (t *tail) needsComparison() bool {
	return t.unsure && (t.task.mayCompare() || recentFrom(t.at.bytes) == 0)
}

// startAgain goes back to the beginning of a file that was truncated or rewritten.
func (t *tail) startAgain() {
	if t.size > t.at.bytes {
		t.task.warnings.Add(truncatedFile, t.path, "The file "+t.path+" was truncated before it had been read completely, and the remaining lines are lost. Rename files instead, or truncate them later.", 1)
	} else {
		t.task.warnings.Note(rewrittenFile, t.path, "The file "+t.path+" was truncated or rewritten, and is read from its beginning. Lines that it had before as well are repeated; append to files or rename them to avoid that.")
	}
	t.at, t.seen, t.long, t.header = filePosition{}, 0, nil, nil
}
