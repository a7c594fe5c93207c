// SPDX-License-Identifier: Apache-2.0

// Package avrodata maps schemas between Connect and Avro, like AvroData of Confluent Schema Registry:
// Options.FromConnect (from_connect.go) and Options.ToConnect (to_connect.go). It does not touch the
// bytes of records.
//
// Connect has no unions, enums or fixed types, and Avro has no maps with other keys than strings.
// IsUnion, EnumName, FixedName and IsMapEntry recognize what stands for them.
package avrodata
