// SPDX-License-Identifier: Apache-2.0

// Package cloudevents has Debezium's CloudEventsConverter: change events in the envelope of the
// CloudEvents specification. Other converters write the event and its data, as JSON or Avro.
package cloudevents
