// SPDX-License-Identifier: Apache-2.0

package state

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/connectd/connectd/internal/engine/state/changelog"
	"github.com/connectd/connectd/internal/engine/state/layer"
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
	if err := w.json(frameHeader, header{t.label(), begin.file()}); err != nil {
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
	return begin.Commits, w.w.Flush()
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
		e.next, e.indexed = s.data.Walk(e.next, func(k layer.Ref) bool {
			buf = appendEntry(buf, s.data.KeyAt(k), s.data.ValueAt(k))
			return len(buf) < frameBytes
		})
		e.timer = []byte{changelog.TagTimer}
		return buf
	}
	var c layer.MapCursor
	c.Open(&s.data, nil)
	for c.Seek(e.timer); len(buf) < frameBytes; c.Next() {
		key := c.Key()
		if key == nil {
			e.done = true
			break
		}
		buf = appendEntry(buf, key, c.Value())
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

// loadSnapshot reads the table's snapshot into a new store.
func (t *Table) loadSnapshot() (store, position, error) {
	f, err := os.Open(t.path(snapshotSuffix))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, position{}, errNoLocal
	}
	if err != nil {
		return nil, position{}, fmt.Errorf("%w: %w", errLocal, err)
	}
	defer f.Close()
	s := newMemoryStore(t.tables.hasher, t.ordered)
	known, err := readSnapshot(bufio.NewReaderSize(f, 2*frameBytes), s, t.label())
	if err != nil {
		return nil, position{}, fmt.Errorf("%w: read %s: %w", errLocal, f.Name(), err)
	}
	s.written = s.pos.Commits
	return s, known, nil
}

// readSnapshot reads a snapshot into a store, and returns the position of the footer.
func readSnapshot(r io.Reader, s *memoryStore, want label) (known position, err error) {
	var magic [len(snapshotMagic)]byte
	if _, err := io.ReadFull(r, magic[:]); err != nil {
		return known, err
	}
	if string(magic[:]) != snapshotMagic {
		return known, errors.New("not a snapshot file")
	}
	in := snapshotReader{r: r}
	first, err := in.next()
	if err != nil {
		return known, err
	}
	var h header
	if err := in.json(frameHeader, first, &h); err != nil {
		return known, err
	}
	if err := h.Label.check(want); err != nil {
		return known, err
	}
	if s.pos, err = h.Position.position(); err != nil {
		return known, err
	}
	for {
		content, err := in.next()
		if err != nil {
			return known, err
		}
		if content[0] == frameEntries {
			if err := s.load(content[1:]); err != nil {
				return known, err
			}
			continue
		}
		return in.footer(content)
	}
}

// load adds the entries of a frame to the store.
func (s *memoryStore) load(b []byte) error {
	for len(b) > 0 {
		key, rest, ok := cutBytes(b)
		if !ok {
			return errors.New("truncated entry")
		}
		value, rest, ok := cutBytes(rest)
		if !ok {
			return errors.New("truncated entry")
		}
		if err := changelog.CheckKey(key); err != nil {
			return err
		}
		s.data.Put(key, value, layer.None)
		b = rest
	}
	return nil
}

func cutBytes(b []byte) (field, rest []byte, ok bool) {
	n, k := binary.Uvarint(b)
	if k <= 0 || n > uint64(len(b)-k) {
		return nil, nil, false
	}
	return b[k : k+int(n)], b[k+int(n):], true
}

// snapshotReader reads the frames of a snapshot.
type snapshotReader struct {
	r      io.Reader
	frames int
	buf    bytes.Buffer
}

// next returns the content of the next frame, which is never empty. It is valid until the next call.
func (r *snapshotReader) next() ([]byte, error) {
	var h [frameHeaderLen]byte
	if _, err := io.ReadFull(r.r, h[:]); err != nil {
		return nil, fmt.Errorf("read frame %d: %w", r.frames, err)
	}
	n := int64(binary.LittleEndian.Uint32(h[:]))
	// The length may be corrupt, so do not allocate it in advance.
	r.buf.Reset()
	if _, err := io.CopyN(&r.buf, r.r, n); err != nil {
		return nil, fmt.Errorf("read frame %d: %w", r.frames, err)
	}
	b := r.buf.Bytes()
	if n == 0 || crc32.Checksum(b, castagnoli) != binary.LittleEndian.Uint32(h[4:]) {
		return nil, fmt.Errorf("frame %d is corrupt", r.frames)
	}
	r.frames++
	return b, nil
}

// json decodes the content of the current frame, which must have this type.
func (r *snapshotReader) json(kind byte, content []byte, v any) error {
	if content[0] != kind {
		return fmt.Errorf("frame %d has unexpected type %q", r.frames-1, content[0])
	}
	return json.Unmarshal(content[1:], v)
}

// footer reads the last frame; nothing may follow it.
func (r *snapshotReader) footer(content []byte) (known position, err error) {
	var f snapshotFooter
	if err := r.json(frameFooter, content, &f); err != nil {
		return known, err
	}
	if f.Frames != r.frames-1 {
		return known, fmt.Errorf("found %d of %d frames", r.frames-1, f.Frames)
	}
	if n, _ := io.Copy(io.Discard, r.r); n != 0 {
		return known, fmt.Errorf("%d bytes after the end", n)
	}
	return f.Position.position()
}
