// SPDX-License-Identifier: Apache-2.0

package match

import (
	"slices"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connect/connecttest"
)

func TestDescribeState(t *testing.T) {
	for _, c := range []struct {
		grace, events string
		want          []string
	}{
		{"0", "a1 a2", []string{`{"key":"k","waiting":0,"matches":[{"a":["a1","a2"],"b":null,"start":0,"end":1000,"complete":false},` +
			`{"a":["a2"],"b":null,"start":1000,"end":1000,"complete":false}]}`}},
		{"0", "a1 b1", nil},
		{"5000", "a1 b1", []string{`{"key":"k","waiting":2,"matches":[]}`, `{"key":"k","record":"a1"}`, `{"key":"k","record":"b1"}`}},
	} {
		props := map[string]string{"define": letters("ab"), "pattern": "a+ b", "within.ms": "60000", "grace.ms": c.grace}
		step := connecttest.NewStep(build(t, props))
		for i, e := range strings.Fields(c.events) {
			if _, err := step.Apply(connect.Record{Topic: "t", Timestamp: int64(i) * 1000, Key: connect.String("k"), Value: connect.String(e)}); err != nil {
				t.Fatal(err)
			}
		}
		d := connect.DeclarationOf(build(t, props))
		got, err := step.State.Describe(d)
		if err != nil || !slices.Equal(got, c.want) {
			t.Errorf("%s with grace %s: got %v\n%s\nwant\n%s", c.events, c.grace, err, strings.Join(got, "\n"), strings.Join(c.want, "\n"))
		}
		if got, err := step.State.Find(d, connect.String("k")); err != nil || !slices.Equal(got, c.want[:min(1, len(c.want))]) {
			t.Errorf("the key has %q, %v", got, err)
		}
	}
}
