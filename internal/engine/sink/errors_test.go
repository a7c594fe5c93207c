// SPDX-License-Identifier: Apache-2.0

package sink_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/enginetest"
	"github.com/connectd/connectd/internal/engine/pipeline"
	"github.com/connectd/connectd/internal/kafka"
)

func TestSinkErrorTopic(t *testing.T) {
	t.Parallel()
	for _, withHeaders := range []bool{false, true} {
		t.Run(fmt.Sprintf("headers %t", withHeaders), func(t *testing.T) {
			t.Parallel()
			h, b, in := enginetest.NewSinkHarness(t, 1, map[string]string{
				"errors.tolerance": "all", "errors.deadletterqueue.topic.name": "{}dead", "value.converter": "org.apache.kafka.connect.json.JsonConverter",
				"value.converter.schemas.enable": "false", "errors.deadletterqueue.context.headers.enable": fmt.Sprint(withHeaders),
			})
			h.Produce(in, 0, `"a"`, "{bad", `"c"`)
			h.Worker.FlushInterval = time.Hour
			r := run(h)
			if got := h.AwaitSink(b, 2); !slices.Equal(got, []string{"a", "c"}) {
				t.Fatalf("the sink got %q", got)
			}
			d := h.Await(h.Topic("dead"), 1)[0] // long before the next regular flush
			r.Stop()
			if string(d.Key) != "k{bad" || string(d.Value) != "{bad" || d.Timestamp != 1000 || enginetest.Header(d, "h") != "1" {
				t.Errorf("the dead letter queue holds %+v", d)
			}
			want := map[string]string{}
			if withHeaders {
				want = map[string]string{"__connect.errors.topic": in, "__connect.errors.partition": "0", "__connect.errors.offset": "1",
					"__connect.errors.stage": "VALUE_CONVERTER", "__connect.errors.class.name": "org.apache.kafka.connect.json.JsonConverter"}
			} else if len(d.Headers) != 1 {
				t.Errorf("the headers are %v", d.Headers)
			}
			for name, v := range want {
				if got := enginetest.Header(d, name); got != v {
					t.Errorf("header %s is %q, want %q", name, got, v)
				}
			}
			if o := h.GroupOffset(in, 0); o.Offset != 3 {
				t.Errorf("the group is at %d, want 3", o.Offset)
			}
		})
	}
}

func TestSinkReportsRecords(t *testing.T) {
	h, b, in := enginetest.NewSinkHarness(t, 1, map[string]string{
		"errors.tolerance": "all", "errors.deadletterqueue.topic.name": "{}dead", "errors.deadletterqueue.context.headers.enable": "true",
	})
	h.Produce(in, 0, "a", "b", "c")
	b.OnPut = func(batch *connect.Batch, c connect.SinkTaskContext) error {
		for i := range batch.Records {
			if batch.Records[i].Value.Str() == "b" {
				return c.Report(t.Context(), i, errors.New("no room for b"))
			}
		}
		return nil
	}
	r := run(h)
	h.AwaitSink(b, 3)
	r.Stop()
	d := h.Await(h.Topic("dead"), 1)[0]
	if string(d.Value) != "b" || enginetest.Header(d, "__connect.errors.stage") != "TASK_PUT" || enginetest.Header(d, "__connect.errors.class.name") != "org.apache.kafka.connect.sink.SinkTask" {
		t.Errorf("the dead letter queue holds %+v", d)
	}
}

func TestSinkStopsAtABadRecord(t *testing.T) {
	h, b, in := enginetest.NewSinkHarness(t, 1, map[string]string{"value.converter": "org.apache.kafka.connect.json.JsonConverter", "value.converter.schemas.enable": "false"})
	h.Produce(in, 0, `"a"`, `"b"`, "{bad", `"c"`)
	re := run(h).RecordError()
	if re.Stage != connect.StageValueConverter || re.Text != "{bad" || re.Position != in+"-0@2" {
		t.Errorf("the error is %+v", re)
	}
	if got := b.Got(); !slices.Equal(got, []string{"a", "b"}) {
		t.Errorf("the sink got %q", got)
	}
	if o := h.GroupOffset(in, 0); o.Offset != 2 {
		t.Errorf("the group is at %d, want 2", o.Offset)
	}
}

