// SPDX-License-Identifier: Apache-2.0

// Package grouped holds what the steps that aggregate, join and match records have in
// common: the group of a record (group.by), its event time (timestamp.*), and what happens
// to records that are late, from the future, or without a key.
//
// A step embeds a Reader, lists Keys in its configuration, and calls Read for each record.
// Read either returns the group and the time, or has already reported the record as
// dropped, or returns the error that sends it to the dead letter queue.
package grouped
