// SPDX-License-Identifier: Apache-2.0

// Package reshape makes structs, maps and headers from those of a record, by the rules and with the errors of Kafka
// Connect's transforms. It never modifies its input.
//
// A transform derives a plan from each schema once, keeps it in a [Cache], and then only copies values for each
// record. [KeptFields] is such a plan.
package reshape
