// SPDX-License-Identifier: Apache-2.0

package protoschema

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"github.com/connectd/connectd/internal/testkit"
)

// TestDescriptorsAreConfluents compares with recordings of test/peers/confluent/record.sh.
func TestDescriptorsAreConfluents(t *testing.T) {
	data, err := os.ReadFile("testdata/descriptor.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(data)) {
		var r struct{ In0, Serialized, Back string }
		if err := json.Unmarshal([]byte(line), &r); err != nil {
			t.Fatal(err)
		}
		f, err := Parse(r.In0)
		if err != nil {
			t.Fatal(err)
		}
		l, err := Link(f, nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := l.Serialized(); got != r.Serialized {
			t.Errorf("%s\n got %s\nwant %s", r.In0, got, r.Serialized)
		}
		back, err := Deserialize(r.Serialized)
		if err != nil {
			t.Fatal(err)
		}
		if got := back.String(); got != r.Back {
			t.Errorf("%s\n got %s\nwant %s", r.In0, got, r.Back)
		}
	}
}

func FuzzDeserialize(f *testing.F) {
	f.Add("QgA=")
	f.Add("IgJCAA==") // a oneof without a name
	f.Add("CgdkZWZhdWx0IhUKCE5vU3ludGF4EgkKAWEYASABKAU=")
	f.Fuzz(func(t *testing.T, text string) {
		defer testkit.Bounded(t, testkit.Large)()
		f, err := Deserialize(text)
		if err != nil {
			return
		}
		if l, err := Link(f, nil); err == nil {
			_ = l.String() + l.Serialized()
		}
	})
}
