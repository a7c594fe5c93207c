// SPDX-License-Identifier: Apache-2.0

package file

import (
	"container/list"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"github.com/connectd/connectd/connect"
)

// Record.Pos has one integer for both the index of the file's identity and the line number.
const (
	linesBits = 40
	linesMask = 1<<linesBits - 1
)

// tail reads the file at one path. After the file was renamed, it first reads the rest of the
// renamed file.
type tail struct {
	task   *sourceTask
	path   string
	source int32

	f       *os.File
	id      identity
	idIndex int64        // index of id in sourceTask.ids
	at      filePosition // start of the next line
	size    int64        // last known size of the file
	seen    int64        // number of bytes after at that contain no line end
	need    int          // minimum size of the next read, for a line longer than a chunk
	width   int          // average length of a line
	long    *longLine
	header  []string // CSV header; nil until it has been read

	held      *list.Element // element of sourceTask.open while f is open
	suspended bool          // f was closed to free its descriptor; the state is still valid
	lostIn    int           // scan in which a suspended file was first missed, or 0
	nameless  bool          // f is open but path does not exist
	due       bool          // has to be read
	retry     bool          // try again soon, even if the file does not change

	modified time.Time // modification time of the file when it was last compared
	unsure   bool      // the file has to be compared again, even with the same size and modification time

	opened   bool      // the committed offsets have been applied
	moved    bool      // f has a different name now
	missing  bool      // path does not exist, and that was reported
	progress bool      // commit at even without a record
	grew     time.Time // when f last grew
	rotated  time.Time // when path was first found to be a different file, or zero
}

// read reads one chunk or switches to the next file. It returns false if there is nothing to do
// now.
func (t *tail) read(b *connect.Batch, limit int) (bool, error) {
	t.retry = false
	if t.suspended {
		if awake, err := t.reopen(); !awake || err != nil {
			return false, err
		}
	}
	if t.f == nil {
		if found, err := t.open(); !found || err != nil {
			return false, err
		}
	}
	more, err := t.checkFile()
	if more && err == nil {
		if did, err := t.readChunk(b, limit, false); did || err != nil {
			return did, err
		}
	}
	return t.switchFile(b, limit, err)
}

// identify updates the identity of f.
func (t *tail) identify() error {
	id, size, err := identify(t.f)
	if err != nil {
		return fmt.Errorf("identify %s: %w", t.path, err)
	}
	t.size = size
	if id != t.id || t.idIndex == 0 {
		t.id, t.idIndex = id, t.task.addID(id)
	}
	return nil
}

// switchFile continues with the new file at the path if f was renamed and is idle. Before that, it
// reads what is left in f as its last line.
func (t *tail) switchFile(b *connect.Batch, limit int, err error) (bool, error) {
	if err != nil || !t.replaced() {
		return false, err
	}
	if t.size > t.at.bytes {
		if did, err := t.readChunk(b, limit, true); did || err != nil {
			return did, err
		}
	}
	t.task.done[t.id.inode()] = finished{t.id, t.at}
	if err := t.close(); err != nil {
		return false, err
	}
	return t.open()
}

// replaced reports whether path is a different file, or f was deleted, and f has been idle for long
// enough. If path merely does not exist, f was renamed and is probably still written to.
func (t *tail) replaced() bool {
	info, err := os.Stat(t.path)
	t.nameless = err != nil
	switch {
	case t.moved, err == nil && inodeOf(info) != t.id.inode(), errors.Is(err, fs.ErrNotExist) && deleted(t.f):
	default:
		t.rotated = time.Time{}
		return false
	}
	if t.rotated.IsZero() {
		t.rotated = t.task.now()
	}
	return t.quietFor() <= 0
}

// quietFor returns how much longer f has to be idle before it counts as finished.
func (t *tail) quietFor() time.Duration {
	since := t.rotated
	if t.grew.After(since) {
		since = t.grew
	}
	return t.task.set.rotateWait - t.task.now().Sub(since)
}

// open opens the file at the path or, after the task has started, the one that had the path before.
// It returns false if the file does not exist yet.
func (t *tail) open() (bool, error) {
	if t.retry = !t.task.reserve(); t.retry {
		return false, nil
	}
	f, err := openFile(t.path)
	if err != nil {
		t.task.limit.release()
	}
	if errors.Is(err, fs.ErrNotExist) {
		t.reportMissing()
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("open file: %w", err)
	}
	t.setOpen(f)
	t.task.warnings.Clear(missingFile, t.path)
	t.idIndex, t.missing, t.moved, t.nameless, t.rotated = 0, false, false, false, time.Time{}
	t.at, t.seen, t.need, t.long, t.header = filePosition{}, 0, 0, nil, nil
	if err := t.identify(); err != nil {
		return false, errors.Join(err, t.close())
	}
	if t.task.claimed(t.id.inode(), t) {
		return false, t.close() // renamed to this path, and another tail has not finished it
	}
	t.grew = t.task.now()
	if err = t.begin(); err == nil && t.at.sum.unknown {
		t.at.sum, err = checksumOf(t.f, t.at.bytes)
		t.markProgress()
	}
	if err != nil {
		return false, errors.Join(err, t.close())
	}
	t.opened, t.modified = true, time.Time{}
	t.task.owners[t.id.inode()] = t
	t.task.watch.addFile(t.f.Name(), t.path)
	return true, t.loadHeader()
}

// Kinds of warnings of the source.
const (
	missingFile   = "file_missing"
	truncatedFile = "file_truncated_unread"
	replacedFile  = "file_replaced"
	rewrittenFile = "file_rewritten"
)

// reportMissing reports once that the file does not exist. With a pattern, that is no warning,
// since old files are usually deleted.
func (t *tail) reportMissing() {
	switch {
	case t.missing:
	case t.task.glob:
		t.task.log.Info("file was deleted", "file", t.path)
	default:
		t.task.warnings.Set(missingFile, t.path, "The file "+t.path+" does not exist. The source waits for it; check the path.")
	}
	t.missing = true
}

// begin determines the start position in a file that was just opened: where another tail has
// finished it before it was renamed, the committed offset, or its beginning.
func (t *tail) begin() error {
	old, ok := t.task.done[t.id.inode()]
	switch {
	case ok && t.task.continues(t.f, t.size, old.id, old.at):
		delete(t.task.done, t.id.inode())
		t.at = old.at
	case !t.opened:
		return t.resume()
	}
	t.markProgress()
	return nil
}

// markProgress requests that the position is committed even if no record follows.
func (t *tail) markProgress() { t.progress = true }

func (t *tail) close() error {
	if t.f == nil {
		return nil
	}
	err := t.f.Close()
	t.setClosed()
	if err != nil {
		return fmt.Errorf("close %s: %w", t.path, err)
	}
	return nil
}
