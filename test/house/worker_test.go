// SPDX-License-Identifier: Apache-2.0

package house

import (
	"slices"
	"strings"
	"testing"
)

// workerLayers are the packages under internal/engine/ that make up a worker, from the bottom up.
var workerLayers = []string{"problem", "secrets", "validate", "catalog", "offsets", "resources", "topicadmin", "replay", "status", "live", "admin", "worker", "rest"}

// TestWorkerLayersPointDownward lets each of them import those below it. Of the other packages of the engine, which run a
// task or store its data, only migrate imports any above secrets.
func TestWorkerLayersPointDownward(t *testing.T) {
	layer := func(path string) int {
		name, _, _ := strings.Cut(strings.TrimPrefix(path, "internal/engine/"), "/")
		return max(slices.Index(workerLayers, name), 0)
	}
	for _, s := range sources(t) {
		if s.isTest() || !strings.HasPrefix(s.path, "internal/engine/") || s.dir() == "internal/engine/migrate" {
			continue
		}
		for _, path := range s.imports() {
			if inside, ok := strings.CutPrefix(path, module+"internal/engine/"); ok && layer(inside) > max(layer(s.path), 1) {
				t.Errorf("%s imports %s, which is above it", s.path, inside)
			}
		}
	}
}
