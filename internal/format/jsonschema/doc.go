// SPDX-License-Identifier: Apache-2.0

// Package jsonschema is the JsonSchemaConverter of Confluent: JSON under a JSON Schema of a schema
// registry.
//
// from_schema.go writes the JSON Schema of a Connect schema with the same text as Confluent's
// converter, since a schema is looked up by its text. to_schema.go does the reverse. Values are
// written and read by plans that are made once for each Connect schema (write.go, read.go).
package jsonschema
