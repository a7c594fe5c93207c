// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"errors"
	"fmt"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/java/javaregex"
	"github.com/connectd/connectd/internal/kafka"
)

// MirrorCheckpoint describes MirrorMaker's checkpoint connector. It translates the offsets of consumer groups with the
// offset syncs of MirrorSourceConnector.
func MirrorCheckpoint(pool *kafka.Clusters) connect.SourcePlugin {
	return connect.SourcePlugin{
		PluginInfo: connect.PluginInfo{
			Class: mirrorPackage + "MirrorCheckpointConnector", Version: version,
			Doc:    "Translates the offsets of consumer groups for the topics that MirrorSourceConnector copies.",
			Config: checkpointConfig, Validate: validateCheckpoint, Prefixes: mirrorPrefixes(checkpointConfig),
		},
		Defaults:    map[string]string{"key.converter": byteArray, "value.converter": byteArray},
		New:         func() connect.Connector { return &checkpointConnector{pool: pool} },
		NewTask:     func() connect.SourceTask { return &checkpointTask{pool: pool} },
		CheckOffset: checkCheckpointOffset,
		TranslateOffset: func(_ connect.Config, p connect.Position, _ connect.OffsetTranslator) (connect.Position, error) {
			return p, errors.New("checkpoints refer to the offsets of copies on this cluster: delete the connector, and create it again on the new cluster")
		},
	}
}

// checkpointConnector creates the topic.
type checkpointConnector struct {
	connect.SimpleConnector
	pool    *kafka.Clusters
	enabled bool
}

func checkpointsTopic(c connect.Config) string {
	return internalTopic(c, c.String(aliasKey), "checkpoints")
}

// Start implements connect.Connector.
func (k *checkpointConnector) Start(ctx context.Context, c connect.ConnectorContext) error {
	k.enabled = c.Config.Bool(enabledKey)
	if !k.enabled {
		return nil
	}
	target, release, err := openTarget(ctx, k.pool, c)
	if err != nil {
		return err
	}
	defer release()
	if !c.DryRun {
		if err := ensureCompacted(ctx, target, checkpointsTopic(c.Config), c.Config.Int(checkpointsFactorKey)); err != nil {
			return err
		}
	}
	return k.SimpleConnector.Start(ctx, c)
}

// Tasks implements connect.Connector. One task suffices: it makes a few requests for each group.
func (k *checkpointConnector) Tasks(ctx context.Context, _ int) ([]map[string]string, error) {
	if !k.enabled {
		return nil, nil
	}
	return k.SimpleConnector.Tasks(ctx, 1)
}

// checkpointPartition returns the source partition in the format of MirrorMaker.
func checkpointPartition(k checkpointKey) connect.Value {
	return connect.Map([]connect.MapEntry{
		{Key: connect.String("partition"), Value: connect.Int64(int64(k.Partition))},
		{Key: connect.String("topic"), Value: connect.String(k.Topic)},
		{Key: connect.String("group"), Value: connect.String(k.group)},
	})
}

func checkCheckpointOffset(p connect.Position) error {
	for _, name := range []string{"group", "topic"} {
		if v, _ := p.Partition.Get(name); v.Kind() != connect.KindString {
			return fmt.Errorf("source partition requires a string %q", name)
		}
	}
	if v, _ := p.Partition.Get("partition"); !v.IsInt() || v.Int() < 0 {
		return errors.New(`source partition requires a non-negative number "partition"`)
	}
	return checkZeroOffset(p.Offset)
}

const (
	groupsKey            = "groups"
	groupsExcludeKey     = "groups.exclude"
	checkpointsOnKey     = "emit.checkpoints.enabled"
	checkpointsEveryKey  = "emit.checkpoints.interval.seconds"
	checkpointsFactorKey = "checkpoints.topic.replication.factor"
	groupSyncOnKey       = "sync.group.offsets.enabled"
	groupSyncEveryKey    = "sync.group.offsets.interval.seconds"
)

var checkpointConfig = connect.Define(
	connect.ListKey(groupsKey, ".*", "Consumer groups of the source cluster whose offsets are translated: names and regular expressions.").High(),
	connect.ListKey(groupsExcludeKey, "console-consumer-.*, connect-.*, __.*", "Groups whose offsets are not translated: names and regular expressions. They take precedence over groups."),
	connect.ClassKey("group.filter.class", mirrorPackage+"DefaultGroupFilter", "Selection of groups.").
		Validate(connect.OneOf(mirrorPackage+"DefaultGroupFilter")),
	connect.ListKey(topicsKey, ".*", "Topics whose offsets are translated: names and regular expressions."),
	connect.ListKey(excludeKey, excludedTopics, "Topics whose offsets are not translated: names and regular expressions. They take precedence over topics."),
	sourceAliasSetting, targetAliasSetting, sourceServersSetting, targetServersSetting, policySetting, separatorSetting, internalSeparatorSetting, topicFilterSetting,
	connect.BoolKey(checkpointsOnKey, true, "Must be true, since the connector does nothing else."),
	connect.LongKey(checkpointsEveryKey, 60, "Interval of checkpoints in seconds.").Validate(connect.AtLeast(1)),
	connect.ShortKey(checkpointsFactorKey, 3, "Replication factor of the topic for checkpoints, at most the number of brokers.").Validate(connect.AtLeast(-1)),
	connect.BoolKey(groupSyncOnKey, false, "Whether to commit translated offsets for groups of the same name on the target cluster that have no members there."),
	connect.LongKey(groupSyncEveryKey, 60, "Interval at which offsets are committed on the target cluster, in seconds.").Validate(connect.AtLeast(1)),
	syncsLocationSetting,
	connect.BoolKey(enabledKey, true, "Whether to do anything."),
)

func validateCheckpoint(c connect.Config) connect.ConfigErrors {
	if errs := checkPatterns(c, topicsKey, excludeKey, groupsKey, groupsExcludeKey); len(errs) > 0 {
		return errs
	}
	if c.Bool(enabledKey) && !c.Bool(checkpointsOnKey) {
		return connect.ConfigErrors{{Key: checkpointsOnKey, Value: "false", Rule: "must be true", Hint: "set " + enabledKey + "=false, or stop the connector"}}
	}
	return prefixed(sourcePrefix, c.WithPrefix(sourcePrefix))
}

// checkPatterns checks lists of names and regular expressions.
func checkPatterns(c connect.Config, keys ...string) (errs connect.ConfigErrors) {
	for _, key := range keys {
		for _, expr := range c.List(key) {
			if _, err := javaregex.Compile(expr); err != nil {
				errs = append(errs, connect.ConfigError{Key: key, Value: expr, Rule: "must be a name or a regular expression: " + err.Error()})
			}
		}
	}
	return errs
}
