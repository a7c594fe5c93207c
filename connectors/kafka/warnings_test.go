// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"maps"
	"os"
	"regexp"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/broker"
	"github.com/connectd/connectd/internal/broker/brokertest"
	"github.com/connectd/connectd/internal/format"
	"github.com/connectd/connectd/internal/kafka"
	"github.com/connectd/connectd/internal/testkit"
	"github.com/connectd/connectd/test/harness"
)

// ending is how a warning ends once its cause is gone; see docs/reference/warnings.md.
type ending int

const (
	byItself  ending = iota
	byRestart        // the task has looked at the cause when it started
	byUser           // data was lost or changed: the warning outlasts automatic restarts
)

// warningCases make a connector or a task raise each kind of warning.
var warningCases = []struct {
	name, kind, subject string
	ends                ending
	// cause prepares the problem, and returns what ends it; nil if it is over by itself.
	cause func(s *scene) (fix func())
	// start starts the connector or task. It returns a step of its work, unless that is done in the background.
	start func(s *scene) (step func())
	// late means that the cause arises after the start.
	late bool
}{
	{
		name: "a topic does not exist", kind: kafka.WarnTopicMissing, subject: "missing",
		cause: func(s *scene) func() {
			s.props[topicsKey] = "in,missing"
			return func() { s.create("missing", 1) }
		},
		start: (*scene).sourceTask,
	},
	{
		name: "a topic is created again", kind: kafka.WarnTopicReplaced, subject: "in", ends: byUser, late: true,
		cause: func(s *scene) func() { s.replace("in"); return nil },
		start: func(s *scene) func() {
			step := s.sourceTask()
			s.write("in", 0, value("a"))
			testkit.Eventually(s.t, "the task has read from the topic", func() bool { step(); return s.polled > 0 })
			return step
		},
	},
	{
		name: "unread records are deleted", kind: kafka.WarnRecordsMissed, subject: "in", ends: byUser,
		cause: func(s *scene) func() {
			s.write("in", 0, value("a"), value("b"))
			testkit.Must(s.t, s.cluster.DeleteRecords(s.ctx, "in", map[int32]int64{0: 1}))
			s.stored = offsetOf(-1, kafka.TopicID{})
			return func() { s.stored = offsetOf(0, kafka.TopicID{}) }
		},
		start: (*scene).sourceTask,
	},
	{
		name: "a partition has no leader", kind: "partition_unreadable", subject: "in-0",
		cause: func(s *scene) func() {
			return rewrite(s, func(r *kmsg.FetchResponse) {
				for _, topic := range r.Topics {
					topic.Partitions[0].ErrorCode = kerr.NotLeaderForPartition.Code
				}
			})
		},
		start: (*scene).sourceTask,
	},
	{
		name: "the cluster is cut off", kind: kafka.WarnUnreachable, late: true,
		cause: func(s *scene) func() {
			s.proxy.SetFault(harness.Cut)
			return func() { s.proxy.SetFault(harness.NoFault) }
		},
		start: func(s *scene) func() { s.sinkTask(); return nil },
	},
	{
		name: "the topics may not be described", kind: "topics_not_listed", subject: "test", late: true,
		cause: func(s *scene) func() {
			return rewrite(s, func(r *kmsg.MetadataResponse) {
				for i := range r.Topics {
					r.Topics[i].ErrorCode = kerr.TopicAuthorizationFailed.Code
				}
			})
		},
		start: func(s *scene) func() {
			return s.connector(Source(s.pool), map[string]string{topicsKey: "in", topicKey: "out", refreshKey: "100"})
		},
	},
	{
		name: "the sink may not create its topic", kind: "output_topic_not_ready", subject: "out",
		cause: func(s *scene) func() {
			return rewrite(s, func(r *kmsg.MetadataResponse) {
				for i, topic := range r.Topics {
					if *topic.Topic == "out" {
						r.Topics[i].ErrorCode = kerr.TopicAuthorizationFailed.Code
					}
				}
			})
		},
		start: (*scene).sinkTask, late: true,
	},
	{
		name: "a record has lost its partition", kind: "partition_not_preserved", subject: "out", ends: byUser,
		cause: func(s *scene) func() {
			s.props[preserveKey], s.partition = "true", connect.NoPartition
			return func() { s.partition = 0 }
		},
		start: (*scene).sinkTask,
	},
	{
		name: "the cluster has no transactions", kind: "transactions_unavailable", subject: "test", ends: byRestart,
		cause: func(s *scene) func() {
			return rewrite(s, func(r *kmsg.ApiVersionsResponse) {
				r.ApiKeys = slices.DeleteFunc(r.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool { return k.ApiKey == kmsg.EndTxn.Int16() })
			})
		},
		start: func(s *scene) func() {
			s.pool = &kafka.Clusters{} // connections remember the versions of a broker
			return s.sinkTask()
		},
	},
	{
		name: "ACLs are to be copied", kind: "setting_ignored", subject: aclsKey, ends: byRestart,
		cause: func(s *scene) func() {
			s.props[aclsKey] = "true"
			return func() { delete(s.props, aclsKey) }
		},
		start: (*scene).mirrorTask,
	},
	{
		name: "the task may not describe configurations", kind: warnConfigs, subject: "test", ends: byRestart,
		cause: (*scene).denyConfigs, start: (*scene).mirrorTask,
	},
	{
		name: "the connector may not describe configurations", kind: warnConfigs, subject: "test",
		cause: (*scene).denyConfigs,
		start: func(s *scene) func() { return s.connector(MirrorSource(s.pool), s.mirrorProps(syncEveryKey, "1")) },
	},
	{
		name: "offset syncs may not be written", kind: warnSyncsFailed, subject: syncsOfScene,
		cause: func(s *scene) func() {
			return rewrite(s, func(r *kmsg.ProduceResponse) {
				r.Topics[0].Partitions[0].ErrorCode = kerr.TopicAuthorizationFailed.Code
			})
		},
		start: (*scene).mirrorTask,
	},
	{
		name: "there are no offset syncs", kind: warnNoSyncs, subject: syncsOfScene,
		cause: func(s *scene) func() {
			testkit.Must(s.t, s.cluster.DeleteTopic(s.ctx, syncsOfScene))
			return func() { s.create(syncsOfScene, 1) }
		},
		start: (*scene).checkpointTask,
	},
	{
		name: "a group may not be described", kind: warnGroupUnread, subject: "readers",
		cause: func(s *scene) func() {
			return rewrite(s, func(r *kmsg.OffsetFetchResponse) { r.ErrorCode = kerr.GroupAuthorizationFailed.Code })
		},
		start: (*scene).checkpointTask,
	},
	{
		name: "offsets may not be committed", kind: warnGroupUnsynced, subject: "readers",
		cause: func(s *scene) func() {
			rewrite(s, func(r *kmsg.OffsetFetchResponse) { // the broker does commit what the proxy calls refused
				r.Topics = slices.DeleteFunc(r.Topics, func(t kmsg.OffsetFetchResponseTopic) bool { return t.Topic == "west.in" })
			})
			return rewrite(s, func(r *kmsg.OffsetCommitResponse) {
				r.Topics[0].Partitions[0].ErrorCode = kerr.GroupAuthorizationFailed.Code
			})
		},
		start: (*scene).checkpointTask,
	},
}

