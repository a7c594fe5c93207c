// SPDX-License-Identifier: Apache-2.0

// Package connect is the contract between connectd and its plugins: sources, sinks, transforms,
// predicates and converters. It imports the standard library only.
//
// To write a plugin, implement one of the interfaces below, describe it in a struct such as
// [SourcePlugin], and add that struct to the list that your binary passes to daemon.Main.
// `connectd new connector NAME` generates a module that does all of this. Package connecttest has
// acceptance suites for sources, sinks and transforms.
//
// A transform needs only [Transform]. It adds [Stateful] to keep state, and [Timed] to set timers. Anything
// else that it needs or produces, such as further input topics, is a field of its [Declaration].
//
// # The path of a record
//
// From a source to a topic, in this order:
//
//	Connector.Start, Tasks     plan the tasks and their configurations
//	SourceTask.Start           looks up the committed source offsets and seeks to them
//	SourceTask.Poll            appends records to a Batch
//	Predicate.Test             is called for each transform that has a predicate
//	Transform.Apply            emits the record, a different one, several or none
//	Converter.FromConnect      serializes key and value; a HeaderConverter does the headers
//	SourceTask.Position        returns the source offset to commit with the record
//	                           one Kafka transaction: records, state, dead letter queue, source offsets
//	SourceTask.Commit          receives the source offsets that were committed
//
// From topics to a sink:
//
//	SinkTask.Open              receives newly assigned partitions and their committed offsets
//	Converter.ToConnect        deserializes key and value; a HeaderConverter does the headers
//	Predicate, Transform       as above
//	SinkTask.Put               writes a Batch, or buffers it
//	SinkTask.Flush             makes all of it durable and returns the offsets that may be committed
//
// Each task has its own instances of all plugins and calls them from one goroutine, with one exception:
// Position and Commit of a source task run concurrently with its Poll.
//
// # Memory
//
// The engine owns each [Batch] and reuses it after its commit. Until then, everything that a record
// refers to, in the batch's [Arena] or elsewhere, must not change. To keep a value for longer, [Clone]
// it. Never modify a key, value or header in place: to change one, assign a new value to the record. The
// engine may need the old one to retry the record or to send it to the dead letter queue.
//
// # Delivery guarantees
//
// One transaction contains the complete output of a number of input records, the [State] that their
// transforms have written, and the source offset of the last of them. After a crash, the task restarts
// from the committed offsets with the state that belongs to them. A source must therefore be able to
// resume from every [Position] that it has returned, and must not release anything in the external
// system, such as WAL retained by a replication slot, before Commit. Records that a transform drops count
// as processed.
//
// After a crash, a sink receives all records after the last committed offset again. To write exactly
// once, it has to store the offsets together with its data.
//
// # Errors
//
//   - [Record].Err, or an error of a transform, predicate or converter, concerns one record. Everything that
//     the record has emitted and written to state is rolled back. errors.tolerance decides whether the
//     record goes to the dead letter queue or the task becomes FAILED. A [DataError] adds details.
//   - A [RetriableError] is an outage, and no record is at fault: the task waits with a warning and repeats the
//     call. The batch of a Poll that returned one is discarded: return the records that have been read first, and
//     the error from the next Poll.
//   - A [FatalError], and any other error, makes the task FAILED. The worker restarts it as configured by restart.*.
//   - A panic counts as such an error. On goroutines that a plugin starts, this requires [Guard].
//
// A task that keeps running although it drops, changes or delays data must report that in [Warnings], not in
// its log.
package connect
