// SPDX-License-Identifier: Apache-2.0

package statefulmap

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connect/connecttest"
	"github.com/connectd/connectd/transforms/internal/steptest"
)

type props = map[string]string

var plugins = steptest.Plugins{Plugin()}

// TestRunningSum computes the results of Bytewax for the same input: 0, 1, 3, and after a restart 6
// and 10.
func TestRunningSum(t *testing.T) {
	p := props{"key": `"ALL"`, "initial": "0", "next": "state + value", "emit": "state"}
	step := connecttest.NewStep(plugins.MustBuild(t, "StatefulMap", p))
	var got []string
	for i := range 5 {
		if i == 3 {
			step.Restart(plugins.MustBuild(t, "StatefulMap", p))
		}
		got = append(got, steptest.Apply(step, steptest.Record(t, `null`, fmt.Sprint(i))))
	}
	if want := `in "ALL" 0|in "ALL" 1|in "ALL" 3|in "ALL" 6|in "ALL" 10`; strings.Join(got, "|") != want {
		t.Errorf("got %s", strings.Join(got, "|"))
	}
}

func TestStatefulMap(t *testing.T) {
	cases := []struct {
		name string
		p    props
		in   []string // key and value
		want []string
	}{
		{"by the record's key", props{"initial": "0", "next": "state + value"}, []string{`"a" 1`, `"b" 10`, `"a" 2`}, []string{`in "a" 1`, `in "b" 10`, `in "a" 3`}},
		{"no initial state", props{"next": "state == nil ? value : state * value"}, []string{`"a" 2`, `"a" 5`}, []string{`in "a" 2`, `in "a" 10`}},
		{"null state is deleted", props{"next": "value == 0 ? nil : (state ?? 0) + value"}, []string{`"a" 2`, `"a" 0`, `"a" 3`}, []string{`in "a" 2`, ``, `in "a" 3`}},
		{"null output is dropped", props{"initial": "0", "next": "state + 1", "emit": "state % 2 == 0 ? state : nil"}, []string{`"a" 1`, `"a" 1`, `"a" 1`, `"a" 1`}, []string{``, `in "a" 2`, ``, `in "a" 4`}},
		{"emit sees old and new", props{"initial": "0", "next": "max(state, value)", "emit": `{"now": state, "was": previous, "in": value}`}, []string{`"a" 3`, `"a" 1`},
			[]string{`in "a" {"now":3,"was":0,"in":3}`, `in "a" {"now":3,"was":3,"in":1}`}},
		{"composite state", props{"initial": "{n: 0, all: []}", "next": "{n: state.n + 1, all: concat(state.all, [value])}"}, []string{`"a" "x"`, `"a" {"y":1}`},
			[]string{`in "a" {"n":1,"all":["x"]}`, `in "a" {"n":2,"all":["x",{"y":1}]}`}},
		{"key by field", props{"key": "value.u", "initial": "0", "next": "state + value.n"}, []string{`"a" {"u":7,"n":1}`, `"b" {"u":7,"n":2}`}, []string{`in 7 1`, `in 7 3`}},
		{"composite key", props{"initial": "0", "next": "state + 1"}, []string{`{"l":"x"} 1`, `{"l":"x"} 1`, `{"l":"y"} 1`}, []string{`in {"l":"x"} 1`, `in {"l":"x"} 2`, `in {"l":"y"} 1`}},
		{"null key", props{"next": "value"}, []string{`null 1`}, []string{`error: stateful map: the record has no key to group by`}},
		{"error leaves the state", props{"initial": "0", "next": "state + value"}, []string{`"a" 1`, `"a" "x"`, `"a" 2`},
			[]string{`in "a" 1`, `error: stateful map: next: expression "state + value", column 7: int64 + string: string() makes a text of a value`, `in "a" 3`}},
		{"error of emit leaves the state", props{"initial": "0", "next": "state + value", "emit": "10 / (state - 3)"}, []string{`"a" 3`, `"a" 4`}, []string{`error: stateful map: emit: expression "10 / (state - 3)", column 4: division by zero`, `in "a" 10`}},
		{"overflow", props{"initial": "9223372036854775807", "next": "state + value"}, []string{`"a" 1`}, []string{`error: stateful map: next: expression "state + value", column 7: the result does not fit a 64-bit integer; decimal() makes exact numbers of any size`}},
		{"decimals are exact", props{"initial": `decimal("9223372036854775807")`, "next": "state + value"}, []string{`"a" 1`, `"a" 1`}, []string{`in "a" 9223372036854775808`, `in "a" 9223372036854775809`}},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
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

func TestStatefulMapSpec(t *testing.T) {
	for key, byKey := range map[string]bool{"key": true, "(key)": true, "key.id": false, `"ALL"`: false} {
		spec := plugins.MustBuild(t, "StatefulMap", props{"key": key, "next": "value"}).(connect.Stateful).StateSpec()
		if spec.ByRecordKey != byKey || spec.Version != "statefulmap/1 key="+key {
			t.Errorf("%s: %+v", key, spec)
		}
	}
}

func TestStatefulMapCorruptState(t *testing.T) {
	for _, b := range [][]byte{{}, {2, 6, 2}, {1}, {1, 99, 0}, {1, 6, 2, 6, 2}} {
		step := connecttest.NewStep(plugins.MustBuild(t, "StatefulMap", props{"next": "value"}))
		if _, err := step.Apply(steptest.Record(t, `"a"`, `1`)); err != nil {
			t.Fatal(err)
		}
		step.State.Put([]byte(step.State.Keys()[0]), b)
		if _, err := step.Apply(steptest.Record(t, `"a"`, `1`)); err == nil || !strings.Contains(err.Error(), "stored state is corrupt") {
			t.Errorf("%x: %v", b, err)
		}
	}
}

// TestStatefulMapGoldenState pins the encoding of the state, which must stay compatible.
func TestStatefulMapGoldenState(t *testing.T) {
	step := connecttest.NewStep(plugins.MustBuild(t, "StatefulMap", props{"initial": "{n: 0}", "next": "{n: state.n + value}"}))
	steptest.Apply(step, steptest.Record(t, `"a"`, `5`))
	for _, k := range step.State.Keys() {
		v, _ := step.State.Get([]byte(k))
		if got := fmt.Sprintf("%x %x", k, v); got != "090161 010c0109016e060a" {
			t.Errorf("stored %s", got)
		}
	}
	if len(step.State.Keys()) != 1 {
		t.Error(step.State.Keys())
	}
}

// A basket that nobody has touched for ten minutes is reported once, and forgotten after an hour.
func TestStatefulMapWakesAndExpires(t *testing.T) {
	p := props{
		"initial": "0", "next": "state + value", "emit": "nil", "ttl.ms": "3600000", "wake": "timestamp + 600000", "woken": `{"left": state, "who": key}`,
	}
	step := connecttest.NewStep(plugins.MustBuild(t, "StatefulMap", p))
	var got []string
	feed := func(key string, minute, n int64) {
		out, err := step.Apply(connect.Record{Topic: "in", Timestamp: minute * 60_000, Key: connect.String(key), Value: connect.Int64(n)})
		if err != nil {
			t.Fatal(err)
		}
		for i := range out {
			got = append(got, fmt.Sprintf("%s at %d", steptest.Line(&out[i]), out[i].Timestamp/60_000))
		}
		step.Restart(plugins.MustBuild(t, "StatefulMap", p))
	}
	feed("a", 1, 1)
	feed("a", 9, 2) // wakes at 19 instead of 11
	feed("b", 18, 5)
	feed("b", 30, 1) // after a has woken at 19 and b at 28
	feed("b", 69, 1) // a has expired
	feed("a", 70, 4)
	feed("c", 90, 0)
	want := []string{`in "a" {"left":3,"who":"a"} at 19`, `in "b" {"left":5,"who":"b"} at 28`, `in "b" {"left":6,"who":"b"} at 40`, `in "b" {"left":7,"who":"b"} at 79`, `in "a" {"left":4,"who":"a"} at 80`}
	if !slices.Equal(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
	feed("c", 1000, 0)
	if keys := step.State.Keys(); len(keys) != 2 {
		t.Errorf("%d keys are left in state, want those of c", len(keys))
	}
}
