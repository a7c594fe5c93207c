// SPDX-License-Identifier: Apache-2.0

// Package test holds the tests of the whole daemon: a real process that is controlled over REST, on its embedded
// broker or a Kafka cluster, and is judged by what a read-committed consumer sees.
//
// They are sorted into areas, and `make test AREA=cdc` runs one: cdc, streams, formats, sinks, mirror, faults, group,
// rest, cli and guides. Package harness controls the daemon, and package jobs has connectors with their oracles.
//
// The packages ui, clients and referee need more than Go and PostgreSQL. Package house checks rules for the code and
// the docs, and package model the protocols between workers.
package test
