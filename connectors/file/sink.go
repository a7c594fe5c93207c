// SPDX-License-Identifier: Apache-2.0

package file

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"

	"io/fs"
	"syscall"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/backoff"
	"github.com/connectd/connectd/internal/java/javatext"
	"github.com/connectd/connectd/internal/stdio"
)

// sinkTask writes each record as a line.
type sinkTask struct {
	stdout   io.Writer
	log      *slog.Logger
	warnings *connect.Warnings
	path     string
	f        *os.File // nil for standard output
	stream   bool     // f is not a regular file, so writes cannot be undone
	once     bool
	owned    map[connect.TopicPartition]bool
	length   int64 // expected length of the file
	renewed  int64 // see committedLength
	buf      []byte
}

// maxBuffer limits the buffer that the task retains between batches.
const maxBuffer = 4 << 20

// Start opens the file and creates it if necessary.
func (s *sinkTask) Start(ctx context.Context, c connect.SinkTaskContext) error {
	s.owned = make(map[connect.TopicPartition]bool)
	s.log, s.warnings = c.Log, c.Warnings
	s.path, s.once = c.Config.String(fileKey), c.Config.Bool(exactlyOnceKey)
	if s.path == "" {
		return nil
	}
	f, err := s.openSink(ctx)
	if err != nil {
		return fmt.Errorf("open file: %w", err)
	}
	s.f = f
	info, err := f.Stat()
	if err != nil {
		return fmt.Errorf("stat %s: %w", s.path, err)
	}
	s.stream = !info.Mode().IsRegular()
	if s.once && s.stream {
		return fmt.Errorf("%s is not a regular file, which %s requires", s.path, exactlyOnceKey)
	}
	if s.once {
		if err := s.lock(ctx, f); err != nil {
			return err
		}
	}
	if s.length, err = f.Seek(0, io.SeekEnd); err != nil && !s.stream {
		return fmt.Errorf("find the end of %s: %w", s.path, err)
	}
	return syncDir(s.path)
}

// Open truncates the file to its committed length if exactly.once is set. It does so only when the
// task has no partitions yet, since all partitions share the file.
func (s *sinkTask) Open(_ context.Context, at []connect.TopicOffset) error {
	first := len(s.owned) == 0
	for _, o := range at {
		s.owned[o.TopicPartition] = true
	}
	if !s.once || !first || len(at) == 0 {
		return nil
	}
	committed, err := s.committed(at)
	if err != nil {
		return err
	}
	if committed.Length > s.length {
		s.warnings.Add(fileShorter, s.path, fmt.Sprintf("The file %s had %d bytes at the last commit and has %d now: committed lines were removed or moved. "+
			"The sink continues with the first uncommitted record.", s.path, committed.Length, s.length), 1)
		committed.Length, committed.Renewed = s.length, committed.Renewed+1
		if err := s.saveInitial(committed); err != nil {
			return err
		}
	}
	s.renewed = committed.Renewed
	if committed.Length < s.length {
		s.log.Info("truncating file to its committed length", "file", s.path, "size", s.length, "committed", committed.Length)
		return s.truncate(committed.Length)
	}
	return nil
}

func (s *sinkTask) truncate(length int64) error {
	if err := s.f.Truncate(length); err != nil {
		return fmt.Errorf("truncate %s: %w", s.path, err)
	}
	s.length = length
	return nil
}

// Put writes the lines of the batch in one call. A partial write is undone, so that the batch can
// be retried.
func (s *sinkTask) Put(ctx context.Context, b *connect.Batch) error {
	s.buf = s.buf[:0]
	for i := range b.Records {
		s.buf = append(javatext.Append(s.buf, b.Records[i].Value), '\n')
	}
	if len(s.buf) == 0 {
		return nil
	}
	err := s.write(ctx, s.buf)
	if err != nil || cap(s.buf) > maxBuffer {
		s.buf = nil
	}
	return err
}

func (s *sinkTask) write(ctx context.Context, lines []byte) error {
	if s.f == nil {
		if err := stdio.Write(ctx, s.stdout, lines); err != nil {
			return fmt.Errorf("write standard output: %w", err)
		}
		return nil
	}
	if s.stream {
		if err := s.writeStream(ctx, lines); err != nil {
			return connect.Retriable(fmt.Errorf("write %s: %w", s.path, err))
		}
		return nil
	}
	n, err := s.f.Write(lines)
	s.length += int64(n)
	if err == nil {
		return nil
	}
	err = fmt.Errorf("write %s: %w", s.path, err)
	if n > 0 {
		if back := s.undoWrite(int64(n)); back != nil {
			return errors.Join(err, back)
		}
	}
	return connect.Retriable(err)
}

// undoWrite removes the last n bytes. With exactly.once, it fails if another process has appended
// to the file.
func (s *sinkTask) undoWrite(n int64) error {
	end, err := s.f.Seek(0, io.SeekEnd)
	if err != nil {
		return err
	}
	if s.once && end != s.length {
		return fmt.Errorf("%s was modified by another process", s.path)
	}
	if !s.once {
		s.length = end
	}
	return s.truncate(s.length - n)
}

// Flush syncs the file. With exactly.once, its length becomes the metadata of the offsets.
func (s *sinkTask) Flush(_ context.Context, offsets []connect.TopicOffset) ([]connect.TopicOffset, error) {
	if s.f == nil || s.stream {
		return offsets, nil
	}
	if err := s.f.Sync(); err != nil {
		return nil, fmt.Errorf("sync %s: %w", s.path, err)
	}
	if err := s.checkName(); err != nil {
		return nil, err
	}
	if !s.once {
		return offsets, nil
	}
	out := make([]connect.TopicOffset, len(offsets))
	for i, o := range offsets {
		o.Metadata = committedLength{absolute(s.path), s.length, s.renewed}.metadata()
		out[i] = o
	}
	return out, nil
}

// syncDir makes the directory entry of a new file durable.
func syncDir(path string) error {
	dir, err := os.Open(filepath.Dir(path))
	if err != nil {
		return fmt.Errorf("open directory: %w", err)
	}
	defer dir.Close()
	if err := dir.Sync(); err != nil {
		return fmt.Errorf("sync directory: %w", err)
	}
	return nil
}

// Close implements connect.SinkTask. There is nothing to close, since all partitions share the
// file.
func (s *sinkTask) Close(_ context.Context, ps []connect.TopicPartition) error {
	for _, p := range ps {
		delete(s.owned, p)
	}
	return nil
}

// Stop closes the file.
func (s *sinkTask) Stop(context.Context) error {
	if s.f == nil {
		return nil
	}
	err := s.f.Close()
	s.f = nil
	if err != nil {
		return fmt.Errorf("close %s: %w", s.path, err)
	}
	return nil
}

var _ connect.SinkTask = (*sinkTask)(nil)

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
