// SPDX-License-Identifier: Apache-2.0

// Package jschema parses JSON Schemas, writes their canonical form, and checks their
// compatibility by the rules of Confluent Schema Registry.
//
// Confluent's rules, and its mapping to Connect schemas, are defined on the classes of the library
// everit-json-schema: a schema is a string, an array, a combination of schemas and so on. Parse
// returns the same tree: several kinds of keywords in one schema become an allOf, and an array of
// types an anyOf. Drafts 4 to 7, 2019-09 and 2020-12 are supported. References are only resolved
// within the document and its registered references, never over the network.
package jschema
