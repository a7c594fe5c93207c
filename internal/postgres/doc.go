// SPDX-License-Identifier: Apache-2.0

// Package postgres has what every connector for PostgreSQL needs: the settings database.* (settings.go), connections
// with TLS and timeouts (connect.go), also through a pooler, which errors can pass (errors.go), quoting and simple
// queries. Start with [Settings.Config] and [Settings.Open].
//
// Package pgtest starts servers for tests.
package postgres
