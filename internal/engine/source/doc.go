// SPDX-License-Identifier: Apache-2.0

// Package source runs a source task: it polls the connector, and takes its records through a pipeline into
// transactions. run.go starts and ends a run, and poll.go has its loop.
//
// A task first takes over its transactional id, which aborts whatever an earlier instance has left open. It
// then loads the committed offsets, starts the connector, and restores the state of stateful transforms from
// their changelogs.
package source
