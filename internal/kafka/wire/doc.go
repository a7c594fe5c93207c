// SPDX-License-Identifier: Apache-2.0

// Package wire has the connections to brokers, and the two requests that carry records: Produce and Fetch. They are
// encoded here instead of by sarama, into reused memory. Nothing is retried; package kafka decides that.
//
// Start with conn.go. A [Conn] pipelines requests, a [Broker] is a connection of sarama that can be closed at any time,
// and a [Dialer] closes the connections to brokers that have left their cluster.
package wire
