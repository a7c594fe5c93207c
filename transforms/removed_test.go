// SPDX-License-Identifier: Apache-2.0

package transforms

import (
	"strings"
	"testing"
)

// TestRemovedOptions checks that options of older versions are accepted only next to their replacements, as in
// configurations for several versions.
func TestRemovedOptions(t *testing.T) {
	for _, c := range []struct {
		plugin, removed, replacement, value string
	}{
		{"ReplaceField$Value", "blacklist", "exclude", "a"},
		{"ReplaceField$Key", "whitelist", "include", "a"},
		{"ExtractNewRecordState", "drop.tombstones", "delete.tombstone.handling.mode", "drop"},
		{"ExtractNewRecordState", "delete.handling.mode", "delete.tombstone.handling.mode", "rewrite"},
	} {
		if got := plugins.ConfigErrors(c.plugin, props{c.removed: c.value}); !strings.Contains(got, "use "+c.replacement) || strings.Count(got, c.removed) != 1 {
			t.Errorf("%s with %s: %q", c.plugin, c.removed, got)
		}
		if got := plugins.ConfigErrors(c.plugin, props{c.removed: c.value, c.replacement: c.value}); got != "" {
			t.Errorf("%s with %s and %s: %q", c.plugin, c.removed, c.replacement, got)
		}
	}
}
