// SPDX-License-Identifier: Apache-2.0

package layer

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/connectd/connectd/internal/engine/state/changelog"
)

// collide is a mask that keeps three bits of a hash: the two highest ones and the lowest one that an index uses.
// So most keys share their home slot, and many have equal bits.
const collide = 3<<62 | 1<<refBits

func TestStoreBehavesLikeAMapDespiteCollisions(t *testing.T) {
	for name, mask := range map[string]uint64{"all bits": ^uint64(0), "three bits": collide, "none": 0, "the last home": 1 << 40} {
		t.Run(name, func(t *testing.T) {
			rapid.Check(t, func(t *rapid.T) {
				h := NewHasher()
				h.mask = mask
				s := NewMap(h, true)
				model := map[string]string{}
				key := rapid.Custom(func(t *rapid.T) string { return "\x03" + rapid.StringN(0, 2, 4).Draw(t, "key") })
				t.Repeat(map[string]func(*rapid.T){
					"put": func(t *rapid.T) {
						k, v := key.Draw(t, "k"), string(rapid.SliceOfN(rapid.Byte(), 0, 200).Draw(t, "v"))
						_, at := get(s, k)
						s.Put([]byte(k), []byte(v), rapid.SampledFrom([]Ref{None, at}).Draw(t, "at"))
						model[k] = v
					},
					"remove": func(t *rapid.T) {
						k := key.Draw(t, "k")
						_, at := get(s, k)
						s.remove([]byte(k), rapid.SampledFrom([]Ref{None, at}).Draw(t, "at"))
						delete(model, k)
					},
					"remove one": func(t *rapid.T) {
						if len(model) == 0 {
							return
						}
						k := rapid.SampledFrom(slices.Sorted(maps.Keys(model))).Draw(t, "k")
						s.remove([]byte(k), None)
						delete(model, k)
					},
					"": func(t *rapid.T) { checkStore(t, s, model) },
				})
			})
		})
	}
}

// get returns the value of a key and where the map has it.
func get(m *Map, key string) ([]byte, Ref) {
	rest := []byte(key[1:])
	at := m.Find(m.hasher.Hash(key[0], rest), key[0], rest)
	if at == None {
		return nil, Absent
	}
	return m.ValueAt(at), at
}

func checkStore(t *rapid.T, s *Map, model map[string]string) {
	size := 0
	for k, v := range model {
		got, at := get(s, k)
		if at == Absent || string(got) != v {
			t.Fatalf("get(%q) = %q, at %d, want %q", k, got, at, v)
		}
		size += len(k) + len(v)
	}
	if s.index.count != len(model) || s.size != int64(size) {
		t.Fatalf("%d keys of %d bytes, want %d of %d", s.index.count, s.size, len(model), size)
	}
	var walked, ordered []string
	for next, done := uint64(0), false; !done; {
		next, done = s.Walk(next, func(k Ref) bool {
			walked = append(walked, string(s.KeyAt(k)))
			return false // stop as often as possible
		})
	}
	slices.Sort(walked)
	var c MapCursor
	c.Open(s, nil)
	for c.Seek(nil); c.Key() != nil; c.Next() {
		ordered = append(ordered, string(c.Key()))
	}
	want := slices.Sorted(maps.Keys(model))
	if !slices.Equal(walked, want) || !slices.Equal(ordered, want) {
		t.Fatalf("walked %q, in order %q, want %q", walked, ordered, want)
	}
}

// TestWalkVisitsEachRemainingKeyOnce changes the table between the steps of a walk, as it happens during a
// snapshot. Keys that exist all the time must be visited exactly once.
func TestWalkVisitsEachRemainingKeyOnce(t *testing.T) {
	for name, mask := range map[string]uint64{"all bits": ^uint64(0), "few bits": 0xff << 56, "three bits": collide} {
		t.Run(name, func(t *testing.T) {
			h := NewHasher()
			h.mask = mask
			s := NewMap(h, false)
			key := func(kind byte, i int) []byte {
				return binary.BigEndian.AppendUint64([]byte{changelog.TagValue, kind}, uint64(i))
			}
			for i := range 300 {
				s.Put(key('s', i), nil, None)
				s.Put(key('g', i), nil, None)
			}
			met := map[string]int{}
			steps := 0
			for next, done := uint64(0), false; !done; steps++ {
				next, done = s.Walk(next, func(k Ref) bool {
					met[string(s.KeyAt(k))]++
					return false
				})
				if steps >= 300 {
					continue
				}
				s.remove(key('g', steps), None)
				for j := range 10 {
					s.Put(key('n', 10*steps+j), nil, None)
				}
			}
			for i := range 300 {
				if n := met[string(key('s', i))]; n != 1 {
					t.Fatalf("key %d was visited %d times", i, n)
				}
			}
		})
	}
}

