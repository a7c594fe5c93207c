// SPDX-License-Identifier: Apache-2.0

package mirror

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/connectd/connectd/internal/kafka"
	"github.com/connectd/connectd/internal/testkit"
	"github.com/connectd/connectd/test/harness"
)

// TestConsumersContinueOnTheOtherCluster moves a group to a cluster that its topic is copied to. At every step the group
// must find all records that it has not read.
func TestConsumersContinueOnTheOtherCluster(t *testing.T) {
	t.Parallel()
	ctx := testkit.Deadline(t)
	west := harness.Start(t, harness.Settings{})
	east := harness.Start(t, harness.OwnBroker())
	from, to := harness.ClusterAt(t, west.Kafka), harness.ClusterAt(t, east.Kafka)
	topic, group := west.Name("orders"), west.Name("shop")
	west.CreateTopic(topic, 1)
	copied := "west." + topic
	mirror := func(name string, more ...string) {
		config := map[string]string{"connector.class": name, "source.cluster.alias": "west", "target.cluster.alias": "east", "source.cluster.bootstrap.servers": west.Kafka, "topics": topic}
		for _, kv := range more {
			k, v, _ := strings.Cut(kv, "=")
			config[k] = v
		}
		east.Must(201, "PUT", east.Connector(name)+"/config", config)
	}
	var all []string
	write := func(n int) {
		for range n {
			all = append(all, fmt.Sprint("order ", len(all)))
			west.Produce(topic, harness.Record{Value: all[len(all)-1]})
		}
		east.WaitCount(copied, len(all))
	}
	// reads waits until the group would read these records on the target cluster, and if exact no others.
	reads := func(exact bool, unread []string) {
		t.Helper()
		east.Eventually(fmt.Sprintf("the group continues with %q", unread), func() error {
			offsets, err := to.GroupOffsets(ctx, group, nil)
			if err != nil || len(offsets) != 1 {
				return fmt.Errorf("offsets %v, %v", offsets, err)
			}
			var rest []string
			for _, r := range east.Read(copied) {
				if r.Offset >= offsets[0].Offset {
					rest = append(rest, r.Value)
				}
			}
			if len(rest) < len(unread) {
				t.Fatalf("the group continues at %d with %q and skips some of %q", offsets[0].Offset, rest, unread)
			}
			if exact && !slices.Equal(rest, unread) {
				return fmt.Errorf("it continues at %d with %q", offsets[0].Offset, rest)
			}
			return nil
		})
	}
	has := func(read int64) {
		t.Helper()
		testkit.Must(t, from.CommitOffsets(ctx, kafka.Memberless(group), []kafka.TopicOffset{{TopicPartition: kafka.TopicPartition{Topic: topic}, Offset: read}}))
	}

	mirror("MirrorSourceConnector")
	mirror("MirrorCheckpointConnector", "emit.checkpoints.interval.seconds=1", "sync.group.offsets.enabled=true", "sync.group.offsets.interval.seconds=1")
	write(3)
	has(2)
	reads(false, all[2:])
	has(3)
	reads(true, nil)
	write(4)
	reads(true, all[3:])
	east.Kill()
	east.Start()
	to = harness.ClusterAt(t, east.Kafka) // the address has changed
	write(2)
	has(7)
	reads(false, all[7:])
	if checkpoints := east.Read("west.checkpoints.internal"); len(checkpoints) == 0 || !strings.Contains(checkpoints[0].Key, group) {
		t.Errorf("the checkpoints are %+v", checkpoints)
	}
}
