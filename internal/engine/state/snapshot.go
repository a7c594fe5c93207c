// SPDX-License-Identifier: Apache-2.0

package state

import (
	"bufio"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
)

// A snapshot file consists of a magic number and frames. A frame has the length of its content, the CRC-32C of
// the content, and the content, whose first byte is the type of the frame. The first frame is the header, the
// last one the footer; between them are frames with entries.
const (
	snapshotMagic  = "cdstate\x01"
	frameHeaderLen = 8
	frameHeader    = 'h'
	frameEntries   = 'e'
	frameFooter    = 'f'
	frameBytes     = 64 << 10
	snapshotSuffix = "snapshot"
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// filePosition is the JSON form of a position in local stores.
type filePosition struct {
	Head  []byte `json:"head"`
	Owner uint64 `json:"owner"`
	Last  int64  `json:"last"`
	At    int64  `json:"at"`
}

func (p position) file() filePosition {
	return filePosition{Head: p.checkpoint.encode(), Owner: p.owner, Last: p.last, At: p.at}
}

func (f filePosition) position() (position, error) {
	h, err := decodeCheckpoint(f.Head)
	return position{checkpoint: h, owner: f.Owner, last: f.Last, at: f.At}, err
}

// snapshotHeader is the first frame of a snapshot. Position is that of the store when writing started. Entries
// may be newer; the changelog is replayed from Position.
type snapshotHeader struct {
	Label    label        `json:"label"`
	Position filePosition `json:"position"`
}

// snapshotFooter is the last frame of a snapshot. Position is that of the store when writing ended.
type snapshotFooter struct {
	Frames   int          `json:"frames"`
	Position filePosition `json:"position"`
}

// snapshotWriter writes the frames of a snapshot.
type snapshotWriter struct {
	w      *bufio.Writer
	frames int
}

func (w *snapshotWriter) frame(content []byte) error {
	var h [frameHeaderLen]byte
	binary.LittleEndian.PutUint32(h[:], uint32(len(content)))
	binary.LittleEndian.PutUint32(h[4:], crc32.Checksum(content, castagnoli))
	w.frames++
	if _, err := w.w.Write(h[:]); err != nil {
		return err
	}
	_, err := w.w.Write(content)
	return err
}

func (w *snapshotWriter) json(kind byte, v any) error {
	b, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return w.frame(append([]byte{kind}, b...))
}

// writeSnapshot writes the table's store to a temporary file, which then replaces the previous snapshot.
// Tables.mu is only held briefly, so that the pipeline continues; changes applied in the meantime may or may
// not be in the file. It returns the number of commits that the file is guaranteed to contain.
func (t *Table) writeSnapshot(ctx context.Context, s *memoryStore) (commits uint64, err error) {
	path := t.path(snapshotSuffix)
	fresh := path + ".new"
	commits, err = t.writeFile(ctx, s, fresh)
	if err == nil {
		err = os.Rename(fresh, path)
	}
	if err == nil {
		err = syncDir(filepath.Dir(path))
	}
	if err != nil {
		os.Remove(fresh) // a leftover file does no harm
	}
	return commits, err
}

func (t *Table) writeFile(ctx context.Context, s *memoryStore, path string) (commits uint64, err error) {
	f, err := createPrivate(path)
	if err != nil {
		return 0, err
	}
	commits, err = t.writeFrames(ctx, s, f)
	if err == nil {
		err = f.Sync()
	}
	return commits, errors.Join(err, f.Close())
}

func (t *Table) writeFrames(ctx context.Context, s *memoryStore, f io.Writer) (commits uint64, err error) {
	w := &snapshotWriter{w: bufio.NewWriterSize(f, 2*frameBytes)}
	if _, err := w.w.WriteString(snapshotMagic); err != nil {
		return 0, err
	}
	begin := t.committedPosition(s)
	if err := w.json(frameHeader, snapshotHeader{t.label(), begin.file()}); err != nil {
		return 0, err
	}
	if err := t.writeEntries(ctx, s, w); err != nil {
		return 0, err
	}
	end := t.committedPosition(s)
	end.at = t.tables.now()
	if err := w.json(frameFooter, snapshotFooter{w.frames, end.file()}); err != nil {
		return 0, err
	}
	return begin.commits, w.w.Flush()
}

func (t *Table) committedPosition(s *memoryStore) position {
	t.tables.mu.RLock()
	defer t.tables.mu.RUnlock()
	return s.pos
}

// writeEntries writes all entries. The store can change between two frames.
func (t *Table) writeEntries(ctx context.Context, s *memoryStore, w *snapshotWriter) error {
	buf := make([]byte, 0, frameBytes+frameBytes/8)
	var at entryWalk
	for !at.done {
		buf = at.appendTo(append(buf[:0], frameEntries), t, s)
		if err := ctx.Err(); err != nil {
			return err
		}
		if len(buf) == 1 {
			continue
		}
		if err := w.frame(buf); err != nil {
			return err
		}
	}
	return nil
}

// entryWalk is how far the entries of a store have been written: first those of the index, then the timers.
type entryWalk struct {
	next    uint64 // in the index
	indexed bool   // all of the index are written
	timer   []byte // the first timer that is not written
	done    bool
}

// appendTo fills a frame with the next entries.
func (e *entryWalk) appendTo(buf []byte, t *Table, s *memoryStore) []byte {
	t.tables.mu.RLock()
	defer t.tables.mu.RUnlock()
	if !e.indexed {
		e.next, e.indexed = s.data.index.walk(e.next, func(k ref) bool {
			buf = appendEntry(buf, s.data.keyAt(k), s.data.valueAt(k))
			return len(buf) < frameBytes
		})
		e.timer = []byte{tagTimer}
		return buf
	}
	c := newPackedCursor(&s.data)
	for c.seek(e.timer); len(buf) < frameBytes; c.next() {
		key := c.key()
		if key == nil {
			e.done = true
			break
		}
		buf = appendEntry(buf, key, c.value())
		e.timer = append(append(e.timer[:0], key...), 0)
	}
	return buf
}

func appendEntry(b, key, value []byte) []byte {
	b = append(binary.AppendUvarint(b, uint64(len(key))), key...)
	return append(binary.AppendUvarint(b, uint64(len(value))), value...)
}

// syncDir makes a rename in the directory durable.
func syncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}
