// SPDX-License-Identifier: Apache-2.0

package file

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/backoff"
)

// streamWait is the interval at which the reader checks whether the task is stopping.
const streamWait = 50 * time.Millisecond

// streamReader reads standard input, a named pipe or a device. These have no position: as in Kafka
// Connect, lines that were read but not committed when the task ends are lost.
type streamReader struct {
	tail tail
	in   *os.File
	path string // "" for standard input
	pipe bool   // a named pipe, which may get another writer after the end of its input
	rest []byte // the beginning of an incomplete line
	over int64  // discarded bytes of a line that is too long; rest contains its beginning
	ends bool   // the input has ended
	buf  []byte
}

func newStreamReader(set *settings, in *os.File, now func() time.Time) *streamReader {
	task := &sourceTask{set: *set, now: now}
	return &streamReader{tail: tail{task: task, path: "standard input"}, in: in, buf: make([]byte, 64<<10)}
}

// openStream opens standard input, a named pipe or a device. It returns false if the task reads
// regular files.
func (t *sourceTask) openStream() (bool, error) {
	path, in, pipe := t.set.pattern, os.Stdin, false
	if path != "" {
		info, err := os.Stat(path)
		if err != nil || info.Mode().IsRegular() || info.IsDir() {
			return false, nil // a missing file may be created later
		}
		if in, err = openFile(path); err != nil {
			return true, fmt.Errorf("open file: %w", err)
		}
		pipe = info.Mode()&fs.ModeNamedPipe != 0
	}
	t.stream = newStreamReader(&t.set, in, t.now)
	t.stream.path, t.stream.pipe = path, pipe
	if path != "" {
		t.stream.tail.path = path
	}
	name := t.stream.tail.path
	t.warnings.Add("source_not_replayable", name, "Lines from "+name+" can be read only once: those that were read but not committed when the task ends are lost. "+
		"Use a regular file if that is not acceptable.", 1)
	return true, nil
}

// openFile opens a file for reading. It does not wait for the writer of a named pipe.
func openFile(path string) (*os.File, error) {
	return os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
}

func (r *streamReader) position() connect.Position {
	entry := func(name string, v connect.Value) connect.Value {
		return connect.Map([]connect.MapEntry{{Key: connect.String(name), Value: v}})
	}
	name := connect.Null()
	if r.path != "" {
		name = connect.String(r.path)
	}
	return connect.Position{Partition: entry(filenameField, name), Offset: entry(positionField, connect.Null())}
}

// close closes a pipe or device. Standard input stays open.
func (r *streamReader) close() error {
	if r == nil || r.path == "" {
		return nil
	}
	return r.in.Close()
}

func (r *streamReader) poll(ctx context.Context, b *connect.Batch) error {
	for ctx.Err() == nil {
		if r.ends && len(r.rest) == 0 {
			if !r.pipe {
				<-ctx.Done()
				return nil
			}
			r.ends = false
			backoff.Wait(ctx, streamWait)
			continue
		}
		if !r.ends {
			ready, err := readable(r.in, streamWait)
			if err != nil {
				return fmt.Errorf("wait for %s: %w", r.tail.path, err)
			}
			if !ready {
				continue
			}
			if err := r.fill(); err != nil {
				return err
			}
		}
		if err := r.cut(b); err != nil || len(b.Records) > 0 {
			return err
		}
	}
	return nil
}

// fill reads once and appends to rest.
func (r *streamReader) fill() error {
	if r.pipe { // another process may have read the data in the meantime
		if err := r.in.SetReadDeadline(time.Now().Add(streamWait)); err != nil {
			return fmt.Errorf("read %s: %w", r.tail.path, err)
		}
	}
	n, err := r.in.Read(r.buf)
	r.rest = append(r.rest, r.buf[:n]...)
	if errors.Is(err, io.EOF) {
		r.ends = true
		return nil
	}
	if err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
		return fmt.Errorf("read %s: %w", r.tail.path, err)
	}
	return nil
}

// cut adds a record for each complete line in rest. It ignores the limits of the batch, because the
// lines cannot be read again.
func (r *streamReader) cut(b *connect.Batch) error {
	chunk := b.Arena.Copy(r.rest)
	s := newLineScanner(chunk, r.ends)
	ascii, now := isASCII(chunk), r.tail.task.now().UnixMilli()
	for {
		line, end, ok := s.next()
		if !ok {
			break
		}
		if r.over > 0 {
			r.tail.emitTruncated(b, line, r.over, now)
			r.over = 0
			continue
		}
		if err := r.tail.emit(b, line, end, ascii, now); err != nil {
			return err
		}
	}
	r.rest = append(r.rest[:0], chunk[s.pos:]...)
	if most := r.tail.task.set.maxLine; len(r.rest) > most+1 {
		kept := min(most, longLinePrefix)
		r.over += int64(len(r.rest) - kept)
		r.rest = r.rest[:kept]
	}
	return nil
}

// emitTruncated adds an error record for a line of which over bytes were discarded.
func (t *tail) emitTruncated(b *connect.Batch, line []byte, over, now int64) {
	before := t.at
	t.step(0)
	r := t.addRecord(b, line[:min(len(line), longLinePrefix)], now)
	r.Err = lineError(t.path, before, line, tooLong(int64(len(line))+over, t.task.set.maxLine))
}

// readable waits until f has input or has reached its end.
func readable(f *os.File, wait time.Duration) (bool, error) {
	fds := []unix.PollFd{{Fd: int32(f.Fd()), Events: unix.POLLIN}}
	n, err := unix.Poll(fds, int(wait.Milliseconds()))
	if errors.Is(err, unix.EINTR) {
		return false, nil
	}
	return n > 0, err
}
