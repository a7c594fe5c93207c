// SPDX-License-Identifier: Apache-2.0

package compression

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"io"

	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
)

const (
	decompressChunk = 64 << 10
	// maxWindow is the largest zstd window that is accepted: 128 MiB, as in the Java library.
	maxWindow = 128 << 20
	// keptWindow and keptBlock limit the memory that is retained for the next batch.
	keptWindow = 8 << 20
	keptBlock  = 1 << 20
)

// Stream decompresses batches in chunks, one batch at a time. Whatever the size of the
// records, it uses the memory of one chunk and of one codec's window.
type Stream struct {
	src   bytes.Reader
	from  io.Reader
	left  int // number of bytes that may still be decompressed
	ended bool
	err   error
	buf   []byte

	gzip   *gzip.Reader
	lz4    *lz4.Reader
	zstd   *zstd.Decoder
	snappy snappyReader
}

// Open starts reading records of at most limit bytes.
func (u *Stream) Open(codec int, src []byte, limit int) {
	if u.buf == nil {
		u.buf = make([]byte, decompressChunk)
	}
	u.src.Reset(src)
	u.left, u.ended = limit, false
	if u.from, u.err = u.reader(codec, src); u.err != nil {
		u.ended = true
	}
}

// Err returns why decompression has stopped; nil at the end of the records.
func (u *Stream) Err() error { return u.err }

// Close releases the batch, and memory that is rarely needed.
func (u *Stream) Close() {
	u.src.Reset(nil)
	u.from = nil
	u.snappy.src = nil
	if cap(u.snappy.buf) > keptBlock {
		u.snappy.buf = nil
	}
}

func (u *Stream) reader(codec int, src []byte) (io.Reader, error) {
	switch codec {
	case Gzip:
		if u.gzip == nil {
			u.gzip = new(gzip.Reader)
		}
		return u.gzip, u.gzip.Reset(&u.src)
	case Snappy:
		u.snappy.open(src)
		return &u.snappy, nil
	case LZ4:
		if u.lz4 == nil {
			u.lz4 = lz4.NewReader(nil)
		}
		u.lz4.Reset(&u.src)
		return u.lz4, nil
	case Zstd:
		return u.zstdReader(src)
	}
	return nil, errUnknownCodec
}

func (u *Stream) zstdReader(src []byte) (io.Reader, error) {
	var head zstd.Header
	if err := head.Decode(src); err != nil {
		return nil, err
	}
	if head.WindowSize <= keptWindow && u.zstd != nil {
		return u.zstd, u.zstd.Reset(&u.src)
	}
	d, err := zstd.NewReader(&u.src, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true), zstd.WithDecoderMaxWindow(maxWindow))
	if err == nil && head.WindowSize <= keptWindow {
		u.zstd = d
	}
	return d, err
}

// Next returns rest, the unread part of the previous chunk, followed by more data: at least n
// bytes, and fewer only at the end or after an error.
func (u *Stream) Next(rest []byte, n int) []byte {
	have := copy(u.buf, rest)
	for idle := 0; have < n && !u.ended; idle++ {
		m, err := u.from.Read(u.buf[have:])
		have += m
		u.left -= m
		switch {
		case u.left < 0:
			u.err = ErrTooLarge
		case err != nil && err != io.EOF:
			u.err = err
		case m > 0:
			idle = 0
		case err == nil && idle == 100:
			u.err = io.ErrNoProgress
		}
		u.ended = u.err != nil || err != nil
	}
	return u.buf[:have]
}

// snappyReader reads a raw snappy block, or the framing of the Java clients: a header of 16
// bytes, then length-prefixed blocks.
type snappyReader struct {
	src    []byte
	framed bool
	buf    []byte
	block  []byte // unread part of the block in buf
}

func (s *snappyReader) open(src []byte) {
	s.src, s.block = src, nil
	if s.framed = len(src) >= 16 && bytes.HasPrefix(src, xerialMagic); s.framed {
		s.src = src[16:]
	}
}

// Read returns data of at most one block.
func (s *snappyReader) Read(p []byte) (int, error) {
	for len(s.block) == 0 {
		if len(s.src) == 0 {
			return 0, io.EOF
		}
		block, err := s.next()
		if err != nil {
			return 0, err
		}
		if _, err = snappyLength(block); err != nil {
			return 0, err
		}
		if s.block, err = s2.Decode(s.buf[:cap(s.buf)], block); err != nil {
			return 0, err
		}
		if cap(s.block) > cap(s.buf) {
			s.buf = s.block
		}
	}
	n := copy(p, s.block)
	s.block = s.block[n:]
	return n, nil
}

// next returns the next compressed block.
func (s *snappyReader) next() (block []byte, err error) {
	if !s.framed {
		block, s.src = s.src, nil
		return block, nil
	}
	if len(s.src) < 4 {
		return nil, errBadSnappy
	}
	n := int64(binary.BigEndian.Uint32(s.src))
	if n > int64(len(s.src)-4) {
		return nil, errBadSnappy
	}
	block, s.src = s.src[4:4+n], s.src[4+n:]
	return block, nil
}