func TestWarningsAreRaisedAndEnd(t *testing.T) {
	for _, c := range warningCases {
		t.Run(c.kind+"/"+c.name, func(t *testing.T) {
			t.Parallel()
			s := newScene(t)
			var fix, step func()
			// shows does a step of work and reports whether the warning is up. No other one may be.
			shows := func() bool {
				if step != nil {
					step()
				}
				list := s.warnings.List()
				for _, w := range list {
					if w.Kind != c.kind || c.subject != "" && w.Subject != c.subject {
						t.Fatalf("unexpected warning %+v", w)
					}
				}
				return len(list) > 0
			}
			if c.late {
				step = c.start(s)
				fix = c.cause(s)
			} else {
				fix = c.cause(s)
				step = c.start(s)
			}
			testkit.Eventually(t, "the warning is raised", shows)
			if fix != nil {
				fix()
			}
			if c.ends == byItself {
				testkit.Eventually(t, "the warning ends", func() bool { return !shows() })
				return
			}
			// As in the engine, when it restarts a task by itself.
			s.stop()
			earlier := s.warnings
			s.warnings = connect.NewWarnings(quiet())
			s.warnings.Inherit(earlier)
			step = c.start(s)
			if got := shows(); got != (c.ends == byUser) {
				t.Errorf("after a restart, the warning is up: %t", got)
			}
		})
	}
}

