// SPDX-License-Identifier: Apache-2.0

package topicadmin

import (
	"slices"
	"testing"

	"github.com/connectd/connectd/internal/engine/secrets"
	"github.com/connectd/connectd/transforms"

	"github.com/connectd/connectd/internal/broker/brokertest"
	"github.com/connectd/connectd/internal/engine/browse"
	"github.com/connectd/connectd/internal/engine/state"
	"github.com/connectd/connectd/internal/engine/topics"
	"github.com/connectd/connectd/internal/engine/worker/catalog/catalogtest"
	"github.com/connectd/connectd/internal/testkit"
)

func TestOnlyUnusedTopicsCanBeDeleted(t *testing.T) {
	s, ctx := catalogtest.Open(t), testkit.Deadline(t)
	topic := map[string]string{}
	for _, kind := range []string{"named", "queue", "active", "service", "unused"} {
		topic[kind] = brokertest.Topic(t, kind)
	}
	a := &Admin{
		Catalog: s.Catalog, Cluster: s.Cluster, Statuses: s.Statuses, ConfigTopic: s.ConfigTopic, OffsetsTopic: s.OffsetsTopic, StatusTopic: s.StatusTopic,
		ServiceTopics: []string{topic["service"]},
	}
	s.Put(t, "c", catalogtest.Source("topics", "other, "+topic["named"], "errors.deadletterqueue.topic.name", topic["queue"]), topics.Started)
	testkit.Must(t, s.Statuses.PutTopic(ctx, topics.TopicUse{Topic: topic["active"], Connector: "c"}))
	testkit.Must(t, a.Write(ctx, topic["unused"], browse.NewRecords{Create: true}))
	for name, want := range map[string]int{
		s.ConfigTopic: 403, s.OffsetsTopic: 403, s.StatusTopic: 403, state.TopicName(s.Catalog.Group, "c", "sum"): 403, "__consumer_offsets": 403, topic["service"]: 403,
		topic["named"]: 409, topic["queue"]: 409, topic["active"]: 409, "no-such-topic": 404, topic["unused"]: 0,
	} {
		if err := a.DeleteTopic(ctx, name); catalogtest.Code(err) != want {
			t.Errorf("%s: %v, want status %d", name, err, want)
		}
	}
}

func TestTopicsThatPlaceholdersNameAreInUse(t *testing.T) {
	s := catalogtest.Open(t)
	s.Catalog.Plugins.Transforms = transforms.Plugins()
	s.Catalog.Providers = secrets.Providers{"env": func(_, key string) (string, bool, error) { return key, true, nil }}
	a := &Admin{Catalog: s.Catalog, Cluster: s.Cluster, Statuses: s.Statuses}
	s.Put(t, "c", catalogtest.Source("topics", "${env:a,b}", "topic", "${env:out}", "errors.deadletterqueue.topic.name", "${env:dead}"), topics.Started)
	for _, topic := range []string{"a", "b", "out", "dead"} {
		if err := a.DeleteTopic(testkit.Deadline(t), topic); catalogtest.Code(err) != 409 {
			t.Errorf("%s: %v, want status 409", topic, err)
		}
	}
	between := func(kind string) []string {
		return s.Catalog.RepartitionTopics("c", catalogtest.Source("name", "c", "transforms", "r", "transforms.r.type", kind))
	}
	if got, want := between("${env:Repartition}"), between("Repartition"); len(want) != 1 || !slices.Equal(got, want) {
		t.Errorf("the topics between transforms are %v, want %v", got, want)
	}
}
