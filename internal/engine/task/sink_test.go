// SPDX-License-Identifier: Apache-2.0

package task

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/broker/brokertest"
	"github.com/connectd/connectd/internal/kafka"
)

// memorySink collects the records of all sink tasks of a test.
type memorySink struct {
	mu      sync.Mutex
	values  []string
	flushes int
	opened  []connect.TopicOffset
	closed  int
	stops   int
	starts  int
	twice   bool         // Start or Stop was called twice on one task
	start   func() error // called by Start; nil for none
	put     func(b *connect.Batch, t connect.SinkTaskContext) error
	flush   func(offsets []connect.TopicOffset) []connect.TopicOffset
}

func (b *memorySink) got() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.values)
}

// memorySinkTask is a task of a memorySink.
type memorySinkTask struct {
	b                *memorySink
	c                connect.SinkTaskContext
	started, stopped bool
}

func (t *memorySinkTask) Start(_ context.Context, c connect.SinkTaskContext) error {
	t.b.mu.Lock()
	defer t.b.mu.Unlock()
	t.b.starts++
	t.b.twice, t.started, t.c = t.b.twice || t.started, true, c
	if t.b.start != nil {
		return t.b.start()
	}
	return nil
}

func (t *memorySinkTask) Open(_ context.Context, at []connect.TopicOffset) error {
	t.b.mu.Lock()
	defer t.b.mu.Unlock()
	t.b.opened = append(t.b.opened, at...)
	return nil
}

func (t *memorySinkTask) Put(_ context.Context, b *connect.Batch) error {
	t.b.mu.Lock()
	defer t.b.mu.Unlock()
	if t.b.put != nil {
		if err := t.b.put(b, t.c); err != nil {
			return err
		}
	}
	for i := range b.Records {
		t.b.values = append(t.b.values, string(b.Records[i].Value.Bytes()))
	}
	return nil
}

func (t *memorySinkTask) Flush(_ context.Context, offsets []connect.TopicOffset) ([]connect.TopicOffset, error) {
	t.b.mu.Lock()
	defer t.b.mu.Unlock()
	t.b.flushes++
	if t.b.flush != nil {
		return t.b.flush(offsets), nil
	}
	return offsets, nil
}

func (t *memorySinkTask) Close(context.Context, []connect.TopicPartition) error {
	t.b.mu.Lock()
	defer t.b.mu.Unlock()
	t.b.closed++
	return nil
}

func (t *memorySinkTask) Stop(context.Context) error {
	t.b.mu.Lock()
	defer t.b.mu.Unlock()
	t.b.stops++
	t.b.twice, t.stopped = t.b.twice || t.stopped, true
	return nil
}

// newSinkHarness returns a harness with a sink that reads the topic "in".
func newSinkHarness(t *testing.T, partitions int32, config map[string]string) (*taskHarness, *memorySink, string) {
	t.Helper()
	b := &memorySink{}
	h := newHarness(t, config)
	h.sink = func() connect.SinkTask { return &memorySinkTask{b: b} }
	if h.config["topics"] == "" && h.config["topics.regex"] == "" {
		h.config["topics"] = "{}in"
	}
	h.worker.RefreshInterval = 200 * time.Millisecond
	return h, b, h.create("in", partitions, nil)
}

// produce writes records to a partition. The values are the keys too.
func (h *taskHarness) produce(topic string, partition int32, vs ...string) {
	h.t.Helper()
	p, err := h.cluster.NewProducer(h.t.Context(), kafka.ProducerOptions{})
	if err != nil {
		h.t.Fatal(err)
	}
	var rs []kafka.Record
	for _, v := range vs {
		rs = append(rs, kafka.Record{Key: []byte("k" + v), Value: []byte(v), Timestamp: 1000, Headers: []kafka.Header{{Key: "h", Value: []byte("1")}}})
	}
	p.Send(kafka.TopicPartition{Topic: topic, Partition: partition}, rs)
	if err := p.Flush(h.t.Context()); err != nil {
		h.t.Fatal(err)
	}
}

func (h *taskHarness) awaitSink(b *memorySink, n int) []string {
	h.t.Helper()
	h.until(fmt.Sprintf("%d records in the sink", n), func() bool { return len(b.got()) >= n })
	return b.got()
}

// groupOffset returns the offset that the sink's group has committed for a partition; -1 for none.
func (h *taskHarness) groupOffset(topic string, partition int32) connect.TopicOffset {
	h.t.Helper()
	tp := kafka.TopicPartition{Topic: topic, Partition: partition}
	found, err := h.cluster.GroupOffsets(h.t.Context(), "connect-"+h.name, []kafka.TopicPartition{tp})
	if err != nil {
		h.t.Fatal(err)
	}
	if len(found) == 0 {
		return connect.TopicOffset{TopicPartition: tp, Offset: -1}
	}
	return found[0]
}

