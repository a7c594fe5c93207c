// SPDX-License-Identifier: Apache-2.0

package smt

import (
	"strings"
	"testing"

	"github.com/connectd/connectd/connect/connecttest"
	"github.com/connectd/connectd/transforms/internal/steptest"
)

func TestRegexRouter(t *testing.T) {
	cases := []struct{ name, regex, replacement, topic, want string }{
		{"example of Kafka's documentation", `(.*)-(\d\d\d\d\d\d\d\d)`, `$1`, "foo-20160101", "foo"},
		{"no match keeps the topic", `orig`, `new`, "original", "original"},
		{"whole match", `orig`, `new`, "orig", "new"},
		{"prefix", `.*`, `$0-copy`, "a", "a-copy"},
		{"swap", `(.*)-(.*)`, `$2-$1`, "a-b", "b-a"},
		{"named group", `(?<db>[^.]+)\.(?<table>.+)`, `${table}_${db}`, "shop.orders", "orders_shop"},
		{"second digit only if there is such a group", `(a)(.*)`, `$12`, "ab", "a2"},
		{"escaped", `a`, `\$1\\x`, "a", `$1\x`},
		{"group that took no part", `(x)?a`, `[$1]`, "a", "[]"},
		{"the first match is replaced, not the whole", `a|ab`, `X`, "ab", "Xb"},
		{"anchors of the user", `^abc$`, `x`, "abc", "x"},
		{"alternatives are one pattern", `a|b`, `c`, "b", "c"},
		{"a trailing line end is no match", `abc`, `x`, "abc\n", "abc\n"},
		{"lookahead", `(?!internal\.)([^.]+)\.(.*)`, `$2`, "shop.orders", "orders"},
		{"lookahead leaves a topic out", `(?!internal\.)([^.]+)\.(.*)`, `$2`, "internal.orders", "internal.orders"},
		{"named group after a lookbehind", `.*(?<=\.)(?<table>[a-z&&[^x]]+)`, `${table}`, "shop.orders", "orders"},
		{"server.schema.table", `([^.]+)\.([^.]+)\.([^.]+)`, `$3`, "srv.public.users", "users"},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			step := connecttest.NewStep(plugins.MustBuild(t, "RegexRouter", props{"regex": c.regex, "replacement": c.replacement}))
			for range 2 { // the second result comes from the cache
				r := steptest.Record(t, `null`, `1`)
				r.Topic = c.topic
				out, err := step.Apply(r)
				if err != nil || len(out) != 1 {
					t.Fatal(err)
				}
				if out[0].Topic != c.want || out[0].Partition != 1 {
					t.Errorf("%s becomes %s-%d, want %s", c.topic, out[0].Topic, out[0].Partition, c.want)
				}
			}
		})
	}
}

func TestRegexRouterInvalidConfig(t *testing.T) {
	for want, p := range map[string]props{
		`Missing required configuration "replacement"`: {"regex": "a"},
		"Invalid regex: unclosed group at `(`":         {"regex": "(", "replacement": "a"},
		`the regex has no group 2`:                     {"regex": "(a)", "replacement": "$2"},
		`the regex has no group named "x"`:             {"regex": "(a)", "replacement": "${x}"},
		`$ needs the number or the {name} of a group`:  {"regex": "(a)", "replacement": "a$"},
		`${ is not closed`:                             {"regex": "(a)", "replacement": "${a"},
		`backslash at the end`:                         {"regex": "(a)", "replacement": `a\`},
	} {
		if got := plugins.ConfigErrors("RegexRouter", p); !strings.Contains(got, want) {
			t.Errorf("%v: %q, want %q", p, got, want)
		}
	}
	step := connecttest.NewStep(plugins.MustBuild(t, "RegexRouter", props{"regex": "in", "replacement": ""}))
	if got := steptest.Apply(step, steptest.Record(t, `null`, `1`)); got != `error: route by regex: replacement is an empty topic for "in"` {
		t.Error(got)
	}
}

func TestRegexRouterWithABackReference(t *testing.T) {
	step := connecttest.NewStep(plugins.MustBuild(t, "RegexRouter", props{"regex": `(?i)(.)\1`, "replacement": "$1"}))
	for topic, want := range map[string]string{"aA": "a ", "ab": "ab ", "éÉ": "error: regex: match regular expression"} {
		r := steptest.Record(t, `null`, `1`)
		r.Topic = topic
		if got := steptest.Apply(step, r); !strings.HasPrefix(got, want) {
			t.Errorf("%s: %s, want %s", topic, got, want)
		}
	}
}
