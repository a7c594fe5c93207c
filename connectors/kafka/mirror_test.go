// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connect/connecttest"
	"github.com/connectd/connectd/internal/broker"
	"github.com/connectd/connectd/internal/broker/brokertest"
	"github.com/connectd/connectd/internal/java/javaregex"
	"github.com/connectd/connectd/internal/kafka"
	"github.com/connectd/connectd/internal/testkit"
)

func mirrorProps(pairs ...string) map[string]string {
	props := map[string]string{aliasKey: "west", sourceServers: "localhost:9092"}
	for i := 0; i < len(pairs); i += 2 {
		props[pairs[i]] = pairs[i+1]
	}
	return props
}

// TestMirroredTopics compares the selection with that of MirrorMaker's MirrorSourceConnector.
func TestMirroredTopics(t *testing.T) {
	all := []string{"orders", "orders-2", "carts", "east.orders", "west.orders", "a.east.orders", "east", "heartbeats", "a.heartbeats", "east.heartbeats",
		"__consumer_offsets", ".hidden", "mm2-configs.east.internal", "a.checkpoints.internal", "connect-internal", "sales.internal", "x.replica", "west_orders", "east_orders"}
	for _, c := range []struct {
		name  string
		props map[string]string
		want  string
	}{
		{"defaults", mirrorProps(), "orders orders-2 carts east.orders west.orders a.east.orders east heartbeats a.heartbeats east.heartbeats connect-internal sales.internal west_orders east_orders"},
		{"target", mirrorProps(targetAliasKey, "east"), "orders orders-2 carts west.orders east heartbeats a.heartbeats connect-internal sales.internal west_orders east_orders"},
		{"names", mirrorProps(topicsKey, "orders, carts"), "orders carts heartbeats a.heartbeats east.heartbeats"},
		{"no heartbeats", mirrorProps(topicsKey, "orders.*", excludeKey, ".*-2", heartbeatsKey, "false"), "orders"},
		{"separator", mirrorProps(targetAliasKey, "east", separatorKey, "_", heartbeatsKey, "false", topicsKey, ".*orders"), "orders east.orders west.orders a.east.orders west_orders"},
		{"no names", mirrorProps(aliasKey, "", targetAliasKey, "", separatorKey, "", topicsKey, "orders|east.*"), "orders east.orders east east_orders"},
		{"identity", mirrorProps(targetAliasKey, "east", policyKey, identityPolicy, topicsKey, ".*orders|heartbeats"), "orders east.orders west.orders a.east.orders west_orders east_orders"},
	} {
		t.Run(c.name, func(t *testing.T) {
			cfg, errs := mirrorConfig.Parse(c.props)
			testkit.Must(t, errs.OrNil())
			testkit.Must(t, validateMirror(cfg).OrNil())
			re, err := javaregex.Compile(topicPattern(cfg))
			testkit.Must(t, err)
			var m javaregex.Matcher
			got := slices.DeleteFunc(slices.Clone(all), func(topic string) bool { return !m.Match(re, topic) })
			testkit.Must(t, m.Err())
			if diff := cmp.Diff(strings.Fields(c.want), got); diff != "" {
				t.Errorf("(-want +got)\n%s", diff)
			}
		})
	}
}

func TestNamesOfCopies(t *testing.T) {
	for _, c := range []struct {
		props       map[string]string
		topic, want string
	}{
		{mirrorProps(), "orders", "west.orders"},
		{mirrorProps(aliasKey, "", separatorKey, ""), "orders", "orders"},
		{mirrorProps(separatorKey, "_"), "orders", "west_orders"},
		{mirrorProps(policyKey, identityPolicy), "orders", "orders"},
		{mirrorProps(policyKey, identityPolicy), "user-heartbeats", "user-heartbeats"},
	} {
		cfg, errs := mirrorConfig.Parse(c.props)
		testkit.Must(t, errs.OrNil())
		if got := MirrorSource(nil).OutputTopic(cfg, c.topic); got != c.want {
			t.Errorf("%v: the copy of %s is %s, want %s", c.props, c.topic, got, c.want)
		}
	}
}

func TestInvalidMirrorConfig(t *testing.T) {
	for _, c := range []struct{ key, value, want string }{
		{topicsKey, "a(", topicsKey}, {policyKey, "com.example.Policy", policyKey}, {"source.cluster.sasl.mechanism", "MAGIC", "source.cluster.sasl.mechanism"},
		{"source.consumer.isolation.level", "read_all", isolationKey}, {"topic.filter.class", "com.example.Filter", "topic.filter.class"},
	} {
		info := MirrorSource(nil).PluginInfo
		if got := wrongKeys(info, mirrorProps(c.key, c.value)); !slices.Contains(got, c.want) {
			t.Errorf("%s=%s: errors for %v", c.key, c.value, got)
		}
	}
}

// mirrored is a source cluster and the worker's own cluster.
type mirrored struct {
	*testCluster
	from *testCluster
}

func newMirror(t *testing.T) mirrored {
	own := newTestCluster(t)
	from := *own
	from.addr = brokertest.StartEmbedded(t, broker.Options{}).Addr()
	settings, errs := kafka.ParseSettings(from.props())
	testkit.Must(t, errs.OrNil())
	cluster, release, err := own.pool.Get(own.ctx, settings)
	testkit.Must(t, err)
	t.Cleanup(release)
	from.cluster = cluster
	return mirrored{own, &from}
}

