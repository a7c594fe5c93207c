// SPDX-License-Identifier: Apache-2.0

package validate

import (
	"maps"
	"slices"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/secrets"
)

// OverridePolicy is connector.client.config.override.policy.
type OverridePolicy struct {
	// Name is All, None, Principal or Allowlist.
	Name string
	// Allowed are the client settings that Allowlist admits.
	Allowed []string
}

var overridePrefixes = []string{"producer.override.", "consumer.override.", "admin.override."}

// principalKeys are what the policy Principal admits.
var principalKeys = []string{"sasl.jaas.config", "sasl.mechanism", "security.protocol"}

// refuses reports whether a client setting may not be overridden.
func (p OverridePolicy) refuses(key string) bool {
	switch p.Name {
	case "None":
		return true
	case "Principal":
		return !slices.Contains(principalKeys, key)
	case "Allowlist":
		return !slices.Contains(p.Allowed, key)
	default:
		return false
	}
}

// overrides checks the client settings of a connector against the policy.
func (v *validation) overrides(policy OverridePolicy) {
	for _, key := range slices.Sorted(maps.Keys(v.props)) {
		value := v.props[key]
		for _, prefix := range overridePrefixes {
			rest, ok := strings.CutPrefix(key, prefix)
			if !ok || !policy.refuses(rest) {
				continue
			}
			value = secrets.Masks{}.Value(rest, value)
			v.add(key, connect.ConfigError{Key: key, Value: value, Rule: "the worker's policy " + policy.Name + " does not allow '" + rest + "' to be overridden in the connector configuration"}.Error())
		}
	}
}
