// SPDX-License-Identifier: Apache-2.0

// Package validate checks the configuration of a connector, and reports the result in the format of Kafka Connect's
// PUT /connector-plugins/{plugin}/config/validate.
//
// Start at Validator.Validate in validator.go. It needs no worker and connects to nothing, so connectd validate uses it
// too. Only Probe asks other systems.
package validate
