// SPDX-License-Identifier: Apache-2.0

package mirror

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/connectd/connectd/internal/kafka"
	"github.com/connectd/connectd/internal/testkit"
	"github.com/connectd/connectd/test/harness"
)

// TestCopiesKeepTheirPartitions copies a topic with every connector and router, to topics that are missing or too small,
// and then adds partitions to it. Nothing is flushed by the interval.
func TestCopiesKeepTheirPartitions(t *testing.T) {
	t.Parallel()
	ctx := testkit.Deadline(t)
	d := harness.Start(t, harness.Settings{Properties: map[string]string{"offset.flush.interval.ms": "3600000"}})
	cluster, in := harness.ClusterAt(t, d.Kafka), d.Name("in")
	d.CreateTopic(in, 3)
	var outputs, unused, sinks []string
	for _, class := range []string{"KafkaSource", "KafkaSink", "MirrorSourceConnector"} {
		for _, router := range []string{"none", "RegexRouter", "Route"} {
			name := d.Name(class + "-" + router)
			out, c := name+"."+in, harness.Config{"connector.class": class, "topics": in, "tasks.max": "2"}
			switch class {
			case "MirrorSourceConnector":
				maps.Copy(c, harness.Config{"source.cluster.alias": name, "source.cluster.bootstrap.servers": d.Kafka, "refresh.topics.interval.seconds": "1", "heartbeats.replication.enabled": "false", "emit.offset-syncs.enabled": "false"})
			case "KafkaSource":
				maps.Copy(c, harness.Config{"topic": name + ".${topic}", "preserve.partitions": "true", "refresh.topics.interval.ms": "100"})
			default:
				maps.Copy(c, harness.Config{"topic": name + ".${topic}", "preserve.partitions": "true", "tasks.max": "1"})
				sinks = append(sinks, name)
			}
			if router != "none" {
				unused, out = append(unused, out), name+".routed"
				to := map[bool]string{true: "routed", false: out}[class == "KafkaSink"]
				maps.Copy(c, harness.Config{"transforms": "r", "transforms.r.type": router, "transforms.r.regex": ".*", "transforms.r.replacement": to, "transforms.r.topic": "'" + to + "'"})
			}
			if router == "Route" {
				d.CreateTopic(out, 1)
			}
			d.Create(name, c)
			outputs = append(outputs, out)
		}
	}
	written := 0
	check := func(partitions int32, used ...int32) {
		t.Helper()
		for _, p := range used {
			d.ProduceAt(harness.Record{Topic: in, Partition: p, Key: "k", Value: fmt.Sprint(p)})
		}
		written += len(used)
		for _, out := range outputs {
			for _, r := range d.WaitCount(out, written) {
				if r.Value != fmt.Sprint(r.Partition) {
					t.Errorf("%s: a record of partition %s is in partition %d", out, r.Value, r.Partition)
				}
			}
			if n, err := cluster.Refresh(ctx, out); n != partitions {
				t.Errorf("%s has %d partitions, want %d: %v", out, n, partitions, err)
			}
		}
	}
	check(3, 0, 1)
	harness.SetTopicPartitions(t, d.Kafka, in, 5)
	for _, name := range sinks { // instead of waiting for their next look at the topic
		d.Must(204, "POST", "/connectors/"+name+"/tasks/0/restart", nil)
	}
	check(5, 2, 3)
	if found, err := cluster.Find(ctx, unused); len(found) > 0 || err != nil {
		t.Errorf("topics without records were created: %v, %v", found, err)
	}
}

func TestCopyWithNewKeysIsReported(t *testing.T) {
	t.Parallel()
	d := harness.Start(t, harness.Settings{})
	in := d.Name("in")
	d.CreateTopic(in, 2)
	d.Produce(in, harness.Record{Key: "k", Value: "v"})
	for _, class := range []string{"KafkaSource", "KafkaSink"} {
		d.Create(d.Name(class), harness.Config{"connector.class": class, "topics": in, "topic": d.Name(class), "preserve.partitions": "true",
			"transforms": "m", "transforms.m.type": "Map", "transforms.m.key": "value"})
		d.Eventually(class+" warns", func() error {
			if _, status, err := d.Call("GET", d.Connector(class)+"/status", nil); !strings.Contains(status, "partition_not_preserved") {
				return fmt.Errorf("the status is %s, %v", status, err)
			}
			return nil
		})
	}
}

