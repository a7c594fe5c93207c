// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/connectd/connectd/connect"
)

const (
	mirrorPackage   = "org.apache.kafka.connect.mirror."
	defaultPolicy   = mirrorPackage + "DefaultReplicationPolicy"
	identityPolicy  = mirrorPackage + "IdentityReplicationPolicy"
	enabledKey      = "enabled"
	excludeKey      = "topics.exclude"
	policyKey       = "replication.policy.class"
	separatorKey    = "replication.policy.separator"
	targetAliasKey  = "target.cluster.alias"
	replicationKey  = "replication.factor"
	refreshOnKey    = "refresh.topics.enabled"
	refreshEveryKey = "refresh.topics.interval.seconds"
	syncOnKey       = "sync.topic.configs.enabled"
	syncEveryKey    = "sync.topic.configs.interval.seconds"
	propertiesKey   = "config.properties.exclude"
	syncsKey        = "emit.offset-syncs.enabled"
	aclsKey         = "sync.topic.acls.enabled"
	heartbeatsKey   = "heartbeats.replication.enabled"
	consumerPrefix  = "consumer."
	sourceConsumer  = "source.consumer."

	syncsLocationKey  = "offset-syncs.topic.location"
	maxLagKey         = "offset.lag.max"
	syncsFactorKey    = "offset-syncs.topic.replication.factor"
	internalSeparator = "replication.policy.internal.topic.separator.enabled"
	atSource          = "source"

	excludedTopics = `mm2.*\.internal, .*\.replica, __.*`
)

// Settings that several of MirrorMaker's connectors have.
var (
	sourceAliasSetting   = connect.StringKey(aliasKey, "", "Name of the source cluster, in the names of copied topics and in source partitions.").Require().High()
	targetAliasSetting   = connect.StringKey(targetAliasKey, "target", "Name of the cluster that the worker writes to. Topics that have been copied from there are not copied back.")
	sourceServersSetting = connect.ListKey(sourceServers, "", "Brokers of the source cluster. All other client settings have the prefix source.cluster. too.").Require().High()
	targetServersSetting = connect.ListKey(targetServers, "", "Brokers of the target cluster. It must be the worker's own, which records are written to.").Nullable()
	policySetting        = connect.ClassKey(policyKey, defaultPolicy, "Names of copied topics: DefaultReplicationPolicy puts source.cluster.alias before the name, IdentityReplicationPolicy keeps the name.").
				Validate(connect.OneOf(defaultPolicy, identityPolicy))
	separatorSetting         = connect.StringKey(separatorKey, ".", "Text between source.cluster.alias and the name of a topic. If both are empty, topics keep their names.")
	internalSeparatorSetting = connect.BoolKey(internalSeparator, true, "Whether the names of MirrorMaker's own topics have this separator as well, instead of a dot.")
	topicFilterSetting       = connect.ClassKey("topic.filter.class", mirrorPackage+"DefaultTopicFilter", "Selection of topics.").
					Validate(connect.OneOf(mirrorPackage + "DefaultTopicFilter"))
	syncsLocationSetting = connect.StringKey(syncsLocationKey, atSource, "Cluster with the topic for offset syncs: source or target.").Validate(connect.OneOf(atSource, "target"))
)

// mirrorConfig has the settings of MirrorMaker's source connector that have an effect. The others are reported as
// unknown settings.
var mirrorConfig = connect.Define(
	connect.ListKey(topicsKey, ".*", "Topics to copy: names and regular expressions.").High(),
	connect.ListKey(excludeKey, excludedTopics, "Topics that are not copied: names and regular expressions. They take precedence over topics."),
	sourceAliasSetting, targetAliasSetting, sourceServersSetting, targetServersSetting, policySetting, separatorSetting, internalSeparatorSetting, topicFilterSetting,
	connect.IntKey(replicationKey, 2, "Replication factor of new topics, at most the number of brokers.").Validate(connect.AtLeast(-1)),
	connect.BoolKey(refreshOnKey, true, "Whether to check for new topics and partitions."),
	connect.LongKey(refreshEveryKey, 600, "Interval of these checks in seconds.").Validate(connect.AtLeast(1)),
	connect.BoolKey(syncOnKey, true, "Whether to copy the configurations of topics."),
	connect.LongKey(syncEveryKey, 600, "Interval at which configurations are copied, in seconds.").Validate(connect.AtLeast(1)),
	connect.ListKey(propertiesKey, `follower\.replication\.throttled\.replicas, leader\.replication\.throttled\.replicas, `+
		`message\.timestamp\.difference\.max\.ms, log\.message\.timestamp\.before\.max\.ms, log\.message\.timestamp\.after\.max\.ms, `+
		`message\.timestamp\.type, unclean\.leader\.election\.enable, min\.insync\.replicas`,
		"Topic configurations that are not copied: names and regular expressions."),
	connect.ClassKey("config.property.filter.class", mirrorPackage+"DefaultConfigPropertyFilter", "Selection of topic configurations.").
		Validate(connect.OneOf(mirrorPackage+"DefaultConfigPropertyFilter")),
	connect.BoolKey(heartbeatsKey, true, "Whether to copy the topics of MirrorHeartbeatConnector as well, if topics have the alias in their names."),
	connect.BoolKey(syncsKey, true, "Whether to write offset syncs, which MirrorCheckpointConnector translates the offsets of consumer groups with."),
	connect.LongKey(maxLagKey, 100, "Number of records between two offset syncs.").Validate(connect.AtLeast(0)),
	syncsLocationSetting,
	connect.ShortKey(syncsFactorKey, 3, "Replication factor of the topic for offset syncs, at most the number of brokers.").Validate(connect.AtLeast(-1)),
	connect.BoolKey(aclsKey, false, "ACLs are not copied; true leads to a warning."),
	connect.BoolKey(enabledKey, true, "Whether to copy anything."),
)

