// SPDX-License-Identifier: Apache-2.0

// Package smt has the single message transforms and the predicates of Kafka Connect, with their class names,
// settings and results. Recordings of Kafka Connect in testdata decide what is right.
//
// smt.go lists the transforms, and each has a file of its name; hoist_field.go is a short one to start with. Filter
// can do more than in Kafka Connect, and is in package filter.
package smt
