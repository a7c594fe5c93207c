// SPDX-License-Identifier: Apache-2.0

package house

import (
	"strings"
	"testing"
)

// TestTransformsDoNotImportEachOther keeps what steps share in transforms/internal. Only the list imports steps.
func TestTransformsDoNotImportEachOther(t *testing.T) {
	for _, s := range sources(t) {
		if s.isTest() || !strings.HasPrefix(s.dir(), "transforms/") {
			continue
		}
		for _, path := range s.imports() {
			if strings.HasPrefix(path, module+"transforms/") && !strings.HasPrefix(path, module+"transforms/internal/") {
				t.Errorf("%s imports %s", s.path, path)
			}
		}
	}
}
