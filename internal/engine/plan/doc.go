// SPDX-License-Identifier: Apache-2.0

// Package plan is the one reading of a connector's configuration. [Build] checks it, creates its converters and
// transforms, and returns a [Plan] or all mistakes. Validation, explain, dry runs and tasks use that result, so they
// cannot disagree.
//
// The package does no I/O. What depends on topics is checked against numbers of partitions that the caller looks up
// (partitions.go).
//
// Start with plan.go, then build.go. The settings that every connector has are declared in keys.go.
package plan
