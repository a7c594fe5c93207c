// SPDX-License-Identifier: Apache-2.0

// Package registry is a client for Confluent Schema Registry and compatible registries,
// such as the embedded one in package server.
//
// srclient makes the requests and decodes the responses. The transport of this package adds the
// context, credentials, timeouts and TLS settings.
//
// The client fails over between several URLs, limits the size of responses, marks temporary
// errors as retriable, and keeps secrets out of errors and logs. It does not cache: callers
// retain what they have compiled from a schema.
package registry
