// SPDX-License-Identifier: Apache-2.0

package layer

import "github.com/connectd/connectd/internal/engine/state/changelog"

// PrefetchKeys is the number of keys that Prefetch takes at most.
const PrefetchKeys = 16

// prefetch loads memory into the processor's caches before it is needed. A lookup waits for memory several times in a row;
// those of several keys can wait at the same time.
type prefetch struct {
	hashes [PrefetchKeys]uint64
	sum    uint64 // of what was loaded, so that the compiler keeps the loads
}

// Prefetch loads what lookups of these values will need, in the map and the overlays above it; frozen may be nil.
func (m *Map) Prefetch(keys [][]byte, active, frozen *Overlay) {
	p := &m.prefetch
	for i, key := range keys {
		h := m.hasher.Hash(changelog.TagValue, key)
		p.hashes[i] = h
		p.slot(&m.index, h)
		p.slot(&active.index, h)
		if frozen != nil {
			p.slot(&frozen.index, h)
		}
	}
	for _, h := range p.hashes[:len(keys)] {
		if k := m.index.first(h); k != None {
			p.block(&m.mem, k)
		}
	}
}

// prefetchStored loads the blocks that are about to change.
func (m *Map) prefetchStored(next []written) {
	for _, w := range next {
		if w.stored > Absent {
			m.prefetch.block(&m.mem, w.stored)
		}
	}
}

// slot loads the first slot that a lookup reads.
func (p *prefetch) slot(x *index, h uint64) {
	if len(x.slots) > 0 {
		p.sum += x.slots[x.home(h>>refBits)]
	}
}

// block loads the first two cache lines of a block.
func (p *prefetch) block(b *Blocks, r Ref) {
	block := b.at(r)
	p.sum += uint64(block[0]) + uint64(block[min(64, len(block)-1)])
}
