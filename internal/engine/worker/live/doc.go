// SPDX-License-Identifier: Apache-2.0

// Package live has the requests that only a running task can answer: queries of its state (state.go), signals
// (signals.go), and taps that show its records (tap.go). It knows the tasks of one worker; package rest combines the answers
// of a group.
//
// Start at Tasks in live.go.
package live
