// SPDX-License-Identifier: Apache-2.0

// Package avroschema parses, prints and compares Avro schemas.
//
// Parse turns a text and the schemas that it refers to into a tree, by the rules of Avro 1.12;
// everything else works on the tree. The registry prints it: Schema.String returns exactly the same
// text as Java's Schema.toString, so that schema IDs match those of Confluent Schema Registry.
// compat.go compares versions, and the converter compiles plans from the tree. Binary data is the
// task of internal/format/avro.
package avroschema
