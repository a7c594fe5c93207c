// SPDX-License-Identifier: Apache-2.0

// Package registrytest lets tests run a schema registry without a broker.
package registrytest

import (
	"context"
	"sync"

	"github.com/connectd/connectd/internal/registry/server"
)

// MemoryStore is a server.Store in memory.
type MemoryStore struct {
	mu      sync.Mutex
	apply   func(server.Record)
	records []server.Record
}

var _ server.Store = (*MemoryStore)(nil)

// NewMemoryStore returns a store with these records.
func NewMemoryStore(records ...server.Record) *MemoryStore { return &MemoryStore{records: records} }

// Open implements server.Store.
func (m *MemoryStore) Open(_ context.Context, apply func(server.Record)) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.apply = apply
	for _, r := range m.records {
		apply(r)
	}
	return nil
}

// Write implements server.Store; writes are sequential.
func (m *MemoryStore) Write(_ context.Context, decide func() ([]server.Record, error)) error {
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

// Sync implements server.Store; all records are already applied.
func (m *MemoryStore) Sync(context.Context) error { return nil }

// Close implements server.Store.
func (m *MemoryStore) Close() error { return nil }

// Records returns the records of the log.
func (m *MemoryStore) Records() []server.Record {
	m.mu.Lock()
	defer m.mu.Unlock()
	return append([]server.Record(nil), m.records...)
}