// TestOffsetsAreTranslatedAfterABacklog copies a full topic under its own name, with and without a filter, and with the
// configuration of an empty one.
func TestOffsetsAreTranslatedAfterABacklog(t *testing.T) {
	t.Parallel()
	ctx := testkit.Deadline(t)
	west, east := harness.Start(t, harness.Settings{}), harness.Start(t, harness.OwnBroker())
	from, to := harness.ClusterAt(t, west.Kafka), harness.ClusterAt(t, east.Kafka)
	topic, empty, positions := west.Name("orders"), west.Name("empty"), []int64{19_950, 19_000, 10_000}
	west.CreateTopic(topic, 1)
	_, err := from.EnsureTopic(ctx, kafka.TopicSpec{Name: empty, Partitions: 3, Replication: 1, Configs: map[string]string{"retention.ms": "12345678"}})
	testkit.Must(t, err)
	records := make([]harness.Record, 20_000)
	for i := range records {
		records[i].Value = strconv.Itoa(i)
	}
	west.Produce(topic, records...)
	for _, at := range positions {
		testkit.Must(t, from.CommitOffsets(ctx, kafka.Memberless(west.Name(fmt.Sprint(at))), []kafka.TopicOffset{{TopicPartition: kafka.TopicPartition{Topic: topic}, Offset: at}}))
	}
	c := harness.Config{"source.cluster.alias": "", "target.cluster.alias": "", "replication.policy.separator": "", "source.cluster.bootstrap.servers": west.Kafka, "topics": topic + "," + empty,
		"offset.lag.max": "10", "emit.checkpoints.interval.seconds": "1", "sync.group.offsets.enabled": "true", "sync.group.offsets.interval.seconds": "1", "connector.class": "MirrorCheckpointConnector"}
	east.Create(east.Name("checkpoints"), c)
	maps.Copy(c, harness.Config{"connector.class": "MirrorSourceConnector", "transforms": "f", "transforms.f.type": "io.debezium.transforms.Filter", "transforms.f.language": "jsr223.groovy",
		"transforms.f.condition": "value != '7'", "value.converter": "StringConverter"})
	east.Create(east.Name("mirror"), c)
	copied := east.WaitCount(topic, len(records)-1)
	for _, at := range positions {
		next := copied[slices.IndexFunc(copied, func(r harness.Record) bool { return r.Value == fmt.Sprint(at) })].Offset
		east.Eventually(fmt.Sprint("the group at ", at, " continues shortly before ", next), func() error {
			offsets, err := to.GroupOffsets(ctx, west.Name(fmt.Sprint(at)), nil)
			if len(offsets) == 1 && offsets[0].Offset > next {
				t.Fatalf("it continues at %d", offsets[0].Offset)
			}
			if len(offsets) != 1 || offsets[0].Offset < next-50 {
				return fmt.Errorf("offsets %v, %v", offsets, err)
			}
			return nil
		})
	}
	configs, err := to.TopicOverrides(ctx, map[string]int32{empty: 0})
	if n, _ := to.Refresh(ctx, empty); n != 3 || configs[empty]["retention.ms"] != "12345678" {
		t.Errorf("the copy of the empty topic has %d partitions and the configuration %v, %v", n, configs, err)
	}
}

func TestStartByDuration(t *testing.T) {
	t.Parallel()
	d := harness.Start(t, harness.Settings{})
	in, old := d.Name("in"), time.Now().Add(-2*time.Hour)
	d.CreateTopic(in, 2)
	d.ProduceAt(harness.Record{Topic: in, Value: "old", Timestamp: old}, harness.Record{Topic: in, Partition: 1, Value: "old", Timestamp: old})
	d.ProduceAt(harness.Record{Topic: in, Value: "recent", Timestamp: old.Add(90 * time.Minute)})
	keys := map[string]string{"KafkaSource": "auto.offset.reset", "KafkaSink": "consumer.override.auto.offset.reset"}
	for class, key := range keys {
		d.Create(d.Name(class), harness.Config{"connector.class": class, "topics": in, "topic": d.Name(class), key: "by_duration:PT1H"})
	}
	d.ProduceAt(harness.Record{Topic: in, Partition: 1, Value: "new"})
	for class := range keys {
		harness.CompareLists(t, class, []string{"new", "recent"}, slices.Sorted(slices.Values(harness.ValuesOf(d.WaitCount(d.Name(class), 2)))))
	}
}
