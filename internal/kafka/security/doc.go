// SPDX-License-Identifier: Apache-2.0

// Package security sets up TLS and SASL (PLAIN, SCRAM, OAUTHBEARER and GSSAPI) for a Kafka client, from the properties
// of the Java client. Start with [Configure].
package security
