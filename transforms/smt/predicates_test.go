// SPDX-License-Identifier: Apache-2.0

package smt

import (
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/transforms/internal/steptest"
)

func predicate(t *testing.T, name string, p props) connect.Predicate {
	t.Helper()
	list := connect.Plugins{Predicates: Predicates()}
	plugin := list.Predicate(name)
	if plugin == nil {
		t.Fatalf("no predicate %s", name)
	}
	c, errs := plugin.Config.Parse(p)
	if err := errs.OrNil(); err != nil {
		t.Fatal(err)
	}
	made, err := plugin.New(connect.TransformContext{Config: c})
	if err != nil {
		t.Fatal(err)
	}
	return made
}

func TestPredicates(t *testing.T) {
	cases := []struct {
		name  string
		p     props
		topic string
		value string
		want  bool
	}{
		{"TopicNameMatches", props{"pattern": "my-.*"}, "my-topic", `1`, true},
		{"org.apache.kafka.connect.transforms.predicates.TopicNameMatches", props{"pattern": "my-"}, "my-topic", `1`, false},
		{"TopicNameMatches", props{"pattern": "a|b"}, "ab", `1`, false},
		{"HasHeaderKey", props{"name": "h"}, "t", `1`, true},
		{"org.apache.kafka.connect.transforms.predicates.HasHeaderKey", props{"name": "H"}, "t", `1`, false},
		{"RecordIsTombstone", nil, "t", `null`, true},
		{"org.apache.kafka.connect.transforms.predicates.RecordIsTombstone", nil, "t", `""`, false},
	}
	for _, c := range cases {
		p := predicate(t, c.name, c.p)
		r := steptest.Record(t, `null`, c.value)
		r.Topic, r.Headers = c.topic, []connect.Header{{Key: "x"}, {Key: "h"}}
		for range 2 {
			if got, err := p.Test(&connect.Context{}, &r); got != c.want || err != nil {
				t.Errorf("%s on %s: %v, %v", c.name, c.topic, got, err)
			}
		}
	}
}
