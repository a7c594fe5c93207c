// SPDX-License-Identifier: Apache-2.0

package source_test

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/budget"
	"github.com/connectd/connectd/internal/engine/enginetest"
	"github.com/connectd/connectd/internal/engine/pipeline"
	"github.com/connectd/connectd/internal/format"
)

func TestUndecodableRecord(t *testing.T) {
	h := enginetest.New(t, map[string]string{"errors.tolerance": "all", "errors.deadletterqueue.topic.name": "{}errors"})
	bad := enginetest.Text(h.Topic("out"), "")
	bad.Value, bad.RawValue, bad.Err = connect.Null(), []byte("FAIL HERE"), connect.DataErrorf("line 6 is not JSON")
	h.Source.Add(enginetest.Text(h.Topic("out"), "a"), bad, enginetest.Text(h.Topic("out"), "b"))
	run(h)
	h.Await(h.Topic("out"), 2)
	e := h.Await(h.Topic("errors"), 1)[0]
	if string(e.Value) != "FAIL HERE" || enginetest.Header(e, "__connect.errors.stage") != "TASK_POLL" || enginetest.Header(e, "__connect.errors.class.name") != "MemorySource" {
		t.Errorf("the dead letter queue holds %q with %v", e.Value, e.Headers)
	}
}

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
			h := enginetest.WithTransform(t, map[string]string{"value.converter": c.converter, "errors.tolerance": "all", "errors.deadletterqueue.topic.name": "{}errors"},
				enginetest.Transform(func(*connect.Context, *connect.Record, connect.Emit) error {
					return &connect.DataError{Rule: "a > 1", Field: "a", Class: "com.example.Broken", Err: errors.New("no"), Headers: []connect.Header{{Key: "more", Value: connect.Int64(7)}}}
				}))
			r := enginetest.Text(h.Topic("out"), "")
			r.Value = m
			c.record(&r)
			h.Source.Add(r)
			run(h)
			e := h.Await(h.Topic("errors"), 1)[0]
			if string(e.Value) != c.want {
				t.Errorf("the dead letter queue holds %q, want %q", e.Value, c.want)
			}
			for name, want := range map[string]string{"more": "7", "__connectd.errors.rule": "a > 1", "__connectd.errors.field": "a", "__connect.errors.exception.class.name": "com.example.Broken"} {
				if got := enginetest.Header(e, name); got != want {
					t.Errorf("header %s is %q, want %q", name, got, want)
				}
			}
		})
	}
}

func TestErrorRecordsAreTruncated(t *testing.T) {
	large := strings.Repeat("x", 2_000_000)
	headers := make([]connect.Header, 3000)
	for i := range headers {
		headers[i] = connect.Header{Key: fmt.Sprint("header-", i), Value: connect.String(strings.Repeat("h", 500))}
	}
	many := enginetest.Text("", "2")
	many.Headers = headers
	for name, tc := range map[string]struct {
		record connect.Record
		limit  string // max.message.bytes of the dead letter queue
		kept   int
		sizes  string
	}{
		"a value":            {enginetest.Text("", large), "", 64 << 10, `{"key":0,"value":2000000,"headers":`},
		"a small topic":      {enginetest.Text("", large), "3000", 256, `{"key":0,"value":2000000,"headers":`},
		"headers":            {many, "", 1, `{"key":0,"value":1,"headers":15`},
		"headers, and small": {many, "3000", 1, `{"key":0,"value":1,"headers":15`},
	} {
		t.Run(name, func(t *testing.T) {
			h := enginetest.New(t, enginetest.WithErrors)
			if tc.limit != "" {
				h.Create("errors", 1, map[string]string{"max.message.bytes": tc.limit})
			}
			out := h.Topic("out")
			tc.record.Topic = out
			h.Source.Add(enginetest.Text(out, "1"), tc.record, enginetest.Text(out, "3"))
			r := run(h)
			if got := enginetest.Values(h.Await(out, 2)); !slices.Equal(got, []string{"1", "3"}) {
				t.Errorf("the topic holds %q", got)
			}
			e := h.Await(h.Topic("errors"), 1)[0]
			if len(e.Value) != tc.kept || !strings.HasPrefix(enginetest.Header(e, "__connectd.errors.truncated"), tc.sizes) || enginetest.Header(e, "__connect.errors.stage") != "KAFKA_PRODUCE" {
				t.Errorf("the error record has %d bytes, and %s", len(e.Value), enginetest.Header(e, "__connectd.errors.truncated"))
			}
			r.Stop()
		})
	}
}

