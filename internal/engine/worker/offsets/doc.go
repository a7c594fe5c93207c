// SPDX-License-Identifier: Apache-2.0

// Package offsets reads, alters and resets the offsets of stopped connectors: /connectors/{name}/offsets.
//
// Those of sources are in the offsets topic (offsets.go), those of sinks in their consumer group (sink.go). The state of
// transforms belongs to the offsets at which it was committed, so it is reset in the same transaction (state.go).
// import.go takes over the offsets file of a standalone worker.
//
// Start at Editor.AlterPositions. Running tasks commit their offsets without this package.
package offsets
