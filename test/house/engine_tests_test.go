// SPDX-License-Identifier: Apache-2.0

package house

import (
	"slices"
	"strings"
	"testing"
)

// TestPartsOfATaskAreTestedWithWhatIsBelow keeps the tests of a part, and what they share, from using the parts above it.
func TestPartsOfATaskAreTestedWithWhatIsBelow(t *testing.T) {
	layer := map[string]int{"control": 1, "plan": 2, "pipeline": 3, "commit": 4, "inputs": 5, "enginetest": 6, "source": 7, "sink": 7, "dryrun": 7, "task": 8, "worker": 9}
	const engine = "internal/engine/"
	for _, s := range sources(t) {
		own := strings.TrimPrefix(s.dir(), engine)
		if layer[own] == 0 || !s.isTest() && !isTestSupport(s.path) {
			continue
		}
		above := func(path string) bool {
			other, ours := strings.CutPrefix(path, module+engine)
			return ours && other != own && layer[other] >= layer[own]
		}
		if i := slices.IndexFunc(s.imports(), above); i >= 0 {
			t.Errorf("%s imports %s, which is not below it", s.path, s.imports()[i])
		}
	}
}
