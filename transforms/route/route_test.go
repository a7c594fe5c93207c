// SPDX-License-Identifier: Apache-2.0

package route

import (
	"strings"
	"testing"

	"github.com/connectd/connectd/connect/connecttest"
	"github.com/connectd/connectd/transforms/internal/steptest"
)

type props = map[string]string

var plugins = steptest.Plugins{Plugin()}

func TestRoute(t *testing.T) {
	sales := `value.product != nil && (quantity ?? 0) > 0 -> sales_validated`
	cases := []struct {
		name  string
		p     props
		value string
		want  string
	}{
		{"first rule", props{"rules": sales, "default.topic": "sales_error"}, `{"product":"Pizza","quantity":3}`, `sales_validated "k" {"product":"Pizza","quantity":3}`},
		{"default", props{"rules": sales, "default.topic": "sales_error"}, `{"product":"Pizza","quantity":0}`, `sales_error "k" {"product":"Pizza","quantity":0}`},
		{"missing field", props{"rules": sales, "default.topic": "sales_error"}, `{"quantity":3}`, `sales_error "k" {"quantity":3}`},
		{"no rule and no default", props{"rules": `value > 5 -> big`}, `1`, `in "k" 1`},
		{"the first rule that is true", props{"rules": "value > 5 -> big\nvalue > 1 -> mid;\n value > 0 -> small\n"}, `3`, `mid "k" 3`},
		{"separators within expressions", props{"rules": `(let x = "a;->b"; value == x) -> semi; true -> other`}, `"a;->b"`, `semi "k" "a;->b"`},
		{"by expression", props{"topic": `topic + "-" + lower(value)`}, `"IT"`, `in-it "k" "IT"`},
		{"no answer", props{"rules": `value.n > 1 -> a`}, `{}`, `error: route: expression "value.n > 1", column 9: null cannot be compared with int64: the field is null or missing; ?? gives it a value (field n)`},
		{"empty topic", props{"topic": `value`}, `""`, `error: route: expression "value" returned string of length 0 instead of a topic`},
		{"topic of another kind", props{"topic": `value`}, `5`, `error: route: expression "value" returned int64 of length 0 instead of a topic`},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			step := connecttest.NewStep(plugins.MustBuild(t, "Route", c.p))
			if got := steptest.Apply(step, steptest.Record(t, `"k"`, c.value)); got != c.want {
				t.Errorf("got %s, want %s", got, c.want)
			}
		})
	}
}

func TestRouteKeepsKeyAndValue(t *testing.T) {
	r := steptest.Record(t, `"k"`, `1`)
	r.RawKey, r.RawValue, r.Partition = []byte("k"), []byte("1"), 2
	step := connecttest.NewStep(plugins.MustBuild(t, "Route", props{"rules": "value == 1 -> one"}))
	out, err := step.Apply(r)
	if err != nil || len(out) != 1 {
		t.Fatal(err)
	}
	if string(out[0].RawValue) != "1" || out[0].Partition != 2 || out[0].Timestamp != 1000 {
		t.Errorf("%+v", out[0])
	}
}

func TestRouteInvalidConfig(t *testing.T) {
	for want, p := range map[string]props{
		`One of "topic" and "rules" must be set`:                          {},
		`must not be set together with topic`:                             {"topic": "topic", "rules": "true -> a"},
		`requires rules, not topic`:                                       {"topic": "topic", "default.topic": "a"},
		`rule 2: want condition -> topic, got "value > 2"`:                {"rules": "value > 1 -> a; value > 2"},
		`rule 1: expression "value * 2": a condition gives true or false`: {"rules": "value * 2 -> a"},
		`at least one rule is required`:                                   {"rules": " ; "},
	} {
		got := plugins.ConfigErrors("Route", p)
		if !strings.Contains(got, want) {
			t.Errorf("%v: %q, want %q", p, got, want)
		}
	}
}
