// SPDX-License-Identifier: Apache-2.0

package operate

import (
	"bytes"
	"encoding/json"
	"reflect"
	"testing"

	"go.yaml.in/yaml/v3"
)

func TestYAMLMeansTheSameAsJSON(t *testing.T) {
	for _, text := range []string{
		`{}`, `[]`, `1`, `"a"`, `null`,
		`{"a": {"b": [], "c": {}, "d": null}, "e": [1, [2, [3]], {"f": "g", "h": [{"i": 1.5}]}]}`,
		`{"yes": "no", "true": "true", "n": "1", "empty": "", "colon": "a: b", "hash": "a #b", "star": "*", "lines": "a\nb\t\"c\"", "dash": "- a", "tilde": "~", "time": "2026-12-23", "ü": "é\u2028", "html": "<a>&", "hidden": "[hidden]", "path": "/tmp/a.json", "end": "a:"}`,
		`[[["a"]], {"b": [["c", "d"], "e"]}]`,
	} {
		var out bytes.Buffer
		if err := writeYAML(&out, []byte(text)); err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		var want, got any
		if err := json.Unmarshal([]byte(text), &want); err != nil {
			t.Fatal(err)
		}
		if err := yaml.Unmarshal(out.Bytes(), &got); err != nil {
			t.Errorf("%s is no YAML: %v\n%s", text, err, out.String())
			continue
		}
		again, err := json.Marshal(got) // numbers of YAML are integers
		if err == nil {
			err = json.Unmarshal(again, &got)
		}
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s is read as %s (%v):\n%s", text, again, err, out.String())
		}
	}
}