func TestEveryKindOfWarningHasACase(t *testing.T) {
	page, err := os.ReadFile("../../docs/reference/warnings.md")
	testkit.Must(t, err)
	kinds := regexp.MustCompile("(?m)^\\| `(\\w+)` \\|.*Kafka connectors").FindAllSubmatch(page, -1)
	if len(kinds) == 0 {
		t.Fatal("the reference lists no kinds of the Kafka connectors")
	}
	tested := map[string]bool{}
	for _, c := range warningCases {
		tested[c.kind] = true
	}
	for _, m := range kinds {
		if !tested[string(m[1])] {
			t.Errorf("warningCases has no case for %s", m[1])
		}
	}
}

const syncsOfScene = "mm2-offset-syncs.target.internal"

// scene is a broker with the topics "in" and "west.in", offset syncs between them, and the group "readers". Connectors
// reach it through a proxy, as the source cluster and as the worker's own.
type scene struct {
	*testCluster
	proxy    *harness.Proxy
	warnings *connect.Warnings
	stop     func() // stops what was started last

	props     map[string]string // override those of the connector
	stored    connect.Value     // the offset of a source
	partition int32             // of the records for a sink
	polled    int               // records of a source
}

func newScene(t *testing.T) *scene {
	w := clusterAt(t, brokertest.StartEmbedded(t, broker.Options{}).Addr())
	s := &scene{testCluster: w, proxy: harness.StartProxy(t, w.addr, nil), warnings: connect.NewWarnings(quiet()), props: map[string]string{}}
	for _, topic := range []string{"in", "west.in", syncsOfScene} {
		w.create(topic, 1)
	}
	in := kafka.TopicPartition{Topic: "in"}
	w.write(syncsOfScene, 0, offsetSync{in, 10, 4}.record(1))
	testkit.Must(t, w.cluster.CommitOffsets(w.ctx, kafka.Memberless("readers"), []kafka.TopicOffset{{TopicPartition: in, Offset: 12}}))
	return s
}

// rewrite makes the proxy change all responses of one type until fix is called.
func rewrite[R any, P interface {
	*R
	kmsg.Response
}](s *scene, edit func(P)) (fix func()) {
	key := kmsg.Key(P(new(R)).Key())
	s.proxy.Rewrite(key, func(r kmsg.Response) { edit(r.(P)) })
	return func() { s.proxy.Rewrite(key, nil) }
}

func (s *scene) denyConfigs() (fix func()) {
	return rewrite(s, func(r *kmsg.DescribeConfigsResponse) { r.Resources[0].ErrorCode = kerr.TopicAuthorizationFailed.Code })
}

func (s *scene) worker() map[string]string {
	return map[string]string{"bootstrap.servers": s.proxy.Addr}
}

func (s *scene) mirrorProps(pairs ...string) map[string]string {
	return mirrorProps(append(pairs, sourceServers, s.proxy.Addr, topicsKey, "in")...)
}

func (s *scene) config(info connect.PluginInfo, props map[string]string) connect.Config {
	maps.Copy(props, s.props)
	cfg, errs := info.Config.Parse(props)
	testkit.Must(s.t, errs.OrNil())
	return cfg
}

