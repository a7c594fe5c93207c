// SPDX-License-Identifier: Apache-2.0

package registered

import "github.com/connectd/connectd/internal/budget"

// Cache keeps at least the entries that were used last, and at most twice its size. It has two
// generations: when the young one is full it becomes the old one, and the previous old one is
// dropped. A generation is also full at [budget.Cache] bytes.
type Cache[K comparable, V any] struct {
	size       int
	bytes      int // of young
	young, old map[K]cached[V]
}

type cached[V any] struct {
	value V
	bytes int
}

// NewCache returns an empty cache.
func NewCache[K comparable, V any](size int) *Cache[K, V] {
	return &Cache[K, V]{size: max(size, 1), young: map[K]cached[V]{}}
}

// Get returns an entry.
func (c *Cache[K, V]) Get(key K) (V, bool) {
	if e, ok := c.young[key]; ok {
		return e.value, true
	}
	e, ok := c.old[key]
	if ok {
		c.Put(key, e.value, e.bytes)
	}
	return e.value, ok
}

// Put adds or replaces an entry, which keeps schemas of this many bytes in memory.
func (c *Cache[K, V]) Put(key K, v V, bytes int) {
	c.bytes += bytes - c.young[key].bytes
	delete(c.young, key)
	if len(c.young) >= c.size || c.bytes > budget.Cache {
		c.old, c.young, c.bytes = c.young, map[K]cached[V]{}, bytes
	}
	c.young[key] = cached[V]{v, bytes}
}
