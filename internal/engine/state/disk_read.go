// SPDX-License-Identifier: Apache-2.0

package state

import (
	"errors"
	"sync"

	"github.com/cockroachdb/pebble/v2"

	"github.com/connectd/connectd/internal/engine/state/changelog"
	"github.com/connectd/connectd/internal/engine/state/layer"
)

// readerAge is how long a reader is reused, in milliseconds. A reader sees the files that the database had when
// it was opened: it is slower than a new one after a compaction, and keeps them from being deleted.
const readerAge = 1000

// readers reuses the iterators of a database, since opening one costs more than most reads. For keys that do
// not exist, an iterator is faster than DB.Get, which ignores the Bloom filters of the lowest level. It is safe
// for concurrent use.
type readers struct {
	db  *pebble.DB
	now func() int64

	mu    sync.Mutex
	idle  []reader
	epoch int // incremented when changes have been written that the readers so far do not see
}

// reader iterates over the database as it was when the reader was opened.
type reader struct {
	it     *pebble.Iterator
	epoch  int
	opened int64 // in milliseconds
	valid  bool
	end    []byte // it does not search for keys from here on; nil for none
}

var _ layer.Cursor = (*reader)(nil)

// take returns a reader, which has to be given back with put.
func (r *readers) take() (reader, error) {
	now := r.now()
	r.mu.Lock()
	defer r.mu.Unlock()
	if n := len(r.idle); n > 0 {
		taken := r.idle[n-1]
		r.idle = r.idle[:n-1]
		if now-taken.opened < readerAge {
			return taken, nil
		}
		if err := taken.it.Close(); err != nil {
			return reader{}, err
		}
	}
	it, err := r.db.NewIter(&pebble.IterOptions{UpperBound: []byte{changelog.TagValue + 1}, UseL6Filters: true})
	return reader{it: it, epoch: r.epoch, opened: now}, err
}

// put gives a reader back. It returns the error of its last operation.
func (r *readers) put(used reader) error {
	if err := used.it.Error(); err != nil {
		return errors.Join(err, used.it.Close())
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if used.epoch != r.epoch {
		return used.it.Close()
	}
	used.end = nil
	r.idle = append(r.idle, used)
	return nil
}

// get returns a value, which it copies to scratch.
func (r *readers) get(key []byte, scratch *layer.Blocks) (value []byte, found bool, err error) {
	in, err := r.take()
	if err != nil {
		return nil, false, err
	}
	if in.it.SeekPrefixGE(key) {
		value, err = in.it.ValueAndErr()
		value, found = scratch.Join(0, value)[1:], err == nil
	}
	return value, found, errors.Join(err, r.put(in))
}

// renew closes the idle readers, so that later reads see the current state of the database.
func (r *readers) renew() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.epoch++
	var errs []error
	for _, in := range r.idle {
		errs = append(errs, in.it.Close())
	}
	r.idle = r.idle[:0]
	return errors.Join(errs...)
}

func (r *reader) Seek(key []byte) { r.valid = r.it.SeekGEWithLimit(key, r.end) == pebble.IterValid }

func (r *reader) Next() { r.valid = r.it.NextWithLimit(r.end) == pebble.IterValid }

func (r *reader) Key() []byte {
	if !r.valid {
		return nil
	}
	return r.it.Key()
}

// Value returns the value of the key. An error is returned by put.
func (r *reader) Value() []byte {
	if v, _ := r.it.ValueAndErr(); v != nil {
		return v
	}
	return []byte{} // a database holds no deletions
}
