// SPDX-License-Identifier: Apache-2.0

// Package taskstate is the state of a running task as a whole. It creates the changelog topics of a plan, restores the
// tables of package state from them (restore.go), and answers the queries of people while the task runs (read.go).
package taskstate