// Brokers refuse records with a timestamp that is far from their clock. Only this record fails, with the broker's
// reason, and it is written to the dead letter queue, which has the same rule.
func TestRefusedTimestampsAreRecordErrors(t *testing.T) {
	far, old := time.Now().Add(48*time.Hour).UnixMilli(), int64(-5000)
	give := func(h *enginetest.Harness) string {
		out := h.Topic("out")
		rs := enginetest.Texts(out, 0, 6)
		rs[2].Timestamp, rs[4].Timestamp = far, old
		h.Source.Add(rs...)
		return out
	}
	t.Run("errors.tolerance=none", func(t *testing.T) {
		h := enginetest.New(t, nil)
		give(h)
		re := run(h).RecordError()
		if want := fmt.Sprint(far, " ms"); !strings.Contains(re.Error(), want) || !strings.Contains(re.Error(), "message.timestamp.after.max.ms") {
			t.Errorf("the error is %v", re)
		}
	})
	t.Run("errors.tolerance=all", func(t *testing.T) {
		h := enginetest.New(t, enginetest.WithErrors)
		out := give(h)
		r := run(h)
		if got := enginetest.Values(h.Await(out, 4)); !slices.Equal(got, []string{"0", "1", "3", "5"}) {
			t.Errorf("the topic holds %q", got)
		}
		if got := enginetest.Values(h.Await(h.Topic("errors"), 2)); !slices.Equal(got, []string{"2", "4"}) {
			t.Errorf("the dead letter queue holds %q", got)
		}
		r.Stop()
	})
}

// A trace begins with the text that users of Kafka Connect search for. Trace and log have the content of the failed
// record only if errors.log.include.messages is true.
func TestRecordContentIsHiddenInErrorsAndLog(t *testing.T) {
	const secret = `card "4929 1234"`
	refuse := func() connect.Transform {
		return enginetest.Function(func(c *connect.Context, r *connect.Record, _ connect.Emit) error {
			r.Value = c.Arena.CopyString(fmt.Appendf(nil, "made of %s", r.Value.Str()))
			return &connect.DataError{Field: "no", Err: fmt.Errorf("field no: %q is no number, value (%s) of %s", r.Value.Str()[8:17], r.Value.Str(), secret)}
		})
	}
	bad := enginetest.Text("", secret)
	bad.Err = errors.New(`line 3: "card \"4929…" is not JSON`)
	for name, tc := range map[string]struct {
		record connect.Record
		kept   string
	}{
		"a transform quotes it": {enginetest.Text("", secret), "field no: "},
		"a source quotes it":    {bad, "line 3: "},
	} {
		for _, asked := range []string{"false", "true"} {
			t.Run(name+", asked for: "+asked, func(t *testing.T) {
				h := enginetest.New(t, map[string]string{"transforms": "x", "transforms.x.type": "Refuse", "errors.log.enable": "true", "errors.log.include.messages": asked})
				h.Transforms = map[string]func() connect.Transform{"Refuse": refuse}
				var log bytes.Buffer
				h.Log = slog.New(slog.NewTextHandler(&log, nil))
				tc.record.Topic = h.Topic("out")
				h.Source.Add(tc.record)
				err := run(h).RecordError()
				if !strings.HasPrefix(err.Error(), "Tolerance exceeded in error handler: ") || !strings.Contains(err.Error(), tc.kept) {
					t.Errorf("the error is %s", err)
				}
				if cut := pipeline.WithoutReason(err.Error()); strings.Contains(cut, tc.kept) || !strings.Contains(cut, ", stage ") {
					t.Errorf("without its reason, the error is %s", cut)
				}
				for where, text := range map[string]string{"error": err.Error(), "log": log.String()} {
					if strings.Contains(text, "4929") != (asked == "true") {
						t.Errorf("%s: %s", where, text)
					}
				}
			})
		}
	}
}

