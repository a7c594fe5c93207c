// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/broker/brokertest"
	"github.com/connectd/connectd/internal/engine/metrics"
	"github.com/connectd/connectd/internal/engine/secrets"
	"github.com/connectd/connectd/internal/engine/topics"
	"github.com/connectd/connectd/internal/engine/worker"
	"github.com/connectd/connectd/internal/format"
	"github.com/connectd/connectd/internal/kafka"
	"github.com/connectd/connectd/internal/testkit"
	"github.com/connectd/connectd/transforms"
)

// idleSource is a connector whose tasks run on no worker.
type idleSource struct{}

var idleTasks = slices.Repeat([]map[string]string{{"connector.class": "Idle", "task.class": "org.example.IdleTask", "topic.prefix": "a"}}, 10)

func (idleSource) Start(context.Context, connect.ConnectorContext) error { return nil }

func (idleSource) Tasks(context.Context, int) ([]map[string]string, error) {
	return idleTasks, nil
}

func (idleSource) Stop(context.Context) error { return nil }

// startIdle starts a worker with many connectors of ten tasks each.
func startIdle(b *testing.B, connectors int) *worker.Herder {
	b.Helper()
	settings, errs := kafka.ParseSettings(map[string]string{"bootstrap.servers": brokertest.Start(b)})
	testkit.Must(b, errs.OrNil())
	ctx := context.Background()
	cluster, err := kafka.Open(ctx, settings)
	testkit.Must(b, err)
	b.Cleanup(func() { testkit.Must(b, cluster.Close()) })
	plugins := &connect.Plugins{Converters: format.Plugins(), Transforms: transforms.Plugins(), Sources: []connect.SourcePlugin{{
		PluginInfo: connect.PluginInfo{Class: "org.example.Idle", Version: "1", Config: connect.Define(connect.StringKey("database.hostname", "", ""), connect.PasswordKey("database.password", ""))},
		New:        func() connect.Connector { return idleSource{} },
	}}}
	topic := func(kind string, n int32) topics.Options {
		return topics.Options{Cluster: cluster, Topic: brokertest.Topic(b, kind), Partitions: n, Replication: 1}
	}
	config, status := topic("configs", 1), topic("status", 5)
	registry := metrics.NewRegistry(nil)
	fill(b, config, status, registry, connectors)
	w, err := worker.Start(ctx, worker.Options{
		Group: "g", ID: "127.0.0.1:8083", Plugins: plugins, Cluster: cluster, Clusters: &kafka.Clusters{}, Providers: secrets.Providers{}, Metrics: registry,
		Config: topics.ConfigOptions{Options: config, TransactionalID: brokertest.Name(b, "leader")}, Offsets: topic("offsets", 25), Status: status,
		StateDir: b.TempDir(), GracefulStop: time.Minute,
	})
	testkit.Must(b, err)
	b.Cleanup(func() { testkit.Must(b, w.Stop(ctx)) })
	if st, err := w.Statuses.Status("connector-0007"); err != nil || len(w.Catalog.Names()) != connectors || len(st.Tasks) != 10 || len(st.Tasks[9].Metrics) != 12 {
		b.Fatalf("there are %d connectors; the status is %+v, %v", len(w.Catalog.Names()), st, err)
	}
	return w
}

// fill writes the records of running connectors to the internal topics.
func fill(b *testing.B, config, status topics.Options, registry *metrics.Registry, connectors int) {
	b.Helper()
	ctx := context.Background()
	for _, o := range []topics.Options{config, status} {
		_, err := o.Cluster.EnsureTopic(ctx, kafka.TopicSpec{Name: o.Topic, Partitions: o.Partitions, Replication: 1, Configs: map[string]string{"cleanup.policy": "compact"}})
		testkit.Must(b, err)
	}
	p, err := config.Cluster.NewProducer(ctx, kafka.ProducerOptions{})
	testkit.Must(b, err)
	send := func(o topics.Options, key string, value any) {
		text, err := json.Marshal(value)
		testkit.Must(b, err)
		r := kafka.Record{Key: []byte(key), Value: text, Timestamp: time.Now().UnixMilli()}
		p.Send(kafka.TopicPartition{Topic: o.Topic, Partition: kafka.PartitionFor(r.Key, o.Partitions)}, []kafka.Record{r})
	}
	type object = map[string]any
	state := object{"state": "RUNNING", "trace": nil, "worker_id": "127.0.0.1:8083", "generation": 0, "version": "1"}
	for i := range connectors {
		name := fmt.Sprintf("connector-%04d", i)
		send(config, "connector-"+name, object{"properties": object{
			"name": name, "connector.class": "org.example.Idle", "tasks.max": "10", "database.hostname": "db.example.com", "database.password": "secret",
			"transforms": "f", "transforms.f.type": "Filter", "transforms.f.condition": "value.amount > 10", "worker.affinity": "none",
		}})
		send(status, "status-connector-"+name, state)
		for task := range 10 {
			id := fmt.Sprintf("%s-%d", name, task)
			send(config, "task-"+id, object{"properties": idleTasks[task]})
			send(status, "status-task-"+id, state)
			registry.Task(name, task).SetPlugin(reporter(func() []connect.Metric { return idleMetrics }))
		}
		send(config, "commit-"+name, object{"tasks": 10})
		send(config, "tasks-fencing-"+name, object{"task-count": 10})
	}
	testkit.Must(b, p.Flush(ctx))
}

