// SPDX-License-Identifier: Apache-2.0

// Package protobuf is the ProtobufConverter of Confluent: Protobuf messages under schemas of a
// schema registry.
//
// Between the schema id and the message are the indexes of the message's type in its file, as
// zigzag varints, or a single zero byte for the first one.
//
// from_schema.go writes the schema of a Connect schema with the same text as Confluent's converter,
// together with the plan by which values are written (write.go). to_schema.go does the reverse for
// a message type, and plan.go compiles how messages of it are read (read.go).
package protobuf
