// SPDX-License-Identifier: Apache-2.0

package join

import (
	"slices"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connect/connecttest"
)

func TestDescribeState(t *testing.T) {
	for _, c := range []struct {
		name  string
		props map[string]string
		input []string // side, time, key and value
		want  []string
		keys  map[string]int
	}{
		{
			"two streams", map[string]string{"within.ms": "10", "kind": "left"}, []string{`left 1 "a" 1`, `left 1 "a" 2`, `right 2 7 3`, `left 3 7 4`},
			[]string{
				`{"key":7,"side":"left","timestamp":3,"until":13,"matched":[true],"values":[4]}`,
				`{"key":"a","side":"left","timestamp":1,"until":11,"matched":[false,false],"values":[1,2]}`,
				`{"key":7,"side":"right","timestamp":2,"until":12,"values":[3]}`,
			}, map[string]int{`7`: 2, `"a"`: 1, `"b"`: 0},
		},
		{
			"a stream with a table", map[string]string{"as": "table"}, []string{`right 1 "a" {"n":1}`, `right 2 "a" {"n":2}`, `left 3 "a" 1`},
			[]string{`{"key":"a","side":"right","timestamp":2,"value":{"n":2}}`}, map[string]int{`"a"`: 1, `"b"`: 0},
		},
		{
			"a stream with the history of a table", map[string]string{"as": "table", "history.ms": "100", "grace.ms": "50"},
			[]string{`right 1 "a" 1`, `right 2 "a" null`, `left 3 "a" 4`, `left 3 "a" 5`},
			[]string{
				`{"key":"a","side":"right","timestamp":2,"value":null}`, `{"key":"a","side":"right","timestamp":1,"value":1}`,
				`{"key":"a","side":"left","timestamp":3,"until":53,"values":[4,5]}`,
			}, map[string]int{`"a"`: 2},
		},
		{
			"two tables", map[string]string{"input": "table", "as": "table"}, []string{`left 1 "a" 1`, `right 2 "a" 2`, `right 3 "b" 3`},
			[]string{`{"key":"a","side":"left","timestamp":1,"value":1}`, `{"key":"a","side":"right","timestamp":2,"value":2}`, `{"key":"b","side":"right","timestamp":3,"value":3}`},
			map[string]int{`"a"`: 2, `"b"`: 1},
		},
		{
			"two tables by a foreign key", map[string]string{"input": "table", "as": "table", "on": "c", "with.on": "id"}, []string{`left 1 "a" {"c":5}`, `right 2 "x" {"id":5}`},
			[]string{`{"key":"a","side":"left","timestamp":1,"value":{"c":5}}`, `{"key":5,"side":"right","timestamp":2,"value":{"id":5}}`}, map[string]int{`"a"`: 1, `5`: 1},
		},
		{
			"one group", map[string]string{"within.ms": "10", "group.by": "none"}, []string{`left 1 "a" 1`, `right 2 "b" 2`},
			[]string{`{"key":null,"side":"left","timestamp":1,"until":11,"values":[1]}`, `{"key":null,"side":"right","timestamp":2,"until":12,"values":[2]}`}, nil,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			c.props["with"] = "right"
			step := connecttest.NewStep(build(t, c.props))
			for _, line := range c.input {
				in := strings.SplitN(line, " ", 4)
				r := connect.Record{Topic: in[0], Timestamp: connecttest.Parse(t, in[1]).Int(), Key: connecttest.Parse(t, in[2]), Value: connecttest.Parse(t, in[3])}
				var err error
				if in[0] == "left" {
					_, err = step.Apply(r)
				} else {
					_, err = step.ApplySide(0, r)
				}
				if err != nil {
					t.Fatal(err)
				}
			}
			d := connect.DeclarationOf(build(t, c.props))
			if got, err := step.State.Describe(d); err != nil || !slices.Equal(got, c.want) {
				t.Errorf("got %v\n%s\nwant\n%s", err, strings.Join(got, "\n"), strings.Join(c.want, "\n"))
			}
			for key, want := range c.keys {
				if got, err := step.State.Find(d, connecttest.Parse(t, key)); err != nil || len(got) != want {
					t.Errorf("the key %s has %q, %v, want %d entries", key, got, err, want)
				}
			}
		})
	}
}
