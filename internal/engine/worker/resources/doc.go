// SPDX-License-Identifier: Apache-2.0

// Package resources keeps track of what connectors use in other systems, such as replication slots. Plugins declare
// them with connect.Resources.
//
// claims.go refuses a configuration whose resource another connector has. leftovers.go remembers what a deleted or changed
// connector has left, and drops it on request. watch.go keeps the warnings about both up to date.
//
// Start at Tracker in claims.go.
package resources
