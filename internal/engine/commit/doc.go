// SPDX-License-Identifier: Apache-2.0

// Package commit writes what a task produces to Kafka, and commits it: output, dead letters, changelog and offsets, together
// or not at all. [Source] does that for a source task, [Sink] for the dead letters, state and offsets of a sink task. Both
// use a [Client], which has the producer.
//
// These files are the rest of the path of a source's record, after package pipeline:
//
//	encode.go            converts the record into bytes
//	topics.go            finds its topic and partition
//	open_transaction.go  collects records, positions and changes of state
//	source.go            closes the transaction when it is due
//	commit.go            sends it, and commits it together with the offsets
//
// While one transaction is being committed, the next one fills. It is closed when that commit is done,
// so that transactions grow with the backlog, and a single record is visible after one commit. Only when
// a transaction is known to be committed, its changes are applied to the local state and the connector is
// notified. After any other outcome both transactions are discarded, and the task starts again at the
// committed offsets (recover.go).
//
// A record that a transform filters out has a position as well. It is committed with the next
// transaction, or, without any records to write, once per flush interval.
package commit
