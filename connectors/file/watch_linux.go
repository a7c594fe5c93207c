// SPDX-License-Identifier: Apache-2.0

package file

import (
	"context"
	"encoding/binary"
	"log/slog"
	"os"
	"syscall"
	"time"
)

const (
	fileEvents = syscall.IN_MODIFY
	dirEvents  = syscall.IN_CREATE | syscall.IN_MOVED_TO | syscall.IN_MOVED_FROM | syscall.IN_DELETE | syscall.IN_ONLYDIR
	nameEvents = syscall.IN_CREATE | syscall.IN_MOVED_TO | syscall.IN_MOVED_FROM | syscall.IN_DELETE | syscall.IN_Q_OVERFLOW
)

// inotify is the watcher for Linux. If a watch cannot be added, usually because of the system's
// limit, it logs that once and only sleeps from then on.
type inotify struct {
	sleeper
	f      *os.File
	log    *slog.Logger
	dirs   map[string]bool
	names  map[int32]string // names of watched files by watch descriptor
	failed bool
	buf    [2 << 10]byte // a few events; each has a name of at most 255 bytes
}

func newWatcher(log *slog.Logger) watcher {
	fd, err := syscall.InotifyInit1(syscall.IN_CLOEXEC | syscall.IN_NONBLOCK)
	if err != nil {
		log.Info("cannot watch files, polling instead", "error", err)
		return sleeper{}
	}
	return &inotify{f: os.NewFile(uintptr(fd), "inotify"), log: log, dirs: map[string]bool{}, names: map[int32]string{}}
}

func (w *inotify) reports() bool { return !w.failed }

func (w *inotify) addFile(path, name string) {
	if id, ok := w.add(path, fileEvents); ok {
		w.names[int32(id)] = name
	}
}

func (w *inotify) addDir(path string) {
	if w.dirs[path] {
		return
	}
	_, w.dirs[path] = w.add(path, dirEvents)
}

func (w *inotify) add(path string, events uint32) (id int, ok bool) {
	conn, err := w.f.SyscallConn()
	if err == nil {
		ctrl := conn.Control(func(fd uintptr) { id, err = syscall.InotifyAddWatch(int(fd), path, events) })
		if ctrl != nil {
			err = ctrl
		}
	}
	if err == nil || os.IsNotExist(err) {
		return id, err == nil
	}
	if !w.failed {
		w.failed = true
		w.log.Info("cannot watch file, polling all files instead", "file", path, "error", err)
	}
	return 0, false
}

// wait reads the pending events. If there are none, it waits for the duration of the pause.
func (w *inotify) wait(ctx context.Context, pause time.Duration) changes {
	if w.failed {
		return w.sleeper.wait(ctx, pause)
	}
	if pause <= 0 {
		return w.parse(w.readNow())
	}
	if err := w.f.SetReadDeadline(time.Now().Add(pause)); err != nil {
		return w.sleeper.wait(ctx, pause)
	}
	stop := context.AfterFunc(ctx, func() { w.f.SetReadDeadline(time.Unix(1, 0)) })
	defer stop()
	n, _ := w.f.Read(w.buf[:])
	return w.parse(n)
}

// readNow reads the pending events without waiting.
func (w *inotify) readNow() (n int) {
	conn, err := w.f.SyscallConn()
	if err != nil || w.f.SetReadDeadline(time.Time{}) != nil {
		return 0
	}
	if err := conn.Read(func(fd uintptr) bool {
		n, _ = syscall.Read(int(fd), w.buf[:])
		return true
	}); err != nil {
		return 0
	}
	return n
}

// parse parses n bytes of events, which consist of a header and an optional name.
func (w *inotify) parse(n int) changes {
	var c changes
	for events := w.buf[:max(n, 0)]; len(events) >= syscall.SizeofInotifyEvent; {
		id, mask := int32(binary.NativeEndian.Uint32(events)), binary.NativeEndian.Uint32(events[4:])
		c.names = c.names || mask&nameEvents != 0
		name := w.names[id]
		if mask&syscall.IN_IGNORED != 0 {
			delete(w.names, id)
		} else if name != "" && (len(c.files) == 0 || c.files[len(c.files)-1] != name) {
			c.files = append(c.files, name)
		}
		size := syscall.SizeofInotifyEvent + int(binary.NativeEndian.Uint32(events[12:]))
		events = events[min(size, len(events)):]
	}
	return c
}

func (w *inotify) close() error { return w.f.Close() }
