// SPDX-License-Identifier: Apache-2.0

// Package kafka contains everything that talks to a Kafka cluster, based on the request layer
// of the sarama client library. Its high-level clients pass every record through channels, at
// several times the cost. Package wire sends the requests that carry records, package
// recordbatch encodes these, and package security logs in.
//
// A worker has one Cluster for each set of equal Settings. A task's Producer writes whole
// record sets in transactions and knows, when Commit returns, that they are committed. A
// Fetcher reads whole batches of assigned partitions; Replay reads a topic up to its current
// end. A Member joins a group of any protocol type.
//
// A Fetcher without records has no connections. The cluster's idleWatch has one long poll per broker
// for the partitions of all idle fetchers, and wakes those that have something to read.
//
// The path of a record set: Send queues it. Flush adds new partitions to the transaction,
// builds one batch per partition, and sends one request per broker until each batch is
// acknowledged, always with its original sequence number. Commit sends EndTxn until the outcome
// is known.
package kafka
