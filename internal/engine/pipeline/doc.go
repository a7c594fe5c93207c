// SPDX-License-Identifier: Apache-2.0

// Package pipeline takes one record through the steps of a plan. It knows neither Kafka nor connectors: records come
// from an [Input] in a batch, and go to an [Output].
//
// These files are the path of a record, in its order:
//
//	pipeline.go       takes a savepoint, runs the record, and rolls it back if it fails
//	input.go          converts bytes into values, if the connector reads bytes
//	lookahead.go      does that a few records ahead, and prefetches the state that they need
//	chain.go          runs the transforms, on a copy of the record
//	timers.go         fires their timers
//	outage.go         waits if another system is to blame for a failure
//	error_handler.go  fails the task or skips the record if that is to blame
//	dead_letter.go    turns it into a dead letter
//
// One input record is processed completely or not at all: if a converter, a transform or the output fails, all its
// outputs and changes of state are rolled back.
//
// People can watch single records on their way (trace.go). Without a tap, the pipeline only looks for one, once per
// batch.
package pipeline
