// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"sync"
)

// Store is the log of the registry.
type Store interface {
	// Open calls apply with every record of the log, in order, and returns at its end.
	// Afterwards apply is called with each new record from any writer until Close. Calls of
	// apply are sequential. Open must be called first, and only once.
	Open(ctx context.Context, apply func(Record)) error
	// Write calls decide when all records of the log have been applied and no other writer can
	// append. It appends the returned records atomically, and returns when they have been
	// applied. If another writer intervenes nevertheless, decide is called again. An error of
	// decide is returned unchanged, and nothing is appended.
	Write(ctx context.Context, decide func() ([]Record, error)) error
	// Sync returns when all records that were in the log at the time of the call have been
	// applied.
	Sync(ctx context.Context) error
	// Close stops the calls of apply. It is idempotent.
	Close() error
}

// MemoryStore is a Store in memory.
type MemoryStore struct {
	mu      sync.Mutex
	apply   func(Record)
	records []Record
}

var _ Store = (*MemoryStore)(nil)

// NewMemoryStore returns a store with these records.
func NewMemoryStore(records ...Record) *MemoryStore { return &MemoryStore{records: records} }

// Open implements Store.
func (m *MemoryStore) Open(_ context.Context, apply func(Record)) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.apply = apply
	for _, r := range m.records {
		apply(r)
	}
	return nil
}

// Write implements Store; writes are sequential.
func (m *MemoryStore) Write(_ context.Context, decide func() ([]Record, error)) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	records, err := decide()
	if err != nil {
		return err
	}
	for _, r := range records {
		m.records = append(m.records, r)
		m.apply(r)
	}
	return nil
}

// Sync implements Store; all records are already applied.
func (m *MemoryStore) Sync(context.Context) error { return nil }

// Close implements Store.
func (m *MemoryStore) Close() error { return nil }

// Records returns the records of the log.
func (m *MemoryStore) Records() []Record {
	m.mu.Lock()
	defer m.mu.Unlock()
	return append([]Record(nil), m.records...)
}
