// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/broker/brokertest"
	"github.com/connectd/connectd/internal/java/javaregex"
	"github.com/connectd/connectd/internal/kafka"
	"github.com/connectd/connectd/internal/testkit"
)

func TestMain(m *testing.M) {
	// The goroutine of the client library's metrics is shared by the process and never ends.
	goleak.VerifyTestMain(m, goleak.IgnoreAnyFunction(javaregex.Clock), goleak.IgnoreTopFunction("github.com/rcrowley/go-metrics.(*meterArbiter).tick"))
}

// testCluster is a broker with a client to read and write its topics.
type testCluster struct {
	t       testing.TB
	addr    string
	pool    *kafka.Clusters
	cluster *kafka.Cluster
	ctx     context.Context

	timeOrder bool          // SourceTaskContext.TimeOrder of readers
	maxIdle   time.Duration // the same for MaxIdle
}

func newTestCluster(t testing.TB) *testCluster {
	t.Helper()
	return clusterAt(t, brokertest.Start(t))
}

func clusterAt(t testing.TB, addr string) *testCluster {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), testkit.Patience)
	w := &testCluster{t: t, addr: addr, pool: &kafka.Clusters{}, ctx: ctx}
	settings, errs := kafka.ParseSettings(w.props())
	if len(errs) > 0 {
		t.Fatal(errs)
	}
	var release func()
	var err error
	if w.cluster, release, err = w.pool.Get(ctx, settings); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { release(); cancel() })
	return w
}

// props returns the client properties of the cluster.
func (w *testCluster) props() map[string]string {
	return map[string]string{"bootstrap.servers": w.addr}
}

func (w *testCluster) topic(name string, partitions int32) string {
	w.t.Helper()
	name = brokertest.Topic(w.t, name)
	w.create(name, partitions)
	return name
}

func (w *testCluster) create(name string, partitions int32) {
	w.t.Helper()
	if _, err := w.cluster.EnsureTopic(w.ctx, kafka.TopicSpec{Name: name, Partitions: partitions, Replication: 1}); err != nil {
		w.t.Fatal(err)
	}
}

// write produces records without a transaction.
func (w *testCluster) write(topic string, partition int32, rs ...kafka.Record) {
	w.t.Helper()
	p, err := w.cluster.NewProducer(w.ctx, kafka.ProducerOptions{})
	if err != nil {
		w.t.Fatal(err)
	}
	p.Send(kafka.TopicPartition{Topic: topic, Partition: partition}, rs)
	if err := p.Flush(w.ctx); err != nil {
		w.t.Fatal(err)
	}
}

// transaction produces records in a transaction and commits or aborts it.
func (w *testCluster) transaction(topic string, commit bool, rs ...kafka.Record) {
	w.t.Helper()
	p, err := w.cluster.NewProducer(w.ctx, kafka.ProducerOptions{TransactionalID: brokertest.Name(w.t, "txn"), TransactionTimeout: time.Minute})
	if err != nil {
		w.t.Fatal(err)
	}
	p.Send(kafka.TopicPartition{Topic: topic}, rs)
	if err = p.Flush(w.ctx); err == nil && commit {
		err = p.Commit(w.ctx)
	} else if err == nil {
		err = p.Abort(w.ctx)
	}
	if err != nil {
		w.t.Fatal(err)
	}
}

// read returns the committed records of a partition.
func (w *testCluster) read(topic string, partition int32) []kafka.Record {
	w.t.Helper()
	var out []kafka.Record
	_, err := w.cluster.Replay(w.ctx, topic, []int32{partition}, nil, func(_ int32, r *kafka.Record) error {
		out = append(out, *r)
		return nil
	})
	if err != nil {
		w.t.Fatal(err)
	}
	return out
}

func value(text string) kafka.Record {
	return kafka.Record{Value: []byte(text), Timestamp: time.Now().UnixMilli()}
}

func quiet() *slog.Logger { return slog.New(slog.DiscardHandler) }

// startConnector starts a source connector. The channel receives a value for each call of
// Reconfigure.
func (w *testCluster) startConnector(props map[string]string) (connect.Connector, chan struct{}) {
	w.t.Helper()
	plugin := Source(w.pool)
	cfg, errs := plugin.Config.Parse(props)
	if len(errs) > 0 {
		w.t.Fatal(errs)
	}
	asked := make(chan struct{}, 100)
	c := plugin.New()
	err := c.Start(w.ctx, connect.ConnectorContext{Name: "test", Config: cfg, Log: quiet(), Kafka: w.props(),
		Reconfigure: func() {
			select {
			case asked <- struct{}{}:
			default:
			}
		}, Fail: func(err error) { w.t.Error(err) }})
	w.t.Cleanup(func() {
		if err := c.Stop(context.Background()); err != nil {
			w.t.Error(err)
		}
	})
	if err != nil {
		w.t.Fatal(err)
	}
	return c, asked
}

// assigned returns the partitions of each task.
func (w *testCluster) assigned(c connect.Connector, most int) []string {
	w.t.Helper()
	tasks, err := c.Tasks(w.ctx, most)
	if err != nil {
		w.t.Fatal(err)
	}
	out := make([]string, len(tasks))
	for i := range tasks {
		out[i] = tasks[i][partitionsKey]
	}
	return out
}

// reader is a started source task.
type reader struct {
	w    *testCluster
	task connect.SourceTask
}

// reader starts a source task with committed offsets, by "topic:partition".
func (w *testCluster) reader(props map[string]string, stored map[string]connect.Value) (*reader, error) {
	w.t.Helper()
	plugin := Source(w.pool)
	cfg, errs := plugin.Config.Parse(props)
	if len(errs) > 0 {
		w.t.Fatal(errs)
	}
	r := &reader{w, plugin.NewTask()}
	w.t.Cleanup(r.stop)
	return r, r.task.Start(w.ctx, connect.SourceTaskContext{Connector: "test", Config: cfg, Log: quiet(), Warnings: connect.NewWarnings(quiet()), Kafka: w.props(),
		TimeOrder: w.timeOrder, MaxIdle: w.maxIdle,
		Offsets: func(_ context.Context, ps []connect.Value) ([]connect.Value, error) {
			out := make([]connect.Value, len(ps))
			for i, p := range ps {
				topic, _ := p.Get("topic")
				number, _ := p.Get("partition")
				out[i] = stored[topic.Str()+":"+string(rune('0'+number.Int()))]
			}
			return out, nil
		}})
}

func (r *reader) stop() {
	if err := r.task.Stop(context.Background()); err != nil {
		r.w.t.Error(err)
	}
}

// poll returns the next batch that is not empty.
func (r *reader) poll() *connect.Batch {
	r.w.t.Helper()
	b := &connect.Batch{MaxRecords: 100, MaxBytes: 1 << 20}
	for b.Empty() {
		err := r.task.Poll(r.w.ctx, b)
		if err != nil && !connect.IsRetriable(err) || r.w.ctx.Err() != nil {
			r.w.t.Fatalf("poll: %v", err)
		}
	}
	return b
}

// values polls until it has received n records, and returns their values.
func (r *reader) values(n int) []string {
	r.w.t.Helper()
	var out []string
	for len(out) < n {
		b := r.poll()
		for i := range b.Records {
			out = append(out, string(b.Records[i].RawValue))
		}
	}
	return out
}
