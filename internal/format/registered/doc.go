// SPDX-License-Identifier: Apache-2.0

// Package registered has what the converters with a schema registry share: their configuration,
// subjects and caches. A message is a zero byte, the id of the schema in four bytes, and the data.
//
// Converter (converter.go) writes and reads these messages. The registry is asked once for each
// schema: a Planner (planner.go) compiles a function for it, which is all that runs per record.
// JSON Schema and Protobuf only map schemas and values, as a Format (format.go).
package registered
