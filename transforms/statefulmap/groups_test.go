// SPDX-License-Identifier: Apache-2.0

package statefulmap

import (
	"io"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connect/connecttest"
	"github.com/connectd/connectd/transforms/internal/steptest"
)

func TestStatefulMapGroups(t *testing.T) {
	cases := []struct {
		name string
		p    props
		in   []string // key and value
		want []string
	}{
		{"a field", props{"group.by": "u"}, []string{`"a" {"u":7,"n":1}`, `"b" {"u":7,"n":2}`}, []string{`in 7 1`, `in 7 3`}},
		{"all records", props{"group.by": "none"}, []string{`"a" {"n":1}`, `null {"n":2}`}, []string{`in null 1`, `in null 3`}},
		{"several fields", props{"group.by": "u, kind=value.k.v"}, []string{`"a" {"u":7,"k":{"v":"x"},"n":1}`, `"b" {"u":7,"k":{"v":"x"},"n":2}`, `"b" {"u":7,"n":2}`},
			[]string{`in {"u":7,"kind":"x"} 1`, `in {"u":7,"kind":"x"} 3`, `in {"u":7,"kind":null} 2`}},
		{"one named field", props{"group.by": "user=value.u"}, []string{`"a" {"u":7,"n":1}`}, []string{`in {"user":7} 1`}},
		{"none as the older key is a field", props{"key": "none"}, []string{`"a" {"none":7,"n":1}`, `"a" {"none":8,"n":1}`}, []string{`in 7 1`, `in 8 1`}},
		{"dropped without a group", props{"group.by": "u", "null.key": "drop"}, []string{`"a" {"n":1}`, `"a" {"u":1,"n":1}`}, []string{``, `in 1 1`}},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			c.p["initial"], c.p["next"] = "0", "state + value.n"
			step := connecttest.NewStep(plugins.MustBuild(t, "StatefulMap", c.p))
			for i, in := range c.in {
				key, value, _ := strings.Cut(in, " ")
				if got := steptest.Apply(step, steptest.Record(t, key, value)); got != c.want[i] {
					t.Errorf("%s gives %s, want %s", in, got, c.want[i])
				}
			}
		})
	}
}

// A connector finds its state again after group.by has replaced key.
func TestStatefulMapKeepsItsStateUnderGroupBy(t *testing.T) {
	p := func(name string) props { return props{name: "value.u", "initial": "0", "next": "state + 1"} }
	step := connecttest.NewStep(plugins.MustBuild(t, "StatefulMap", p("key")))
	steptest.Apply(step, steptest.Record(t, `null`, `{"u":7}`))
	old, renamed := plugins.MustBuild(t, "StatefulMap", p("key")).(connect.Stateful), plugins.MustBuild(t, "StatefulMap", p("group.by")).(connect.Stateful)
	if old.StateSpec() != renamed.StateSpec() || old.StateSpec().Version != "statefulmap/1 key=value.u" {
		t.Errorf("versions %q and %q", old.StateSpec().Version, renamed.StateSpec().Version)
	}
	if keys := step.State.Keys(); !slices.Equal(keys, []string{"\x06\x0e"}) {
		t.Errorf("the state has the keys %q", keys)
	}
	step.Restart(renamed)
	if got := steptest.Apply(step, steptest.Record(t, `null`, `{"u":7}`)); got != `in 7 2` {
		t.Error(got)
	}
	if none := plugins.MustBuild(t, "StatefulMap", props{"group.by": "none", "next": "1"}).(connect.Stateful).StateSpec(); none.ByRecordKey || none.Version != "statefulmap/1 group.by=none" {
		t.Errorf("%+v", none)
	}
}

// Time comes from timestamp.field for ttl, wake, the expressions and the output.
func TestStatefulMapReadsTheTimeOfAField(t *testing.T) {
	step := connecttest.NewStep(plugins.MustBuild(t, "StatefulMap", props{
		"group.by": "u", "initial": "0", "next": "state + 1", "timestamp.field": "at", "timestamp.format": "epoch_s",
		"wake": "timestamp + 5000", "woken": "{'silent': state}", "ttl": "10s", "emit": "[timestamp, state]",
	}))
	for _, c := range []struct{ value, want string }{
		{`{"u":"a","at":100}`, `in "a" [100000,1]`},
		{`{"u":"a","at":101}`, `in "a" [101000,2]`},
		{`{"u":"b","at":107}`, `in "a" {"silent":2}; in "b" [107000,1]`},
		{`{"u":"a","at":108}`, `in "a" [108000,3]`},
		{`{"u":"b","at":118}`, `in "b" {"silent":1}; in "a" {"silent":3}; in "b" [118000,1]`},
		{`{"u":"a","at":118}`, `in "a" [118000,1]`},
		{`{"u":"a"}`, `error: stateful map: timestamp field at: the field is null or missing`},
	} {
		if got := steptest.Apply(step, steptest.Record(t, "null", c.value)); got != c.want {
			t.Errorf("%s gives %s, want %s", c.value, got, c.want)
		}
	}
	out, err := step.Apply(steptest.Record(t, "null", `{"u":"a","at":119}`))
	if err != nil || out[0].Timestamp != 119_000 {
		t.Errorf("the output is %+v, %v", out, err)
	}
}

// With ttl or wake alone, records without a timestamp are still processed, as they were before there
// was timestamp.field, but a warning says that time does not pass.
func TestStatefulMapWithoutTimestamps(t *testing.T) {
	list := connect.Plugins{Transforms: plugins}
	plugin := list.Transform("StatefulMap")
	c, errs := plugin.Config.Parse(props{"ttl": "1s", "initial": "0", "next": "state + 1"})
	if len(errs) > 0 {
		t.Fatal(errs)
	}
	warnings := connect.NewWarnings(slog.New(slog.NewTextHandler(io.Discard, nil)))
	tr, err := plugin.New(connect.TransformContext{Alias: "sum", Config: c, Warnings: warnings})
	if err != nil {
		t.Fatal(err)
	}
	step := connecttest.NewStep(tr)
	for _, want := range []string{`in "a" 1`, `in "a" 2`} {
		r := steptest.Record(t, `"a"`, "1")
		r.Timestamp = connect.NoTimestamp
		if got := steptest.Apply(step, r); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	if all := warnings.List(); len(all) != 1 || all[0].Kind != "records_without_timestamp" || all[0].Subject != "sum" {
		t.Errorf("warnings %v", all)
	}
}
