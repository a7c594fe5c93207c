// SPDX-License-Identifier: Apache-2.0

package source_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/enginetest"
)

func TestRawBytesPassThrough(t *testing.T) {
	const json = "org.apache.kafka.connect.json.JsonConverter"
	// JSON that the converter would format differently.
	const key, value = `{ "k" :1}`, `{"a" :  1.50, "b":"é"}`
	cases := []struct {
		name      string
		config    map[string]string
		change    bool
		key, text string
	}{
		{"equal converters", nil, false, key, value},
		{"changed value", nil, true, key, `"new"`},
		{"other converter", map[string]string{"source.value.converter": json, "source.value.converter.schemas.enable": "false", "value.converter.decimal.format": "NUMERIC"}, false, key, `{"a":1.5,"b":"é"}`},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			h := enginetest.WithTransform(t, map[string]string{"key.converter": json, "key.converter.schemas.enable": "false", "value.converter": json, "value.converter.schemas.enable": "false"},
				enginetest.Transform(func(_ *connect.Context, r *connect.Record, emit connect.Emit) error {
					if c.change {
						r.Value = connect.String("new")
					}
					emit(r)
					return nil
				}))
			for k, v := range c.config {
				h.Config[k] = v
			}
			h.Decodes = true
			r := enginetest.Text(h.Topic("out"), "")
			r.RawKey, r.RawValue = []byte(key), []byte(value)
			h.Source.Add(r)
			run(h)
			got := h.Await(h.Topic("out"), 1)[0]
			if string(got.Key) != c.key || string(got.Value) != c.text {
				t.Errorf("%q: %q went out, want %q: %q", got.Key, got.Value, c.key, c.text)
			}
		})
	}
}

// Transforms get the headers that header.converter has decoded. Output and error records have the same bytes again.
func TestRawHeadersAreDecoded(t *testing.T) {
	t.Parallel()
	const simple = "org.apache.kafka.connect.storage.SimpleHeaderConverter"
	for _, c := range []struct{ converter, text, seen string }{
		{"PlainHeaderConverter", "12", "string"}, {"PlainHeaderConverter", "\xff", "bytes"}, {simple, "12", "int8"},
		{"org.apache.kafka.connect.converters.ByteArrayConverter", "12", "bytes"},
	} {
		var seen []string
		tries := 0
		h := enginetest.WithTransform(t, map[string]string{"header.converter": c.converter, "errors.tolerance": "all", "errors.retry.timeout": "60000", "errors.deadletterqueue.topic.name": "{}errors"},
			enginetest.Transform(func(_ *connect.Context, r *connect.Record, emit connect.Emit) error {
				seen = append(seen, r.Headers[0].Value.Kind().String())
				if tries++; tries == 1 {
					return connect.Retriable(errors.New("try again"))
				}
				if string(r.RawValue) == "bad" {
					return errors.New("bad")
				}
				emit(r)
				return nil
			}))
		h.Decodes = true
		for _, value := range []string{"good", "bad"} {
			r := enginetest.Text(h.Topic("out"), "")
			r.RawValue, r.Headers = []byte(value), []connect.Header{{Key: "h", Schema: connect.OptionalBytesSchema, Value: connect.Bytes([]byte(c.text))}, {Key: "null"}}
			h.Source.Add(r)
		}
		r := run(h)
		for _, topic := range []string{"out", "errors"} {
			got := h.Await(h.Topic(topic), 1)[0]
			if enginetest.Header(got, "h") != c.text || got.Headers[1].Key != "null" || got.Headers[1].Value != nil {
				t.Errorf("%s: %s has the headers %q, want %q", c.converter, topic, got.Headers, c.text)
			}
		}
		r.Stop()
		if want := []string{c.seen, c.seen, c.seen}; !slices.Equal(seen, want) {
			t.Errorf("%s: %q was seen as %v, want %v", c.converter, c.text, seen, want)
		}
	}
}

func TestUndecodableRawValue(t *testing.T) {
	h := enginetest.New(t, map[string]string{"value.converter": "org.apache.kafka.connect.json.JsonConverter", "value.converter.schemas.enable": "false", "errors.tolerance": "all", "errors.deadletterqueue.topic.name": "{}errors"})
	h.Decodes = true
	r := enginetest.Text(h.Topic("out"), "")
	r.RawKey, r.RawValue = []byte("k"), []byte("{bad")
	h.Source.Add(r)
	run(h)
	e := h.Await(h.Topic("errors"), 1)[0]
	if string(e.Key) != "k" || string(e.Value) != "{bad" || enginetest.Header(e, "__connect.errors.stage") != "VALUE_CONVERTER" {
		t.Errorf("the dead letter queue holds %q: %q with %v", e.Key, e.Value, e.Headers)
	}
}

// Records are decoded before those in front of them are processed. One that cannot be decoded fails alone, wherever it is.
func TestUndecodableRecordsBetweenOthers(t *testing.T) {
	h := enginetest.New(t, map[string]string{"value.converter": "org.apache.kafka.connect.json.JsonConverter", "value.converter.schemas.enable": "false", "errors.tolerance": "all", "errors.deadletterqueue.topic.name": "{}errors"})
	h.Decodes, h.Batch = true, 100
	bad := []int{0, 1, 15, 16, 17, 40, 99, 100, 249}
	var good, refused []string
	for i := range 250 {
		r := enginetest.Text(h.Topic("out"), "")
		r.RawValue = fmt.Appendf(nil, "{\"n\": %d}", i)
		if slices.Contains(bad, i) {
			r.RawValue = fmt.Appendf(nil, "{bad %d", i)
			refused = append(refused, string(r.RawValue))
		} else {
			good = append(good, string(r.RawValue))
		}
		h.Source.Add(r)
	}
	run(h)
	for topic, want := range map[string][]string{h.Topic("out"): good, h.Topic("errors"): refused} {
		var got []string
		for _, r := range h.Await(topic, len(want)) {
			got = append(got, string(r.Value))
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s (-want +got)\n%s", topic, diff)
		}
	}
	if n := h.Metrics.Failures.Load(); n != int64(len(bad)) {
		t.Errorf("%d records have failed, want %d", n, len(bad))
	}
}
