// SPDX-License-Identifier: Apache-2.0

// Package store keeps the topics, transactions and group offsets of the
// embedded broker in one write-ahead log.
//
// It is one package because it is one state machine: an entry of the log changes partitions,
// producers, transactions and offsets at once and under one lock, and recovery, snapshots and
// reclaiming each touch all of them. The format of the batches is in package recordbatch.
//
// # The life of a batch
//
// A producer's record batch arrives at [Log.Append] as the bytes a client sent. Its header and
// checksum are verified, the sequence rules of idempotent producers are applied, it is assigned
// the next offset of its partition, and it is appended to the one log that all partitions
// share. Nothing else is written for it: a partition is not a file but a list of spans, 40
// bytes each, that point into the shared log. Neighbouring small batches share a span.
//
// The batches of a transaction are stored like any others. What makes them visible is a single
// entry, the end of the transaction: it holds the decision, the control batches (transaction
// markers) of all partitions, and the group offsets that are committed with it. That entry is
// either in the log or it is not, so a transaction can never be half committed, whatever kills
// the process. [Store.EndTxn] returns when the entry is on stable storage, and only then do
// read-committed consumers see the transaction.
//
// [Log.Read] returns the batches exactly as they were appended, with their offsets filled in;
// control batches are built from the end entries.
//
// # The life of the log
//
// The log is divided into segments. Each segment begins with a snapshot of all state other than
// batches (topics, producers, group offsets, log start offsets), so that only the newest
// segment is replayed on startup. A sealed segment has a sidecar file with its spans, which is
// rebuilt if it is missing.
//
// A batch is removed by retention (the log start offset of its partition moves past it), by log
// compaction (a newer committed record has the same key, or its transaction was aborted) or
// with its topic. Segments with little live data are emptied by copying the live batches to the
// end of the log, in rewrite entries that take effect atomically. A segment without live
// batches is recorded in a drop entry and deleted once that entry is on stable storage.
//
// # Restart after a kill
//
// An incomplete write at the end of the newest segment is truncated; any other damage is
// reported as a [DamageError].
//
// Everything acknowledged to a producer has been handed to the operating system before, so that
// it survives the process: batches, and the partitions and offsets added to an open
// transaction. The log records the boot id of the machine. If the boot id is unchanged, or if
// the store was closed, nothing is lost: producers continue with their epochs, sequence numbers
// and open transactions. Only transactions of local producers, which end with the process, are
// aborted.
//
// After a reboot, or where boot ids are not available, the last writes may be lost. Open
// transactions are then aborted and every transactional producer is fenced: a client that
// continued would commit half of its transaction. It recovers by calling InitProducerId with
// its old id and epoch, which is accepted as long as no other producer has taken over the
// transactional id.
//
// # Failure
//
// If a write, sync or removal fails, the store enters a permanent failed state: every later
// call returns the error, and [Store.Failed] is closed. The log on disk then holds at least
// what the last successful sync covered.
package store
