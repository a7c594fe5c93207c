// SPDX-License-Identifier: Apache-2.0

// Package catalogtest has the internal topics of a worker on a broker of their own, and fake connectors. With them, the
// parts of a worker are tested without one.
package catalogtest

import (
	"errors"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/broker/brokertest"
	"github.com/connectd/connectd/internal/engine/problem"
	"github.com/connectd/connectd/internal/engine/topics"
	"github.com/connectd/connectd/internal/engine/worker/catalog"
	"github.com/connectd/connectd/internal/format"
	connectjson "github.com/connectd/connectd/internal/format/json"
	"github.com/connectd/connectd/internal/kafka"
	"github.com/connectd/connectd/internal/testkit"
)

// Topics are the internal topics of a worker that is the leader of its group.
type Topics struct {
	Cluster  *kafka.Cluster
	Catalog  *catalog.Catalog
	Offsets  *topics.Offsets
	Statuses *topics.Status
	// ConfigTopic, OffsetsTopic and StatusTopic are their names.
	ConfigTopic, OffsetsTopic, StatusTopic string
}

// Open creates the topics, and makes the test parallel. The catalog has the plugins of Plugins.
func Open(t *testing.T) *Topics {
	t.Helper()
	t.Parallel() // closing waits for responses of the broker
	ctx := testkit.Deadline(t)
	settings, errs := kafka.ParseSettings(map[string]string{"bootstrap.servers": brokertest.Start(t)})
	testkit.Must(t, errs.OrNil())
	cluster, err := kafka.Open(ctx, settings)
	testkit.Must(t, err)
	t.Cleanup(func() { testkit.Must(t, cluster.Close()) })
	out := &Topics{Cluster: cluster, ConfigTopic: brokertest.Topic(t, "configs"), OffsetsTopic: brokertest.Topic(t, "offsets"), StatusTopic: brokertest.Topic(t, "status")}
	topic := func(name string) topics.Options {
		return topics.Options{Cluster: cluster, Topic: name, Partitions: 1, Replication: 1}
	}
	group := brokertest.Name(t, "workers")
	config, err := topics.OpenConfig(ctx, topics.ConfigOptions{Options: topic(out.ConfigTopic), TransactionalID: "connect-cluster-" + group})
	testkit.Must(t, err)
	t.Cleanup(config.Close)
	testkit.Must(t, config.Lead(ctx))
	out.Catalog = &catalog.Catalog{Config: config, Group: group, Plugins: Plugins(nil), OwnTopics: []string{out.ConfigTopic, out.OffsetsTopic, out.StatusTopic}}
	out.Offsets, err = topics.OpenOffsets(ctx, topic(out.OffsetsTopic))
	testkit.Must(t, err)
	t.Cleanup(out.Offsets.Close)
	out.Statuses, err = topics.OpenStatus(ctx, topic(out.StatusTopic))
	testkit.Must(t, err)
	t.Cleanup(out.Statuses.Close)
	return out
}

// Put stores a connector, with the status that a worker gives it in this target state.
func (s *Topics) Put(t *testing.T, name string, config map[string]string, target topics.Target) {
	t.Helper()
	config["name"] = name
	state := map[topics.Target]topics.State{topics.Started: topics.StateRunning, topics.Paused: topics.StatePaused, topics.Stopped: topics.StateStopped}[target]
	testkit.Must(t, s.Catalog.PutConnector(testkit.Deadline(t), name, config, target))
	testkit.Must(t, s.Statuses.PutConnector(testkit.Deadline(t), name, topics.InstanceStatus{State: state, WorkerID: "w:8083"}))
}

// Plugins returns the converters, and a FakeSource and a FakeSink whose instances connector creates.
func Plugins(connector func() connect.Connector) *connect.Plugins {
	keys := connect.Define(
		connect.StringKey("file", "", "A file.").Require(),
		connect.PasswordKey("pass", "A secret."),
	)
	return &connect.Plugins{
		Converters: format.Plugins(),
		Sources: []connect.SourcePlugin{{PluginInfo: connect.PluginInfo{Class: "test.FakeSourceConnector", Version: "7", Config: keys}, New: connector,
			CheckOffset: func(p connect.Position) error {
				if v, ok := p.Offset.Get("position"); ok && v.Int() < 0 {
					return errors.New("the position is negative")
				}
				return nil
			}}},
		Sinks: []connect.SinkPlugin{{PluginInfo: connect.PluginInfo{Class: "test.FakeSinkConnector", Version: "7", Config: keys}, New: connector}},
	}
}

// Source returns a configuration of the fake source with additional settings, given as keys and values.
func Source(pairs ...string) map[string]string {
	out := map[string]string{"connector.class": "FakeSource", "file": "f", "restart.backoff.ms": "1"}
	for i := 0; i < len(pairs); i += 2 {
		out[pairs[i]] = pairs[i+1]
	}
	return out
}

// Code returns the HTTP status of an error; 0 for nil, -1 if it has none.
func Code(err error) int {
	var p *problem.Error
	if errors.As(err, &p) {
		return p.Status
	}
	if err != nil {
		return -1
	}
	return 0
}

func parsed(t testing.TB, text string) connect.Value {
	t.Helper()
	var a connect.Arena
	v, err := connectjson.Parse(&a, []byte(text))
	testkit.Must(t, err)
	return connect.Clone(v)
}

// At returns an offset, given as JSON.
func At(t testing.TB, partition, offset string) connect.Position {
	t.Helper()
	return connect.Position{Partition: parsed(t, partition), Offset: parsed(t, offset)}
}
