// SPDX-License-Identifier: Apache-2.0

package topics

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/broker/brokertest"
	connectjson "github.com/connectd/connectd/internal/format/json"
	"github.com/connectd/connectd/internal/kafka"
	"github.com/connectd/connectd/internal/testkit"
)

func openConfig(t testing.TB, o ConfigOptions) *Config {
	t.Helper()
	c, err := OpenConfig(testkit.Deadline(t), o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	if o.TransactionalID != "" {
		testkit.Must(t, c.Lead(testkit.Deadline(t)))
	}
	return c
}

func openOffsets(t testing.TB, o Options) *Offsets {
	t.Helper()
	s, err := OpenOffsets(testkit.Deadline(t), o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	return s
}

func openStatus(t testing.TB, o Options) *Status {
	t.Helper()
	s, err := OpenStatus(testkit.Deadline(t), o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	return s
}

func TestConfigTopicIsReplayed(t *testing.T) {
	c := cluster(t)
	o := ConfigOptions{Options: Options{Cluster: c, Topic: brokertest.Topic(t, "configs"), Replication: 1}, TransactionalID: brokertest.Name(t, "connect-cluster")}
	ctx := testkit.Deadline(t)
	a := openConfig(t, o)
	testkit.Must(t, a.PutConnector(ctx, "x", map[string]string{"name": "x", "k": "<v>"}, Stopped))
	if s, ok := a.Connector("x"); !ok || s.Target != Stopped || s.Tasks != nil {
		t.Errorf("after the write the connector is %+v, %t", s, ok)
	}
	testkit.Must(t, a.PutTarget(ctx, "x", Started))
	testkit.Must(t, a.PutTasks(ctx, "x", []map[string]string{{"n": "0"}, {"n": "1"}}))
	testkit.Must(t, a.PutFencingCount(ctx, "x", 2))
	testkit.Must(t, a.PutConnector(ctx, "gone", map[string]string{"name": "gone"}, Paused))
	testkit.Must(t, a.DeleteConnector(ctx, "gone"))
	testkit.Must(t, a.PutLoggerLevel(ctx, "root", "DEBUG"))

	restarts := make(chan Restart, 8)
	changed := make(chan string, 16)
	o.Restart, o.Changed = func(r Restart) { restarts <- r }, func(name string) { changed <- name }
	b := openConfig(t, o)
	if got := b.Names(); !slices.Equal(got, []string{"x"}) {
		t.Fatalf("the next worker has connectors %v", got)
	}
	s, _ := b.Connector("x")
	if s.Config["k"] != "<v>" || s.Target != Started || len(s.Tasks) != 2 || s.Tasks[1]["n"] != "1" || s.FencingCount != 2 || !maps.Equal(s.AppliedConfig, s.Config) {
		t.Errorf("the next worker has connector %+v", s)
	}
	// b has fenced a, so only b can write.
	if err := a.PutRestart(ctx, Restart{"x", false, false}); !errors.Is(err, kafka.ErrFenced) {
		t.Errorf("write of the fenced worker: %v", err)
	}
	testkit.Must(t, b.PutRestart(ctx, Restart{"x", true, false}))
	if got := <-restarts; got != (Restart{"x", true, false}) {
		t.Errorf("restart request is %v", got)
	}
	if got := <-changed; got != "x" {
		t.Errorf("Changed was called for %s", got)
	}
	testkit.Must(t, b.Sync(ctx))
}

func TestInternalTopicsAreCompacted(t *testing.T) {
	c := cluster(t)
	lines := &logged{}
	topic := brokertest.Topic(t, "status")
	openStatus(t, Options{Cluster: c, Topic: topic, Partitions: 5, Replication: 1, Configs: map[string]string{"cleanup.policy": "delete", "segment.bytes": "1048576"}, Log: lines.logger()})
	have, err := c.TopicConfigs(testkit.Deadline(t), topic)
	testkit.Must(t, err)
	if have["cleanup.policy"] != "compact" || have["segment.bytes"] != "1048576" {
		t.Errorf("the topic has cleanup.policy=%s, segment.bytes=%s", have["cleanup.policy"], have["segment.bytes"])
	}
	if n, err := c.Partitions(testkit.Deadline(t), topic); n != 5 || err != nil {
		t.Errorf("the topic has %d partitions, %v", n, err)
	}
	if !strings.Contains(lines.String(), "cleanup.policy") {
		t.Error("no warning about the ignored cleanup.policy")
	}
}

func TestUnsuitableTopicsAreRejected(t *testing.T) {
	c := cluster(t)
	ctx := testkit.Deadline(t)
	two, deleted := brokertest.Topic(t, "two"), brokertest.Topic(t, "deleted")
	for _, s := range []kafka.TopicSpec{
		{Name: two, Partitions: 2, Replication: 1, Configs: map[string]string{"cleanup.policy": "compact"}},
		{Name: deleted, Partitions: 1, Replication: 1, Configs: map[string]string{"cleanup.policy": "delete"}},
	} {
		_, err := c.EnsureTopic(ctx, s)
		testkit.Must(t, err)
	}
	if _, err := OpenConfig(ctx, ConfigOptions{Options: Options{Cluster: c, Topic: two}}); err == nil || !strings.Contains(err.Error(), "2 partitions") {
		t.Errorf("config topic with two partitions: %v", err)
	}
	if _, err := OpenOffsets(ctx, Options{Cluster: c, Topic: deleted}); err == nil || !strings.Contains(err.Error(), "cleanup.policy") {
		t.Errorf("topic with cleanup.policy=delete: %v", err)
	}
}

// Invalid records of other programs must not prevent a worker from starting.
func TestInvalidRecordsAreIgnoredDuringReplay(t *testing.T) {
	c := cluster(t)
	lines := &logged{}
	names := map[string]string{}
	for _, kind := range []string{"configs", "offsets", "status"} {
		names[kind] = brokertest.Topic(t, kind)
		_, err := c.EnsureTopic(testkit.Deadline(t), kafka.TopicSpec{Name: names[kind], Partitions: 1, Replication: 1, Configs: map[string]string{"cleanup.policy": "compact"}})
		testkit.Must(t, err)
		produce(t, c, names[kind], 0, kafka.Record{Key: []byte("strange"), Value: []byte("{")}, kafka.Record{Key: []byte(`["c",{"a":1}]`), Value: []byte("{")}, kafka.Record{Key: []byte{0xff}})
	}
	o := func(kind string) Options {
		return Options{Cluster: c, Topic: names[kind], Partitions: 1, Replication: 1, Log: lines.logger()}
	}
	openConfig(t, ConfigOptions{Options: o("configs")}).Close()
	offsets := openOffsets(t, o("offsets"))
	if ps, err := offsets.Load(testkit.Deadline(t), "c"); err != nil || len(ps) != 0 {
		t.Errorf("loaded %v, %v from an invalid record", ps, err)
	}
	openStatus(t, o("status")).Close()
	for kind, name := range names {
		if got := strings.Count(lines.String(), "subject="+name); got != 3 {
			t.Errorf("%d warnings about the %s topic, want 3", got, kind)
		}
	}
}

func TestOffsetsAreWrittenAndRead(t *testing.T) {
	c := cluster(t)
	o := Options{Cluster: c, Topic: brokertest.Topic(t, "offsets"), Partitions: 25, Replication: 1}
	ctx := testkit.Deadline(t)
	a, b := openOffsets(t, o), openOffsets(t, o)
	one, two := parsed(t, `{"filename":"1"}`), parsed(t, `{"filename":"2"}`)
	testkit.Must(t, a.Write(ctx, brokertest.Name(t, "admin"), "c", []connect.Position{{Partition: one, Offset: parsed(t, `{"position":5}`)}, {Partition: two, Offset: parsed(t, `{"position":6}`)}}, nil))
	testkit.Must(t, a.Write(ctx, brokertest.Name(t, "admin"), "d", []connect.Position{{Partition: one, Offset: parsed(t, `{"position":7}`)}}, nil))
	if got := loaded(t, b, "c"); !slices.Equal(got, []string{`{"filename":"1"} {"position":5}`, `{"filename":"2"} {"position":6}`}) {
		t.Errorf("another worker loads %v", got)
	}
	testkit.Must(t, b.Write(ctx, brokertest.Name(t, "admin"), "c", []connect.Position{{Partition: one}}, nil))
	if got := loaded(t, a, "c"); !slices.Equal(got, []string{`{"filename":"2"} {"position":6}`}) {
		t.Errorf("after a reset: %v", got)
	}
	if a.Topic() != o.Topic {
		t.Errorf("topic is %s", a.Topic())
	}
}

func loaded(t testing.TB, s *Offsets, connector string) []string {
	t.Helper()
	ps, err := s.Load(testkit.Deadline(t), connector)
	testkit.Must(t, err)
	var out []string
	for _, p := range ps {
		out = append(out, string(connectjson.Append(nil, p.Partition))+" "+string(connectjson.Append(nil, p.Offset)))
	}
	slices.Sort(out)
	return out
}

// An open transaction may contain the latest offset. Load waits for it, and ignores the offset if the transaction
// is aborted.
func TestLoadWaitsForOpenTransactions(t *testing.T) {
	for name, commit := range map[string]bool{"committed": true, "aborted": false} {
		t.Run(name, func(t *testing.T) {
			c := cluster(t)
			s := openOffsets(t, Options{Cluster: c, Topic: brokertest.Topic(t, "offsets"), Partitions: 1, Replication: 1})
			ctx := testkit.Deadline(t)
			rs, err := s.Records("c", []connect.Position{{Partition: parsed(t, `{"a":1}`), Offset: parsed(t, `{"n":1}`)}})
			testkit.Must(t, err)
			p, err := c.NewProducer(ctx, kafka.ProducerOptions{TransactionalID: brokertest.Name(t, "task"), TransactionTimeout: time.Minute})
			testkit.Must(t, err)
			p.Send(kafka.TopicPartition{Topic: s.Topic(), Partition: rs[0].Partition}, []kafka.Record{{Key: rs[0].Key, Value: rs[0].Value}})
			testkit.Must(t, p.Flush(ctx))

			impatient, cancel := context.WithTimeout(ctx, 50*time.Millisecond)
			defer cancel()
			if ps, err := s.Load(impatient, "c"); err == nil {
				t.Errorf("Load did not wait for the open transaction: %v", ps)
			}
			var wg sync.WaitGroup
			var ps []connect.Position
			var loadErr error
			wg.Add(1)
			go func() {
				defer wg.Done()
				ps, loadErr = s.Load(ctx, "c")
			}()
			if commit {
				testkit.Must(t, p.Commit(ctx))
			} else {
				testkit.Must(t, p.Abort(ctx))
			}
			wg.Wait()
			if loadErr != nil || (len(ps) == 1) != commit {
				t.Errorf("loaded %v, %v", ps, loadErr)
			}
		})
	}
}

func TestStatusIsWrittenAndRead(t *testing.T) {
	c := cluster(t)
	o := Options{Cluster: c, Topic: brokertest.Topic(t, "status"), Partitions: 5, Replication: 1}
	ctx := testkit.Deadline(t)
	a, b := openStatus(t, o), openStatus(t, o)
	up := InstanceStatus{State: StateRunning, WorkerID: "w", Version: "1"}
	testkit.Must(t, a.PutConnector(ctx, "c", up))
	testkit.Must(t, a.PutTask(ctx, "c", 0, up))
	testkit.Must(t, a.PutTask(ctx, "c", 1, up))
	testkit.Must(t, a.PutTopic(ctx, TopicUse{Topic: "t", Connector: "c", Task: 1, Discovered: 9}))
	if st, ok := a.Connector("c"); !ok || st != up {
		t.Errorf("the writer reads %+v, %t", st, ok)
	}
	testkit.Eventually(t, "another worker reads everything", func() bool {
		st, _ := b.Connector("c")
		return st == up && len(b.Tasks("c")) == 2 && slices.Equal(b.Topics("c"), []string{"t"})
	})
	testkit.Must(t, a.DeleteTask(ctx, "c", 1))
	testkit.Must(t, a.DeleteConnector(ctx, "c"))
	testkit.Must(t, a.DeleteTopics(ctx, "c"))
	if _, ok := a.Connector("c"); ok || len(a.Tasks("c"))+len(a.Topics("c")) != 0 {
		t.Error("the writer still reads deleted records")
	}
	testkit.Eventually(t, "another worker reads the deletions", func() bool {
		_, ok := b.Connector("c")
		return !ok && len(b.Tasks("c"))+len(b.Topics("c")) == 0
	})
}

// A worker also consumes its own status records. A record that arrives late must not replace a newer status.
func TestOwnStatusRecordsAreIgnored(t *testing.T) {
	c := cluster(t)
	s := openStatus(t, Options{Cluster: c, Topic: brokertest.Topic(t, "status"), Partitions: 1, Replication: 1})
	ctx := testkit.Deadline(t)
	for i := range 50 {
		state := StateRunning
		if i%2 == 1 {
			state = StatePaused
		}
		testkit.Must(t, s.PutTask(ctx, "c", 0, InstanceStatus{State: state, WorkerID: "w", Generation: i}))
		if got := s.Tasks("c")[0]; got.Generation != i {
			t.Fatalf("status is that of write %d after write %d", got.Generation, i)
		}
	}
	testkit.Must(t, s.log.readToEnd(ctx))
	if got := s.Tasks("c")[0]; got.Generation != 49 {
		t.Errorf("status is that of write %d after all records were consumed", got.Generation)
	}
	produce(t, c, s.log.o.Topic, 0, kafka.Record{Key: []byte("status-task-c-0"), Value: []byte(`{"state":"FAILED","worker_id":"other","generation":60}`)})
	testkit.Eventually(t, "a later record of another worker is applied", func() bool { return s.Tasks("c")[0].Generation == 60 })
}

// The open transaction of a killed task is only aborted when the task restarts, which requires these topics. That
// of the killed worker itself is aborted when the config topic is opened.
func TestOpenTransactionsDoNotBlockTheStart(t *testing.T) {
	c := cluster(t)
	ctx := testkit.Deadline(t)
	leaveOpen := func(id, topic, key, value string) {
		t.Helper()
		_, err := c.EnsureTopic(ctx, kafka.TopicSpec{Name: topic, Partitions: 1, Replication: 1, Configs: map[string]string{"cleanup.policy": "compact"}})
		testkit.Must(t, err)
		p, err := c.NewProducer(ctx, kafka.ProducerOptions{TransactionalID: id, TransactionTimeout: 5 * testkit.Patience})
		testkit.Must(t, err)
		p.Send(kafka.TopicPartition{Topic: topic}, []kafka.Record{{Key: []byte(key), Value: []byte(value)}})
		testkit.Must(t, p.Flush(ctx))
	}
	task, offsets := brokertest.Name(t, "task"), brokertest.Topic(t, "offsets")
	writer, configs := brokertest.Name(t, "connect-cluster"), brokertest.Topic(t, "configs")
	leaveOpen(task, offsets, `["c",{"a":1}]`, `{"n":1}`)
	leaveOpen(writer, configs, "connector-x", `{"properties":{"name":"x"}}`)

	s, err := OpenOffsets(ctx, Options{Cluster: c, Topic: offsets, Partitions: 1, Replication: 1})
	testkit.Must(t, err)
	t.Cleanup(s.Close)
	o, err := OpenConfig(ctx, ConfigOptions{Options: Options{Cluster: c, Topic: configs, Replication: 1}, TransactionalID: writer})
	testkit.Must(t, err)
	t.Cleanup(o.Close)
	testkit.Must(t, o.Lead(ctx))
	if got := o.Names(); len(got) != 0 {
		t.Errorf("connectors from an aborted transaction: %v", got)
	}
	_, err = c.NewProducer(ctx, kafka.ProducerOptions{TransactionalID: task, TransactionTimeout: time.Minute})
	testkit.Must(t, err)
	if got := loaded(t, s, "c"); len(got) != 0 {
		t.Errorf("loaded an offset from an aborted transaction: %v", got)
	}
}
