// SPDX-License-Identifier: Apache-2.0

package recordbatch

import (
	"fmt"
	"unsafe"

	"github.com/connectd/connectd/internal/compression"
)

// The memory that a fetched record and each of its headers take besides their bytes.
const (
	recordMemory = int(unsafe.Sizeof(Record{}))
	headerMemory = int(unsafe.Sizeof(Header{}))
)

const (
	// leastBatchMemory is what a batch may take however low the memory limit is.
	leastBatchMemory = 16 << 20
	// mostResponseMemory is the memory after which the rest of a response is fetched again.
	mostResponseMemory = 64 << 20
)

// BatchTooLargeError says that the next batch of a partition takes too much memory when it is decompressed.
type BatchTooLargeError struct {
	// Last is the last offset of the batch.
	Last int64
	// Limit is the limit in bytes.
	Limit int
}

// Error names the limit and the fix.
func (e *BatchTooLargeError) Error() string {
	fix := "raise memory.max.bytes, or "
	if e.Limit == compression.MaxSize {
		fix = ""
	}
	return fmt.Sprintf("the batch up to offset %d takes more than %d bytes when it is decompressed: %scontinue at offset %d", e.Last, e.Limit, fix, e.Last+1)
}

// Budget limits the memory of the records of one response. The limits of a request only count compressed bytes.
type Budget struct {
	batch int // the limit of one batch
	left  int // no further batch is decoded when this is used up
}

// NewBudget returns the budget of a consumer with this memory limit; 0 is none. A response gets a quarter, since the next
// ones are decoded while the caller holds it.
func NewBudget(limit int64) *Budget {
	if limit <= 0 {
		return &Budget{batch: compression.MaxSize, left: mostResponseMemory}
	}
	return &Budget{batch: int(min(max(limit, leastBatchMemory), compression.MaxSize)), left: int(min(limit/4+1, mostResponseMemory))}
}
