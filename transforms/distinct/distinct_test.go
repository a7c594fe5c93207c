// SPDX-License-Identifier: Apache-2.0

package distinct

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connect/connecttest"
	"github.com/connectd/connectd/transforms/internal/steptest"
)

type props = map[string]string

var plugins = steptest.Plugins{Plugin()}

func TestDistinct(t *testing.T) {
	for _, c := range []struct {
		keep string
		want []int64 // timestamps of what is emitted, in order
	}{
		{"first", []int64{100, 111, 89}},
		{"last", []int64{89, 110, 111}},
	} {
		step := connecttest.NewStep(plugins.MustBuild(t, "Distinct", props{"id": "id", "within.ms": "10", "keep": c.keep, "grace.ms": "30"}))
		var got []int64
		for _, ts := range []int64{100, 110, 111, 95, 89, 110, 1000} {
			value := `{"id": 7}`
			if ts == 1000 {
				value = `{"id": 8}`
			}
			r := steptest.Record(t, "null", value)
			r.Timestamp = ts
			out, err := step.Apply(r)
			if err != nil {
				t.Fatal(err)
			}
			for _, o := range out {
				if o.Timestamp < 1000 {
					got = append(got, o.Timestamp)
				}
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("keep=%s: got %v, want %v", c.keep, got, c.want)
		}
	}
}

// The oracle compares with all records that were kept before, and forgets nothing.
func TestDistinctForgetsNoDuplicate(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 3))
	step := connecttest.NewStep(plugins.MustBuild(t, "Distinct", props{"id": "id", "within.ms": "50"}))
	kept := map[int64][]int64{}
	passed := 0
	for i := range 20_000 {
		id, ts := random.Int64N(10), int64(i)*2+100-random.Int64N(50)
		r := steptest.Record(t, `"k"`, fmt.Sprintf(`{"id": %d}`, id))
		r.Timestamp = ts
		want := !slices.ContainsFunc(kept[id], func(k int64) bool { return k-50 <= ts && ts <= k+50 })
		out, err := step.Apply(r)
		if err != nil {
			t.Fatal(err)
		}
		if (len(out) == 1) != want {
			t.Fatalf("record %d, id %d at %d: emitted %d, want %t", i, id, ts, len(out), want)
		}
		if want {
			kept[id] = append(kept[id], ts)
			passed++
		}
	}
	if n := len(step.State.Keys()); n > 10 || passed < 100 {
		t.Errorf("%d keys are left in state, %d records passed", n, passed)
	}
}

func TestDistinctSuite(t *testing.T) {
	schema := connect.NewStruct("s").Field("id", connect.Int64Schema).MustBuild()
	var input []connect.Record
	for i := range int64(60) {
		input = append(input, connect.Record{
			Topic: "in", Timestamp: i * 10, Key: connect.Int64(i % 2), ValueSchema: schema,
			Value: connect.StructValue(&connect.Struct{Schema: schema, Values: []connect.Value{connect.Int64(i % 3)}}),
		})
	}
	for _, keep := range []string{"first", "last"} {
		t.Run(keep, func(t *testing.T) {
			connecttest.Transform(t, connecttest.TransformCase{Input: input, New: func() connect.Transform {
				return plugins.MustBuild(t, "Distinct", props{"id": "id", "within.ms": "100", "keep": keep})
			}})
		})
	}
}

// A record is a duplicate if one with its id that was emitted is within reach, in either direction.
func TestDistinctAsAnOracleSays(t *testing.T) {
	for seed := range uint64(30) {
		random := rand.New(rand.NewPCG(seed, 4))
		within, grace := random.Int64N(40), random.Int64N(60)
		last := seed%2 == 1
		p := props{"id": "value.id", "within.ms": fmt.Sprint(within), "grace.ms": fmt.Sprint(grace), "keep": map[bool]string{false: "first", true: "last"}[last]}
		step := connecttest.NewStep(plugins.MustBuild(t, "Distinct", p))
		type first struct{ id, start, newest, n int64 }
		var spans []*first
		var got, want []string
		stream := int64(math.MinInt64)
		for i := range int64(300) {
			ts, id := 100+i*4-random.Int64N(80), random.Int64N(4)
			if i == 299 {
				ts = 1e6
			}
			r := steptest.Record(t, `"k"`, fmt.Sprintf(`{"id":%d,"n":%d}`, id, i))
			r.Timestamp = ts
			out, err := step.Apply(r)
			if err != nil {
				t.Fatal(err)
			}
			for _, o := range out {
				n, _ := o.Value.Get("n")
				got = append(got, fmt.Sprint(n.Int()))
			}
			if random.IntN(9) == 0 {
				step.Restart(plugins.MustBuild(t, "Distinct", p))
			}
			if ts+grace < stream {
				continue
			}
			stream = max(stream, ts)
			var of *first
			for _, s := range spans {
				if s.id == id && s.start+within+grace >= stream && of == nil && ts >= s.start-within && ts <= s.start+within {
					of = s
				}
			}
			if of == nil {
				of = &first{id, ts, ts, i}
				spans = append(spans, of)
				if !last {
					want = append(want, fmt.Sprint(i))
				}
			} else if ts >= of.newest {
				of.newest, of.n = ts, i
			}
		}
		if last {
			for _, s := range spans[:len(spans)-1] {
				want = append(want, fmt.Sprint(s.n))
			}
		}
		slices.Sort(got)
		slices.Sort(want)
		if !slices.Equal(got, want) || len(got) < 5 {
			t.Fatalf("seed %d, %v: got %v, want %v", seed, p, got, want)
		}
	}
}

// After a record was released early, its duplicates are late, and records with other ids are not.
func TestReleasedRecordsOfDistinct(t *testing.T) {
	step := connecttest.NewStep(plugins.MustBuild(t, "Distinct", props{"id": "id", "within.ms": "100", "keep": "last"}))
	add := func(ts int64, id int, want int) {
		t.Helper()
		r := steptest.Record(t, "null", fmt.Sprintf(`{"id": %d}`, id))
		r.Timestamp = ts
		if out, err := step.Apply(r); err != nil || len(out) != want {
			t.Fatalf("id %d at %d emits %v, error %v", id, ts, out, err)
		}
	}
	add(10, 1, 0)
	add(20, 1, 0)
	if out, err := step.Release(); err != nil || len(out) != 1 || out[0].Timestamp != 20 {
		t.Fatalf("released %v, error %v", out, err)
	}
	add(30, 1, 0)
	add(5, 2, 0)
	if step.Late != 1 {
		t.Errorf("%d records are late, want the duplicate", step.Late)
	}
	add(111, 1, 0)
	add(400, 3, 2) // 2 and the new 1
	if len(step.TimerErrors) > 0 {
		t.Error(step.TimerErrors)
	}
}
