// SPDX-License-Identifier: Apache-2.0

// Package runtime runs one task of a connector.
//
// # Source tasks
//
// These files are the path of a record, in its order:
//
//	source_run.go     starts the task at the committed offsets
//	poll.go           polls the connector for a batch
//	lookahead.go      decodes a few records ahead, and prefetches the state that they need
//	pipeline.go       takes each record through the next steps, or rolls it back
//	decode.go         converts bytes into values, if the connector reads bytes
//	transform.go      runs the transforms, on a copy of the record
//	encode.go         converts the result into bytes, and finds its topic and partition
//	transaction.go    collects records, positions and changes of state
//	output_topics.go  closes the transaction when it is due
//	commit.go         sends it, and commits it together with the offsets
//
// One input record is processed completely or not at all. The pipeline takes a savepoint before each
// one. If a converter, a transform or the output fails, it rolls back all outputs and changes of state,
// and retries the record (retry.go, outage.go) or sends it to error handling (error_handler.go, dead_letter.go).
// Error records are part of the same transaction.
//
// While one transaction is being committed, the next one fills. It is closed when that commit is done,
// so that transactions grow with the backlog, and a single record is visible after one commit. Only when
// a transaction is known to be committed, its changes are applied to the local state and the connector is
// notified. After any other outcome both transactions are discarded, and the task starts again at the
// committed offsets.
//
// A record that a transform filters out has a position as well. It is committed with the next
// transaction, or, without any records to write, once per flush interval.
//
// # Sink tasks
//
// A sink task is a member of the consumer group connect-<name> (sink_run.go, subscription.go,
// range_assignor.go). Records that it fetches (fetch.go) take the same pipeline, whose output is a batch
// for the connector's Put (output_sink.go). Once per flush interval, before it gives up partitions, and
// at the end, the task flushes the connector and commits the offsets (sink_flush.go): after the error
// records have been written, or, with stateful transforms, in one transaction with error records and
// changelog.
//
// # State
//
// A task first takes over its transactional id, which aborts whatever an earlier instance has left open. It
// then loads the committed offsets, starts the connector, and restores the state of stateful transforms from
// their changelogs (state_restore.go).
//
// # Inputs and outputs
//
// The pipeline has one output, a topicOutput or a sinkOutput. An input (decode.go) has the converters and
// positions of its records; each record is processed with the input that it came from.
//
// # Taps
//
// People can watch single records on their way (trace.go). Without a tap, the pipeline only looks for one, once per
// batch.
package runtime
