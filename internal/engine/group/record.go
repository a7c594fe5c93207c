// SPDX-License-Identifier: Apache-2.0

package group

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/connectd/connectd/internal/kafka"
)

// Settings that this package names.
const (
	// ConfigTopic is the setting of the topic at which the record is stored.
	ConfigTopic = "config.storage.topic"
	// previousTopics is the setting of Options.Previous.
	previousTopics = "group.previous.topics"
)

// Kinds of warnings about the record.
const (
	warnNotRecorded   = "worker_group_not_recorded"
	warnTopicReplaced = "internal_topic_replaced"
)

// record says which internal topics a group uses, for a worker that starts while no other one runs. It is the metadata of
// an offset of the Kafka group for its config topic: that is found by group.id alone, needs no further rights, and means nothing
// to Kafka Connect. The brokers remove it when the group has been empty for offsets.retention.minutes.
type record struct {
	// Number grows with each change, since the record at a previous config topic remains.
	Number int `json:"number"`
	// Topics and IDs are the names and the ids of the topics, by setting.
	Topics map[string]string `json:"topics"`
	IDs    map[string]string `json:"ids,omitempty"`
}

// checkRecord reads the record of the group, and returns an error if this worker has other topics by mistake.
func (g *Group) checkRecord(ctx context.Context) error {
	offsets, err := g.o.Cluster.GroupOffsets(ctx, g.o.Group, nil)
	if err != nil {
		return err
	}
	for _, o := range offsets {
		var r record
		if json.Unmarshal([]byte(o.Metadata), &r) == nil && r.Number > g.record.Number {
			g.record = r
		}
	}
	var lines, previous []string
	for _, setting := range differences(g.o.Topics, g.record.Topics) {
		if was := g.record.Topics[setting]; !slices.Contains(g.o.Previous, was) {
			lines, previous = append(lines, fmt.Sprintf("%s is %s here, but the group has used %s", setting, g.o.Topics[setting], was)), append(previous, was)
		}
	}
	if len(lines) == 0 {
		return nil
	}
	return g.refused(fmt.Sprintf("%s. Correct it here, or set another group.id. To continue without what is stored there, stop all workers and set %s=%s",
		strings.Join(lines, "; "), previousTopics, strings.Join(slices.Concat(g.o.Previous, previous), ",")))
}

// identifyTopics looks up the ids of the internal topics, which differ if a topic was deleted and created again.
func (g *Group) identifyTopics(ctx context.Context) error {
	found, err := g.o.Cluster.Find(ctx, slices.Collect(maps.Values(g.o.Topics)))
	if err != nil {
		return err
	}
	g.ids = map[string]string{}
	for setting, topic := range g.o.Topics {
		id := found[topic].ID
		if id == (kafka.TopicID{}) {
			continue // the brokers have no ids
		}
		g.ids[setting], g.o.Self.Expected["id of "+setting] = id.String(), id.String()
		if was := g.record.IDs[setting]; was != "" && was != id.String() && g.record.Topics[setting] == topic {
			g.o.Warnings.Add(warnTopicReplaced, topic, "This topic, which is "+setting+", was deleted and created again, and what the group had stored in it is lost. Restart the workers that still run from before.", 1)
		}
	}
	return nil
}

// keepRecord stores the topics of this worker as those of the group, unless a member of an older version may have others. It is
// called on the leader.
func (g *Group) keepRecord(ctx context.Context, generation *kafka.Generation, workers []Worker) {
	if maps.Equal(g.record.Topics, g.o.Topics) && maps.Equal(g.record.IDs, g.ids) || slices.ContainsFunc(workers, func(w Worker) bool { return w.Required == nil }) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, g.o.Session)
	defer cancel()
	r := record{Number: g.record.Number + 1, Topics: g.o.Topics, IDs: g.ids}
	at := kafka.TopicOffset{TopicPartition: kafka.TopicPartition{Topic: g.o.Topics[ConfigTopic]}, Metadata: string(encodeJSON(r))}
	err := g.o.Cluster.CommitOffsets(ctx, generation.GroupMetadata, []kafka.TopicOffset{at})
	if err == nil {
		g.record = r
	}
	g.o.Warnings.Check(warnNotRecorded, g.o.Group, "The names of the internal topics could not be stored with the group, so a worker with other ones is only refused while this one runs. The next rebalance tries again", err)
}