func TestSinkPutsAndCommits(t *testing.T) {
	h, b, in := newSinkHarness(t, 1, nil)
	h.produce(in, 0, "a", "b", "c")
	r := h.run()
	if got := h.awaitSink(b, 3); !slices.Equal(got, []string{"a", "b", "c"}) {
		t.Fatalf("the sink got %q", got)
	}
	r.stop()
	if o := h.groupOffset(in, 0); o.Offset != 3 {
		t.Errorf("the group is at %d, want 3", o.Offset)
	}
	if b.closed != 1 || b.stops != 1 || len(b.opened) != 1 || b.opened[0].Offset != -1 {
		t.Errorf("closed %d, stops %d, opened %v", b.closed, b.stops, b.opened)
	}
	h.produce(in, 0, "d")
	h.run()
	if got := h.awaitSink(b, 4); got[3] != "d" || b.opened[1].Offset != 3 {
		t.Errorf("after a restart the sink got %q, opened at %v", got, b.opened)
	}
}

func TestSinkKeepsMetadataOfFlush(t *testing.T) {
	h, b, in := newSinkHarness(t, 1, nil)
	b.flush = func(offsets []connect.TopicOffset) []connect.TopicOffset {
		for i := range offsets {
			offsets[i].Metadata = "length=7"
		}
		return offsets
	}
	h.produce(in, 0, "a")
	r := h.run()
	h.awaitSink(b, 1)
	r.stop()
	if o := h.groupOffset(in, 0); o.Metadata != "length=7" {
		t.Errorf("the group has %+v", o)
	}
	h.run()
	h.until("the partition is opened again", func() bool { b.mu.Lock(); defer b.mu.Unlock(); return len(b.opened) == 2 })
	if b.opened[1].Metadata != "length=7" {
		t.Errorf("opened with %+v", b.opened[1])
	}
}

func TestSinkRetriesTheSameBatch(t *testing.T) {
	h, b, in := newSinkHarness(t, 1, nil)
	tries := 0
	b.put = func(batch *connect.Batch, _ connect.SinkTaskContext) error {
		if tries++; tries < 3 {
			return &connect.RetriableError{Err: errors.New("away"), After: time.Millisecond}
		}
		return nil
	}
	h.produce(in, 0, "a", "b")
	h.run()
	if got := h.awaitSink(b, 2); !slices.Equal(got, []string{"a", "b"}) || tries != 3 {
		t.Errorf("after %d tries the sink got %q", tries, got)
	}
}

func TestSinkErrorTopic(t *testing.T) {
	t.Parallel()
	for _, withHeaders := range []bool{false, true} {
		t.Run(fmt.Sprintf("headers %t", withHeaders), func(t *testing.T) {
			t.Parallel()
			h, b, in := newSinkHarness(t, 1, map[string]string{
				"errors.tolerance": "all", "errors.deadletterqueue.topic.name": "{}dead", "value.converter": "org.apache.kafka.connect.json.JsonConverter",
				"value.converter.schemas.enable": "false", "errors.deadletterqueue.context.headers.enable": fmt.Sprint(withHeaders),
			})
			h.produce(in, 0, `"a"`, "{bad", `"c"`)
			h.worker.FlushInterval = time.Hour
			r := h.run()
			if got := h.awaitSink(b, 2); !slices.Equal(got, []string{"a", "c"}) {
				t.Fatalf("the sink got %q", got)
			}
			d := h.await(h.topic("dead"), 1)[0] // long before the next regular flush
			r.stop()
			if string(d.Key) != "k{bad" || string(d.Value) != "{bad" || d.Timestamp != 1000 || header(d, "h") != "1" {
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
				if got := header(d, name); got != v {
					t.Errorf("header %s is %q, want %q", name, got, v)
				}
			}
			if o := h.groupOffset(in, 0); o.Offset != 3 {
				t.Errorf("the group is at %d, want 3", o.Offset)
			}
		})
	}
}

func TestSinkReportsRecords(t *testing.T) {
	h, b, in := newSinkHarness(t, 1, map[string]string{
		"errors.tolerance": "all", "errors.deadletterqueue.topic.name": "{}dead", "errors.deadletterqueue.context.headers.enable": "true",
	})
	h.produce(in, 0, "a", "b", "c")
	b.put = func(batch *connect.Batch, c connect.SinkTaskContext) error {
		for i := range batch.Records {
			if batch.Records[i].Value.Str() == "b" {
				return c.Report(t.Context(), i, errors.New("no room for b"))
			}
		}
		return nil
	}
	r := h.run()
	h.awaitSink(b, 3)
	r.stop()
	d := h.await(h.topic("dead"), 1)[0]
	if string(d.Value) != "b" || header(d, "__connect.errors.stage") != "TASK_PUT" || header(d, "__connect.errors.class.name") != "org.apache.kafka.connect.sink.SinkTask" {
		t.Errorf("the dead letter queue holds %+v", d)
	}
}

