// SPDX-License-Identifier: Apache-2.0

// Package server manages the connector's SQL sessions and replication connections, the replication
// slot and the publication, and identifies the server and its timeline.
//
// What a sink would need too is in internal/postgres. It does not know offsets: callers compare them with Identity and SlotState.
package server
