// SPDX-License-Identifier: Apache-2.0

package protoschema

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// recorded is a line of testdata/compat.jsonl, which test/peers/confluent/record.sh has recorded
// with the classes of Confluent Schema Registry.
type recorded struct {
	Old       string `json:"in0"`
	New       string `json:"in1"`
	Canonical string
	Normal    string
	Messages  []string
	Error     string
}

func link(text string) (*Linked, error) {
	f, err := Parse(strings.ReplaceAll(text, `\n`, "\n"))
	if err != nil {
		return nil, err
	}
	return Link(f, nil)
}

func TestSchemasAreComparedLikeConfluent(t *testing.T) {
	lines, err := os.ReadFile("testdata/compat.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(lines)) {
		var r recorded
		if err := json.Unmarshal([]byte(line), &r); err != nil {
			t.Fatal(err)
		}
		old, oldErr := link(r.Old)
		now, newErr := link(r.New)
		if failed := oldErr != nil || newErr != nil; failed || r.Error != "" {
			if !failed || r.Error == "" {
				t.Errorf("%s and %s: errors are %v and %v, Confluent's is %q", r.Old, r.New, oldErr, newErr, r.Error)
			}
			continue
		}
		if d := cmp.Diff(r.Canonical, now.String()); d != "" {
			t.Errorf("canonical form of %s\n%s", r.New, d)
		}
		normal, err := now.Normalize()
		if err != nil {
			t.Fatal(err)
		}
		if d := cmp.Diff(r.Normal, normal.String()); d != "" {
			t.Errorf("normal form of %s\n%s", r.New, d)
		}
		got := []string{}
		differences, err := Check(old, now)
		if err != nil {
			t.Fatal(err)
		}
		for _, d := range differences {
			got = append(got, d.Describe("%s", "%s"))
		}
		if d := cmp.Diff(r.Messages, got); d != "" {
			t.Errorf("%s\n%s\n%s", r.Old, r.New, d)
		}
	}
}
