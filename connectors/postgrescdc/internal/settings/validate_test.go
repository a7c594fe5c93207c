// SPDX-License-Identifier: Apache-2.0

package settings

import (
	"bytes"
	"encoding/json"
	"os"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/plan"
	"github.com/connectd/connectd/internal/engine/validate"
	"github.com/connectd/connectd/internal/format"
	"github.com/connectd/connectd/test/differences"
)

// otherErrors maps messages of Debezium to ours where they differ, because we do not offer
// unsupported values.
var otherErrors = map[string]string{
	"The 'snapshot.mode' value is invalid: Value must be one of always, initial_only, configuration_based, when_needed, initial, custom, no_data":    "The 'snapshot.mode' value is invalid: Value must be one of always, initial_only, configuration_based, when_needed, initial, no_data",
	"The 'slot.name' value is invalid: Valid replication slot name must contain only digits, lowercase characters and underscores with length <= 63": "The 'slot.name' value is invalid: Valid replication slot name must contain only digits, lowercase characters and underscores with length <= 63 (for example bad_slot)",
}

// TestValidationMatchesDebezium sends recorded validation requests and compares errors and
// recommended values with those of Debezium 3.7.0.Final.
func TestValidationMatchesDebezium(t *testing.T) {
	differences.Require(t, "Messages about values that are not valid")
	data, err := os.ReadFile("testdata/config/validate.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	check := validate.Validator{Plugins: &connect.Plugins{Sources: []connect.SourcePlugin{{PluginInfo: PluginInfo()}}, Converters: format.Plugins()},
		Settings: plan.Worker{Converters: map[string]string{"key.converter": "JsonConverter", "value.converter": "JsonConverter"}}}
	for _, line := range bytes.Split(bytes.TrimSpace(data), []byte("\n")) {
		var want struct {
			Name        string
			Config      map[string]string
			Errors      [][2]string
			Recommended map[string][]string
		}
		if err := json.Unmarshal(line, &want); err != nil {
			t.Fatal(err)
		}
		t.Run(want.Name, func(t *testing.T) {
			infos, err := check.Validate(want.Config)
			if err != nil {
				t.Fatal(err)
			}
			got := map[string][]string{}
			for _, c := range infos.Configs {
				if len(c.Value.Errors) > 0 {
					got[c.Value.Name] = c.Value.Errors
				}
				if values, ok := want.Recommended[c.Value.Name]; ok {
					checkRecommended(t, c.Value.Name, c.Value.Recommended, values)
				}
			}
			expected := map[string][]string{}
			for _, e := range want.Errors {
				text := e[1]
				if other, ok := otherErrors[text]; ok {
					text = other
				}
				expected[e[0]] = append(expected[e[0]], text)
			}
			if diff := cmp.Diff(expected, got); diff != "" {
				t.Error(diff)
			}
		})
	}
}

// checkRecommended compares sets, without the values that are not supported.
func checkRecommended(t *testing.T, key string, got, want []string) {
	t.Helper()
	i := slices.IndexFunc(choices, func(ch choice) bool { return ch.key == key })
	if i < 0 {
		t.Errorf("%s has recommended values in Debezium, but is no choice", key)
		return
	}
	ch := choices[i]
	want = slices.DeleteFunc(want, func(v string) bool { return ch.refused[v] != "" || ch.aliases[v] != "" })
	got = slices.Sorted(slices.Values(got))
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s: %s", key, diff)
	}
}
