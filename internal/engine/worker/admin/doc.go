// SPDX-License-Identifier: Apache-2.0

// Package admin creates, changes, pauses, restarts and deletes connectors (connectors.go).
//
// It checks a request (check.go) and writes it to the config topic. The workers read it there and do the rest, so its effect
// survives a crash. Only the leader of a group can write; on other workers, changes return catalog.ErrNotLeader.
//
// Start at Connectors.Create.
package admin
