// SPDX-License-Identifier: Apache-2.0

// Package testkit has what tests of all packages need: Must for errors that end a test, Deadline
// for calls that take a context, and Eventually to wait for a condition. Brokers are in
// internal/broker/brokertest, databases in internal/postgres/pgtest, and whole daemons in
// test/harness.
package testkit
