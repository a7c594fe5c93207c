// SPDX-License-Identifier: Apache-2.0

// Package protoschema parses Protobuf schemas, writes their canonical and normal forms, and checks
// their compatibility by the rules of Confluent Schema Registry.
//
// Start at Parse, which converts the syntax tree of bufbuild/protocompile; tolerate.go has what that library refuses
// although registries hold it.
//
// A schema registry identifies a schema by its text, so a File keeps everything that the canonical
// form contains, in its order, and nothing else: no comments and positions. A Linked file also
// knows what the names of types refer to. The files that Confluent bundles can be imported without
// a reference; known.go has their types.
package protoschema
