// SPDX-License-Identifier: Apache-2.0

// Package status describes connectors for the REST API and its clients: the status as in Kafka Connect (status.go), the
// overview of all connectors (overview.go), the steps of one (pipeline.go), and what to do about a failure (advice.go).
//
// It only reads. States come from the status topic, which package worker writes; metrics and warnings come from the tasks on
// this worker, and package rest adds those of the other workers. Start at Reporter.Status.
package status
