// SPDX-License-Identifier: Apache-2.0

package transforms

import (
	"slices"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connect/connecttest"
	"github.com/connectd/connectd/transforms/internal/steptest"
)

// describeCase is a step, its input and the state that users see. Lines of input are a time, a key and a value.
type describeCase struct {
	name  string
	props props
	input []string
	want  []string
	// keys are lookups, with the number of entries that each finds.
	keys map[string]int
}

func (c *describeCase) run(t *testing.T) {
	step := connecttest.NewStep(plugins.MustBuild(t, c.name, c.props))
	for _, line := range c.input {
		parts := strings.SplitN(line, " ", 3)
		r := steptest.Record(t, parts[1], parts[2])
		r.Timestamp = connecttest.Parse(t, parts[0]).Int()
		if _, err := step.Apply(r); err != nil {
			t.Fatal(err)
		}
	}
	d := connect.DeclarationOf(plugins.MustBuild(t, c.name, c.props))
	got, err := step.State.Describe(d)
	if err != nil || !slices.Equal(got, c.want) {
		t.Errorf("%s %v: the state is %v\n%s\nwant\n%s", c.name, c.props, err, strings.Join(got, "\n"), strings.Join(c.want, "\n"))
	}
	for key, want := range c.keys {
		if got, err := step.State.Find(d, connecttest.Parse(t, key)); err != nil || len(got) != want {
			t.Errorf("%s %v: the key %s has %q, %v, want %d entries", c.name, c.props, key, got, err, want)
		}
	}
}

func TestDescribeState(t *testing.T) {
	for _, c := range []describeCase{
		{
			"StatefulMap", props{"next": "(state ?? 0) + value"}, []string{`1 "a" 2`, `2 "a" 3`, `3 7 4`},
			[]string{`{"key":7,"value":4}`, `{"key":"a","value":5}`}, map[string]int{`"a"`: 1, `7`: 1, `8`: 0},
		},
		{
			"StatefulMap", props{"next": "value", "ttl.ms": "100", "wake": "10", "woken": "state"}, []string{`5 "a" 2`, `6 "b" null`},
			[]string{`{"key":"a","expires":105,"wakes":10,"value":2}`}, map[string]int{`"a"`: 1, `"b"`: 0},
		},
		{
			"Distinct", props{"id": "id", "within.ms": "10"}, []string{`100 "a" {"id":1}`, `101 "a" {"id":1}`, `102 null {"id":"x"}`, `112 "a" {"id":1}`},
			[]string{`{"key":null,"id":"x","timestamps":[102],"until":122}`, `{"key":"a","id":1,"timestamps":[100,112],"until":132}`},
			map[string]int{`"a"`: 1, `"b"`: 0},
		},
		{
			"Distinct", props{"id": "id", "within.ms": "10", "keep": "last", "group.by": "none"}, []string{`100 "a" {"id":1}`, `101 "b" {"id":1,"n":2}`},
			[]string{`{"key":null,"id":1,"timestamps":[100],"until":120,"values":[{"id":1,"n":2}]}`}, map[string]int{`1`: 1, `"a"`: 0},
		},
		{
			"Hold", props{"for.ms": "50", "max.records": "5"}, []string{`10 "a" 1`, `20 "a" 2`, `20 "b" {"x":[1]}`},
			[]string{`{"key":"a","timestamp":20,"until":60,"value":2}`, `{"key":"b","timestamp":20,"until":70,"value":{"x":[1]}}`}, map[string]int{`"b"`: 1, `"c"`: 0},
		},
		{
			"Hold", props{"for.ms": "50", "group.by": "none"}, []string{`10 "a" 1`},
			[]string{`{"key":null,"timestamp":10,"until":60,"value":1}`}, nil,
		},
	} {
		c.run(t)
	}
}
