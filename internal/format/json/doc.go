// SPDX-License-Identifier: Apache-2.0

// Package connectjson reads and writes values as JSON, with the bytes of Kafka Connect's JsonConverter.
// It is imported under this name, so that it is not taken for encoding/json.
//
// Parse (decode.go) and Append (encode.go) are the codec, for values without a schema. Converter
// (converter.go) is JsonConverter: it adds the envelope of schema and payload (schema.go), and reads
// and writes the payload by that schema (read.go, write.go).
//
// Where Kafka Connect silently loses data (integers beyond 64 bits, a payload that contradicts its
// schema), the value is kept exactly or rejected.
package connectjson
