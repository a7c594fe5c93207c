// SPDX-License-Identifier: Apache-2.0

// Package jobs has the connectors that tests of several areas run. A Job has an input that a test adds to, and an
// oracle that checks the output, so a test only has to supply the fault. Start with kill.go.
package jobs