func TestSortedKeysSplitAndRemoveLeaves(t *testing.T) {
	const n = 5 * leafSize
	for name, at := range map[string]func(i int) int{
		"rising":    func(i int) int { return i },
		"falling":   func(i int) int { return n - 1 - i },
		"scattered": func(i int) int { return i * 1021 % n },
	} {
		t.Run(name, func(t *testing.T) {
			h := NewHasher()
			e := NewMap(h, true)
			key := func(i int) []byte { return []byte{byte(i >> 8), byte(i)} }
			for i := range n {
				k := key(at(i))
				e.insert(h.Hash(changelog.TagValue, k), changelog.TagValue, k, k)
			}
			checkOrder(t, e, 0, n, key)
			if name == "rising" && len(e.values.leaves) != n/leafSize {
				t.Fatalf("%d leaves for rising keys, want full ones", len(e.values.leaves))
			}
			for i := range n {
				if at(i) < n/2 {
					k := key(at(i))
					e.remove(append([]byte{changelog.TagValue}, k...), e.Find(h.Hash(changelog.TagValue, k), changelog.TagValue, k))
				}
			}
			checkOrder(t, e, n/2, n, key)
		})
	}
}

func checkOrder(t *testing.T, e *Map, from, to int, key func(int) []byte) {
	t.Helper()
	var c MapCursor
	c.Open(e, nil)
	c.Seek(nil)
	for i := from; i < to; i++ {
		if !bytes.Equal(c.Key(), append([]byte{changelog.TagValue}, key(i)...)) || !bytes.Equal(c.Value(), key(i)) {
			t.Fatalf("key %d is %x with value %x", i, c.Key(), c.Value())
		}
		c.Next()
	}
	if c.Key() != nil {
		t.Fatalf("key %x after the last", c.Key())
	}
}

func TestBlocksDoNotOverlap(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var b Blocks
		type block struct {
			r    Ref
			n    int
			fill byte
		}
		var held []block
		t.Repeat(map[string]func(*rapid.T){
			"alloc": func(t *rapid.T) {
				n := rapid.OneOf(rapid.IntRange(1, 200), rapid.IntRange(1, 70_000)).Draw(t, "n")
				blk := block{b.alloc(n), n, rapid.Byte().Draw(t, "fill")}
				if blk.r <= Tombstone || uint64(blk.r) > refMask {
					t.Fatalf("ref %d", blk.r)
				}
				copy(b.at(blk.r)[:n], bytes.Repeat([]byte{blk.fill}, n))
				held = append(held, blk)
			},
			"release": func(t *rapid.T) {
				if len(held) == 0 {
					return
				}
				i := rapid.IntRange(0, len(held)-1).Draw(t, "i")
				b.release(held[i].r, held[i].n)
				held = slices.Delete(held, i, i+1)
			},
			"reset": func(t *rapid.T) {
				if rapid.IntRange(0, 9).Draw(t, "really") == 0 {
					b.Reset()
					held = nil
				}
			},
			"": func(t *rapid.T) {
				for _, blk := range held {
					if got := b.at(blk.r)[:blk.n]; bytes.Count(got, []byte{blk.fill}) != blk.n {
						t.Fatalf("block %d of %d bytes was overwritten", blk.r, blk.n)
					}
				}
			},
		})
	})
}

func TestSizeClassesFitTheirBlocks(t *testing.T) {
	last := -1
	for n := range maxSmall + 1 {
		class, size := classOf(n)
		if size < n || size%8 != 0 || class < last || class >= classes {
			t.Fatalf("class %d of size %d for %d bytes", class, size, n)
		}
		if n > 16 && size > n+n/4+8 {
			t.Fatalf("size %d for %d bytes", size, n)
		}
		last = class
	}
}

func TestReleasedMemoryIsReused(t *testing.T) {
	s := NewMap(NewHasher(), false)
	value := make([]byte, 1000)
	for i := range 200_000 {
		s.Put([]byte{changelog.TagValue, byte(i % 50)}, value[:i%1000], None)
		if i%3 == 0 {
			s.remove([]byte{changelog.TagValue, byte(i % 50)}, None)
		}
	}
	if held := s.mem.held(); held > 1<<20 {
		t.Fatalf("%d bytes are held for 50 keys", held)
	}
}

// BenchmarkBytesPerKey reports the memory for a key of 16 bytes with a value of 64 bytes.
func BenchmarkBytesPerKey(b *testing.B) {
	const keys = 1_000_000
	for range b.N {
		before := heap()
		s := NewMap(NewHasher(), false)
		value := make([]byte, 64)
		for i := range keys {
			s.Put(binary.BigEndian.AppendUint64(append(make([]byte, 0, 17), changelog.TagValue)[:9], uint64(i)), value, None)
		}
		b.ReportMetric(float64(heap()-before)/keys, "B/key")
		runtime.KeepAlive(s)
	}
}

func heap() uint64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}

// deletedKeys is a layer of deleted keys.
type deletedKeys struct{ at, moves int }

func (d *deletedKeys) Seek([]byte)   {}
func (d *deletedKeys) Next()         { d.at, d.moves = d.at+1, d.moves+1 }
func (d *deletedKeys) Value() []byte { return nil }
func (d *deletedKeys) Key() []byte {
	if d.at > 1000 {
		return nil
	}
	return fmt.Appendf(nil, "%04d", d.at)
}

// The keys after the range of a join are those of other records, and many of them have ended.
func TestIterationDoesNotSearchBeyondItsEnd(t *testing.T) {
	layer := &deletedKeys{}
	var m Merged
	m.Open(nil, nil, layer, []byte("0003"))
	if m.Seek(nil); layer.moves != 3 {
		t.Errorf("passed %d deleted keys, want the 3 before the end", layer.moves)
	}
}
