// SPDX-License-Identifier: Apache-2.0

// Package task is one task of a connector as the worker sees it: it is created from a configuration, run once, paused,
// signalled and asked for its state.
//
// The package only assembles the parts. Each of these imports only those below it:
//
//	source, sink, dryrun  the loops
//	inputs                side inputs and repartition topics, merged by time
//	commit                encoding, the open transaction, its commit
//	pipeline              one record through the steps: savepoint, retry, error handling
//	plan                  the configuration, read once
//	control, state        pause, memory limits and reports; the state of transforms
package task