// The topic of the sink allows larger records than the dead letter queue, and has one that cannot be decoded.
func TestErrorRecordsOfASinkAreTruncated(t *testing.T) {
	h, b, _ := enginetest.NewSinkHarness(t, 1, enginetest.WithErrors)
	h.Config["topics"], h.Config["value.converter"] = "{}large", "org.apache.kafka.connect.json.JsonConverter"
	h.Config["value.converter.schemas.enable"] = "false"
	in := h.Create("large", 1, map[string]string{"max.message.bytes": "10000000"})
	settings, errs := kafka.ParseSettings(map[string]string{"bootstrap.servers": h.Addr, "max.request.size": "10000000"})
	if len(errs) > 0 {
		t.Fatal(errs)
	}
	c, release, err := h.Clusters.Get(t.Context(), settings)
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
	r := run(h)
	if got := h.AwaitSink(b, 2); !slices.Equal(got, []string{"a", "c"}) {
		t.Errorf("the sink got %q", got)
	}
	r.Stop()
	if e := h.Await(h.Topic("errors"), 1)[0]; len(e.Value) != 64<<10 || enginetest.Header(e, "__connectd.errors.truncated") == "<none>" {
		t.Errorf("the error record has %d bytes, and %s", len(e.Value), enginetest.Header(e, "__connectd.errors.truncated"))
	}
}

// A sink may quote any record of a batch in its error, and in each error that is retried.
func TestContentOfABatchIsHidden(t *testing.T) {
	for _, asked := range []string{"false", "true"} {
		tries := 0
		h, b, topic := enginetest.NewSinkHarness(t, 1, map[string]string{"errors.log.include.messages": asked})
		b.OnPut = func(b *connect.Batch, _ connect.SinkTaskContext) error {
			err := fmt.Errorf("duplicate key (email)=(%s) in %s", b.Records[0].Value.Str(), b.Records[0].Topic)
			if tries++; tries == 1 {
				return &connect.RetriableError{Err: err, After: time.Millisecond}
			}
			return err
		}
		var log bytes.Buffer
		h.Log = slog.New(slog.NewTextHandler(&log, nil))
		h.Produce(topic, 0, "someone@example.com")
		err := run(h).Wait()
		if err == nil || !strings.Contains(err.Error(), "duplicate key (email)=(") || !strings.Contains(err.Error(), topic) || tries != 2 {
			t.Errorf("the error after %d tries is %v", tries, err)
		}
		if cut := pipeline.WithoutReason(fmt.Sprint(err)); strings.Contains(cut, "duplicate key") {
			t.Errorf("without its reason, the error is %s", cut)
		}
		for line := range strings.Lines(log.String()) { // it has the warning about the retry
			if cut := pipeline.WithoutReason(line); strings.Contains(cut, "duplicate key") {
				t.Errorf("without its reason, the warning is %s", cut)
			}
		}
		for where, text := range map[string]string{"error": fmt.Sprint(err), "log": log.String()} {
			if strings.Contains(text, "someone@example") != (asked == "true") || !strings.Contains(text, "duplicate key") {
				t.Errorf("%s: %s", where, text)
			}
		}
	}
}

const week = "604800000"

// Error records have the timestamps of what a sink has read.
func TestErrorRecordsThatExpireAtOnceAreAWarning(t *testing.T) {
	h, _, in := enginetest.NewSinkHarness(t, 1, enginetest.WithErrors)
	h.Worker.RetentionByTimestamp = true
	h.Config["value.converter"] = "org.apache.kafka.connect.converters.IntegerConverter" // texts are no integers
	errorTopic := h.Create("errors", 1, map[string]string{"retention.ms": week})
	h.Produce(in, 0, "1", "2", "3") // with timestamps of 1970
	run(h)
	h.AwaitWarning("written_records_expire", errorTopic, true)
}

func TestADeletedErrorTopicIsCreatedAgain(t *testing.T) {
	t.Parallel()
	h, b, in := enginetest.NewSinkHarness(t, 1, map[string]string{"errors.tolerance": "all", "errors.deadletterqueue.topic.name": "{}errors"})
	h.Worker.FlushInterval = 50 * time.Millisecond
	b.OnPut = func(b *connect.Batch, t connect.SinkTaskContext) error {
		for i := range b.Records {
			if err := t.Report(context.Background(), i, errors.New("refused")); err != nil {
				return err
			}
		}
		return nil
	}
	errorTopic := h.Topic("errors")
	h.Produce(in, 0, "a")
	r := run(h)
	h.Await(errorTopic, 1)
	h.Remove(errorTopic)
	h.Produce(in, 0, "b", "c")
	if got := enginetest.Values(h.Await(errorTopic, 2)); !slices.Equal(got, []string{"b", "c"}) {
		t.Errorf("the new dead letter queue holds %q", got)
	}
	h.AwaitWarning("output_topic_deleted", errorTopic, true)
	r.Stop()
}
