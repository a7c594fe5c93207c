// SPDX-License-Identifier: Apache-2.0

package secrets

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/connectd/connectd/connect"
)

var (
	// addressKey matches the names of settings that say which server a plugin connects to.
	addressKey = regexp.MustCompile(`(?i:(?:^|[._-])(?:port|uri|dsn|node)|host|hostname|hostaddr|url|server|address|endpoint|proxy|broker|connection[._-]?string)(?:e?s)?$|[a-z](?:Port|Uri)$`)
	// addressValue matches URLs and connection strings.
	addressValue = regexp.MustCompile(`(?i)^\s*(?:jdbc:|[\w:+.-]+://)|(?:^|[\s;])(?:host|hostaddr|port|server)\s*=[^=]`)
)

// Unmask restores stored secrets where a client has sent back the masks of an earlier response. A secret is only restored
// for the servers that it was stored for, and only if it would be masked again. Validation refuses the masks that remain.
func (k Masker) Unmask(config, stored map[string]string) {
	for key, shown := range MaskedKeys(stored) {
		if value, ok := config[shown]; ok {
			config[key] = value
			delete(config, shown)
		}
	}
	if k.changedAddress(config, stored) != "" {
		return
	}
	before, after := k.For(stored), k.For(config)
	for key, value := range config {
		if s, ok := stored[key]; ok && before.standsFor(key, value, s) && after.Value(key, s) == before.Value(key, s) {
			config[key] = s
		}
	}
}

// standsFor reports whether a value is the mask of a stored one.
func (m Masks) standsFor(key, value, stored string) bool {
	return value == connect.Hidden || strings.Contains(value, connect.Hidden) && value == m.Value(key, stored)
}

// changedAddress returns a setting with an address that was added, changed or removed; "" for none. Which secret a plugin
// sends to which address is not known, so each one counts for all secrets.
func (k Masker) changedAddress(config, stored map[string]string) string {
	m := k.For(stored)
	for _, keys := range []map[string]string{config, stored} {
		for _, key := range slices.Sorted(maps.Keys(keys)) {
			value, old := config[key], stored[key]
			if value != old && !m.standsFor(key, value, old) && (addressKey.MatchString(key) || addressValue.MatchString(value) || addressValue.MatchString(old)) {
				return key
			}
		}
	}
	return ""
}

// MasksLeft returns an error for each setting with a mask that Unmask has not replaced.
func (k Masker) MasksLeft(config, stored map[string]string) connect.ConfigErrors {
	var errs connect.ConfigErrors
	address := k.changedAddress(config, stored)
	for _, key := range slices.Sorted(maps.Keys(config)) {
		if !strings.Contains(key, connect.Hidden) && !strings.Contains(config[key], connect.Hidden) {
			continue
		}
		e := connect.ConfigError{Key: key, Value: connect.Hidden, Rule: "this is the mask of a secret, but this connector has no stored secret for it", Hint: "enter the actual secret"}
		switch {
		case stored[key] == "":
		case address != "":
			e.Rule, e.Hint = "the stored secret is not used with another address, and "+address+" has changed", "enter the secret again, together with the address"
		default:
			e.Rule = "the stored secret is only kept if the rest of the value and the plugin stay the same"
		}
		errs = append(errs, e)
	}
	return errs
}
