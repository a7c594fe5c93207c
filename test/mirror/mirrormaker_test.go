// SPDX-License-Identifier: Apache-2.0

package mirror

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/connectd/connectd/internal/broker"
	"github.com/connectd/connectd/internal/broker/brokertest"
	"github.com/connectd/connectd/internal/kafka"
	"github.com/connectd/connectd/internal/testkit"
	"github.com/connectd/connectd/test/harness"
)

// recordMirrorMaker is set by test/peers/mirrormaker.sh, which records what MirrorMaker does: the brokers of the source
// cluster and of the target cluster, and the URL of a worker of Kafka Connect on the latter, separated by spaces.
const recordMirrorMaker = "CONNECTD_RECORD_MIRRORMAKER"

// recordedMirror describes the target cluster after MirrorMaker 4.3.1 has copied the topics of TestMirrorMakerRecording.
var recordedMirror = filepath.Join("testdata", "mirrormaker.txt")

// mirroring is a source cluster, west, with a worker on the target cluster, east.
type mirroring struct {
	t          *testing.T
	ctx        context.Context
	worker     *harness.Daemon
	west, east *kafka.Cluster
}

func (m *mirroring) create(topic string, partitions int32, configs map[string]string) {
	m.t.Helper()
	_, err := m.west.EnsureTopic(m.ctx, kafka.TopicSpec{Name: topic, Partitions: partitions, Replication: 1, Configs: configs})
	testkit.Must(m.t, err)
}

func (m *mirroring) write(c *kafka.Cluster, topic string, partition int32, records ...kafka.Record) {
	m.t.Helper()
	p, err := c.NewProducer(m.ctx, kafka.ProducerOptions{})
	testkit.Must(m.t, err)
	p.Send(kafka.TopicPartition{Topic: topic, Partition: partition}, records)
	testkit.Must(m.t, p.Flush(m.ctx))
}

// fill creates topics on the source cluster.
func (m *mirroring) fill() {
	m.create("orders", 2, map[string]string{"retention.ms": "12345678", "min.insync.replicas": "1"})
	m.write(m.west, "orders", 0,
		kafka.Record{Key: []byte("a"), Value: []byte("1"), Timestamp: 1700000000001, Headers: []kafka.Header{{Key: "h", Value: []byte{0, 255}}, {Key: "h"}, {Value: []byte{}}}},
		kafka.Record{Key: []byte("b"), Timestamp: 1700000000002}, kafka.Record{Value: []byte{}, Timestamp: 0})
	m.write(m.west, "orders", 1, kafka.Record{Key: []byte{}, Value: []byte{255, 0}, Timestamp: 1600000000003})
	m.create("prices", 1, map[string]string{"cleanup.policy": "compact", "max.message.bytes": "99999"})
	for _, topic := range []string{"east.orders", "south.east.orders", "sales.internal", "mm2-status.north.internal", "north.checkpoints.internal", "old.replica", "heartbeats", ".hidden"} {
		m.create(topic, 1, nil)
		m.write(m.west, topic, 0, kafka.Record{Value: []byte(topic), Timestamp: 1700000000004})
	}
	offsets := []kafka.TopicOffset{{TopicPartition: kafka.TopicPartition{Topic: "orders"}, Offset: 3, Metadata: "note"}}
	for _, group := range []string{"shop", "connect-shop"} {
		testkit.Must(m.t, m.west.CommitOffsets(m.ctx, kafka.Memberless(group), offsets))
	}
}

// change changes topics that are being copied.
func (m *mirroring) change() {
	m.create("late", 1, nil)
	m.write(m.west, "late", 0, kafka.Record{Key: []byte("k"), Value: []byte("v"), Timestamp: 1700000000005})
	testkit.Must(m.t, m.west.GrowTopic(m.ctx, "orders", 3))
	m.write(m.west, "orders", 2, kafka.Record{Value: []byte("2"), Timestamp: 1700000000006})
	testkit.Must(m.t, m.west.ChangeTopic(m.ctx, "orders", map[string]string{"retention.ms": ""}, map[string]string{"segment.bytes": "1234567"}))
}