func TestSinkStopsAtABadRecord(t *testing.T) {
	h, b, in := newSinkHarness(t, 1, map[string]string{"value.converter": "org.apache.kafka.connect.json.JsonConverter", "value.converter.schemas.enable": "false"})
	h.produce(in, 0, `"a"`, `"b"`, "{bad", `"c"`)
	re := h.run().recordError()
	if re.Stage != connect.StageValueConverter || re.Text != "{bad" || re.Position != in+"-0@2" {
		t.Errorf("the error is %+v", re)
	}
	if got := b.got(); !slices.Equal(got, []string{"a", "b"}) {
		t.Errorf("the sink got %q", got)
	}
	if o := h.groupOffset(in, 0); o.Offset != 2 {
		t.Errorf("the group is at %d, want 2", o.Offset)
	}
}

func TestSinkCommitsOffsetsOfFilteredRecords(t *testing.T) {
	h, b, in := newSinkHarness(t, 1, map[string]string{"transforms": "x", "transforms.x.type": "Drop"})
	h.transforms = map[string]func() connect.Transform{"Drop": func() connect.Transform {
		return function(func(*connect.Context, *connect.Record, connect.Emit) error { return nil })
	}}
	h.worker.FlushInterval = 10 * time.Millisecond
	h.produce(in, 0, "a", "b")
	h.run()
	h.until("the offset moves", func() bool { return h.groupOffset(in, 0).Offset == 2 })
	if len(b.got()) != 0 {
		t.Errorf("the sink got %q", b.got())
	}
}

func TestSinkFollowsNewTopicsAndPartitions(t *testing.T) {
	t.Parallel()
	h, b, in := newSinkHarness(t, 1, map[string]string{"topics.regex": "{}in(?!-dlq).*"})
	h.produce(h.create("in-dlq", 1, nil), 0, "left out")
	h.produce(in, 0, "a")
	h.run()
	h.awaitSink(b, 1)
	h.produce(h.create("in2", 1, nil), 0, "b")
	h.awaitSink(b, 2)
	if err := h.cluster.GrowTopic(t.Context(), in, 2); err != nil {
		t.Fatal(err)
	}
	h.produce(in, 1, "c")
	if got := h.awaitSink(b, 3); !slices.Contains(got, "c") || len(got) != 3 {
		t.Errorf("the sink got %q", got)
	}
}

func TestSinkTasksShareTheTopic(t *testing.T) {
	h, b, in := newSinkHarness(t, 4, nil)
	h.config["consumer.override.heartbeat.interval.ms"] = "100"
	first := h.run()
	var want []string
	for i := range 40 {
		v := fmt.Sprint(i)
		want = append(want, v)
		h.produce(in, int32(i%4), v)
	}
	h.awaitSink(b, 40)
	h.number = 1
	h.run()
	h.until("the second task has partitions", func() bool { b.mu.Lock(); defer b.mu.Unlock(); return b.closed >= 1 && len(b.opened) == 8 })
	first.stop()
	for i := range 4 {
		h.produce(in, int32(i), fmt.Sprint(40+i))
		want = append(want, fmt.Sprint(40+i))
	}
	got := h.awaitSink(b, 44)
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("the sinks got %q", got)
	}
}

func TestSinkOverridesTheGroup(t *testing.T) {
	h, b, in := newSinkHarness(t, 1, map[string]string{"consumer.override.auto.offset.reset": "latest"})
	group := brokertest.Name(t, "own")
	h.config["consumer.override.group.id"] = group
	h.produce(in, 0, "old")
	r := h.run()
	h.until("the partition is open", func() bool { b.mu.Lock(); defer b.mu.Unlock(); return len(b.opened) == 1 })
	h.produce(in, 0, "new")
	if got := h.awaitSink(b, 1); got[0] != "new" {
		t.Errorf("the sink got %q", got)
	}
	r.stop()
	found, err := h.cluster.GroupOffsets(t.Context(), group, nil)
	if err != nil || len(found) != 1 || found[0].Offset != 2 {
		t.Errorf("group %s has %v, %v", group, found, err)
	}
}

func TestSinkSeeks(t *testing.T) {
	h, b, in := newSinkHarness(t, 1, nil)
	rewound := false
	b.put = func(batch *connect.Batch, c connect.SinkTaskContext) error {
		if !rewound {
			rewound = true
			c.Seek([]connect.TopicOffset{{TopicPartition: connect.TopicPartition{Topic: in}, Offset: 1}})
		}
		return nil
	}
	h.produce(in, 0, "a", "b", "c")
	h.run()
	if got := h.awaitSink(b, 5); !slices.Equal(got, []string{"a", "b", "c", "b", "c"}) {
		t.Errorf("the sink got %q", got)
	}
}

func TestSinkStartIsRetried(t *testing.T) {
	h, b, in := newSinkHarness(t, 1, map[string]string{"errors.retry.timeout": "60000", "errors.retry.delay.max.ms": "1"})
	b.start = func() error {
		if b.starts < 3 {
			return connect.Retriable(errors.New("away"))
		}
		return nil
	}
	h.produce(in, 0, "a")
	r := h.run()
	h.awaitSink(b, 1)
	r.stop()
	if b.starts != 3 || b.stops != 3 || b.twice {
		t.Errorf("%d starts, %d stops, twice on one task: %t", b.starts, b.stops, b.twice)
	}
}
