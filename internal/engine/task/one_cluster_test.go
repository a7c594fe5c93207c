// SPDX-License-Identifier: Apache-2.0

package task

import (
	"errors"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/broker"
	"github.com/connectd/connectd/internal/broker/brokertest"
	"github.com/connectd/connectd/internal/engine/enginetest"
	"github.com/connectd/connectd/internal/engine/inputs"
	"github.com/connectd/connectd/internal/testkit"
)

// Offsets on a cluster where the worker does not look for them would repeat all records after a restart.
func TestTransactionsAreOnOneCluster(t *testing.T) {
	other := brokertest.StartEmbedded(t, broker.Options{}).Addr()
	_, port, _ := strings.Cut(other, ":")
	for _, c := range []struct {
		name            string
		sink, stateful  bool
		consumer, write string // bootstrap.servers
		refused         string // the setting
	}{
		{name: "source", write: other, refused: "producer.override.bootstrap.servers"},
		{name: "source that reads elsewhere", consumer: other},
		{name: "error records of a sink", sink: true, write: other},
		{name: "sink that reads elsewhere", sink: true, consumer: other},
		{name: "state of such a sink", sink: true, stateful: true, consumer: other, refused: "producer.override.bootstrap.servers"},
		{name: "state of a sink elsewhere", sink: true, stateful: true, write: other, refused: "producer.override.bootstrap.servers"},
		{name: "state next to what a sink reads", sink: true, stateful: true, consumer: other, write: "localhost:" + port},
	} {
		t.Run(c.name, func(t *testing.T) {
			config := map[string]string{"errors.deadletterqueue.topic.name": "{}errors"}
			h := enginetest.New(t, config)
			if c.sink {
				h, _, _ = enginetest.NewSinkHarness(t, 1, config)
			}
			var err error
			if h.Worker.ClusterID, err = h.Cluster.ID(t.Context()); err != nil {
				t.Fatal(err)
			}
			if c.stateful {
				h.Transforms = map[string]func() connect.Transform{"Sum": enginetest.Sum}
				h.Config["transforms"], h.Config["transforms.sum.type"] = "sum", "Sum"
			}
			for key, servers := range map[string]string{"consumer.override.bootstrap.servers": c.consumer, "producer.override.bootstrap.servers": c.write} {
				if servers != "" {
					h.Config[key] = servers
				}
			}
			checked, err := New(options(h))
			testkit.Must(t, err)
			found, err := inputs.Check(t.Context(), checked.plan, h.Clusters, h.Cluster)
			if err != nil {
				t.Fatal(err)
			}
			if c.refused == "" {
				if len(found) > 0 {
					t.Errorf("refused with %v", found)
				}
				r := run(h)
				h.Until("the task runs", func() bool {
					select {
					case <-r.Started:
						return true
					case <-r.Done:
						t.Fatal(r.Err)
					default:
					}
					return false
				})
				return
			}
			var failed connect.ConfigErrors
			if err := run(h).Wait(); !errors.As(err, &failed) {
				t.Fatalf("Run returned %v", err)
			}
			for _, errs := range []connect.ConfigErrors{found, failed} {
				if len(errs) != 1 || errs[0].Key != c.refused || !strings.Contains(errs[0].Rule, "another Kafka cluster") {
					t.Errorf("the errors are %v, want one for %s", errs, c.refused)
				}
			}
		})
	}
}
