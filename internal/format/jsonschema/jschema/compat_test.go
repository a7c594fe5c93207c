// SPDX-License-Identifier: Apache-2.0

package jschema

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/connectd/connectd/internal/format/avro/avroschema"
	"github.com/connectd/connectd/internal/testkit"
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

func parse(t *testing.T, text string) (*JSON, *Schema, error) {
	t.Helper()
	v, err := avroschema.ParseJSON([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	s, err := Parse(v, nil)
	return v, s, err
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
		_, old, oldErr := parse(t, r.Old)
		v, now, newErr := parse(t, r.New)
		if got := Canonical(v); r.Canonical != "" && got != r.Canonical {
			t.Errorf("%s: canonical form is %s", r.New, cmp.Diff(r.Canonical, got))
		}
		if got := Canonical(Normalize(v)); r.Normal != "" && got != r.Normal {
			t.Errorf("%s: normal form is %s", r.New, cmp.Diff(r.Normal, got))
		}
		if failed := oldErr != nil || newErr != nil; failed || r.Error != "" {
			if !failed || r.Error == "" {
				t.Errorf("%s and %s: errors are %v and %v, Confluent's is %q", r.Old, r.New, oldErr, newErr, r.Error)
			}
			continue
		}
		got := []string{}
		differences, err := Check(old, now)
		if err != nil {
			t.Fatal(err)
		}
		for _, d := range differences {
			got = append(got, d.Describe("%s", "%s"))
		}
		if diff := cmp.Diff(r.Messages, got); diff != "" {
			t.Errorf("%s\n%s\n%s", r.Old, r.New, diff)
		}
	}
}

func TestReferences(t *testing.T) {
	refs := map[string]string{
		"address.json":                   `{"$id":"http://acme.example/address.json","type":"object","properties":{"city":{"$ref":"types.json#/definitions/name"}}}`,
		"http://acme.example/types.json": `{"definitions":{"name":{"type":"string"}}}`,
	}
	v, err := avroschema.ParseJSON([]byte(`{"type":"object","properties":{"home":{"$ref":"address.json"}}}`))
	if err != nil {
		t.Fatal(err)
	}
	s, err := Parse(v, refs)
	if err != nil {
		t.Fatal(err)
	}
	if city := s.Property("home").Target.Property("city"); city.Kind != Ref || city.Target.Kind != String {
		t.Errorf("the city is %+v", city)
	}
	delete(refs, "http://acme.example/types.json")
	if _, err := Parse(v, refs); err == nil || !strings.Contains(err.Error(), "$ref types.json#/definitions/name: no reference to this schema is registered") {
		t.Errorf("error %v", err)
	}
}

func TestFailedMatchOfAPatternIsAnError(t *testing.T) {
	parse := func(text string) *Schema {
		v, err := avroschema.ParseJSON([]byte(text))
		testkit.Must(t, err)
		s, err := Parse(v, nil)
		testkit.Must(t, err)
		return s
	}
	old, now := parse(`{"type":"object","properties":{"éÉ":{"type":"string"}}}`), parse(`{"type":"object","patternProperties":{"(?i)(.)\\1":{"type":"number"}}}`)
	if found, err := Check(old, now); err == nil || !strings.Contains(err.Error(), "match regular expression") {
		t.Errorf("differences %v, error %v", found, err)
	}
}
