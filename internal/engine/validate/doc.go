// SPDX-License-Identifier: Apache-2.0

// Package validate reports the mistakes that plan.Build finds in the configuration of a connector, in the format of Kafka
// Connect's PUT /connector-plugins/{plugin}/config/validate. It adds the policy of the worker, and warns of unknown settings.
//
// Start at Validator.Validate in validate.go. It needs no worker and connects to nothing, so connectd validate uses it
// too. Only Probe asks other systems.
package validate
