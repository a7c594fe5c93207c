// SPDX-License-Identifier: Apache-2.0

package file

import (
	"fmt"
	"os"
	"sync"
)

// fileLimit limits the number of files that all source tasks of a process keep open, so that the
// REST API, the broker and other connectors do not run out of file descriptors. It is safe for
// concurrent use. A nil fileLimit is unlimited.
type fileLimit struct {
	mu   sync.Mutex
	left int
}

// newFileLimit allows file sources a quarter of the process's limit.
func newFileLimit() *fileLimit { return &fileLimit{left: max(descriptors()/4, 16)} }

// acquire reports whether another file may be opened, and counts it. If must is true, it always
// succeeds, so that each task can open at least one file.
func (b *fileLimit) acquire(must bool) bool {
	if b == nil {
		return true
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.left <= 0 && !must {
		return false
	}
	b.left--
	return true
}

func (b *fileLimit) release() {
	if b == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.left++
}

// reserve acquires a descriptor for a file that is about to be opened. If the limit has been
// reached, it closes the file of this task that has been idle for longest. It returns false if all
// open files are in use; the caller has to try again later.
func (t *sourceTask) reserve() bool {
	if t.limit.acquire(t.open.Len() == 0) {
		return true
	}
	for _, renamed := range []bool{false, true} {
		for range t.open.Len() {
			front := t.open.Front()
			if t.open.MoveToBack(front); front.Value.(*tail).suspend(renamed) {
				return t.limit.acquire(false)
			}
		}
	}
	return false
}

// setOpen records that the file is open now. reserve must have succeeded.
func (t *tail) setOpen(f *os.File) {
	t.f, t.suspended = f, false
	t.held = t.task.open.PushBack(t)
}

// setClosed records that the file is closed.
func (t *tail) setClosed() {
	t.f = nil
	t.task.open.Remove(t.held)
	t.task.limit.release()
}

// suspend closes the file to free its descriptor but keeps its state. It refuses files that are
// about to be given up. It also refuses renamed files unless renamed is true, because they can only
// be found again if they stay in their directory.
func (t *tail) suspend(renamed bool) bool {
	if t.moved || t.nameless && !renamed || !t.rotated.IsZero() {
		return false
	}
	if err := t.close(); err != nil {
		t.task.log.Info("failed to close file", "file", t.path, "error", err) // it was only read
	}
	t.suspended = true
	return true
}

// reopen opens a suspended file again if there is something to do: it has grown or changed, has not
// been read completely, or its name refers to a different file. It returns false if there is
// nothing to do now.
func (t *tail) reopen() (bool, error) {
	path := t.path
	info, err := os.Stat(path)
	named := err == nil && inodeOf(info) == t.id.inode()
	if !named {
		replaced, sure := err == nil, false
		if path, sure = t.task.inodes.find(dirOf(t.path), t.id.inode(), t.task.scans, &t.lostIn); path == "" {
			t.retry = !sure
			if sure {
				t.vanished()
			}
			return sure, nil
		}
		if info, err = os.Stat(path); err == nil && replaced && t.unchanged(info) && t.size == t.at.bytes {
			return t.finished(), nil
		}
	}
	if t.lostIn = 0; err == nil && t.unchanged(info) && !t.needsComparison() && t.size <= t.at.bytes+t.seen {
		return false, nil
	}
	if t.retry = !t.task.reserve(); t.retry {
		return false, nil
	}
	f, err := openFile(path)
	if err == nil {
		info, err = f.Stat()
	}
	if err != nil || inodeOf(info) != t.id.inode() {
		if f != nil {
			f.Close()
		}
		t.task.limit.release()
		t.retry = true
		return false, nil // renamed just now: the next scan finds it
	}
	if path != t.path && (t.id.head == 0 || !t.task.continues(f, info.Size(), t.id, t.at)) {
		t.task.limit.release()
		t.vanished() // the inode of a deleted file was reused
		return true, f.Close()
	}
	t.setOpen(f)
	t.unsure = true
	return true, nil
}

// finished gives up a suspended file whose name now refers to a different one, once it has been
// idle for long enough. This requires no descriptor.
func (t *tail) finished() bool {
	if t.rotated.IsZero() {
		t.rotated = t.task.now()
	}
	if t.quietFor() > 0 {
		return false
	}
	t.task.done[t.id.inode()] = finished{t.id, t.at}
	t.suspended, t.lostIn = false, 0
	return true
}

// vanished gives up a suspended file that was deleted or moved to another directory.
func (t *tail) vanished() {
	if t.size > t.at.bytes {
		t.task.warnings.Add("file_deleted_unread", t.path, fmt.Sprintf("The file %s was deleted or moved to another directory before it had been read completely. The remaining lines are lost. "+
			"It had been closed because the source has more files than it may keep open; raise the limit of open files (ulimit -n).", t.path), 1)
	}
	t.task.done[t.id.inode()] = finished{t.id, t.at}
	t.suspended, t.lostIn = false, 0
}
