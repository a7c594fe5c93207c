// SPDX-License-Identifier: Apache-2.0

// Package pgvalue parses the text and binary formats in which PostgreSQL sends values: numbers, dates and times,
// intervals, bytes, coordinates, and the quoted parts of arrays, rows and hstore. The text is that of a session with
// types.Settings.
//
// It knows nothing of schemas and modes: package types decides what a value becomes. Input that is not a value of the
// type is a [Malformed] error; nothing panics.
package pgvalue
