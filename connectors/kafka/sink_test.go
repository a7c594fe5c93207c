// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/broker/brokertest"
	"github.com/connectd/connectd/internal/format"
	"github.com/connectd/connectd/internal/kafka"
)

// writer is a started sink task.
type writer struct {
	w        *testCluster
	task     *sinkTask
	reported []error
}

func (w *testCluster) writer(props map[string]string) *writer {
	w.t.Helper()
	plugin := Sink(w.pool, format.Plugins())
	cfg, errs := plugin.Config.Parse(props)
	if len(errs) > 0 {
		w.t.Fatal(errs)
	}
	out := &writer{w: w, task: plugin.NewTask().(*sinkTask)}
	w.t.Cleanup(func() {
		if err := out.task.Stop(context.Background()); err != nil {
			w.t.Error(err)
		}
	})
	err := out.task.Start(w.ctx, connect.SinkTaskContext{Connector: brokertest.Name(w.t, "sink"), Config: cfg, Log: quiet(), Kafka: w.props(),
		InputPartitions: func() int32 { return 3 },
		Report: func(_ context.Context, _ int, err error) error {
			out.reported = append(out.reported, err)
			return nil
		}})
	if err != nil {
		w.t.Fatal(err)
	}
	return out
}

func (o *writer) put(ctx context.Context, rs ...connect.Record) error {
	b := &connect.Batch{MaxRecords: len(rs), MaxBytes: 1 << 20}
	for _, r := range rs {
		*b.Add(1) = r
	}
	return o.task.Put(ctx, b)
}

func (o *writer) flush() {
	o.w.t.Helper()
	if _, err := o.task.Flush(o.w.ctx, nil); err != nil {
		o.w.t.Fatal(err)
	}
}

func TestSinkPreservesRecords(t *testing.T) {
	w := newTestCluster(t)
	topic := w.topic("in-copy", 3)
	from := strings.TrimPrefix(topic, "in-")
	o := w.writer(map[string]string{topicKey: "in-" + topicReference, preserveKey: "true"})
	err := o.put(w.ctx,
		connect.Record{Topic: from, Partition: 2, Timestamp: 1_700_000_000_123, Key: connect.Bytes([]byte{0, 0xff}), Value: connect.Bytes([]byte{}),
			Headers: []connect.Header{{Key: "h", Value: connect.Bytes([]byte{0xfe})}, {Key: "null"}}},
		connect.Record{Topic: from, Partition: 2, Timestamp: 1_700_000_000_000})
	if err != nil {
		t.Fatal(err)
	}
	o.flush()
	got := w.read(topic, 2)
	if len(got) != 2 {
		t.Fatalf("got %d records", len(got))
	}
	first, second := got[0], got[1]
	if string(first.Key) != "\x00\xff" || first.Value == nil || len(first.Value) != 0 || first.Timestamp != 1_700_000_000_123 {
		t.Errorf("first record is %q %q at %d", first.Key, first.Value, first.Timestamp)
	}
	if len(first.Headers) != 2 || string(first.Headers[0].Value) != "\xfe" || first.Headers[1].Value != nil {
		t.Errorf("headers are %v", first.Headers)
	}
	if second.Key != nil || second.Value != nil {
		t.Errorf("nulls are %q %q", second.Key, second.Value)
	}
}

