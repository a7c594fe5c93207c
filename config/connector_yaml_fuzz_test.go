// SPDX-License-Identifier: Apache-2.0

package config

import (
	"encoding/json"
	"testing"

	"github.com/connectd/connectd/internal/testkit"
)

func FuzzYAML(f *testing.F) {
	f.Add([]byte("name: a\nconfig:\n  transforms:\n    - {type: Map, value: [1, ~]}\n"))
	f.Add([]byte("a: &a [x, x]\nb: [*a, *a]\n"))
	f.Fuzz(func(t *testing.T, text []byte) {
		defer testkit.Bounded(t, testkit.Small)()
		if out, err := yamlAsJSON(text); err == nil && (!json.Valid(out) || len(out) > 12*len(text)+16) {
			t.Errorf("the JSON is %s", out)
		}
	})
}
