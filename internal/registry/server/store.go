// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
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
