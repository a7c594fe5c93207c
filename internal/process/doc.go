// SPDX-License-Identifier: Apache-2.0

// Package process runs connectd as a child process and calls its REST API. The demo, the
// benchmarks and the end-to-end tests use it.
package process
