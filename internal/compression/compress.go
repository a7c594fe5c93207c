// SPDX-License-Identifier: Apache-2.0

package compression

import (
	"slices"
	"sync"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/snappy/xerial"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
)

var compressors = sync.Pool{New: func() any { return new(compressor) }}

// compressor has the encoders, which are expensive to create.
type compressor struct {
	out  tail
	gzip *gzip.Writer
	lz4  *lz4.Writer
	zstd *zstd.Encoder
}

// tail is a writer that appends to b.
type tail struct{ b []byte }

func (t *tail) Write(p []byte) (int, error) {
	t.b = append(t.b, p...)
	return len(p), nil
}

// Compress appends src to dst, compressed with the codec as the Java client does it.
func Compress(codec int, dst, src []byte) ([]byte, error) {
	c := compressors.Get().(*compressor)
	defer compressors.Put(c)
	switch codec {
	case None:
		return append(dst, src...), nil
	case Gzip:
		return c.appendGzip(dst, src)
	case Snappy:
		return appendSnappy(dst, src), nil
	case LZ4:
		return c.appendLZ4(dst, src)
	case Zstd:
		return c.appendZstd(dst, src)
	}
	return nil, errUnknownCodec
}

func (c *compressor) appendGzip(dst, src []byte) ([]byte, error) {
	if c.gzip == nil {
		c.gzip = gzip.NewWriter(nil)
	}
	c.out.b = dst
	c.gzip.Reset(&c.out)
	if _, err := c.gzip.Write(src); err != nil {
		return nil, err
	}
	err := c.gzip.Close()
	return c.taken(), err
}

func (c *compressor) appendLZ4(dst, src []byte) ([]byte, error) {
	if c.lz4 == nil {
		c.lz4 = lz4.NewWriter(nil)
		// As the Java client does: no content checksum, since the batch has its own.
		if err := c.lz4.Apply(lz4.BlockSizeOption(lz4.Block64Kb), lz4.ChecksumOption(false)); err != nil {
			return nil, err
		}
	}
	c.out.b = dst
	c.lz4.Reset(&c.out)
	if _, err := c.lz4.Write(src); err != nil {
		return nil, err
	}
	err := c.lz4.Close()
	return c.taken(), err
}

// taken returns the output and releases the reference to it.
func (c *compressor) taken() []byte {
	b := c.out.b
	c.out.b = nil
	return b
}

func (c *compressor) appendZstd(dst, src []byte) ([]byte, error) {
	if c.zstd == nil {
		w, err := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithZeroFrames(true))
		if err != nil {
			return nil, err
		}
		c.zstd = w
	}
	return c.zstd.EncodeAll(src, dst), nil
}

// appendSnappy writes the framing of the Java clients: a header of 16 bytes, then
// length-prefixed blocks.
func appendSnappy(dst, src []byte) []byte {
	const block = 32 << 10 // block size of xerial.Encode
	blocks := (len(src) + block - 1) / block
	dst = slices.Grow(dst, 16+blocks*(4+s2.MaxEncodedLen(block)))
	// The capacity is sufficient, so that the output is appended in place.
	out := xerial.Encode(dst[len(dst):len(dst):cap(dst)], src)
	return dst[:len(dst)+len(out)]
}
