// SPDX-License-Identifier: Apache-2.0

package task

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/kafka"
)

var withErrors = map[string]string{"errors.tolerance": "all", "errors.deadletterqueue.topic.name": "{}errors", "errors.deadletterqueue.context.headers.enable": "true"}

func TestErrorRecordsAreTruncated(t *testing.T) {
	large := strings.Repeat("x", 2_000_000)
	headers := make([]connect.Header, 3000)
	for i := range headers {
		headers[i] = connect.Header{Key: fmt.Sprint("header-", i), Value: connect.String(strings.Repeat("h", 500))}
	}
	many := text("", "2")
	many.Headers = headers
	for name, tc := range map[string]struct {
		record connect.Record
		limit  string // max.message.bytes of the dead letter queue
		kept   int
		sizes  string
	}{
		"a value":            {text("", large), "", 64 << 10, `{"key":0,"value":2000000,"headers":`},
		"a small topic":      {text("", large), "3000", 256, `{"key":0,"value":2000000,"headers":`},
		"headers":            {many, "", 1, `{"key":0,"value":1,"headers":15`},
		"headers, and small": {many, "3000", 1, `{"key":0,"value":1,"headers":15`},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHarness(t, withErrors)
			if tc.limit != "" {
				h.create("errors", 1, map[string]string{"max.message.bytes": tc.limit})
			}
			out := h.topic("out")
			tc.record.Topic = out
			h.source.add(text(out, "1"), tc.record, text(out, "3"))
			r := h.run()
			if got := values(h.await(out, 2)); !slices.Equal(got, []string{"1", "3"}) {
				t.Errorf("the topic holds %q", got)
			}
			e := h.await(h.topic("errors"), 1)[0]
			if len(e.Value) != tc.kept || !strings.HasPrefix(header(e, "__connectd.errors.truncated"), tc.sizes) || header(e, "__connect.errors.stage") != "KAFKA_PRODUCE" {
				t.Errorf("the error record has %d bytes, and %s", len(e.Value), header(e, "__connectd.errors.truncated"))
			}
			r.stop()
		})
	}
}

// The topic of the sink allows larger records than the dead letter queue, and has one that cannot be decoded.
func TestErrorRecordsOfASinkAreTruncated(t *testing.T) {
	h, b, _ := newSinkHarness(t, 1, withErrors)
	h.config["topics"], h.config["value.converter"] = "{}large", "org.apache.kafka.connect.json.JsonConverter"
	h.config["value.converter.schemas.enable"] = "false"
	in := h.create("large", 1, map[string]string{"max.message.bytes": "10000000"})
	settings, errs := kafka.ParseSettings(map[string]string{"bootstrap.servers": h.addr, "max.request.size": "10000000"})
	if len(errs) > 0 {
		t.Fatal(errs)
	}
	c, release, err := h.clusters.Get(t.Context(), settings)
	if err != nil {
		t.Fatal(err)
	}
	defer release()
	p, err := c.NewProducer(t.Context(), kafka.ProducerOptions{})
	if err != nil {
		t.Fatal(err)
	}
	p.Send(kafka.TopicPartition{Topic: in}, []kafka.Record{{Value: []byte(`"a"`)}, {Value: []byte(strings.Repeat("{", 2_000_000))}, {Value: []byte(`"c"`)}})
	if err := p.Flush(t.Context()); err != nil {
		t.Fatal(err)
	}
	r := h.run()
	if got := h.awaitSink(b, 2); !slices.Equal(got, []string{"a", "c"}) {
		t.Errorf("the sink got %q", got)
	}
	r.stop()
	if e := h.await(h.topic("errors"), 1)[0]; len(e.Value) != 64<<10 || header(e, "__connectd.errors.truncated") == "<none>" {
		t.Errorf("the error record has %d bytes, and %s", len(e.Value), header(e, "__connectd.errors.truncated"))
	}
}

// A compacted dead letter queue refuses records without a key, however short they are. The task then continues as
// it would without a dead letter queue.
func TestRefusedErrorRecordsDoNotStopTheTask(t *testing.T) {
	refuse := func() connect.Transform {
		return function(func(_ *connect.Context, r *connect.Record, emit connect.Emit) error {
			if r.Value.Str() == "2" {
				return connect.DataErrorf("two is refused")
			}
			emit(r)
			return nil
		})
	}
	t.Run("source", func(t *testing.T) {
		h := newHarness(t, withErrors)
		h.config["transforms"], h.config["transforms.x.type"] = "x", "Refuse"
		h.transforms = map[string]func() connect.Transform{"Refuse": refuse}
		errorTopic := h.create("errors", 1, map[string]string{"cleanup.policy": "compact"})
		out := h.topic("out")
		h.source.add(texts(out, 1, 4)...)
		r := h.run()
		if got := values(h.await(out, 2)); !slices.Equal(got, []string{"1", "3"}) {
			t.Errorf("the topic holds %q", got)
		}
		h.awaitWarning(r, "dead_letters_lost", errorTopic, true)
		r.stop()
	})
	t.Run("sink", func(t *testing.T) {
		h, b, in := newSinkHarness(t, 1, withErrors)
		h.config["transforms"], h.config["transforms.x.type"] = "x", "Refuse"
		h.transforms = map[string]func() connect.Transform{"Refuse": refuse}
		errorTopic := h.create("errors", 1, map[string]string{"cleanup.policy": "compact"})
		p, err := h.cluster.NewProducer(t.Context(), kafka.ProducerOptions{})
		if err != nil {
			t.Fatal(err)
		}
		p.Send(kafka.TopicPartition{Topic: in}, []kafka.Record{{Value: []byte("1")}, {Value: []byte("2")}, {Value: []byte("3")}})
		if err := p.Flush(t.Context()); err != nil {
			t.Fatal(err)
		}
		r := h.run()
		h.awaitSink(b, 2)
		r.stop()
		h.awaitWarning(r, "dead_letters_lost", errorTopic, true)
		if o := h.groupOffset(in, 0); o.Offset != 3 {
			t.Errorf("the group is at %d, want 3", o.Offset)
		}
	})
}

// Brokers refuse records with a timestamp that is far from their clock. Only this record fails, with the broker's
// reason, and it is written to the dead letter queue, which has the same rule.
func TestRefusedTimestampsAreRecordErrors(t *testing.T) {
	far, old := time.Now().Add(48*time.Hour).UnixMilli(), int64(-5000)
	give := func(h *taskHarness) string {
		out := h.topic("out")
		rs := texts(out, 0, 6)
		rs[2].Timestamp, rs[4].Timestamp = far, old
		h.source.add(rs...)
		return out
	}
	t.Run("errors.tolerance=none", func(t *testing.T) {
		h := newHarness(t, nil)
		give(h)
		re := h.run().recordError()
		if want := fmt.Sprint(far, " ms"); !strings.Contains(re.Error(), want) || !strings.Contains(re.Error(), "message.timestamp.after.max.ms") {
			t.Errorf("the error is %v", re)
		}
	})
	t.Run("errors.tolerance=all", func(t *testing.T) {
		h := newHarness(t, withErrors)
		out := give(h)
		r := h.run()
		if got := values(h.await(out, 4)); !slices.Equal(got, []string{"0", "1", "3", "5"}) {
			t.Errorf("the topic holds %q", got)
		}
		if got := values(h.await(h.topic("errors"), 2)); !slices.Equal(got, []string{"2", "4"}) {
			t.Errorf("the dead letter queue holds %q", got)
		}
		r.stop()
	})
}