// connect creates MirrorMaker's connectors. Like MirrorMaker, it passes the same settings to all of them.
func (m *mirroring) connect(classes ...string) {
	const byteArray = "org.apache.kafka.connect.converters.ByteArrayConverter"
	for _, class := range classes {
		m.worker.Must(201, "PUT", "/connectors/"+class+"/config", map[string]string{
			"connector.class": "org.apache.kafka.connect.mirror." + class, "tasks.max": "1",
			"key.converter": byteArray, "value.converter": byteArray, "header.converter": byteArray,
			"source.cluster.alias": "west", "source.cluster.bootstrap.servers": m.west.Brokers()[0],
			"target.cluster.alias": "east", "target.cluster.bootstrap.servers": m.east.Brokers()[0],
			"replication.factor": "1", "offset-syncs.topic.replication.factor": "1", "checkpoints.topic.replication.factor": "1", "heartbeats.topic.replication.factor": "1",
			"refresh.topics.interval.seconds": "1", "sync.topic.configs.interval.seconds": "1", "sync.topic.acls.enabled": "false", "offset.lag.max": "0",
			"refresh.groups.interval.seconds": "1", "emit.checkpoints.interval.seconds": "1", "sync.group.offsets.enabled": "true", "sync.group.offsets.interval.seconds": "1",
		})
	}
}

// target describes the target cluster.
func (m *mirroring) target() string {
	topics, err := m.east.Topics(m.ctx)
	testkit.Must(m.t, err)
	slices.Sort(topics)
	var out strings.Builder
	for _, topic := range topics {
		if strings.HasSuffix(topic, "-offsets") {
			m.describeOffsets(&out, topic)
		}
		if topic != "heartbeats" && !strings.HasPrefix(topic, "west.") {
			continue
		}
		n, err := m.east.Refresh(m.ctx, topic)
		testkit.Must(m.t, err)
		configs, err := m.east.TopicOverrides(m.ctx, map[string]int32{topic: 0})
		testkit.Must(m.t, err)
		fmt.Fprintf(&out, "%s has %d partitions and %v\n", topic, n, configs[topic])
		for p := range n {
			m.describeRecords(&out, topic, p)
		}
	}
	groups, err := m.east.ConsumerGroups(m.ctx)
	testkit.Must(m.t, err)
	for _, group := range groups {
		offsets, err := m.east.GroupOffsets(m.ctx, group, nil)
		testkit.Must(m.t, err)
		for _, o := range offsets {
			fmt.Fprintf(&out, "group %s has %s unread in %s-%d, metadata %s\n", group, m.unread(o.Topic, o.Partition, o.Offset), o.Topic, o.Partition, o.Metadata)
		}
	}
	return out.String()
}

func (m *mirroring) describeRecords(out *strings.Builder, topic string, partition int32) {
	last := ""
	_, err := m.east.ReplayStable(m.ctx, topic, []int32{partition}, nil, func(_ int32, r *kafka.Record) error {
		line := fmt.Sprintf("  %d at %d: %s=%s", partition, r.Timestamp, bytesText(r.Key), bytesText(r.Value))
		for _, h := range r.Headers {
			line += fmt.Sprintf(" %s:%s", h.Key, bytesText(h.Value))
		}
		if topic == "heartbeats" || topic == "west.checkpoints.internal" {
			last = m.describeInternal(r)
			return nil
		}
		out.WriteString(line + "\n")
		return nil
	})
	testkit.Must(m.t, err)
	out.WriteString(last)
}

// describeInternal describes a heartbeat or a checkpoint. The timestamp of a heartbeat has to be that of the record, and
// a checkpoint counts the records from its offset on, since offsets include the markers of transactions.
func (m *mirroring) describeInternal(r *kafka.Record) string {
	if len(r.Value) == 10 {
		if binary.BigEndian.Uint64(r.Value[2:]) != uint64(r.Timestamp) {
			return fmt.Sprintf("  heartbeat %q=%q at %d\n", r.Key, r.Value, r.Timestamp)
		}
		return fmt.Sprintf("  heartbeat %q=%q and its timestamp\n", r.Key, r.Value[:2])
	}
	return fmt.Sprintf("  checkpoint %q=%q, %s unread, %q\n", r.Key, r.Value[:10], m.unread("west.orders", 0, int64(binary.BigEndian.Uint64(r.Value[10:]))), r.Value[18:])
}

// unread counts the records of a partition from an offset on.
func (m *mirroring) unread(topic string, partition int32, from int64) string {
	n := 0
	_, err := m.east.ReplayStable(m.ctx, topic, []int32{partition}, map[int32]int64{partition: from}, func(int32, *kafka.Record) error {
		n++
		return nil
	})
	if err != nil {
		return err.Error()
	}
	return fmt.Sprint(n)
}

// topicID is what connectd adds to offsets.
var topicID = regexp.MustCompile(`,"connectd_topic_id":"[^"]+"`)

