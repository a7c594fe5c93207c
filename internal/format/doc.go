// SPDX-License-Identifier: Apache-2.0

// Package format converts the bytes of records to values and back.
//
// A consumed record first passes a converter: ToConnect converts its key, its value and each header
// to a value that aliases the bytes and the arena of the batch. For a produced record, FromConnect
// appends the bytes to the buffer of the batch. If no transform has changed the value in between,
// its original bytes are reused.
//
// The converters produce the same bytes as those of Kafka Connect: JsonConverter with its envelope
// of schema and payload, StringConverter, ByteArrayConverter, the number converters, and
// SimpleHeaderConverter, which guesses the type of a text. Where Kafka Connect silently loses data
// (integers beyond 64 bits, a payload that contradicts its schema), the value is kept exactly or
// rejected.
//
// ParseJSON and AppendJSON, the two halves of the schemaless JsonConverter, are exported for
// connectors that read and write lines of JSON.
package format
