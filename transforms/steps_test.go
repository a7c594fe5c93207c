// SPDX-License-Identifier: Apache-2.0

package transforms

import (
	"fmt"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connect/connecttest"
	"github.com/connectd/connectd/internal/testkit/benchstate"
	"github.com/connectd/connectd/transforms/internal/steptest"
)

type props = map[string]string

var plugins = steptest.Plugins(Plugins())

func TestFilterIsThatOfKafkaConnect(t *testing.T) {
	list := connect.Plugins{Transforms: plugins}
	if got := list.Transform("Filter").Class; got != "org.apache.kafka.connect.transforms.Filter" {
		t.Errorf("Filter without a package is %s", got)
	}
}

func TestAcceptance(t *testing.T) {
	var input []connect.Record
	for i := range 40 {
		value := fmt.Sprintf(`{"n":%d,"s":"t%d"}`, i, i%5)
		if i%11 == 4 {
			value = `{"s":"broken"}`
		}
		input = append(input, steptest.Record(t, fmt.Sprintf(`"k%d"`, i%3), value))
	}
	for name, p := range map[string]props{
		"Filter":      {"condition": "value.n % 2 == 0"},
		"Map":         {"value": `{"m": n + 1, "t": s + "x"}`, "key": "value.s"},
		"Route":       {"rules": "value.n > 20 -> big", "default.topic": "small"},
		"Validate":    {"rules": "n: value.n > 3"},
		"RegexRouter": {"regex": "(.).*", "replacement": "$1"},
		"StatefulMap": {"key": "value.s", "initial": `{"sum": 0, "last": ""}`, "next": `{"sum": state.sum + value.n, "last": key}`, "emit": "state.sum > 30 ? state : nil"},
	} {
		t.Run(name, func(t *testing.T) {
			connecttest.Transform(t, connecttest.TransformCase{New: func() connect.Transform { return plugins.MustBuild(t, name, p) }, Input: input})
		})
	}
}

func BenchmarkSteps(b *testing.B) {
	for _, c := range []struct {
		name string
		p    props
	}{
		{"Filter", props{"condition": `value.status == "Paid"`}},
		{"Map", props{"value": `{"id": value.id, "total": value.n * 2}`}},
		{"Route", props{"rules": "value.n > 20 -> big", "default.topic": "small"}},
		{"StatefulMap", props{"initial": "0", "next": "state + value.n"}},
	} {
		b.Run(c.name, func(b *testing.B) {
			tr := plugins.MustBuild(b, c.name, c.p)
			value, key := connecttest.Parse(b, `{"id":7,"status":"Paid","n":1}`), connecttest.Parse(b, `"k"`)
			state := &oneKey{}
			ctx := &connect.Context{Arena: new(connect.Arena), State: state}
			b.ReportAllocs()
			b.ResetTimer()
			var r connect.Record
			for i := range b.N {
				if i%1024 == 0 {
					ctx.Arena.Reset()
				}
				r.Topic, r.Key, r.Value = "in", key, value
				if err := tr.Apply(ctx, &r, func(*connect.Record) {}); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// oneKey is a state with a single key, so that benchmarks measure the transform and not the state.
type oneKey struct {
	connect.State
	value []byte
}

func (s *oneKey) Get([]byte) ([]byte, bool) { return s.value, s.value != nil }

func (s *oneKey) Put(_, value []byte) { s.value = append(s.value[:0], value...) }

func BenchmarkStateful(b *testing.B) {
	var records []connect.Record
	for i := range 1000 {
		records = append(records, steptest.Record(b, fmt.Sprintf(`"c%d"`, i%100), fmt.Sprintf(`{"id":%d,"status":"Paid"}`, i)))
	}
	for _, c := range []struct {
		name, step string
		p          props
	}{
		{"distinct/new", "Distinct", props{"id": "id", "within.ms": "500", "grace.ms": "0"}},
		{"distinct/repeated", "Distinct", props{"id": "id", "within.ms": "5000"}},
		{"hold", "Hold", props{"for.ms": "1000"}},
	} {
		b.Run(c.name, func(b *testing.B) { benchstate.Run(b, plugins.MustBuild(b, c.step, c.p).(connect.Timed), records) })
	}
}
