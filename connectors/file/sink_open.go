// SPDX-License-Identifier: Apache-2.0

package file

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"syscall"
	"time"

	"github.com/connectd/connectd/internal/backoff"
)

// Kinds of warnings of the sink.
const (
	pipeUnread  = "pipe_without_reader"
	fileRenamed = "file_renamed"
	fileShorter = "file_shorter_than_committed"
	fileLocked  = "file_locked"
)

// readerWait is the interval at which the sink checks whether a named pipe has a reader, and whether a file is still locked.
const readerWait = 100 * time.Millisecond

// openSink opens the file for appending and creates it if necessary. A named pipe can only be
// opened once it has a reader; openSink waits for one until ctx is done.
func (s *sinkTask) openSink(ctx context.Context) (*os.File, error) {
	for {
		f, err := os.OpenFile(s.path, os.O_CREATE|os.O_WRONLY|os.O_APPEND|syscall.O_NONBLOCK, 0o666)
		if !errors.Is(err, syscall.ENXIO) {
			s.warnings.Clear(pipeUnread, s.path)
			return f, err
		}
		if info, statErr := os.Stat(s.path); statErr != nil || info.Mode()&fs.ModeNamedPipe == 0 {
			return nil, err
		}
		s.warnings.Set(pipeUnread, s.path, "The named pipe "+s.path+" has no reader. The sink waits for one.")
		if !backoff.Wait(ctx, readerWait) {
			return nil, context.Cause(ctx)
		}
	}
}

// lock waits until no other task writes to the file. A broker refuses the commits of a worker that was suspended when
// another one took over its task, but the file system does not refuse its writes. So the successor waits until that worker
// has closed the file or ended. The committed length is read after that.
func (s *sinkTask) lock(ctx context.Context, f *os.File) error {
	for {
		err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
		if !errors.Is(err, syscall.EWOULDBLOCK) {
			s.warnings.Clear(fileLocked, s.path)
			if err != nil {
				return fmt.Errorf("lock %s, which %s requires: %w", s.path, exactlyOnceKey, err)
			}
			return nil
		}
		s.warnings.Add(fileLocked, s.path, "Another process has locked the file "+s.path+", probably a worker that ran the task before. The sink waits until it closes the file. "+
			"If that worker is suspended, resume or kill it.", 1)
		if !backoff.Wait(ctx, readerWait) {
			return context.Cause(ctx)
		}
	}
}

// writeStream writes to a named pipe or device. It waits for a slow reader until ctx is done. If
// the reader closes the pipe, the batch is retried.
func (s *sinkTask) writeStream(ctx context.Context, lines []byte) error {
	// Devices that do not support deadlines do not block.
	_ = s.f.SetWriteDeadline(time.Time{})
	defer context.AfterFunc(ctx, func() { _ = s.f.SetWriteDeadline(time.Now()) })()
	_, err := s.f.Write(lines)
	if errors.Is(err, syscall.EPIPE) {
		s.warnings.Set(pipeUnread, s.path, "The reader of the named pipe "+s.path+" has closed it. The sink waits for a new one.")
	} else if err == nil {
		s.warnings.Clear(pipeUnread, s.path)
	}
	return err
}

// checkName checks that the file still has its name. If it was deleted, its lines are lost, and the
// error makes the task write all lines since the last commit again.
func (s *sinkTask) checkName() error {
	if deleted(s.f) {
		return fmt.Errorf("%s was deleted while it was in use; all lines since the last commit will be written to a new file", s.path)
	}
	own, err := s.f.Stat()
	if err != nil {
		return fmt.Errorf("stat %s: %w", s.path, err)
	}
	if now, err := os.Stat(s.path); err != nil || inodeOf(now) != inodeOf(own) {
		s.warnings.Set(fileRenamed, s.path, "The file "+s.path+" was renamed, and the sink still writes to it under its new name. Restart the task to create a new file.")
	} else {
		s.warnings.Clear(fileRenamed, s.path)
	}
	return nil
}