func TestSinkHeaders(t *testing.T) {
	w := newTestCluster(t)
	raw := connect.Bytes([]byte{0xfe, 0})
	record := connect.Record{Topic: "in", Headers: []connect.Header{
		{Key: "version", Schema: connect.Int8Schema, Value: connect.Int8(2)}, {Key: "region", Value: connect.Int64(7)}, {Key: "ok", Value: connect.Bool(true)},
		{Key: "name", Value: connect.String("x")}, {Key: "raw", Value: raw}, {Key: "empty", Value: connect.String("")}, {Key: "null"},
	}}
	for name, want := range map[string]string{
		"":                      `version="2" region="7" ok="true" name="x" raw="\xfe\x00" empty="" null=null `,
		"SimpleHeaderConverter": `version="2" region="7" ok="true" name="x" raw="/gA=" empty="" null=null `,
		"JsonConverter":         `version="2" region="7" ok="true" name="\"x\"" raw="\"/gA=\"" empty="\"\"" null=null `,
	} {
		t.Run(name, func(t *testing.T) {
			topic := w.topic("out", 1)
			props := map[string]string{topicKey: topic}
			if name != "" {
				props[targetHeadConv], props[targetHeadConv+".schemas.enable"] = name, "false"
			}
			o := w.writer(props)
			if err := o.put(w.ctx, record); err != nil {
				t.Fatal(err)
			}
			o.flush()
			var got strings.Builder
			for _, h := range w.read(topic, 0)[0].Headers {
				if h.Value == nil {
					fmt.Fprintf(&got, "%s=null ", h.Key)
					continue
				}
				fmt.Fprintf(&got, "%s=%q ", h.Key, h.Value)
			}
			if got.String() != want {
				t.Errorf("headers are %s\nwant %s", got.String(), want)
			}
		})
	}
}

// TestHeadersAreStringsForTransforms tests that conditions such as headers.kind == "order" work. If
// headers were bytes, such a condition would be false for all records without any error.
func TestHeadersAreStringsForTransforms(t *testing.T) {
	list := connect.Plugins{Converters: format.Plugins()}
	for name, defaults := range map[string]map[string]string{"source": Source(nil).Defaults, "sink": Sink(nil, nil).Defaults} {
		c, err := list.Converter(defaults["header.converter"]).NewHeader(connect.ConverterContext{})
		if err != nil {
			t.Fatal(err)
		}
		for _, text := range []string{"order", "0012", "12", "null", "true", "", "[1]"} {
			_, v, err := c.ToConnectHeader(nil, "t", "kind", []byte(text))
			if err != nil || v.Kind() != connect.KindString || v.Str() != text {
				t.Errorf("%s: %q is parsed as %s %q, %v", name, text, v.Kind(), v.Bytes(), err)
			}
		}
	}
}

func TestSinkPartitions(t *testing.T) {
	w := newTestCluster(t)
	key := []byte("user-17")
	home := kafka.PartitionFor(key, 5)
	cases := []struct {
		name     string
		preserve string
		r        connect.Record
		want     int32 // -1 for any
	}{
		{"by key", "false", connect.Record{Partition: 4, Key: connect.Bytes(key)}, home},
		{"preserved", "true", connect.Record{Partition: (home + 1) % 5, Key: connect.Bytes(key)}, (home + 1) % 5},
		{"no key", "false", connect.Record{Partition: 4}, -1},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			topic := w.topic("out", 5)
			o := w.writer(map[string]string{topicKey: topic, preserveKey: c.preserve})
			c.r.Value = connect.Bytes([]byte("v"))
			if err := o.put(w.ctx, c.r); err != nil {
				t.Fatal(err)
			}
			o.flush()
			var found []int32
			for p := range int32(5) {
				for range w.read(topic, p) {
					found = append(found, p)
				}
			}
			if len(found) != 1 || c.want >= 0 && found[0] != c.want {
				t.Errorf("record is in partitions %v, want %d", found, c.want)
			}
		})
	}
}

func TestSinkReportsAPartitionThatNoInputHas(t *testing.T) {
	w := newTestCluster(t)
	o := w.writer(map[string]string{topicKey: w.topic("out", 1), preserveKey: "true"})
	if err := o.put(w.ctx, connect.Record{Partition: 9}); err != nil || len(o.reported) != 1 || !strings.Contains(o.reported[0].Error(), "only 3 partitions") {
		t.Errorf("error %v, reported %v", err, o.reported)
	}
}

