// SPDX-License-Identifier: Apache-2.0

package file

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"sync"
)

const (
	// blockBytes is the distance between the intermediate values of a checksum.
	blockBytes = 4 << 10
	// wholeBytes is the highest position up to which a file is compared completely.
	wholeBytes = 16 << 20
)

// checksum is the CRC-32C of the bytes of a file before a position. With its values at the last two block boundaries,
// the last 4 to 8 KiB can be compared on their own.
type checksum struct {
	older, newer uint32 // at the boundary before the last one, and at the last one
	all          uint32 // at the position
	unknown      bool   // the offset has none
}

// String returns the encoding of a checksum in offsets.
func (c checksum) String() string { return fmt.Sprintf("%x-%x-%x", c.older, c.newer, c.all) }

func parseChecksum(s string) (c checksum) {
	if n, err := fmt.Sscanf(s, "%x-%x-%x", &c.older, &c.newer, &c.all); err != nil || n != 3 {
		return checksum{unknown: true}
	}
	return c
}

// add returns the checksum after the bytes b, which are at this position of the file.
func (c checksum) add(position int64, b []byte) checksum {
	table := crc32.MakeTable(crc32.Castagnoli)
	end := position + int64(len(b))
	for _, boundary := range [...]int64{recentFrom(end), end - end%blockBytes} {
		if boundary > position {
			n := boundary - position
			c.all = crc32.Update(c.all, table, b[:n])
			c.older, c.newer = c.newer, c.all
			b, position = b[n:], boundary
		}
	}
	c.all = crc32.Update(c.all, table, b)
	return c
}

// recentFrom returns the position that checksum.older belongs to.
func recentFrom(position int64) int64 { return max(position/blockBytes-1, 0) * blockBytes }

var readBuffers = sync.Pool{New: func() any { return new([64 << 10]byte) }}

// addRange is add for bytes that it reads from f. It returns io.EOF if the file is shorter.
func (c checksum) addRange(f *os.File, from, to int64) (checksum, error) {
	buf := readBuffers.Get().(*[64 << 10]byte)
	defer readBuffers.Put(buf)
	for from < to {
		piece := buf[:min(to-from, int64(len(buf)))]
		if _, err := f.ReadAt(piece, from); err != nil {
			return c, err
		}
		c, from = c.add(from, piece), from+int64(len(piece))
	}
	return c, nil
}

// checksumOf computes the checksum for a position that has none, as far as it will be compared. If the file has just been
// truncated, the result does not match it.
func checksumOf(f *os.File, position int64) (checksum, error) {
	from := int64(0)
	if position > wholeBytes {
		from = recentFrom(position)
	}
	c, err := checksum{}.addRange(f, from, position)
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return c, err
}

// endsIn reports whether the last bytes before the position are the same in f.
func (p filePosition) endsIn(f *os.File) bool {
	c, err := checksum{all: p.sum.older}.addRange(f, recentFrom(p.bytes), p.bytes)
	return agrees(c.all == p.sum.all, err)
}

// wholeIn reports whether all bytes before the position are the same in f.
func (p filePosition) wholeIn(f *os.File) bool {
	c, err := checksum{}.addRange(f, 0, p.bytes)
	return agrees(c.all == p.sum.all, err)
}

// agrees returns the result of a comparison. A file that cannot be read does not count as rewritten, since all its lines
// would be repeated; the next read reports the error.
func agrees(equal bool, err error) bool {
	if err != nil {
		return !errors.Is(err, io.EOF)
	}
	return equal
}
