// SPDX-License-Identifier: Apache-2.0

// Package changelog encodes and decodes the records of the topic that holds the state of a transform. Local stores
// use the same keys.
//
// Partition n of the topic holds the state of task partition n. The first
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
package changelog
