// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/backoff"
	"github.com/connectd/connectd/internal/java/javaregex"
	"github.com/connectd/connectd/internal/kafka"
)

// checkpointTask translates the offsets of all selected groups at an interval.
type checkpointTask struct {
	pool *kafka.Clusters

	t              connect.SourceTaskContext
	source, target *kafka.Cluster
	releases       []func()
	groups, topics *javaregex.Pattern
	translator     translator

	translated map[string][]kafka.TopicOffset // offsets on the target cluster by group
	known      map[checkpointKey]emitted      // the newest checkpoints
	pending    []checkpoint                   // those that did not fit into the last batch
	due        time.Time                      // of the next checkpoints
	commitDue  time.Time                      // of the next commit on the target cluster
}

// emitted is a checkpoint that was written.
type emitted struct {
	checkpoint
	source   int32 // Record.Source
	restarts int   // of the input at that time
}

// Start connects to both clusters. After a restart, every checkpoint is written once more.
func (k *checkpointTask) Start(ctx context.Context, t connect.SourceTaskContext) error {
	k.disconnect()
	k.t, k.known, k.pending, k.due, k.commitDue = t, map[checkpointKey]emitted{}, nil, time.Time{}, time.Time{}
	var err error
	if k.groups, err = javaregex.Compile(selected(t.Config.List(groupsKey), t.Config.List(groupsExcludeKey))); err != nil {
		return fmt.Errorf("%s: %w", groupsKey, err)
	}
	if k.topics, err = javaregex.Compile(selectedTopics(t.Config)); err != nil {
		return fmt.Errorf("%s: %w", topicsKey, err)
	}
	if k.source, err = k.connect(ctx, sourcePrefix); err != nil {
		return err
	}
	if k.target, err = k.connect(ctx, ""); err != nil {
		return err
	}
	k.translator = translator{cluster: k.target, topic: syncsTopic(t.Config)}
	if t.Config.String(syncsLocationKey) == atSource {
		k.translator.cluster = k.source
	}
	return nil
}

// connect opens the cluster with this prefix, or the worker's own without one.
func (k *checkpointTask) connect(ctx context.Context, prefix string) (*kafka.Cluster, error) {
	props := k.t.Kafka
	if prefix != "" {
		props = k.t.Config.WithPrefix(prefix)
		delete(props, "alias")
	}
	settings, errs := kafka.ParseSettings(props)
	if len(errs) > 0 {
		return nil, errs
	}
	cluster, release, err := open(ctx, k.pool, settings, k.t.Warnings)
	if err != nil {
		return nil, connect.Retriable(err)
	}
	k.releases = append(k.releases, release)
	return cluster, nil
}

func (k *checkpointTask) remember(c checkpoint, restarts int) {
	last, known := k.known[c.checkpointKey]
	if !known {
		last.source = int32(len(k.known))
	}
	k.known[c.checkpointKey] = emitted{c, last.source, restarts}
}

// Poll returns the checkpoints that have changed.
func (k *checkpointTask) Poll(ctx context.Context, b *connect.Batch) error {
	for len(k.pending) == 0 {
		next := k.due
		if k.commitsOffsets() && k.commitDue.Before(next) {
			next = k.commitDue
		}
		if !backoff.Wait(ctx, time.Until(next)) {
			return nil
		}
		if !time.Now().Before(k.due) {
			if err := k.update(ctx); err != nil {
				return connect.Retriable(err)
			}
			k.due = time.Now().Add(seconds(k.t.Config, checkpointsEveryKey))
		}
		if k.commitsOffsets() && !time.Now().Before(k.commitDue) {
			k.commitTranslated(ctx)
			k.commitDue = time.Now().Add(seconds(k.t.Config, groupSyncEveryKey))
		}
	}
	now := time.Now().UnixMilli()
	var partitions []connect.Value
	for len(k.pending) > 0 && !b.Full() {
		c := &k.pending[0]
		r := addBytes(b, checkpointsTopic(k.t.Config), c.key(), c.value(), now)
		r.Source, r.Pos[0] = k.known[c.checkpointKey].source, int64(len(partitions))
		partitions = append(partitions, checkpointPartition(c.checkpointKey))
		k.pending = k.pending[1:]
	}
	b.Tag = partitions
	return nil
}

func (k *checkpointTask) commitsOffsets() bool { return k.t.Config.Bool(groupSyncOnKey) && !k.t.DryRun }