// idleMetrics are as many as those of a task that reads PostgreSQL.
var idleMetrics = func() (out []connect.Metric) {
	for i := range 12 {
		out = append(out, connect.Metric{Name: fmt.Sprint("milliseconds_behind_source_", i), Value: float64(i) * 1.5})
	}
	return out
}()

// elsewhere is a worker of a group in which another one runs all tasks.
type elsewhere struct {
	*worker.Worker
	Catalog
	url  string
	peer []string
}

// of returns the parts of a worker, with e as its member of the group.
func (e *elsewhere) of(w *worker.Herder) *Herder {
	h := HerderOf(w)
	e.Worker, e.Catalog, h.Worker, h.Catalog = w.Worker, w.Catalog, e, e
	return h
}

func (e *elsewhere) URL() string { return e.url }

func (e *elsewhere) Peers() []string { return e.peer }

func (e *elsewhere) SigningKey() []byte { return []byte("k") }

func (e *elsewhere) VerificationKeys() [][]byte { return [][]byte{e.SigningKey()} }

// BenchmarkMergedList measures the list at a worker that runs no task, and has to ask another one for all reports.
func BenchmarkMergedList(b *testing.B) {
	w := startIdle(b, 1000)
	owner := &elsewhere{}
	first := server(nil)
	owner.url = serve(b, first)
	first.SetHerder(owner.of(w))
	s := server(nil)
	s.SetHerder((&elsewhere{url: "http://127.0.0.1:1", peer: []string{owner.url}}).of(w))
	cpu := cpuTime(b)
	for b.Loop() {
		if r := ask(s, "GET", "/connectors?expand=status&expand=info", "", "Accept-Encoding", "gzip"); r.Code != 200 {
			b.Fatalf("%d %s", r.Code, r.Body)
		}
	}
	b.ReportMetric(float64((cpuTime(b)-cpu).Microseconds())/1000/float64(b.N), "cpu-ms/request")
}

func cpuTime(b *testing.B) time.Duration {
	b.Helper()
	var used syscall.Rusage
	testkit.Must(b, syscall.Getrusage(syscall.RUSAGE_SELF, &used))
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}

// BenchmarkList measures the lists that tools poll, with 1,000 connectors and 10,000 tasks: alone, and for 200 clients at
// once.
func BenchmarkList(b *testing.B) {
	s := server(nil)
	s.SetHerder(HerderOf(startIdle(b, 1000)))
	l := "http://" + strings.TrimPrefix(serve(b, s), "http://")
	client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 200, DisableCompression: true}} // the client's part is not measured
	defer client.CloseIdleConnections()
	fetch := func(path string) (size int64) {
		req, err := http.NewRequest("GET", l+path, nil)
		testkit.Must(b, err)
		req.Header.Set("Accept-Encoding", "gzip") // as most clients do
		resp, err := client.Do(req)
		if err != nil {
			b.Error(err)
			return 0
		}
		defer resp.Body.Close()
		if size, err = io.Copy(io.Discard, resp.Body); err != nil || resp.StatusCode != 200 {
			b.Error(resp.Status, err)
		}
		return size
	}
	for _, path := range []string{"/connectors", "/connectors?expand=status&expand=info", "/connectors/connector-0500/status", "/connectd/v1/connectors?since=9999999999"} {
		for _, clients := range []int{1, 200} {
			b.Run(fmt.Sprintf("path=%s/clients=%d", strings.NewReplacer("/", "", "?", "-", "&", "-", "=", "-").Replace(path), clients), func(b *testing.B) {
				var size int64
				cpu := cpuTime(b)
				for b.Loop() {
					var all sync.WaitGroup
					for range clients {
						all.Go(func() { size = fetch(path) })
					}
					all.Wait()
				}
				b.ReportMetric(float64(size)/1e6, "MB")
				b.ReportMetric(float64((cpuTime(b)-cpu).Microseconds())/1000/float64(b.N*clients), "cpu-ms/request")
			})
		}
	}
}

// reporter is a task with metrics of its own.
type reporter func() []connect.Metric

func (r reporter) Metrics() []connect.Metric { return r() }
