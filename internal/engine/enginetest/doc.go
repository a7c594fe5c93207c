// SPDX-License-Identifier: Apache-2.0

// Package enginetest has what the tests of tasks and of their loops share. It imports none of them.
//
// Start with [Harness]: it has a broker, the configuration of one connector, and a [Source] or a [Sink] in memory
// (harness.go). A test gives it transforms (transforms.go), runs a task or its loop (running.go), and reads and writes its
// topics (topics.go).
package enginetest