// describeOffsets describes the newest records of an offsets topic.
func (m *mirroring) describeOffsets(out *strings.Builder, topic string) {
	n, err := m.east.Refresh(m.ctx, topic)
	testkit.Must(m.t, err)
	newest := map[string]string{}
	for p := range n {
		_, err := m.east.ReplayStable(m.ctx, topic, []int32{p}, nil, func(_ int32, r *kafka.Record) error {
			newest[string(r.Key)] = topicID.ReplaceAllString(string(r.Value), "")
			return nil
		})
		testkit.Must(m.t, err)
	}
	for _, key := range slices.Sorted(maps.Keys(newest)) {
		fmt.Fprintf(out, "offset %s=%s\n", key, newest[key])
	}
}

func bytesText(b []byte) string {
	if b == nil {
		return "null"
	}
	return fmt.Sprintf("%q", b)
}

// TestMirrorMakerRecording lets MirrorMaker's connectors copy topics that are created and changed, and compares the target
// cluster with that of MirrorMaker. Another worker then continues at the offsets that MirrorMaker has stored.
func TestMirrorMakerRecording(t *testing.T) {
	t.Parallel()
	m := &mirroring{t: t, ctx: t.Context()}
	if peer := strings.Fields(os.Getenv(recordMirrorMaker)); len(peer) == 3 {
		m.west, m.east, m.worker = harness.ClusterAt(t, peer[0]), harness.ClusterAt(t, peer[1]), harness.New(t, harness.Settings{})
		m.worker.REST = peer[2]
		m.record()
		return
	}
	recorded, err := os.ReadFile(recordedMirror)
	testkit.Must(t, err)
	m.west = harness.ClusterAt(t, brokertest.StartEmbedded(t, broker.Options{}).Addr())
	m.worker = harness.Start(t, harness.OwnBroker())
	m.east = harness.ClusterAt(t, m.worker.Kafka)
	m.fill()
	m.connect("MirrorSourceConnector", "MirrorCheckpointConnector", "MirrorHeartbeatConnector")
	m.waitFirst()
	m.change()
	m.worker.Eventually("the target cluster is that of MirrorMaker", func() error {
		if diff := cmp.Diff(string(recorded), m.target()); diff != "" {
			return fmt.Errorf("(-want +got)\n%s", diff)
		}
		return nil
	})
	if all := m.worker.Must(200, "GET", "/connectors?expand=status", nil); strings.Contains(all, "connectd_warnings") {
		t.Errorf("there are warnings: %s", all)
	}
	m.takeOver(string(recorded))
}

// waitFirst waits until the first records have been copied.
func (m *mirroring) waitFirst() {
	m.worker.Eventually("records are copied", func() error {
		if unread := m.unread("west.orders", 0, 0); unread != "3" {
			return fmt.Errorf("west.orders-0: %s", unread)
		}
		return nil
	})
}

// takeOver lets a new worker copy to a new cluster, beginning at the recorded offsets.
func (m *mirroring) takeOver(recorded string) {
	m.worker = harness.Start(m.t, harness.OwnBroker())
	m.east = harness.ClusterAt(m.t, m.worker.Kafka)
	for line := range strings.Lines(recorded) {
		if offset, ok := strings.CutPrefix(strings.TrimSpace(line), "offset "); ok {
			key, value, _ := strings.Cut(offset, "=")
			m.write(m.east, m.worker.Property("offset.storage.topic"), 0, kafka.Record{Key: []byte(key), Value: []byte(value), Timestamp: time.Now().UnixMilli()})
		}
	}
	var want []string
	for p := range int32(3) {
		want = append(want, fmt.Sprint("new in ", p))
		m.write(m.west, "orders", p, kafka.Record{Value: []byte(want[p])})
	}
	m.connect("MirrorSourceConnector")
	m.worker.WaitCount("west.orders", len(want))
	if values := m.worker.Values("west.orders"); !slices.Equal(values, want) {
		m.t.Errorf("after the recorded offsets, %q was copied", values)
	}
}

// record writes the recording when the target cluster no longer changes.
func (m *mirroring) record() {
	m.fill()
	m.connect("MirrorSourceConnector", "MirrorCheckpointConnector", "MirrorHeartbeatConnector")
	m.waitFirst()
	m.change()
	last, since := "", time.Now()
	m.worker.Eventually("the target cluster does not change for 20 seconds", func() error {
		if now := m.target(); now != last {
			last, since = now, time.Now()
		}
		if time.Since(since) < 20*time.Second {
			return errors.New("it has changed")
		}
		return nil
	})
	testkit.Must(m.t, os.WriteFile(recordedMirror, []byte(last), 0o644))
}
