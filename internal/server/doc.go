// SPDX-License-Identifier: Apache-2.0

// Package server assembles a process from the settings of a worker.
//
// [Run] (server.go) locks the data directory and opens the listeners first, then connects to the Kafka cluster or starts
// the embedded broker, and starts the schema registry and the worker. It shuts them down in reverse order.
//
// Commands that run without a worker get the same reading of the settings from offline.go and connection.go.
package server