// started checks the result of a start, and stops the connector or task at the end of the test.
func (s *scene) started(err error, stop func(context.Context) error) {
	s.stop = sync.OnceFunc(func() { testkit.Must(s.t, stop(s.ctx)) })
	s.t.Cleanup(s.stop)
	testkit.Must(s.t, err)
}

func (s *scene) connector(p connect.SourcePlugin, props map[string]string) (step func()) {
	c := p.New()
	s.started(c.Start(s.ctx, connect.ConnectorContext{Name: "test", Config: s.config(p.PluginInfo, props), Log: quiet(), Kafka: s.worker(),
		Warnings: s.warnings, Reconfigure: func() {}, Fail: func(err error) { s.t.Error(err) }}), c.Stop)
	return nil
}

// task starts a source task. poll waits a moment for records.
func (s *scene) task(p connect.SourcePlugin, props map[string]string) (task connect.SourceTask, poll func()) {
	task = p.NewTask()
	s.started(task.Start(s.ctx, connect.SourceTaskContext{Connector: "test", Config: s.config(p.PluginInfo, props), Log: quiet(), Kafka: s.worker(),
		Warnings: s.warnings, Offsets: func(_ context.Context, partitions []connect.Value) ([]connect.Value, error) {
			return slices.Repeat([]connect.Value{s.stored}, len(partitions)), nil
		}}), task.Stop)
	wait := 50 * time.Millisecond
	return task, func() {
		ctx, cancel := context.WithTimeout(s.ctx, wait)
		defer cancel()
		wait += 20 * time.Millisecond // a loaded machine needs longer
		b := &connect.Batch{MaxRecords: 100, MaxBytes: 1 << 20}
		if err := task.Poll(ctx, b); err != nil && ctx.Err() == nil {
			s.t.Fatal(err)
		}
		s.polled += len(b.Records)
	}
}

func (s *scene) sourceTask() (step func()) {
	task, poll := s.task(Source(s.pool), map[string]string{topicsKey: "in", topicKey: "out", partitionsKey: "in:0"})
	return func() {
		task.(*sourceTask).checked = time.Time{} // it is time to look
		poll()
	}
}

func (s *scene) checkpointTask() (step func()) {
	_, poll := s.task(MirrorCheckpoint(s.pool), s.mirrorProps(checkpointsEveryKey, "1", groupSyncOnKey, "true", groupSyncEveryKey, "1"))
	return poll
}

// mirrorTask starts a task as the connector configures it. Each step reports a copy.
func (s *scene) mirrorTask() (step func()) {
	p, props := MirrorSource(s.pool), s.mirrorProps()
	as, errs := asSource(s.config(p.PluginInfo, props))
	testkit.Must(s.t, errs.OrNil())
	maps.Copy(props, as.Raw())
	props[partitionsKey] = "in:0"
	task, _ := s.task(p, props)
	next := int64(10)
	return func() {
		next++
		task.(connect.CopyTracker).Copied(kafka.TopicPartition{Topic: "west.in"}, next, []int64{next})
	}
}

func (s *scene) sinkTask() (step func()) {
	p := Sink(s.pool, format.Plugins())
	task := p.NewTask()
	s.started(task.Start(s.ctx, connect.SinkTaskContext{Connector: "test", Config: s.config(p.PluginInfo, map[string]string{topicKey: "out"}), Log: quiet(),
		Kafka: s.worker(), Warnings: s.warnings, InputPartitions: func() int32 { return 1 },
		Report: func(_ context.Context, _ int, err error) error { return err }}), task.Stop)
	return func() {
		b := &connect.Batch{MaxRecords: 1, MaxBytes: 1 << 20}
		*b.Add(1) = connect.Record{Topic: "in", Partition: s.partition, Timestamp: time.Now().UnixMilli()}
		if err := task.Put(s.ctx, b); err != nil && !connect.IsRetriable(err) {
			s.t.Fatal(err)
		}
	}
}