func (m mirrored) start(t *testing.T, props map[string]string) (*mirror, error) {
	cfg, errs := mirrorConfig.Parse(props)
	testkit.Must(t, errs.OrNil())
	c := MirrorSource(m.pool).New().(*mirror)
	t.Cleanup(func() { testkit.Must(t, c.Stop(context.Background())) })
	return c, c.Start(m.ctx, connect.ConnectorContext{Name: "test", Config: cfg, Log: quiet(), Kafka: m.props(), Reconfigure: func() {}, Fail: func(err error) { t.Error(err) }})
}

// TestMirrorContinuesAtOffsetsOfMirrorMaker copies a topic with its partitions and configuration, beginning after the
// offsets that MirrorMaker has stored.
func TestMirrorContinuesAtOffsetsOfMirrorMaker(t *testing.T) {
	m := newMirror(t)
	topic := brokertest.Topic(t, "orders")
	_, err := m.from.cluster.EnsureTopic(m.ctx, kafka.TopicSpec{Name: topic, Partitions: 3, Replication: 1, Configs: map[string]string{"retention.ms": "12345678", "min.insync.replicas": "1"}})
	testkit.Must(t, err)
	m.from.write(topic, 2, value("old"), kafka.Record{Key: []byte("k"), Value: []byte("new"), Timestamp: 1700000000123, Headers: []kafka.Header{{Key: "h", Value: []byte{1}}}})
	props := mirrorProps(sourceServers, m.from.addr, topicsKey, topic+"|none", targetServers, m.addr, "consumer.poll.timeout.ms", "1000", "consumer.fetch.max.bytes", "100000")
	c, err := m.start(t, props)
	testkit.Must(t, err)
	tasks, err := c.Tasks(m.ctx, 1)
	testkit.Must(t, err)
	merged := maps.Clone(props) // as in the engine
	maps.Copy(merged, tasks[0])
	tasks[0] = merged

	output := "west." + topic
	_, err = m.cluster.EnsureTopic(m.ctx, kafka.TopicSpec{Name: output, Partitions: 3, Replication: 1, Configs: map[string]string{"retention.ms": "12345678"}})
	testkit.Must(t, err)
	overrides := func() map[string]string {
		all, err := m.cluster.TopicOverrides(m.ctx, map[string]int32{output: 0})
		testkit.Must(t, err)
		return all[output]
	}
	testkit.Must(t, m.from.cluster.ChangeTopic(m.ctx, topic, map[string]string{"retention.ms": ""}, map[string]string{"cleanup.policy": "compact"}))
	testkit.Succeeds(t, "the output topic has the changed configuration", func() error { // brokers learn of it with a delay
		if err := c.syncConfigs(m.ctx); err != nil {
			return err
		}
		if got := overrides(); !maps.Equal(got, map[string]string{"cleanup.policy": "compact"}) {
			return fmt.Errorf("it has %v", got)
		}
		return nil
	})

	tasks[0][aclsKey] = "true"
	warnings := connect.NewWarnings(quiet())
	cfg, errs := mirrorConfig.Parse(tasks[0])
	testkit.Must(t, errs.OrNil())
	stored := fmt.Sprintf(`{"cluster":"west","partition":2,"topic":%q}`, topic)
	task := MirrorSource(m.pool).NewTask()
	defer func() { testkit.Must(t, task.Stop(context.Background())) }()
	testkit.Must(t, task.Start(m.ctx, connect.SourceTaskContext{Connector: "test", Config: cfg, Log: quiet(), Kafka: m.props(), Warnings: warnings,
		Offsets: func(_ context.Context, partitions []connect.Value) ([]connect.Value, error) {
			out := make([]connect.Value, len(partitions))
			for i, p := range partitions {
				if connecttest.Text(p) == stored {
					out[i] = connect.Map([]connect.MapEntry{{Key: connect.String("offset"), Value: connect.Int64(0)}})
				}
			}
			return out, nil
		}}))
	r := (&reader{m.testCluster, task}).poll().Records[0]
	if r.Topic != output || r.Partition != 2 || string(r.RawKey) != "k" || string(r.RawValue) != "new" || r.Timestamp != 1700000000123 || len(r.Headers) != 1 || string(r.Headers[0].Value.Bytes()) != "\x01" {
		t.Errorf("copied %+v", r)
	}

	if list := warnings.List(); len(list) != 1 || list[0].Subject != aclsKey {
		t.Errorf("warnings %+v", list)
	}

	want := map[string]connect.TopicLayout{output: {Partitions: 3, Replication: 2, Configs: map[string]string{"cleanup.policy": "compact"}}}
	if diff := cmp.Diff(want, task.(connect.TopicCopier).Layouts()); diff != "" {
		t.Errorf("layouts (-want +got)\n%s", diff)
	}
}

func TestMirrorBetweenTheWrongClusters(t *testing.T) {
	m := newMirror(t)
	if _, err := m.start(t, mirrorProps(sourceServers, m.from.addr, targetServers, m.from.addr)); err == nil || !strings.Contains(err.Error(), "own cluster") {
		t.Errorf("with another target cluster: %v", err)
	}
	if _, err := m.start(t, mirrorProps(sourceServers, m.addr, policyKey, identityPolicy)); err == nil || !strings.Contains(err.Error(), "own cluster") {
		t.Errorf("from the target cluster with the same names: %v", err)
	}
}
