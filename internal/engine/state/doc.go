// SPDX-License-Identifier: Apache-2.0

// Package state stores the state of a task's transforms.
//
// # Writing a value
//
// A transform puts a value for a key. The write goes to the active overlay of a table, which is the state
// of one transform in one task partition, and is recorded for undo. If the input record fails in a later
// transform, the write is rolled back to the savepoint before the record. Reads check the active overlay
// first, then the frozen one, then the store.
//
// When the task closes its transaction, Freeze turns the overlays into a Batch and starts new ones. The
// committer's goroutine writes each changed key of the batch to the changelog, in the same transaction as the
// output and the offsets, while the pipeline continues. Frozen overlays are immutable, so both goroutines
// read them without a lock.
//
// Only after the transaction has committed is the overlay applied to the store, together with the offset of
// its last record. So the store is never ahead of the changelog. If the transaction fails, Abort discards
// both overlays.
//
// Timers are keys with their own prefix, sorted by time, then key. Stream time and close time are part of
// the checkpoint, the last changelog record of each batch. So timers and times are rolled back, committed
// and restored like values. A key or timer that was set and deleted within one batch is not written at all.
//
// # Local stores
//
// The memory store keeps keys and values in large chunks that the garbage collector does not scan. A
// background goroutine writes snapshots of it to a file while the store keeps changing. A snapshot may
// therefore contain changes made after its position; replaying the changelog from that position corrects
// them. The disk store is a Pebble database without a write-ahead log, since the changelog serves as one. It
// collects committed changes in memory and writes them to the database in large batches, each with its position.
// After a crash it is at the position of the last batch that was flushed. A restore from the whole changelog sorts
// the records first and adds them to the database in a few large files.
//
// Open uses a local store if it is complete, recent enough and has the same owner, and if the changelog
// contains a checkpoint that continues it. Otherwise the state is restored from the start of the changelog.
// If the connector has committed offsets but its state is missing, or the reverse, Open fails.
//
// # Subpackages
//
// Package changelog defines the records of a changelog, and TopicName the name of its topic. Package layer has the
// overlays and the data of the memory store. Package extsort sorts the records of a restore.
//
// Start with table.go and tables.go, then batch.go and restore.go.
package state
