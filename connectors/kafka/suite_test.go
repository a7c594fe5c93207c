// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"fmt"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connect/connecttest"
	"github.com/connectd/connectd/internal/broker/brokertest"
	"github.com/connectd/connectd/internal/format"
	"github.com/connectd/connectd/internal/kafka"
)

// connectedCluster returns a cluster with all connections that the cases need to write to it,
// because the suites count goroutines. It must not read: the watch for more records would connect
// during the first case. The plugin under test needs a pool of its own.
func connectedCluster(t *testing.T) *testCluster {
	t.Helper()
	w := newTestCluster(t)
	topic := w.topic("warm", 1)
	w.write(topic, 0, value("x"))
	return w
}

// connection returns a client of a cluster that has no other user.
func connection(t *testing.T, addr string) (c *kafka.Cluster, release func()) {
	t.Helper()
	settings, errs := kafka.ParseSettings(map[string]string{"bootstrap.servers": addr})
	if len(errs) > 0 {
		t.Fatal(errs)
	}
	c, release, err := (&kafka.Clusters{}).Get(t.Context(), settings)
	if err != nil {
		t.Fatal(err)
	}
	return c, release
}

func TestSourceSuite(t *testing.T) {
	w := connectedCluster(t)
	connecttest.Source(t, func(t *testing.T) connecttest.SourceDriver {
		topic, next := w.topic("in", 1), 0
		return connecttest.SourceDriver{
			Plugin: Source(&kafka.Clusters{}),
			Config: map[string]string{topicsKey: topic, topicKey: "copy-" + topicReference, sourceServers: w.addr},
			Write: func(n int) {
				rs := make([]kafka.Record, n)
				for i := range rs {
					rs[i] = value(fmt.Sprintf("value %d", next))
					next++
				}
				w.write(topic, 0, rs...)
			},
			Check: func(t testing.TB, i int, r *connect.Record) {
				t.Helper()
				if want := fmt.Sprintf("value %d", i); string(r.Value.Bytes()) != want || string(r.RawValue) != want || r.Offset != int64(i) {
					t.Fatalf("record %d is %q at offset %d", i, r.RawValue, r.Offset)
				}
				if r.Topic != "copy-"+topic || r.Partition != connect.NoPartition || r.Err != nil {
					t.Fatalf("record %d: topic %s, partition %d, error %v", i, r.Topic, r.Partition, r.Err)
				}
			},
		}
	})
}

func TestSinkSuite(t *testing.T) {
	w := connectedCluster(t)
	connecttest.Sink(t, func(*testing.T) connecttest.SinkDriver {
		topic := brokertest.Topic(t, "out")
		return connecttest.SinkDriver{
			Plugin: Sink(&kafka.Clusters{}, format.Plugins()),
			Config: map[string]string{topicKey: topic, targetServers: w.addr},
			Record: func(i int, r *connect.Record) {
				r.Key = connect.Bytes([]byte("k"))
				r.Value = connect.Bytes([]byte(fmt.Sprintf("value %d", i)))
			},
			Read: func(testing.TB) []string {
				var out []string
				reader := *w
				var release func()
				reader.cluster, release = connection(t, w.addr) // an idle one would have goroutines of its own
				defer release()
				if _, err := reader.cluster.Refresh(w.ctx, topic); err != nil {
					return nil // nothing has been written
				}
				for _, r := range reader.read(topic, 0) {
					out = append(out, string(r.Value))
				}
				return out
			},
			Want: func(i int) string { return fmt.Sprintf("value %d", i) },
			// The suite never fails between the transaction and the commit of the offsets.
			ExactlyOnce: true,
		}
	})
}
