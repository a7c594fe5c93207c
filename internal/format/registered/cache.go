// SPDX-License-Identifier: Apache-2.0

package registered

// Cache keeps at least the entries that were used last, and at most twice its size. It has two
// generations: when the young one is full it becomes the old one, and the previous old one is
// dropped.
type Cache[K comparable, V any] struct {
	size       int
	young, old map[K]V
}

// NewCache returns an empty cache.
func NewCache[K comparable, V any](size int) *Cache[K, V] {
	return &Cache[K, V]{size: max(size, 1), young: map[K]V{}}
}

// Get returns an entry.
func (c *Cache[K, V]) Get(key K) (V, bool) {
	if v, ok := c.young[key]; ok {
		return v, true
	}
	v, ok := c.old[key]
	if ok {
		c.Put(key, v)
	}
	return v, ok
}

// Put adds or replaces an entry.
func (c *Cache[K, V]) Put(key K, v V) {
	if _, known := c.young[key]; !known && len(c.young) >= c.size {
		c.old, c.young = c.young, make(map[K]V, c.size)
	}
	c.young[key] = v
}
