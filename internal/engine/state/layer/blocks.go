// SPDX-License-Identifier: Apache-2.0

package layer

import (
	"encoding/binary"
	"math/bits"
)

// Ref is the location of a block: the number of its chunk, and the offset within the chunk in units of eight
// bytes. It has at most refBits bits, to fit into an index slot.
type Ref uint64

// Refs with a special meaning: the key has no value in this layer, or is deleted.
const (
	None      Ref = 0
	Tombstone Ref = 1
	// Absent says that a store does not have a key, while None says that this is not known.
	Absent = Tombstone
	// Reserved is the last ref before the first block. Callers may give it a meaning.
	Reserved Ref = 2
)

const (
	firstChunk = 4 << 10
	chunkBits  = 20
	maxChunk   = 1 << chunkBits
	offsetBits = chunkBits - 3 // of a ref
	firstBlock = 24            // offset of the first block in chunk 0, after the special refs
	maxSmall   = 64 << 10      // larger blocks get their own chunk
	classes    = 16 + 9*4
)

// Blocks allocates blocks from large chunks, which the garbage collector does not need to scan. Released
// blocks are reused for the same size class. The zero value is ready to use.
type Blocks struct {
	chunks  [][]byte
	current int          // the chunk that new blocks are allocated from
	next    int          // the first free byte in it
	free    [classes]Ref // the first released block of each size class; it contains the ref of the next one
	unused  []int        // numbers of released chunks
	spare   [][]byte     // chunks of the maximum size that were in use before the last reset
}

// classOf returns the size class for n bytes, and the size of its blocks. Up to 128 bytes the sizes are the
// multiples of eight; above there are four classes per power of two.
func classOf(n int) (class, size int) {
	if n <= 128 {
		class = max(n-1, 0) / 8
		return class, (class + 1) * 8
	}
	k := bits.Len(uint(n-1)) - 1
	i := (n - 1 - 1<<k) >> (k - 2)
	return 16 + (k-7)*4 + i, 1<<k + (i+1)<<(k-2)
}

// at returns the bytes from r to the end of its chunk.
func (b *Blocks) at(r Ref) []byte {
	return b.chunks[r>>offsetBits][r<<3&(maxChunk-1):]
}

// alloc returns a block of at least n bytes. Its content is undefined.
func (b *Blocks) alloc(n int) Ref {
	if n > maxSmall {
		return b.chunk(make([]byte, n))
	}
	class, size := classOf(n)
	if r := b.free[class]; r != None {
		b.free[class] = Ref(binary.LittleEndian.Uint64(b.at(r)))
		return r
	}
	if len(b.chunks) == 0 || b.next+size > len(b.chunks[b.current]) {
		b.grow(size)
	}
	r := Ref(b.current)<<offsetBits | Ref(b.next)>>3
	b.next += size
	return r
}

func (b *Blocks) grow(size int) {
	want := firstChunk
	if len(b.chunks) > 0 {
		want = min(2*len(b.chunks[b.current]), maxChunk)
	}
	for want < size+firstBlock {
		want *= 2
	}
	var c []byte
	if n := len(b.spare); n > 0 && want == maxChunk {
		c, b.spare = b.spare[n-1], b.spare[:n-1]
	} else {
		c = make([]byte, want)
	}
	b.current = int(b.chunk(c) >> offsetBits)
	b.next = 0
	if b.current == 0 {
		b.next = firstBlock
	}
}

// chunk adds a chunk and returns the ref of its start.
func (b *Blocks) chunk(c []byte) Ref {
	if n := len(b.unused); n > 0 {
		i := b.unused[n-1]
		b.unused = b.unused[:n-1]
		b.chunks[i] = c
		return Ref(i) << offsetBits
	}
	if len(b.chunks) == 0 && len(c) > maxSmall {
		b.grow(8) // chunk 0 must not be a large block
	}
	b.chunks = append(b.chunks, c)
	return Ref(len(b.chunks)-1) << offsetBits
}

// release frees a block that was allocated with n bytes.
func (b *Blocks) release(r Ref, n int) {
	if n > maxSmall {
		b.chunks[r>>offsetBits] = nil
		b.unused = append(b.unused, int(r>>offsetBits))
		return
	}
	class, _ := classOf(n)
	binary.LittleEndian.PutUint64(b.at(r), uint64(b.free[class]))
	b.free[class] = r
}

// Join copies a tag and the rest of a key into a new block.
func (b *Blocks) Join(tag byte, rest []byte) []byte {
	c := b.at(b.alloc(1 + len(rest)))[: 1+len(rest) : 1+len(rest)]
	c[0] = tag
	copy(c[1:], rest)
	return c
}

// Reset frees all blocks. Chunks are kept for reuse, unless they are much larger than needed: what was in use now will
// probably be needed again.
func (b *Blocks) Reset() {
	if len(b.chunks) == 0 || len(b.chunks) == 1 && b.next == firstBlock {
		return
	}
	keep := b.chunks[b.current]
	if b.current == 0 && b.next < len(keep)/4 && len(keep) > firstChunk {
		keep = make([]byte, firstChunk)
	}
	spare := b.spare[:0]
	for i, c := range b.chunks {
		if i != b.current && len(c) == maxChunk {
			spare = append(spare, c)
		}
	}
	clear(spare[len(spare):cap(spare)])
	clear(b.chunks)
	*b = Blocks{chunks: append(b.chunks[:0], keep), spare: spare, next: firstBlock}
}

// held returns the total size of the chunks in bytes.
func (b *Blocks) held() (n int64) {
	for _, c := range b.chunks {
		n += int64(len(c))
	}
	return n + int64(len(b.spare))*maxChunk
}
