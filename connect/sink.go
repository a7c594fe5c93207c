// SPDX-License-Identifier: Apache-2.0

package connect

import (
	"context"
	"log/slog"
)

// SinkTaskContext is what the engine passes to a sink task in Start.
type SinkTaskContext struct {
	Connector string
	Task      int
	Config    Config
	Log       *slog.Logger
	// Warnings receives problems that users must know about although the task keeps running.
	Warnings *Warnings
	// Kafka are the client properties of the worker's Kafka cluster.
	Kafka map[string]string
	// Report handles a record that the sink cannot write, by its index in the batch of the current
	// Put. It applies errors.tolerance: if it returns nil, the record is taken care of and Put
	// continues with the next one; if it returns an error, Put must return that error. It may only
	// be called from Put.
	Report func(ctx context.Context, i int, err error) error
	// Seek makes the engine continue these partitions from other offsets, starting with the next
	// Put. It may only be called from Open and Put.
	Seek func(offsets []TopicOffset)
	// InputPartitions returns the number of partitions of the topic that the records of the current Put were read from,
	// whatever transforms have named it. It may only be called from Put.
	InputPartitions func() int32
}

// SinkTask writes records to an external system.
//
// All methods are called from one goroutine: Start first, then Open with the initially assigned
// partitions, Put and Flush in any order, Close and Open when partitions are reassigned, and Stop
// last. A task is never started twice: a restart creates a new one.
type SinkTask interface {
	// Start connects to the external system. ctx is valid until the task stops. Errors are handled
	// like those of SourceTask.Start.
	Start(ctx context.Context, t SinkTaskContext) error
	// Open is called with newly assigned partitions before their first record. Each has its
	// committed offset, or -1 if there is none, and the metadata that Flush returned for it.
	Open(ctx context.Context, at []TopicOffset) error
	// Put writes or buffers a batch, whose records are in order within each partition. After a
	// [RetriableError] the same batch is passed again with a delay; any other error fails the task.
	// Buffered records must be copied, because the engine reuses the batch.
	Put(ctx context.Context, b *Batch) error
	// Flush makes all records from previous Puts durable and returns the offsets to commit: usually
	// the given ones, with any metadata that the task wants to find in Open. It may return fewer or
	// smaller offsets to have records delivered again after a restart. An error fails the task, and
	// nothing is committed.
	Flush(ctx context.Context, offsets []TopicOffset) ([]TopicOffset, error)
	// Close is called when partitions have been revoked. If the task still owned them, they have
	// been flushed and committed.
	Close(ctx context.Context, ps []TopicPartition) error
	// Stop releases all resources. It is called even if Start has failed.
	Stop(ctx context.Context) error
}