func TestSinkConvertsAndReports(t *testing.T) {
	w := newTestCluster(t)
	topic := brokertest.Topic(t, "created")
	o := w.writer(map[string]string{topicKey: topic, targetKeyConv: "StringConverter", targetValConv: "ByteArrayConverter"})
	err := o.put(w.ctx, connect.Record{Key: connect.String("good"), Value: connect.Bytes([]byte("1"))},
		connect.Record{Key: connect.String("bad"), Value: connect.Int64(1)},
		connect.Record{Key: connect.String("good too"), Value: connect.Bytes([]byte("2"))})
	if err != nil {
		t.Fatal(err)
	}
	o.flush()
	if got := w.read(topic, 0); len(got) != 2 || string(got[0].Key) != "good" || string(got[1].Key) != "good too" {
		t.Errorf("topic contains %v", got)
	}
	if len(o.reported) != 1 || !strings.Contains(o.reported[0].Error(), topic) || !strings.Contains(o.reported[0].Error(), targetValConv) {
		t.Errorf("reported errors: %v", o.reported)
	}
}

// TestSinkRetriesPut tests that a retried Put does not write the records of the failed attempt
// again.
func TestSinkRetriesPut(t *testing.T) {
	w := newTestCluster(t)
	topic := w.topic("out", 1)
	o := w.writer(map[string]string{topicKey: topicReference})
	good, bad := connect.Record{Topic: topic, Value: connect.Bytes([]byte("v"))}, connect.Record{Topic: "no such name!", Value: connect.Bytes([]byte("v"))}
	if err := o.put(w.ctx, good, bad); !connect.IsRetriable(err) {
		t.Fatalf("error for a topic that cannot be created: %v", err)
	}
	if err := o.put(w.ctx, good); err != nil {
		t.Fatal(err)
	}
	o.flush()
	if got := w.read(topic, 0); len(got) != 1 {
		t.Errorf("record was written %d times", len(got))
	}
}

// Otherwise there would be a copy of each copy, without end.
func TestSinkRefusesToCopyItsCopies(t *testing.T) {
	w := newTestCluster(t)
	for regex, refused := range map[string]bool{"orders.*": true, "orders-[0-9]": false, "": false} {
		o := w.writer(map[string]string{topicKey: topicReference + "-copy", regexKey: regex})
		assigned := []connect.TopicOffset{{TopicPartition: connect.TopicPartition{Topic: "orders-1"}}}
		err := o.task.Open(w.ctx, assigned)
		var errs connect.ConfigErrors
		if errors.As(err, &errs) != refused || refused && !strings.Contains(err.Error(), "orders-1-copy") {
			t.Errorf("%q: %v", regex, err)
		}
		o = w.writer(map[string]string{topicKey: topicReference + "-copy", regexKey: regex, "consumer.override.bootstrap.servers": "other:9092"})
		if err := o.task.Open(w.ctx, assigned); err != nil {
			t.Errorf("%q on another cluster: %v", regex, err)
		}
	}
}

func TestSinkIsFencedByNextTask(t *testing.T) {
	w := newTestCluster(t)
	topic := w.topic("out", 1)
	o := w.writer(map[string]string{topicKey: topic})
	if err := o.put(w.ctx, connect.Record{Value: connect.Bytes([]byte("old"))}); err != nil {
		t.Fatal(err)
	}
	next := Sink(w.pool, format.Plugins()).NewTask()
	if err := next.Start(w.ctx, o.task.t); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := next.Stop(context.Background()); err != nil {
			t.Error(err)
		}
	})
	if _, err := o.task.Flush(w.ctx, nil); !errors.Is(err, kafka.ErrFenced) {
		t.Errorf("Flush of the fenced task returned %v", err)
	}
	if got := w.read(topic, 0); len(got) != 0 {
		t.Errorf("%d records of the fenced task are committed", len(got))
	}
}

func TestSinkTaskConfigs(t *testing.T) {
	cfg, _ := sinkConfig.Parse(map[string]string{topicKey: "out", "x": "y"})
	c := Sink(&kafka.Clusters{}, nil).New()
	if err := c.Start(t.Context(), connect.ConnectorContext{Config: cfg}); err != nil {
		t.Fatal(err)
	}
	tasks, err := c.Tasks(t.Context(), 3)
	if err != nil || len(tasks) != 3 {
		t.Fatalf("%d tasks, %v", len(tasks), err)
	}
	for _, task := range tasks {
		if task["x"] != "y" || task[topicKey] != "out" {
			t.Errorf("got task configuration %v", task)
		}
	}
	if err := c.Stop(t.Context()); err != nil {
		t.Error(err)
	}
}
