// SPDX-License-Identifier: Apache-2.0

package signals

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/offset"
	"github.com/connectd/connectd/internal/backoff"
)

// fileChannel reads signals from a file, one per line. It never writes to the file: Debezium 3.7 removes
// the signals that it has read, and loses one on a crash or a concurrent write. It is for one goroutine.
type fileChannel struct {
	path     string
	every    time.Duration
	log      *slog.Logger
	warnings *connect.Warnings
	out      func(ctx context.Context, a Arrival) bool

	// seen is the state of the file when it was last read to its end.
	seen fileState
}

// fileState shows whether a file may have changed.
type fileState struct {
	size     int64
	modified time.Time
}

// run polls the file until ctx ends.
func (c *fileChannel) run(ctx context.Context, from offset.FilePosition) {
	for {
		next, err := c.poll(ctx, from)
		if from = next; ctx.Err() == nil {
			c.warnings.Check(warnUnreadable, c.path, "cannot read signal file; retrying", err)
		}
		if !backoff.Wait(ctx, c.every) {
			return
		}
	}
}

// poll reads new lines and returns the position after them. A missing file has none.
func (c *fileChannel) poll(ctx context.Context, from offset.FilePosition) (offset.FilePosition, error) {
	f, err := os.Open(c.path)
	if errors.Is(err, fs.ErrNotExist) {
		c.seen = fileState{}
		return from, nil
	}
	if err != nil {
		return from, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return from, err
	}
	if !info.Mode().IsRegular() {
		return from, fmt.Errorf("not a regular file: %s", info.Mode().Type())
	}
	now := fileState{size: info.Size(), modified: info.ModTime()}
	if now == c.seen {
		return from, nil
	}
	next, err := c.read(ctx, f, from)
	if err == nil {
		c.seen = now
	}
	return next, err
}

// read handles the lines after a position, or all lines of a new file. A line without an end is still
// being written.
func (c *fileChannel) read(ctx context.Context, f io.ReadSeeker, from offset.FilePosition) (offset.FilePosition, error) {
	sum, same, err := readKnown(f, from)
	if err != nil {
		return from, err
	}
	if !same {
		c.log.Info("signal file was replaced; reading it from the beginning", "file", c.path)
		from = offset.FilePosition{}
		sum = sha256.New()
		if _, err := f.Seek(0, io.SeekStart); err != nil {
			return from, err
		}
	}
	lines := bufio.NewReaderSize(f, 64<<10)
	for {
		line, n, err := nextLine(lines, sum)
		if errors.Is(err, io.EOF) {
			return from, nil
		}
		if err != nil {
			return from, err
		}
		next := offset.FilePosition{Size: from.Size + n, Sum: hex.EncodeToString(sum.Sum(nil))}
		if !c.deliver(ctx, line, next) {
			return from, ctx.Err()
		}
		from = next
	}
}

func (c *fileChannel) deliver(ctx context.Context, line []byte, next offset.FilePosition) bool {
	a := Arrival{Channel: "file", Advance: func(p *offset.Channels) { p.File = next }}
	line = bytes.TrimPrefix(line, []byte("\ufeff")) // a byte order mark
	if len(bytes.TrimSpace(line)) == 0 {
		a.NoSignal = true
		return c.out(ctx, a)
	}
	var err error
	if a.Signal, err = decodeSignal(line); err != nil {
		c.warnings.Note(offset.WarnIgnored, a.Channel, fmt.Sprintf("signal ignored: the line of %s that ends at byte %d: %v", c.path, next.Size, err))
		a.NoSignal = true
	}
	return c.out(ctx, a)
}

// readKnown reads a file up to a position and reports whether the content is still the same. sum is the
// digest of what was read.
func readKnown(f io.Reader, p offset.FilePosition) (sum hash.Hash, same bool, err error) {
	sum = sha256.New()
	n, err := io.CopyN(sum, f, p.Size)
	if err != nil && !errors.Is(err, io.EOF) {
		return sum, false, err
	}
	return sum, n == p.Size && (n == 0 || hex.EncodeToString(sum.Sum(nil)) == p.Sum), nil
}

// nextLine reads a line to its end and adds it to the digest. A line that is too long for a signal is
// truncated, but stays too long.
func nextLine(r *bufio.Reader, sum hash.Hash) (line []byte, n int64, err error) {
	for {
		part, err := r.ReadSlice('\n')
		n += int64(len(part))
		sum.Write(part)
		if room := 2*offset.MaxSignalBytes + 1 - len(line); room > 0 {
			line = append(line, part[:min(len(part), room)]...)
		}
		switch {
		case err == nil:
			return line, n, nil
		case !errors.Is(err, bufio.ErrBufferFull):
			return nil, 0, err
		}
	}
}
