// SPDX-License-Identifier: Apache-2.0

package house

import (
	"strings"
	"testing"
)

// TestFuzzTargetsCheckTheirCost keeps a target from passing an input that takes gigabytes.
func TestFuzzTargetsCheckTheirCost(t *testing.T) {
	for _, s := range sources(t) {
		if s.dir() == "test/house" {
			continue
		}
		if strings.Count(s.text, "f.Fuzz(") > strings.Count(s.text, "defer testkit.Bounded(") {
			t.Errorf("%s: a fuzz target does not start with testkit.Bounded", s.path)
		}
	}
}
