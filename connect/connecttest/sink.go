// SPDX-License-Identifier: Apache-2.0

package connecttest

import (
	"context"
	"testing"

	"github.com/connectd/connectd/connect"
)

// SinkDriver gives the suite access to a sink connector and the external system that it writes to.
type SinkDriver struct {
	Plugin connect.SinkPlugin
	Config map[string]string
	// Record sets the key and value of record i.
	Record func(i int, r *connect.Record)
	// Read returns the records that the external system has received, in order, each as the text
	// that Want returns.
	Read func(t testing.TB) []string
	Want func(i int) string
	// ExactlyOnce means that records which were put but not committed are removed from the external
	// system when a new task continues at the committed offset. Otherwise the suite accepts
	// duplicates.
	ExactlyOnce bool
}

const sinkTopic = "topic"

// Sink runs the acceptance suite for sink connectors. newDriver creates a driver with an empty
// external system; it is called once for each case.
func Sink(t *testing.T, newDriver func(t *testing.T) SinkDriver) {
	runSuite(t, newDriver, []suiteCase[SinkDriver]{
		{"Plugin_IsDocumented", sinkDeclares},
		{"Start_ThenStop", sinkStartStop},
		{"Put_WritesInOrder", sinkWrites},
		{"Put_EmptyBatch", sinkEmptyPut},
		{"Flush_ReturnsOffsetsOfPutRecords", sinkFlush},
		{"Restart_ContinuesAtCommittedOffset", sinkRestart},
		{"Redelivery_LosesNothing", sinkRedelivery},
		{"Close_ThenOpenAgain", sinkReopen},
	})
}

type sinkRun struct {
	t    testing.TB
	d    SinkDriver
	task connect.SinkTask
	ctx  context.Context
	end  context.CancelFunc
}

func startSink(t testing.TB, d SinkDriver, at connect.TopicOffset) *sinkRun {
	t.Helper()
	cfg := taskConfig(t, d.Plugin.New(), &d.Plugin.PluginInfo, d.Config)
	r := &sinkRun{t: t, d: d, task: d.Plugin.NewTask()}
	r.ctx, r.end = context.WithTimeout(context.Background(), patience)
	err := r.task.Start(r.ctx, connect.SinkTaskContext{
		InputPartitions: func() int32 { return 1 },
		Connector:       "test", Config: cfg, Log: Log(t), Warnings: Warnings(), Seek: func([]connect.TopicOffset) {},
		Report: func(_ context.Context, i int, err error) error {
			t.Errorf("record %d was reported as failed: %v", i, err)
			return nil
		},
	})
	if err == nil {
		err = r.task.Open(r.ctx, []connect.TopicOffset{at})
	}
	if err != nil {
		r.stop()
		t.Fatal(err)
	}
	return r
}

func (r *sinkRun) stop() {
	r.t.Helper()
	if err := r.task.Stop(r.ctx); err != nil {
		r.t.Error(err)
	}
	r.end()
}

func (r *sinkRun) put(from, to int) {
	r.t.Helper()
	b := &connect.Batch{MaxRecords: to - from + 1, MaxBytes: 1 << 20}
	for i := from; i < to; i++ {
		rec := b.Add(1)
		rec.Topic, rec.Partition, rec.Offset, rec.Timestamp = sinkTopic, 0, int64(i), 1000
		r.d.Record(i, rec)
	}
	if err := r.task.Put(r.ctx, b); err != nil {
		r.t.Fatal(err)
	}
	// The engine reuses the batch. This exposes sinks that have kept a part of it.
	b.Reset()
}

func offset(n int) connect.TopicOffset {
	return connect.TopicOffset{TopicPartition: connect.TopicPartition{Topic: sinkTopic}, Offset: int64(n)}
}

// flush flushes up to offset n and returns the offset to commit.
func (r *sinkRun) flush(n int) connect.TopicOffset {
	r.t.Helper()
	got, err := r.task.Flush(r.ctx, []connect.TopicOffset{offset(n)})
	if err != nil {
		r.t.Fatal(err)
	}
	if len(got) != 1 || got[0].Offset > int64(n) || got[0].TopicPartition != offset(n).TopicPartition {
		r.t.Fatalf("Flush with offset %d returned %v", n, got)
	}
	return got[0]
}

func (r *sinkRun) want(n int) {
	r.t.Helper()
	got := r.d.Read(r.t)
	if len(got) != n {
		r.t.Fatalf("got %d records, want %d", len(got), n)
	}
	for i := range got {
		if got[i] != r.d.Want(i) {
			r.t.Fatalf("record %d is %q, want %q", i, got[i], r.d.Want(i))
		}
	}
}

func sinkDeclares(t *testing.T, d SinkDriver) {
	if d.Plugin.Class == "" || d.Plugin.Doc == "" || d.Plugin.Version == "" {
		t.Errorf("class %q, doc %q and version %q must not be empty", d.Plugin.Class, d.Plugin.Doc, d.Plugin.Version)
	}
	for _, k := range d.Plugin.Config.Keys() {
		if k.Doc == "" {
			t.Errorf("key %s has no doc", k.Name)
		}
	}
}

func sinkStartStop(t *testing.T, d SinkDriver) { startSink(t, d, offset(-1)).stop() }

func sinkWrites(t *testing.T, d SinkDriver) {
	r := startSink(t, d, offset(-1))
	defer r.stop()
	r.put(0, 100)
	r.put(100, 101)
	r.flush(101)
	r.want(101)
}

func sinkEmptyPut(t *testing.T, d SinkDriver) {
	r := startSink(t, d, offset(-1))
	defer r.stop()
	r.put(0, 0)
	r.flush(0)
	r.want(0)
}

func sinkFlush(t *testing.T, d SinkDriver) {
	r := startSink(t, d, offset(-1))
	defer r.stop()
	r.put(0, 5)
	if got := r.flush(5); got.Offset != 5 {
		t.Errorf("Flush of all records returned offset %d, want 5", got.Offset)
	}
	r.put(5, 10)
	r.flush(10)
	r.want(10)
}

func sinkRestart(t *testing.T, d SinkDriver) {
	r := startSink(t, d, offset(-1))
	r.put(0, 5)
	at := r.flush(5)
	r.stop()
	r = startSink(t, d, at)
	defer r.stop()
	r.put(5, 10)
	r.flush(10)
	r.want(10)
}

// sinkRedelivery stops a task that has put records without flushing them.
func sinkRedelivery(t *testing.T, d SinkDriver) {
	r := startSink(t, d, offset(-1))
	r.put(0, 5)
	at := r.flush(5)
	r.put(5, 8)
	r.stop()
	r = startSink(t, d, at)
	defer r.stop()
	r.put(5, 10)
	r.flush(10)
	if d.ExactlyOnce {
		r.want(10)
		return
	}
	got := d.Read(t)
	for next, i := 0, 0; next < 10; i++ {
		if i == len(got) {
			t.Fatalf("record %d is lost: %q", next, got)
		}
		if got[i] == d.Want(next) {
			next++
		}
	}
}

func sinkReopen(t *testing.T, d SinkDriver) {
	r := startSink(t, d, offset(-1))
	defer r.stop()
	r.put(0, 5)
	at := r.flush(5)
	if err := r.task.Close(r.ctx, []connect.TopicPartition{at.TopicPartition}); err != nil {
		t.Fatal(err)
	}
	if err := r.task.Open(r.ctx, []connect.TopicOffset{at}); err != nil {
		t.Fatal(err)
	}
	r.put(5, 10)
	r.flush(10)
	r.want(10)
}
