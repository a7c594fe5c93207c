// SPDX-License-Identifier: Apache-2.0

// Package sink runs a sink task.
//
// The task is a member of the consumer group connect-<name> (run.go, range_assignor.go). Records that it fetches
// (fetch.go) take a pipeline, whose output is a batch for the connector's Put (output.go). Once per flush interval,
// before it gives up partitions, and at the end, the task flushes the connector and commits the offsets (flush.go).
package sink
