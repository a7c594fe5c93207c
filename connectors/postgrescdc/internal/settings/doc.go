// SPDX-License-Identifier: Apache-2.0

// Package settings turns the configuration of the Postgres connector into a typed struct, and
// rejects keys and values that are not supported. It also determines which tables and columns are
// captured and how their values are masked. It opens no connection.
//
// Start with Parse. Keys are declared in keys.go. choice.go has the keys with a
// fixed set of values, unsupported.go the keys of Debezium that are not supported.
package settings
