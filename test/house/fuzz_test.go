// SPDX-License-Identifier: Apache-2.0

package house

import (
	"slices"
	"strings"
	"testing"
)

// TestFuzzTargetsCheckTheirCost keeps a target from passing an input that takes gigabytes. Package connect cannot import
// testkit.
func TestFuzzTargetsCheckTheirCost(t *testing.T) {
	for _, s := range sources(t) {
		if slices.Contains([]string{"connect", "test/house"}, s.dir()) {
			continue
		}
		if strings.Count(s.text, "f.Fuzz(") > strings.Count(s.text, "defer testkit.Bounded(") {
			t.Errorf("%s: a fuzz target does not start with testkit.Bounded", s.path)
		}
	}
}
