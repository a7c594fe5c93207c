// SPDX-License-Identifier: Apache-2.0

// Package registered has what the converters with a schema registry share: their configuration,
// subjects and caches, and a Converter for formats that only map schemas and values. A message is a
// zero byte, the id of the schema in four bytes, and the data.
//
// The registry is asked once for each schema. Values are written and read by functions that a
// Format compiles for a pair of schemas.
package registered
