// SPDX-License-Identifier: Apache-2.0

package debezium

import (
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connect/connecttest"
	"github.com/connectd/connectd/transforms/internal/steptest"
)

// TestUnsupportedScripts tests that errors for unsupported syntax say what to write instead.
func TestUnsupportedScripts(t *testing.T) {
	for in, want := range map[string]string{
		`"a-${value.op}"`: `write "a-" + b`, "`a-${value.op}`": `write "a-" + b`, `topic ==~ /a/`: "write text.matches('pattern')",
		`topic.matches(key)`: "write text matches pattern", `topic.startsWith()`: "startsWith() takes 1 argument, this has 0",
		`value.op.frobnicate()`: "unknown method frobnicate: most things are functions here",
	} {
		if _, err := compileScript(in, false); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", in, err, want)
		}
	}
}

func TestDebeziumFilter(t *testing.T) {
	update, deleted := change("u", userRow(2, "ann"), userRow(2, "bob")), change("d", userRow(2, "ann"), connect.Null())
	cases := []struct {
		name, condition string
		r               connect.Record
		keep            bool
	}{
		{"as documented", `value.op == 'u' && value.before.id == 2`, update, true},
		{"not true", `value.op == 'u' && value.before.id == 2`, deleted, false},
		{"null in between", `value.after.id == 2`, deleted, false},
		{"methods", `value.before.name.startsWith("an") && value.source.table.matches('u.*s')`, update, true},
		{"JavaScript", `value.op !== 'd' && value.after !== null`, update, true},
		{"schema", `valueSchema.name.endsWith('Envelope') && keySchema.type == 'STRUCT'`, update, true},
		{"header", `header.h.value == 1 && header['g'].value == nil`, update, true},
		{"no header", `header.x.value == 1`, update, false},
		{"tombstones pass", `false`, tombstone(), true},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			step := connecttest.NewStep(plugins.MustBuild(t, "io.debezium.transforms.Filter", props{"language": "jsr223.groovy", "condition": c.condition}))
			for range 2 {
				c.r.Headers = []connect.Header{{Key: "h", Value: connect.Int32(7)}, {Key: "g"}, {Key: "h", Value: connect.Int32(1)}}
				out, err := step.Apply(c.r)
				if err != nil || (len(out) == 1) != c.keep {
					t.Errorf("%d records, %v; want to keep it: %v", len(out), err, c.keep)
				}
			}
		})
	}
}

func TestDebeziumFilterSelects(t *testing.T) {
	cases := []struct {
		name string
		p    props
		r    connect.Record
		want int
	}{
		{"dropped nulls", props{"null.handling.mode": "drop"}, tombstone(), 0},
		{"judged nulls", props{"null.handling.mode": "evaluate"}, tombstone(), 0},
		{"kept nulls", props{}, tombstone(), 1},
		{"other topics pass", props{"topic.regex": "srv"}, change("u", connect.Null(), userRow(1, "a")), 1},
		{"this topic", props{"topic.regex": "srv.*"}, change("u", connect.Null(), userRow(1, "a")), 0},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			c.p["language"], c.p["condition"] = "jsr223.groovy", "value != null && value.op == 'x'"
			out, err := connecttest.NewStep(plugins.MustBuild(t, "io.debezium.transforms.Filter", c.p)).Apply(c.r)
			if err != nil || len(out) != c.want {
				t.Errorf("%d records, %v; want %d", len(out), err, c.want)
			}
		})
	}
}

func TestContentBasedRouter(t *testing.T) {
	for expression, want := range map[string]string{
		`value.op == 'u' ? 'updates' : null`:                     "updates",
		`value.op == 'd' ? 'deletes' : null`:                     "srv.public.users",
		`topic + '.' + value.after.name`:                         "srv.public.users.bob",
		`value.source.get("db") === 'shop' && 1 ==1 ? "s" : "t"`: "s",
		`value.after.id`:                                         `error: route by content: expression returned int64 "" instead of a topic`,
		`''`:                                                     `error: route by content: expression returned string "" instead of a topic`,
	} {
		step := connecttest.NewStep(plugins.MustBuild(t, "ContentBasedRouter", props{"language": "jsr223.graal.js", "topic.expression": expression}))
		out, err := step.Apply(change("u", connect.Null(), userRow(2, "bob")))
		got := ""
		if err != nil {
			got = "error: " + err.Error()
		} else if len(out) == 1 {
			got = out[0].Topic
		}
		if got != want {
			t.Errorf("%s: %s, want %s", expression, got, want)
		}
	}
}

// TestRecordedScripts compares results with those of Groovy 4 for the same expressions, with the
// variables that Debezium defines. Where Groovy fails, null is accepted: a member of null is null
// here.
func TestRecordedScripts(t *testing.T) {
	r := steptest.ReadRecording(t, "script-recorded.jsonl")
	if len(r.Cases) < 50 || len(r.Inputs) < 5 {
		t.Fatalf("%d cases with %d records", len(r.Cases), len(r.Inputs))
	}
	for i := range r.Cases {
		c := &r.Cases[i]
		if script := c.Config["condition"]; strings.Contains(script, "==~") {
			if got := plugins.ConfigErrors(c.Class, c.Config); !strings.Contains(got, "write text.matches('pattern')") {
				t.Errorf("%s: %q", script, got)
			}
			continue
		}
		step := connecttest.NewStep(plugins.MustBuild(t, c.Class, c.Config))
		for name, want := range c.Want {
			if want != nil && *want == "error" {
				continue
			}
			c.In = name
			out, err := step.Apply(r.Record(t, &step.Arena, c))
			switch {
			case err != nil:
				t.Errorf("%v on %s: %v", c.Config, name, err)
			case want == nil && len(out) != 0, want != nil && (len(out) != 1 || out[0].Topic != *want):
				t.Errorf("%v on %s: %d records; want %v", c.Config, name, len(out), want)
			}
		}
	}
}

func TestScriptInvalidConfig(t *testing.T) {
	for want, p := range map[string]props{
		"must begin with jsr223.":                    {"language": "groovy", "condition": "true"},
		`Missing required configuration "language"`:  {"condition": "true"},
		`Missing required configuration "condition"`: {"language": "jsr223.groovy"},
		"string interpolation":                       {"language": "jsr223.groovy", "condition": `"${a}" == 'b'`},
		"must be one of: keep, drop, evaluate":       {"language": "jsr223.groovy", "condition": "true", "null.handling.mode": "x"},
		"for configuration condition":                {"language": "jsr223.groovy", "condition": "1 + 2"},
	} {
		if got := plugins.ConfigErrors("io.debezium.transforms.Filter", p); !strings.Contains(got, want) {
			t.Errorf("%v: %q, want %q", p, got, want)
		}
	}
}

func BenchmarkDebeziumFilter(b *testing.B) {
	tr := plugins.MustBuild(b, "io.debezium.transforms.Filter", props{"language": "jsr223.groovy", "condition": `value.op == 'u' && value.before.id == 2`})
	r := change("u", userRow(2, "a"), userRow(2, "b"))
	steptest.Benchmark(b, tr, r)
}
