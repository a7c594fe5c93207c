// SPDX-License-Identifier: Apache-2.0

// Package server is a schema registry for Avro, JSON and Protobuf schemas that is compatible with
// Confluent Schema Registry 7.9 in its REST API, its error codes and its log. The GUIDs of schemas are those of version 8.
//
// All data is kept in a Store, a log of records in Confluent's format. Reads are answered from
// the state that results from replaying the log. A write first reads the log to its end, then
// determines the records to append, appends them, and returns when they have been read back and
// applied: whatever has been acknowledged to a client is visible to all clients.
//
// KafkaStore keeps the log in a compacted topic with one partition, _schemas. Confluent Schema
// Registry can be started on the same topic, and vice versa, but not both at the same time,
// since Confluent only elects a leader among its own instances. Several servers of this package
// may share a topic. Each writes in transactions with the same transactional id, so that the
// transaction coordinator fences all except the latest writer. A fenced writer reinitializes
// its producer, reads what the other has written, and repeats its decision.
//
// # Limitations
//
// Schemas of other types cannot be registered; those already in the log are retained and served.
// Metadata and rule sets of a schema are stored, inherited from the previous version, and returned,
// but not evaluated. Of the subject settings only compatibility and
// normalize can be changed. Aliases, compatibility groups, field validation, and default or
// overriding metadata and rule sets are rejected, and retained if they are in the log. Tags,
// exporters, associations and forward mode are not supported. Error
// messages about invalid schemas contain this project's parser errors instead of those of Avro
// for Java.
package server
