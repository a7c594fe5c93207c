// SPDX-License-Identifier: Apache-2.0

// Package replay writes the records of a dead letter queue to the topics that they came from, so that their connector
// processes them again. The same transaction marks them in the offsets topic (marks.go), so that none is replayed twice.
//
// Start at Replayer.Replay in replay.go.
package replay
