// SPDX-License-Identifier: Apache-2.0

// Package transforms lists the transforms and predicates of connectd.
//
// A transform receives each record from the previous one. It emits the record, modified or not, several
// records, or none. An error names the violated rule and the field. Expressions are compiled once, when
// the task starts. A transform that remembers anything between records keeps it in its state only, so
// that restarts, rollbacks and the size of batches do not affect the output.
//
// Package smt has the transforms and predicates of Kafka Connect, and debezium those of Debezium. Every other
// directory is one transform of our own; filter is the shortest, and distinct a short one with state. They do not
// import each other: what they share is in internal. To add a transform, add a directory and list it in [Plugins].
package transforms
