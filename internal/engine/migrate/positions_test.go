// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"context"
	"errors"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/file"
	source "github.com/connectd/connectd/connectors/kafka"
	"github.com/connectd/connectd/internal/engine/topics"
	connectjson "github.com/connectd/connectd/internal/format/json"
	"github.com/connectd/connectd/internal/kafka"
	"github.com/connectd/connectd/internal/testkit"
)

func object(t *testing.T, text string) connect.Value {
	t.Helper()
	var a connect.Arena
	v, err := connectjson.Parse(&a, []byte(text))
	testkit.Must(t, err)
	return v
}

// Of the source offsets, those that refer to topics of the cluster are translated, and all others remain.
func TestSourceOffsetsAreTranslated(t *testing.T) {
	t.Parallel()
	pool := &kafka.Clusters{}
	plugins := &connect.Plugins{Sources: []connect.SourcePlugin{source.Source(pool), source.MirrorSource(pool), file.SourcePlugin()}}
	m := newMove(t, plugins, map[string]map[string]string{
		"own":     {"name": "own", "connector.class": "KafkaSource", "topics": "in", "errors.deadletterqueue.topic.name": "queue"},
		"foreign": {"name": "foreign", "connector.class": "KafkaSource", "topics": "in", "source.cluster.bootstrap.servers": "elsewhere:9092"},
		"lines":   {"name": "lines", "connector.class": "FileStreamSource", "topic": "out"},
	})
	m.o.Resolve = func(map[string]string) (map[string]string, error) {
		return nil, errors.New("only the worker has the secrets")
	}
	for _, topic := range []string{"in", "queue", "table", "between"} {
		m.topic(m.o.Source, topic, 1, nil)
		tp := kafka.TopicPartition{Topic: topic}
		m.write(m.o.Source, tp, true, record(1), record(2), record(3)) // 0 to 2, and a marker
		m.write(m.o.Source, tp, false, record(4), record(5))           // 4 and 5, aborted
		m.write(m.o.Source, tp, true, record(6), record(7))            // 7 and 8: 3 and 4 in the copy
	}
	stored, err := topics.OpenOffsets(m.ctx, topics.Options{Cluster: m.o.Source, Topic: names.Offsets, Partitions: 5, Replication: 1})
	testkit.Must(t, err)
	defer stored.Close()
	put := func(connector string, positions ...string) {
		t.Helper()
		var ps []connect.Position
		for i := 0; i < len(positions); i += 2 {
			ps = append(ps, connect.Position{Partition: object(t, positions[i]), Offset: object(t, positions[i+1])})
		}
		testkit.Must(t, stored.Write(m.ctx, "admin", connector, ps, nil))
	}
	queue, err := m.o.Source.Topic(m.ctx, "queue")
	testkit.Must(t, err)
	put("own", `{"cluster":"c","partition":0,"topic":"in"}`, `{"offset":7,"connectd_topic_id":"`+queue.ID.String()+`"}`,
		`{"cluster":"c","partition":0,"topic":"deleted"}`, `{"offset":7}`,
		`{"connectd_side_input":"table","step":"join","partition":0,"task_partition":0}`, `{"offset":3}`,
		`{"connectd_repartition":"between","partition":0}`, `{"offset":8,"times":"0=5"}`)
	put("foreign", `{"cluster":"c","partition":0,"topic":"in"}`, `{"offset":7}`)
	put("lines", `{"filename":"in"}`, `{"position":7}`)
	put("connectd-replay/own", `{"partition":0,"topic":"queue","topic_id":"`+queue.ID.String()+`"}`, `{"replayed":"1-2,7"}`)
	m.run()
	moved, err := m.o.Target.Topic(m.ctx, "queue")
	testkit.Must(t, err)
	got := map[string]string{}
	all, err := topics.ReadOffsets(m.ctx, m.o.Target, names.Offsets)
	testkit.Must(t, err)
	for _, o := range all {
		got[string(o.Key)] = string(o.Value)
	}
	if diff := cmp.Diff(map[string]string{
		`["own",{"cluster":"c","partition":0,"topic":"in"}]`:                                             `{"offset":3}`,
		`["own",{"task_partition":0,"partition":0,"step":"join","connectd_side_input":"table"}]`:         `{"offset":3}`,
		`["own",{"partition":0,"connectd_repartition":"between"}]`:                                       `{"offset":4,"times":"0=5"}`,
		`["foreign",{"cluster":"c","partition":0,"topic":"in"}]`:                                         `{"offset":7}`,
		`["lines",{"filename":"in"}]`:                                                                    `{"position":7}`,
		`["connectd-replay/own",{"partition":0,"topic":"queue","topic_id":"` + moved.ID.String() + `"}]`: `{"replayed":"1-3"}`,
	}, got); diff != "" {
		t.Error(diff)
	}
}

