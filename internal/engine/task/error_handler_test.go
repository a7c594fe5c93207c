// SPDX-License-Identifier: Apache-2.0

package task

import (
	"errors"
	"testing"

	"github.com/connectd/connectd/connect"
)

func TestErrorPayloads(t *testing.T) {
	const json = "org.apache.kafka.connect.json.JsonConverter"
	m := connect.Map([]connect.MapEntry{{Key: connect.String("a"), Value: connect.Int64(1)}})
	cases := []struct {
		name, converter, want string
		record                func(r *connect.Record)
	}{
		{"raw bytes win", json, "as it was", func(r *connect.Record) { r.RawValue = []byte("as it was") }},
		{"by the converter", json, `{"schema":null,"payload":{"a":1}}`, func(*connect.Record) {}},
		{"as JSON where the converter fails", "org.apache.kafka.connect.converters.IntegerConverter", `{"a":1}`, func(*connect.Record) {}},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			h := withTransform(t, map[string]string{"value.converter": c.converter, "errors.tolerance": "all", "errors.deadletterqueue.topic.name": "{}errors"},
				transform(func(*connect.Context, *connect.Record, connect.Emit) error {
					return &connect.DataError{Rule: "a > 1", Field: "a", Class: "com.example.Broken", Err: errors.New("no"), Headers: []connect.Header{{Key: "more", Value: connect.Int64(7)}}}
				}))
			r := text(h.topic("out"), "")
			r.Value = m
			c.record(&r)
			h.source.add(r)
			h.run()
			e := h.await(h.topic("errors"), 1)[0]
			if string(e.Value) != c.want {
				t.Errorf("the dead letter queue holds %q, want %q", e.Value, c.want)
			}
			for name, want := range map[string]string{"more": "7", "__connectd.errors.rule": "a > 1", "__connectd.errors.field": "a", "__connect.errors.exception.class.name": "com.example.Broken"} {
				if got := header(e, name); got != want {
					t.Errorf("header %s is %q, want %q", name, got, want)
				}
			}
		})
	}
}
