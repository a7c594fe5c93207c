// SPDX-License-Identifier: Apache-2.0

package reshape

import (
	"github.com/connectd/connectd/connect"
)

// MaxSchemas limits the number of schemas in a Cache.
const MaxSchemas = 1024

// Cache caches what was derived from schemas, by their pointers. Consecutive records usually
// have the same schema, so the last one is found with one comparison. It must not be used by two
// goroutines at once.
type Cache[T any] struct {
	last *connect.Schema
	was  T
	all  map[*connect.Schema]T
}

// Get returns what was derived from a schema, and false if nothing was.
func (c *Cache[T]) Get(s *connect.Schema) (T, bool) {
	if s == c.last && s != nil {
		return c.was, true
	}
	made, ok := c.all[s]
	if ok {
		c.last, c.was = s, made
	}
	return made, ok
}

// Of returns what was derived from a schema, and calls plan for a new schema.
func (c *Cache[T]) Of(s *connect.Schema, plan func(*connect.Schema) (T, error)) (T, error) {
	made, ok := c.Get(s)
	if ok {
		return made, nil
	}
	made, err := plan(s)
	if err == nil {
		c.Put(s, made)
	}
	return made, err
}

// Put stores what was derived from a schema. A full cache is emptied first.
func (c *Cache[T]) Put(s *connect.Schema, made T) {
	if c.all == nil || len(c.all) >= MaxSchemas {
		c.all = map[*connect.Schema]T{}
	}
	c.all[s] = made
	c.last, c.was = s, made
}
