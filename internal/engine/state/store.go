// SPDX-License-Identifier: Apache-2.0

package state

import (
	"github.com/connectd/connectd/internal/engine/state/changelog"
	"github.com/connectd/connectd/internal/engine/state/layer"
)

// position is how far a store has applied the changelog.
type position struct {
	changelog.Checkpoint
	owner uint64 // the incarnation in the owner record; 0 if none has been read
	last  int64  // the offset of the last record; -1 before the first
	at    int64  // when it was reached, in wall-clock milliseconds
}

// store is the committed state of one table. Returned values may alias it and are valid until the next
// apply. get and cursor are called by the pipeline's goroutine, or by others that hold Tables.mu for
// reading. apply is called by the pipeline's goroutine, which holds Tables.mu for writing.
type store interface {
	// get returns the value of a key. A store that has to copy it allocates from scratch. at is Absent if there
	// is no such key. Otherwise it is where the store has the key, until the key is deleted, or None if that is
	// not known.
	get(h uint64, tag byte, rest []byte, scratch *layer.Blocks) (value []byte, at layer.Ref, err error)
	// cursor returns a cursor for the keys before end; nil for all. It may pass over others.
	cursor(end []byte) (storeCursor, error)
	// apply applies the changes of an overlay together with the new position. After a crash the store has
	// either both or neither.
	apply(o *layer.Overlay, p position) error
	position() position
	// memory returns how many bytes of memory the entries take, without caches.
	memory() int64
	// close closes the store, and persists the applied changes if possible.
	close() error
}

// storeCursor is a cursor that must be closed.
type storeCursor interface {
	layer.Cursor
	// Close releases the cursor and returns the first error of the iteration.
	Close() error
}

// memoryStore keeps a table in memory.
type memoryStore struct {
	data    layer.Map
	pos     position
	changed int64  // bytes applied since the last snapshot was started
	begun   int64  // when the last snapshot was started, in milliseconds
	written uint64 // the number of commits in the last snapshot
}

func newMemoryStore(h layer.Hasher, scans bool) *memoryStore {
	return &memoryStore{data: *layer.NewMap(h, scans), pos: position{Checkpoint: changelog.EmptyCheckpoint, last: -1}}
}

func (s *memoryStore) get(h uint64, tag byte, rest []byte, _ *layer.Blocks) ([]byte, layer.Ref, error) {
	k := s.data.Find(h, tag, rest)
	if k == layer.None {
		return nil, layer.Absent, nil
	}
	return s.data.ValueAt(k), k, nil
}

func (s *memoryStore) cursor(end []byte) (storeCursor, error) {
	c := new(layer.MapCursor)
	c.Open(&s.data, end)
	return c, nil
}

func (s *memoryStore) position() position { return s.pos }

func (s *memoryStore) memory() int64 { return s.data.Held() }

func (s *memoryStore) close() error { return nil }

func (s *memoryStore) apply(o *layer.Overlay, p position) error {
	if o.Clears() {
		s.written = 0
	}
	s.changed += o.Size()
	s.pos = p
	s.data.Apply(o)
	return nil
}
