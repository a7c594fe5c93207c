// SPDX-License-Identifier: Apache-2.0

package window_test

import (
	"slices"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connect/connecttest"
)

// TestStateHasTheRowsThatWereEmitted compares the state with the latest row of each key, and looks each row up by the key
// that it was emitted with.
func TestStateHasTheRowsThatWereEmitted(t *testing.T) {
	keys := []string{`"a"`, `7`, `{"location":"Rimini"}`, `{"key":1}`, `{"a":1,"b":"x"}`}
	for _, p := range []props{
		{"group.by": "none"}, {"group.by": "key"}, {"window": "hopping", "advance.ms": "5", "group.by": "key"},
		{"window": "session", "size.ms": "", "gap.ms": "3", "group.by": "key"}, {"window": "sliding", "group.by": "key"}, {"window": "count", "group.by": "key", "size.ms": "5"},
		{"window": "none", "size.ms": "", "group.by": "key"}, {"window": "none", "size.ms": "", "group.by": "none"},
		{"window": "none", "size.ms": "", "input": "table", "group.by": "value % 2"}, {"emit": "both", "group.by": "key"},
	} {
		p["aggregates"] = "n=count(),total=sum(value),mean=avg(value)"
		if p["size.ms"] == "" {
			delete(p, "size.ms")
		}
		if _, set := p["size.ms"]; !set && p["window"] != "session" && p["window"] != "none" {
			p["size.ms"] = "10"
		}
		if p["window"] != "count" && p["window"] != "none" {
			p["grace.ms"] = "1000"
		}
		step := connecttest.NewStep(build(t, "Window", p))
		rows := map[string]connect.Record{}
		for i := range 40 {
			out, err := step.Apply(rec(t, keys[i%len(keys)], int64(1000+i%7), `3`))
			if err != nil {
				t.Fatal(err)
			}
			for _, r := range out {
				rows[connecttest.Text(r.Key)] = r
				if r.Value.IsNull() {
					delete(rows, connecttest.Text(r.Key)) // its session has become part of another one
				}
			}
		}
		d := connect.DeclarationOf(build(t, "Window", p))
		all, err := step.State.Describe(d)
		if err != nil || len(all) == 0 || len(all) != len(rows) && p["window"] != "count" { // full windows are gone
			t.Errorf("%v: the state has %d entries, %v; %d rows were emitted", p, len(all), err, len(rows))
		}
		found := 0
		for _, r := range rows {
			got, err := step.State.Find(d, r.Key)
			want := `{"key":` + connecttest.Text(r.Key) + `,"value":` + connecttest.Text(r.Value) + `}`
			if len(got) == 0 && p["window"] == "count" {
				continue
			}
			found++
			if err != nil || !slices.Equal(got, []string{want}) {
				t.Errorf("%v: the row is %q, %v, want %s", p, got, err, want)
			}
		}
		if found != len(all) {
			t.Errorf("%v: %d of %d entries were found by their key", p, found, len(all))
		}
		for _, other := range []string{`11`, `"b"`, `{"key":"b","window_start":1000}`, `{}`, `[]`} {
			if got, err := step.State.Find(d, connecttest.Parse(t, other)); err != nil || len(got) > 0 && p["window"] != "none" {
				t.Errorf("%v: the key %s has %q, %v", p, other, got, err)
			}
		}
	}
}

// TestWindowsOfAKey looks all windows of a record key up, and those of an integer that is not as wide as in JSON.
func TestWindowsOfAKey(t *testing.T) {
	p := props{"size.ms": "10", "grace.ms": "100", "aggregates": "n=count()"}
	step := connecttest.NewStep(build(t, "Window", p))
	for i, key := range []connect.Value{connect.Int32(7), connect.Int32(7), connect.Int32(77)} {
		if _, err := step.Apply(connect.Record{Topic: "t", Timestamp: int64(10 * i), KeySchema: connect.Int32Schema, Key: key, Value: connect.Int64(1)}); err != nil {
			t.Fatal(err)
		}
	}
	d := connect.DeclarationOf(build(t, "Window", p))
	for _, c := range []struct {
		key  connect.Value
		want int
	}{
		{connect.Int32(7), 2}, {connect.Int64(7), 0}, {connect.Int32(8), 0},
		{connect.Map([]connect.MapEntry{connect.Member("key", connect.Int32(7)), connect.Member("window_start", connect.Int32(10))}), 1},
	} {
		if got, err := step.State.Find(d, c.key); err != nil || len(got) != c.want {
			t.Errorf("%s has %q, %v, want %d windows", connecttest.Text(c.key), got, err, c.want)
		}
	}
}
