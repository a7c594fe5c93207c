// SPDX-License-Identifier: Apache-2.0

// Package group makes the workers with one group.id share their tasks. They are members of a Kafka group of protocol
// type "connect". Its leader assigns the tasks (assign.go); every member sends what it runs when it joins (wire.go).
//
// Assignment is incremental and cooperative, as in Kafka Connect (KIP-415): a task keeps running while the group
// rebalances. A task that has to move is first taken from its worker. That worker stops it and joins again, and only
// then another one gets it.
//
// The group does not guarantee that a task runs only once: a worker may not notice for a while that it has been removed.
// That is what the transactional ids of the tasks are for, and for tasks without one, the lease (lease.go).
//
// A worker whose settings or address do not fit is refused (fit.go). It checks that itself before it joins, against the
// members (admit.go) and against what the group has used so far (record.go). The leader checks it for those that join together.
package group
