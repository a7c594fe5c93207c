// SPDX-License-Identifier: Apache-2.0

package hold

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connect/connecttest"
	"github.com/connectd/connectd/transforms/internal/steptest"
	"github.com/connectd/connectd/transforms/statefulmap"
)

type props = map[string]string

var plugins = steptest.Plugins{Plugin()}

// The recording is of suppress(untilTimeLimit) of Kafka Streams 4.3.1 after a sum by key.
func TestHoldIsSuppress(t *testing.T) {
	sum := connecttest.NewStep(connecttest.Configure(t, statefulmap.Plugin(), props{"initial": "0", "next": "state + value.amount", "emit": `{"sum": state}`})())
	hold := connecttest.NewStep(plugins.MustBuild(t, "Hold", props{"for.ms": "2000"}))
	type input struct {
		Seq   int
		Key   string
		TS    int64
		Value json.RawMessage
	}
	type row struct {
		After int
		Key   string
		TS    int64
		Value struct{ Sum int64 }
	}
	var got, want []string
	for _, in := range connecttest.JSONLines[input](t, "testdata/suppress/input.jsonl") {
		out, err := sum.Apply(connect.Record{Key: connect.String(in.Key), Timestamp: in.TS, Value: connecttest.Parse(t, string(in.Value))})
		if err != nil || len(out) != 1 {
			t.Fatal(out, err)
		}
		if out, err = hold.Apply(out[0]); err != nil {
			t.Fatal(err)
		}
		for _, r := range out {
			v, _ := r.Value.Get("sum")
			got = append(got, fmt.Sprintf("after %d: %s=%d at %d", in.Seq, r.Key.Str(), v.Int(), r.Timestamp))
		}
	}
	for _, r := range connecttest.JSONLines[row](t, "testdata/suppress/expected.suppressed.jsonl") {
		want = append(want, fmt.Sprintf("after %d: %s=%d at %d", r.After, r.Key, r.Value.Sum, r.TS))
	}
	if !slices.Equal(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}

func TestHoldEmitsTheOldestEarly(t *testing.T) {
	step := connecttest.NewStep(plugins.MustBuild(t, "Hold", props{"for.ms": "1000000", "max.records": "2"}))
	var got []string
	for i, key := range []string{`"a"`, `"b"`, `"a"`, `"c"`, `"d"`} {
		r := steptest.Record(t, key, fmt.Sprint(i))
		r.Timestamp = int64(i)
		got = append(got, steptest.Apply(step, r))
	}
	if want := []string{"", "", "", `in "a" 2`, `in "b" 1`}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestHoldSuite(t *testing.T) {
	var input []connect.Record
	for i := range int64(60) {
		input = append(input, connect.Record{Topic: "in", Timestamp: i * 10, Key: connect.Int64(i % 5), ValueSchema: connect.Int64Schema, Value: connect.Int64(i)})
	}
	for _, most := range []string{"3", "100"} {
		t.Run(most, func(t *testing.T) {
			connecttest.Transform(t, connecttest.TransformCase{Input: input, New: func() connect.Transform {
				return plugins.MustBuild(t, "Hold", props{"for.ms": "100", "max.records": most})
			}})
		})
	}
}

// The timer of a record that was emitted early does not release the next one of its key.
func TestHoldWithAnotherTime(t *testing.T) {
	step := connecttest.NewStep(plugins.MustBuild(t, "Hold", props{"for.ms": "100", "max.records": "1"}))
	send := func(key string, ts int64) string {
		r := steptest.Record(t, key, fmt.Sprint(ts))
		r.Timestamp = ts
		return steptest.Apply(step, r)
	}
	send(`"a"`, 0)
	step.Restart(plugins.MustBuild(t, "Hold", props{"for.ms": "1000", "max.records": "1"}))
	if got := send(`"b"`, 1); got == "" { // "a" goes early
		t.Error("a is still held")
	}
	send(`"a"`, 50) // "b" goes early
	if got := send(`"a"`, 200); got != "" {
		t.Errorf("a is held since 50 for 1000 ms, and was emitted at 200: %s", got)
	}
	if got := send(`"a"`, 1050); got == "" {
		t.Error("a is held too long")
	}
}

// A record that was released early is not emitted again, and the next one of its key is held for the whole time.
func TestReleasedRecordsOfHold(t *testing.T) {
	step := connecttest.NewStep(plugins.MustBuild(t, "Hold", props{"for.ms": "100", "max.records": "5"}))
	var got []string
	at := func(ts int64, key string) {
		r := steptest.Record(t, key, fmt.Sprint(ts))
		r.Timestamp = ts
		got = append(got, fmt.Sprintf("%d: %s", ts, steptest.Apply(step, r)))
	}
	at(1, `"a"`)
	at(2, `"a"`)
	at(3, `"b"`)
	out, err := step.Release()
	if err != nil || len(out) != 2 || steptest.Line(&out[0]) != `in "a" 2` || steptest.Line(&out[1]) != `in "b" 3` || step.State.StreamTime() != 3 {
		t.Fatalf("released %v, error %v, stream time %d", out, err, step.State.StreamTime())
	}
	got = nil
	at(50, `"a"`)
	at(149, `"c"`)
	at(150, `"c"`)
	if want := []string{"50: ", "149: ", `150: in "a" 50`}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