// A converter and a transform quote what the transform before them has made of the record.
func TestComputedContentIsHidden(t *testing.T) {
	count := enginetest.Function(func(_ *connect.Context, r *connect.Record, emit connect.Emit) error {
		made := *r
		made.Value = connect.Int64(int64(len(r.Value.Str())) * 1234567)
		emit(&made)
		return nil
	})
	refuse := enginetest.Function(func(_ *connect.Context, r *connect.Record, _ connect.Emit) error {
		return fmt.Errorf("%d is too much", r.Value.Int())
	})
	for name, transforms := range map[string]string{"the next transform": "count,refuse", "the converter": "count"} {
		h := enginetest.New(t, map[string]string{"transforms": transforms, "transforms.count.type": "Count", "transforms.refuse.type": "Refuse", "errors.log.include.messages": "false",
			"value.converter": "Quoting"})
		h.Transforms = map[string]func() connect.Transform{"Count": func() connect.Transform { return count }, "Refuse": func() connect.Transform { return refuse }}
		h.Converters = []connect.ConverterPlugin{quotingConverter()}
		r := enginetest.Text("", "abcdefgh")
		r.Topic = h.Topic("out")
		h.Source.Add(r)
		if err := run(h).RecordError(); strings.Contains(err.Error(), "9876536") || !strings.Contains(err.Error(), "[hidden] is too much") {
			t.Errorf("%s: %s", name, err)
		}
	}
}

// quotingConverter returns a converter that refuses every value and quotes it.
func quotingConverter() connect.ConverterPlugin {
	p := format.Plugins()[0]
	p.Class, p.Aliases = "Quoting", nil
	p.New = func(connect.ConverterContext) (connect.Converter, error) { return quoting{}, nil }
	return p
}

type quoting struct{ connect.Converter }

func (quoting) FromConnect(dst []byte, _ string, _ *connect.Schema, v connect.Value) ([]byte, bool, error) {
	return dst, false, fmt.Errorf("%d is too much", v.Int())
}

func TestSkippingAllRecordsIsAWarning(t *testing.T) {
	h := enginetest.WithTransform(t, enginetest.Tolerant(), enginetest.Transform(func(_ *connect.Context, r *connect.Record, _ connect.Emit) error {
		if r.Value.Str() != "good" {
			return errors.New("no")
		}
		return nil
	}))
	warns := func() bool {
		return slices.ContainsFunc(h.Metrics.Warnings(), func(w connect.Warning) bool { return w.Kind == "all_records_failing" })
	}
	h.Source.Add(enginetest.Texts("t", 0, 100)...)
	run(h)
	h.Until("there is a warning", warns)
	h.Source.Add(enginetest.Text("t", "good"))
	h.Until("the warning has ended", func() bool { return !warns() })
}

func TestPanicsAreRecordErrors(t *testing.T) {
	for _, c := range []struct{ where, class, value, reason string }{
		{"decode", "Hooked", "bad", "panic: broken"}, {"predicate", "Holds", "bad", "panic: broken"},
		{"transform", "Number", "bad", "panic: broken"}, {"encode", "Hooked", "bad", "panic: broken"},
		{"decode", "Hooked", "huge", "more memory than one record may"}, {"transform", "Number", "huge", "more memory than one record may"},
	} {
		t.Run(c.where+" "+c.value, func(t *testing.T) {
			h := enginetest.New(t, map[string]string{})
			enginetest.Hooked(func(where string, a *connect.Arena, value string) {
				if where == c.where && value == "huge" {
					a.Bytes(budget.Record + 1)
				}
				if where == c.where && strings.HasPrefix(value, "bad") {
					panic("broken")
				}
			}).Install(h)
			h.Source.Add(enginetest.Raw(h.Topic("out"), "a", c.value, "b")...)
			run(h)
			if got := enginetest.Values(h.Await(h.Topic("out"), 2)); !slices.Equal(got, []string{"a1", "b2"}) {
				t.Errorf("the output is %q", got)
			}
			failed := h.Await(h.Topic("errors"), 1)[0]
			if class, reason := enginetest.Header(failed, "__connect.errors.class.name"), enginetest.Header(failed, "__connect.errors.exception.message"); class != c.class || !strings.Contains(reason, c.reason) {
				t.Errorf("%s has failed with %q", class, reason)
			}
		})
	}
}
