// SPDX-License-Identifier: Apache-2.0

// Package compression compresses and decompresses the records of a batch with the codecs of Kafka. What it
// decompresses is bounded, so that a small batch cannot exhaust memory.
package compression

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"errors"
	"io"
	"sync"

	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
)

// The codecs of record batches.
const (
	None = iota
	Gzip
	Snappy
	LZ4
	Zstd
)

// Names are the values of compression.type, by codec.
var Names = []string{"none", "gzip", "snappy", "lz4", "zstd"}

// MaxSize limits the decompressed size of a batch.
const MaxSize = 256 << 20

// ErrTooLarge says that records exceed their limit when they are decompressed.
var ErrTooLarge = errors.New("decompressed batch is too large")

var (
	errBadSnappy    = errors.New("malformed snappy block or framing")
	errUnknownCodec = errors.New("unknown compression type")
)

// xerialMagic starts the framing of snappy blocks that the Java clients write.
var xerialMagic = []byte("\x82SNAPPY\x00")

// The decoders are expensive to create, start no goroutines when used for whole
// blocks, and are safe for concurrent use.
var (
	zstdReader = sync.OnceValues(func() (*zstd.Decoder, error) {
		return zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true), zstd.WithDecoderMaxMemory(usualSize))
	})
	// zstdCapped decodes no more than fits the buffer.
	zstdCapped = sync.OnceValues(func() (*zstd.Decoder, error) {
		return zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true), zstd.WithDecoderMaxMemory(MaxSize), zstd.WithDecodeAllCapLimit(true))
	})
)

// Decompress decompresses the records of a batch to at most limit bytes; limit must not exceed
// MaxSize. With None the result aliases src.
func Decompress(codec int, src []byte, limit int) ([]byte, error) {
	switch codec {
	case None:
		return src, nil
	case Gzip:
		r, err := gzip.NewReader(bytes.NewReader(src))
		if err != nil {
			return nil, err
		}
		return readBounded(r, limit)
	case Snappy:
		return decompressSnappy(src, limit)
	case LZ4:
		return readBounded(lz4.NewReader(bytes.NewReader(src)), limit)
	case Zstd:
		return decompressZstd(src, limit)
	}
	return nil, errUnknownCodec
}

// usualSize is a size that few batches exceed.
const usualSize = 8 << 20

// decompressZstd allocates little more than limit. The library has its limit per decoder, or in the capacity of the buffer.
func decompressZstd(src []byte, limit int) ([]byte, error) {
	r, err := zstdReader()
	if err != nil {
		return nil, err
	}
	if b, err := r.DecodeAll(src, nil); err == nil && len(b) <= limit {
		return b, nil
	}
	if r, err = zstdCapped(); err != nil {
		return nil, err
	}
	var head zstd.Header
	if err := head.Decode(src); err != nil {
		return nil, err
	}
	if head.FrameContentSize > uint64(limit) {
		return nil, ErrTooLarge
	}
	for size := min(max(len(src)*16, int(head.FrameContentSize)), limit); ; size = min(size*4, limit) {
		b, err := r.DecodeAll(src, make([]byte, 0, size))
		// If the buffer ends within a block, the error is that of a damaged block.
		if full := errors.Is(err, zstd.ErrDecoderSizeExceeded) || err != nil && len(b)+zstdBlock > size; !full {
			return b, err
		}
		if size == limit {
			return nil, ErrTooLarge
		}
	}
}

// zstdBlock is the largest size of a decompressed block.
const zstdBlock = 128 << 10

func readBounded(r io.Reader, limit int) ([]byte, error) {
	b, err := io.ReadAll(io.LimitReader(r, int64(limit)+1))
	if err == nil && len(b) > limit {
		err = ErrTooLarge
	}
	return b, err
}

// decompressSnappy reads a raw snappy block, or the framing of the Java clients: a header of 16
// bytes, then length-prefixed blocks.
func decompressSnappy(src []byte, limit int) ([]byte, error) {
	if len(src) < 16 || !bytes.HasPrefix(src, xerialMagic) {
		return snappyBlock(nil, src, limit)
	}
	var out []byte
	for src = src[16:]; len(src) > 0; {
		if len(src) < 4 {
			return nil, errBadSnappy
		}
		n := int64(binary.BigEndian.Uint32(src))
		if n > int64(len(src)-4) {
			return nil, errBadSnappy
		}
		var err error
		if out, err = snappyBlock(out, src[4:4+n], limit); err != nil {
			return nil, err
		}
		src = src[4+n:]
	}
	return out, nil
}

func snappyBlock(out, src []byte, limit int) ([]byte, error) {
	n, err := snappyLength(src)
	if err != nil {
		return nil, err
	}
	if n > limit-len(out) {
		return nil, ErrTooLarge
	}
	block, err := s2.Decode(nil, src)
	if err != nil {
		return nil, err
	}
	if out == nil {
		return block, nil
	}
	return append(out, block...), nil
}

// snappyLength returns the decompressed length that a block declares. Three bytes can encode at
// most 64; a block that declares more is rejected before memory is allocated for it.
func snappyLength(block []byte) (int, error) {
	n, err := s2.DecodedLen(block)
	if err == nil && n/22 > len(block) {
		err = errBadSnappy
	}
	return n, err
}