// update translates the offsets of all groups, and adds the checkpoints that have changed to pending.
func (k *checkpointTask) update(ctx context.Context) error {
	k.translated = map[string][]kafka.TopicOffset{}
	found, err := k.translator.read(ctx)
	if err != nil {
		return err
	}
	if !found {
		k.t.Warnings.Set(warnNoSyncs, k.translator.topic, "There are no offset syncs, so no offsets are translated. MirrorSourceConnector writes them with emit.offset-syncs.enabled=true and the same offset-syncs.topic.location.")
		return nil
	}
	k.t.Warnings.Clear(warnNoSyncs, k.translator.topic)
	groups, err := k.source.ConsumerGroups(ctx)
	if err != nil {
		return err
	}
	failed := map[string]string{}
	for _, group := range groups {
		if matches, err := k.groups.Match(group); err != nil {
			return fmt.Errorf("%s and %s: %w", groupsKey, groupsExcludeKey, err)
		} else if !matches {
			continue
		}
		offsets, err := k.offsets(ctx, k.source, group)
		if err != nil {
			failed[group] = "The offsets of the group cannot be read on the source cluster, so they are not translated. Allow the connector to describe the group, or add it to " + groupsExcludeKey + ": " + err.Error()
			continue
		}
		for _, o := range offsets {
			if matches, err := k.topics.Match(o.Topic); err != nil {
				return fmt.Errorf("select topics: %w", err)
			} else if matches {
				k.translate(group, o)
			}
		}
	}
	if ctx.Err() == nil {
		k.t.Warnings.Replace(warnGroupUnread, failed)
	}
	return nil
}

// Kinds of warnings.
const (
	warnNoSyncs       = "no_offset_syncs"
	warnGroupUnread   = "group_offsets_not_read"
	warnGroupUnsynced = "group_offsets_not_committed"
)

// groupTimeout limits the time for one group, whose offsets may be pending in a transaction.
const groupTimeout = 5 * time.Second

func (k *checkpointTask) offsets(ctx context.Context, cluster *kafka.Cluster, group string) ([]kafka.TopicOffset, error) {
	ctx, cancel := context.WithTimeout(ctx, groupTimeout)
	defer cancel()
	return cluster.GroupOffsets(ctx, group, nil)
}

// translate adds a checkpoint to pending if it is newer than the last one. As in MirrorMaker, the translated offset
// only goes back if the group's offset does or if the topic is copied again.
func (k *checkpointTask) translate(group string, o kafka.TopicOffset) {
	downstream, ok := k.translator.translate(o.TopicPartition, o.Offset)
	if !ok {
		return
	}
	c := checkpoint{upstream: o.Offset, downstream: downstream, metadata: o.Metadata,
		checkpointKey: checkpointKey{group, kafka.TopicPartition{Topic: copyOf(k.t.Config, o.Topic), Partition: o.Partition}}}
	k.translated[group] = append(k.translated[group], kafka.TopicOffset{TopicPartition: c.TopicPartition, Offset: downstream, Metadata: o.Metadata})
	restarts := k.translator.restarts[o.TopicPartition]
	last, known := k.known[c.checkpointKey]
	if known && last.restarts == restarts && c.upstream >= last.upstream && c.downstream <= last.downstream {
		return
	}
	k.remember(c, restarts)
	k.pending = append(k.pending, c)
}

// commitTranslated commits the translated offsets for groups that have no members on the target cluster. As in
// MirrorMaker, offsets there never go back.
func (k *checkpointTask) commitTranslated(ctx context.Context) {
	failed := map[string]string{}
	for group, offsets := range k.translated {
		current, err := k.offsets(ctx, k.target, group)
		if err == nil {
			have := make(map[kafka.TopicPartition]int64, len(current))
			for _, o := range current {
				have[o.TopicPartition] = o.Offset + 1
			}
			newer := slices.DeleteFunc(slices.Clone(offsets), func(o kafka.TopicOffset) bool { return o.Offset < have[o.TopicPartition] })
			if len(newer) > 0 {
				err = k.target.CommitOffsets(ctx, kafka.Memberless(group), newer)
			}
		}
		if err != nil && !errors.Is(err, kafka.ErrActiveGroup) {
			failed[group] = "The translated offsets cannot be committed on the target cluster, where the group would read records again. Check that the copies exist and that the worker may read them with this group: " + err.Error()
		}
	}
	if ctx.Err() == nil {
		k.t.Warnings.Replace(warnGroupUnsynced, failed)
	}
}

// Position implements connect.SourceTask. As in MirrorMaker, the offset is always 0.
func (k *checkpointTask) Position(b *connect.Batch, i int) connect.Position {
	return connect.Position{Partition: b.Tag.([]connect.Value)[b.Records[i].Pos[0]], Offset: zeroOffset()}
}

// Commit implements connect.SourceTask.
func (k *checkpointTask) Commit(context.Context, []connect.Position) error { return nil }

// Stop disconnects from both clusters.
func (k *checkpointTask) Stop(context.Context) error {
	k.disconnect()
	return nil
}

func (k *checkpointTask) disconnect() {
	for _, release := range k.releases {
		release()
	}
	k.releases = nil
}
