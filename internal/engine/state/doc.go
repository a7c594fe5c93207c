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
// # Changelog format
//
// TopicName returns the name of the topic. Its partition n holds the state of task partition n. The first
// byte of a key is the record type; integers are big-endian.
//
//	key                        value
//	00                         owner: JSON {"format","group","connector","step","version","incarnation"}
//	01                         checkpoint: 01 (format), incarnation (8), commits (8), stream time (8), close time (8)
//	02 time' (8) key           a timer: empty
//	03 key                     a value
//	04                         reset: 01 (format), incarnation (8)
//
// A null value deletes the key. time' is the time in milliseconds with the sign bit flipped, so that keys
// sort by time. The times in the checkpoint are signed; the minimum means that the time is not set. The
// incarnation is a random number that distinguishes a changelog from a later one with the same name.
// Commits is the number of batches so far.
//
// The first batch writes the owner to all partitions of the task, in the same transaction as the first
// offsets. So a connector that has offsets also has an owner record. The checkpoint is the last record of
// each batch in a partition.
//
// A reset record discards everything before it and starts a new incarnation. It is written to each partition
// when an operator resets the state, in the transaction that changes the offsets. A restore that reaches it
// clears the local store. The next batch writes the owner again.
package state