// What would be wrong on another cluster prevents the migration, with a way out.
func TestProblemsPreventTheMigration(t *testing.T) {
	t.Parallel()
	pool := &kafka.Clusters{}
	blind := source.Source(pool)
	blind.Class, blind.Aliases, blind.TranslateOffset = "Blind", nil, nil
	plugins := &connect.Plugins{Sources: []connect.SourcePlugin{source.Source(pool), blind, source.MirrorSource(pool)}}
	reader := map[string]string{"name": "c", "connector.class": "KafkaSource", "topics": "in"}
	with := func(more map[string]string) map[string]string {
		c := maps.Clone(reader)
		maps.Copy(c, more)
		return c
	}
	for want, c := range map[string]struct {
		connector map[string]string
		change    func(m *move)
	}{
		"cannot translate their offsets":                                    {connector: with(map[string]string{"connector.class": "Blind"})},
		"plugin org.example.Source is not available":                        {connector: with(map[string]string{"connector.class": "org.example.Source"})},
		"set emit.offset-syncs.enabled=false":                               {connector: with(map[string]string{"connector.class": "MirrorSourceConnector", "source.cluster.alias": "w", "source.cluster.bootstrap.servers": "w:9092"})},
		"topic in is not selected":                                          {reader, func(m *move) { m.o.Select = func(topic string) bool { return topic != "in" } }},
		"topic in exists on the target with 3 partitions":                   {reader, func(m *move) { m.topic(m.o.Target, "in", 3, nil) }},
		"consumer group connect-sink has 1 members on the target":           {reader, (*move).member},
		"source and target are the same cluster":                            {reader, func(m *move) { m.o.Target = m.o.Source }},
		"transforms.once.key=topic + offset uses offsets of records":        {with(map[string]string{"transforms": "once", "transforms.once.type": "Distinct", "transforms.once.key": "topic + offset"}), (*move).state},
		"topic no-configs of the source has no connectors":                  {reader, func(m *move) { m.o.From.Config = "no-configs" }},
		"topic offsets of the target already has offsets of a connector c:": {reader, func(m *move) { m.store(m.o.Target) }},
	} {
		m := newMove(t, plugins, map[string]map[string]string{"c": c.connector})
		m.topic(m.o.Source, "in", 1, nil)
		m.write(m.o.Source, kafka.TopicPartition{Topic: "in"}, true, record(1))
		m.store(m.o.Source)
		if c.change != nil {
			c.change(m)
		}
		p := m.plan()
		if text := strings.Join(p.Problems, "\n"); !strings.Contains(text, want) {
			t.Errorf("got the problems %q, want %q", text, want)
		}
		if err := p.Run(m.ctx); err == nil {
			t.Errorf("%s: the migration ran", want)
		}
	}
}

// store writes an offset of the connector c.
func (m *move) store(c *kafka.Cluster) {
	m.t.Helper()
	stored, err := topics.OpenOffsets(m.ctx, topics.Options{Cluster: c, Topic: names.Offsets, Partitions: 5, Replication: 1})
	testkit.Must(m.t, err)
	defer stored.Close()
	at := connect.Position{Partition: object(m.t, `{"cluster":"c","partition":0,"topic":"in"}`), Offset: object(m.t, `{"offset":0}`)}
	testkit.Must(m.t, stored.Write(m.ctx, "admin", "c", []connect.Position{at}, nil))
}

// state writes the beginning of the changelog of the transform once.
func (m *move) state() {
	m.t.Helper()
	topic := "workers-c-once-changelog"
	m.topic(m.o.Source, topic, 1, nil)
	owner := `{"format":1,"group":"workers","connector":"c","step":"once","version":"1","incarnation":"0000000000000001"}`
	m.write(m.o.Source, kafka.TopicPartition{Topic: topic}, true, kafka.Record{Key: []byte{0}, Value: []byte(owner), Timestamp: 1})
}

// member lets a consumer run on the target, and gives its group an offset on the source.
func (m *move) member() {
	m.t.Helper()
	member := m.o.Target.NewMember(kafka.MemberOptions{
		Group: "connect-sink", ProtocolType: "consumer", SessionTimeout: time.Minute, RebalanceTimeout: time.Minute, Heartbeat: time.Second,
		Protocols: []kafka.Protocol{{Name: "range", Metadata: func() []byte { return nil }}},
		Assign:    func(string, map[string][]byte) (map[string][]byte, error) { return nil, nil },
	})
	_, err := member.Join(m.ctx)
	testkit.Must(m.t, err)
	m.t.Cleanup(func() { _ = member.Resign(context.Background()) })
	at := kafka.TopicOffset{TopicPartition: kafka.TopicPartition{Topic: "in"}, Offset: 1}
	testkit.Must(m.t, m.o.Source.CommitOffsets(m.ctx, kafka.Memberless("connect-sink"), []kafka.TopicOffset{at}))
}
