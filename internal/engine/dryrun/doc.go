// SPDX-License-Identifier: Apache-2.0

// Package dryrun runs the transforms of a plan without a worker, with empty state in memory, and writes nothing. [Run]
// reads the first real records of a connector; a [Rehearsal] takes records from its caller.
package dryrun