// mirrorPrefixes returns prefixes of settings that are accepted without a warning: those of clients, those that only
// MirrorMaker needs, and those of its other connectors, since MirrorMaker passes all settings to each of them.
func mirrorPrefixes(own *connect.ConfigDef) []string {
	all := []string{sourcePrefix, targetPrefix, consumerPrefix, sourceConsumer, "admin.", "offset-syncs.", "refresh.groups.", "sync.topic.acls.interval.seconds",
		"producer.", "source.producer.", "source.admin.", "target.producer.", "target.consumer.", "target.admin.", "forwarding.admin.class", "metric.", "config.providers"}
	for _, def := range []*connect.ConfigDef{mirrorConfig, heartbeatConfig, checkpointConfig} {
		for _, name := range def.Names() {
			if !slices.Contains(own.Names(), name) {
				all = append(all, name)
			}
		}
	}
	return all
}

func validateMirror(c connect.Config) connect.ConfigErrors {
	if errs := checkPatterns(c, topicsKey, excludeKey, propertiesKey); len(errs) > 0 {
		return errs
	}
	as, errs := asSource(c)
	if len(errs) > 0 {
		return errs
	}
	return prefixed(sourcePrefix, as.WithPrefix(sourcePrefix))
}

const century = 100 * 365 * 24 * time.Hour

// seconds returns the value of an interval in seconds, at most a century.
func seconds(c connect.Config, key string) time.Duration {
	return time.Duration(min(c.Int64(key), int64(century/time.Second))) * time.Second
}

// asSource translates the settings of MirrorMaker into those of KafkaSource, which the tasks use.
func asSource(c connect.Config) (connect.Config, connect.ConfigErrors) {
	props := maps.Clone(c.Raw())
	delete(props, topicsKey)
	props[regexKey] = topicPattern(c)
	props[topicKey], props[preserveKey] = copyOf(c, topicReference), "true"
	refresh := seconds(c, refreshEveryKey)
	if !c.Bool(refreshOnKey) {
		refresh = century
	}
	props[refreshKey] = strconv.FormatInt(refresh.Milliseconds(), 10)
	for _, prefix := range []string{consumerPrefix, sourceConsumer} {
		for key, value := range c.WithPrefix(prefix) {
			if key == startKey || key == isolationKey {
				props[key] = value
			} else {
				props[sourcePrefix+key] = value
			}
		}
	}
	return sourceConfig.Parse(props)
}

// copyOf returns the name of a topic on the target cluster.
func copyOf(c connect.Config, topic string) string {
	if c.String(policyKey) == identityPolicy {
		return topic
	}
	return c.String(aliasKey) + c.String(separatorKey) + topic
}

// keepsNames reports whether copies have the names of their topics.
func keepsNames(c connect.Config) bool { return copyOf(c, "") == "" }

// internalTopic joins the parts of the name of one of MirrorMaker's own topics.
func internalTopic(c connect.Config, parts ...string) string {
	separator := "."
	if c.Bool(internalSeparator) {
		separator = c.String(separatorKey)
	}
	return strings.Join(append(parts, "internal"), separator)
}

// syncsTopic returns the topic for offset syncs. Its name has the alias of the other cluster.
func syncsTopic(c connect.Config) string {
	other := c.String(aliasKey)
	if c.String(syncsLocationKey) == atSource {
		other = c.String(targetAliasKey)
	}
	return internalTopic(c, "mm2-offset-syncs", other)
}

// selected returns a regular expression for names that the settings select.
func selected(included, excluded []string) string {
	return `(?!(?:` + strings.Join(excluded, "|") + `)$)(?:` + strings.Join(included, "|") + `)`
}

func selectedTopics(c connect.Config) string {
	internal := []string{`__.*`, `\..*`, `mm2.*` + quote(internalTopic(c, "")), `.*` + quote(internalTopic(c, "", "checkpoints"))}
	return selected(c.List(topicsKey), append(internal, c.List(excludeKey)...))
}

// topicPattern returns a regular expression for the topics to copy. Excluded are internal topics, and those that have
// been copied from the target cluster: its alias is in their names.
func topicPattern(c connect.Config) string {
	pattern := selectedTopics(c)
	if c.String(policyKey) == identityPolicy || c.String(separatorKey) == "" { // no alias can be found in a name
		return `(?!(?:.*\.)?heartbeats$)` + pattern
	}
	separator := quote(c.String(separatorKey))
	if c.Bool(heartbeatsKey) {
		pattern = `(?:` + pattern + `|(?:.+` + separator + `)?heartbeats)`
	}
	return `(?!(?:.+` + separator + `)?` + quote(c.String(targetAliasKey)) + separator + `.+)` + pattern
}

// quote returns an expression that matches exactly this text.
func quote(text string) string {
	var b strings.Builder
	for _, r := range text {
		if strings.ContainsRune(`\.[]{}()<>*+-=!?^$|`, r) {
			b.WriteByte('\\')
		}
		b.WriteRune(r)
	}
	return b.String()
}
