// SPDX-License-Identifier: Apache-2.0

// Package worker decides which connectors and tasks run in this process: it is the herder of Kafka Connect.
//
// The config topic has the target state. Each connector has its own goroutine (connector.go), which reconciles
// the connector with it: it starts the connector, asks it for task configurations, stores them,
// fences the producers of the previous task generation (instance.go), starts the tasks that the group has assigned to this
// worker (share.go, task_set.go, task.go) and writes to the status topic (status.go). It wakes up when the configuration
// changes, when a task fails, when an operator requests a restart and when an automatic restart is due. Connectors never
// wait for each other.
//
// Requests of the REST API are handled by other packages. herder.go lists them, and gives each what it needs.
package worker
