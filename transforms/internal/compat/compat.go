// SPDX-License-Identifier: Apache-2.0

// Package compat has the settings and rules that Debezium's transforms take over from those of Kafka Connect, so that
// packages smt and debezium agree on them.
package compat

import (
	"github.com/connectd/connectd/connect"
)

// ConnectException is a class that transforms in Java throw instead of DataException.
const ConnectException = "org.apache.kafka.connect.errors.ConnectException"

// ReplaceNullKey declares replace.null.with.default.
func ReplaceNullKey() connect.ConfigKey {
	return connect.BoolKey("replace.null.with.default", true, "Whether to replace null by the default of the field, if it has one.")
}

// RemovedKey declares an option that newer versions of Kafka Connect or Debezium have replaced.
func RemovedKey(name, replacement string) connect.ConfigKey {
	return connect.StringKey(name, "", "Has no effect next to "+replacement+", which has replaced it, and is an error without it.").Nullable().Low()
}

// RefuseRemoved rejects a removed option without its replacement. Kafka Connect and Debezium ignore it, but a
// connector that silently changes records in another way after an upgrade does more harm. A configuration with
// both is meant for several versions.
func RefuseRemoved(c connect.Config, name, replacement, rule, hint string) connect.ConfigErrors {
	if !c.Has(name) || c.Has(replacement) {
		return nil
	}
	return connect.ConfigErrors{{Key: name, Value: c.String(name), Rule: rule, Hint: hint}}
}
