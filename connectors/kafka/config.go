// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/java/javaregex"
	"github.com/connectd/connectd/internal/kafka"
)

const (
	topicsKey      = "topics"
	regexKey       = "topics.regex"
	topicKey       = "topic"
	startKey       = "auto.offset.reset"
	preserveKey    = "preserve.partitions"
	aliasKey       = "source.cluster.alias"
	refreshKey     = "refresh.topics.interval.ms"
	isolationKey   = "isolation.level"
	sourceServers  = "source.cluster.bootstrap.servers"
	sourcePrefix   = "source.cluster."
	partitionsKey  = "task.assigned.partitions" // of task configurations only
	countKey       = "task.partition.count"     // of task configurations only
	targetServers  = "target.cluster.bootstrap.servers"
	targetPrefix   = "target.cluster."
	targetKeyConv  = "target.key.converter"
	targetValConv  = "target.value.converter"
	targetHeadConv = "target.header.converter"
	errorTopicKey  = "errors.deadletterqueue.topic.name" // the engine's
	plainHeader    = "PlainHeaderConverter"
	byteArray      = "org.apache.kafka.connect.converters.ByteArrayConverter"
	topicReference = "${topic}"
)

var sourceConfig = connect.Define(
	connect.ListKey(topicsKey, "", "Topics to read. Exactly one of topics and topics.regex must be set.").
		Validate(connect.All(connect.Unique, connect.TopicNames)).High(),
	connect.StringKey(regexKey, "", "Regular expression for the names of the topics to read. New topics are detected automatically. Topics that the connector itself writes to are excluded.").
		Validate(javaregex.Check).High(),
	connect.StringKey(topicKey, topicReference, "Output topic. ${topic} is replaced by the name of the input topic.").
		Validate(connect.NonEmpty).High(),
	connect.StringKey(startKey, "earliest",
		"Where to start reading a partition without a committed offset, or with an offset that is out of range: earliest, latest, by_duration:PT1H for the last hour, or none, which fails the task.").
		Validate(kafka.CheckOffsetReset),
	connect.StringKey(isolationKey, "read_committed", "read_committed skips records of open and aborted transactions; read_uncommitted returns them.").
		Validate(connect.OneOf("read_committed", "read_uncommitted")),
	connect.BoolKey(preserveKey, false, "Whether to write a record to the partition with the same number as its input partition, instead of selecting the partition by its key. Output topics get at least as many partitions as their input topics."),
	connect.DurationKey(refreshKey, 30*time.Second, "Interval at which the connector checks for new topics and partitions.").
		Validate(connect.AtLeast(100)),
	connect.StringKey(aliasKey, "source", "Name of the source cluster in source partitions."),
	connect.ListKey(sourceServers, "", "Brokers of the source cluster. If it is not set, the worker's own cluster is used. All other client settings have the prefix source.cluster. too.").
		Nullable(),
	connect.StringKey(partitionsKey, "", "Partitions that are assigned to the task. Set by the connector.").Nullable().Low(),
	connect.IntKey(countKey, 1, "Highest number of partitions of any input topic. Set by the connector.").
		Validate(connect.AtLeast(1)).Low(),
)

var sinkConfig = connect.Define(
	connect.StringKey(topicKey, topicReference, "Output topic. ${topic} is replaced by the name of the input topic.").
		Validate(connect.NonEmpty).High(),
	connect.BoolKey(preserveKey, false, "Whether to write a record to the partition with the same number as its input partition, instead of selecting the partition by its key. Output topics get at least as many partitions as their input topics."),
	connect.ClassKey(targetKeyConv, byteArray, "Converter for keys. Its options have the prefix target.key.converter."),
	connect.ClassKey(targetValConv, byteArray, "Converter for values. Its options have the prefix target.value.converter."),
	connect.ClassKey(targetHeadConv, plainHeader,
		"Converter for headers. Its options have the prefix target.header.converter. The default writes bytes unchanged and everything else like SimpleHeaderConverter."),
	connect.ListKey(targetServers, "", "Brokers of the target cluster. If it is not set, the worker's own cluster is used. All other client settings have the prefix target.cluster. too.").
		Nullable(),
)

// validateSource checks rules that involve several options.
func validateSource(c connect.Config) connect.ConfigErrors {
	var errs connect.ConfigErrors
	topics, regex := c.List(topicsKey), c.String(regexKey)
	if (len(topics) == 0) == (regex == "") {
		rule := "one of topics and topics.regex must be set"
		if regex != "" {
			rule = "only one of topics and topics.regex may be set"
		}
		errs = append(errs, connect.ConfigError{Key: topicsKey, Value: strings.Join(topics, ","), Rule: rule},
			connect.ConfigError{Key: regexKey, Value: regex, Rule: rule})
	}
	if c.Has(sourceServers) {
		errs = append(errs, prefixed(sourcePrefix, c.WithPrefix(sourcePrefix))...)
		return errs
	}
	if dead := c.Raw()[errorTopicKey]; slices.Contains(topics, dead) { // a regular expression excludes it
		errs = append(errs, connect.ConfigError{Key: errorTopicKey, Value: dead, Rule: ruleLoop, Hint: "use a different name, such as " + dead + "-errors"})
	}
	return append(errs, checkLoop(c, topics, regex)...)
}

const ruleLoop = "must not be a topic that is read if source and target are the same cluster"

// checkLoop rejects a configuration that reads the topics that it writes to.
func checkLoop(c connect.Config, topics []string, regex string) connect.ConfigErrors {
	to := c.String(topicKey)
	loops := to == topicReference || slices.ContainsFunc(topics, func(t string) bool { return slices.Contains(topics, strings.ReplaceAll(to, topicReference, t)) })
	if re, err := javaregex.Compile(regex); regex != "" && err == nil && !loops {
		if loops, err = re.Match(to); err != nil {
			return connect.ConfigErrors{{Key: regexKey, Value: regex, Rule: err.Error()}}
		}
	}
	if loops {
		return connect.ConfigErrors{{Key: topicKey, Value: to, Rule: ruleLoop, Hint: "use a different name, such as " + topicReference + "-copy"}}
	}
	return nil
}

// readsElsewhere reports whether a sink reads another cluster than that of the worker, where topics can have the same names.
func readsElsewhere(c connect.Config) bool {
	return c.Raw()["consumer.override.bootstrap.servers"] != ""
}

func validateSink(c connect.Config) connect.ConfigErrors {
	if c.Has(targetServers) {
		return prefixed(targetPrefix, c.WithPrefix(targetPrefix))
	}
	if readsElsewhere(c) {
		return nil
	}
	var topics []string
	for _, t := range strings.Split(c.Raw()[topicsKey], ",") {
		topics = append(topics, strings.TrimSpace(t))
	}
	return checkLoop(c, topics, c.Raw()[regexKey])
}

// prefixed validates client settings and returns errors with the full names of the options.
func prefixed(prefix string, props map[string]string) connect.ConfigErrors {
	delete(props, "alias")
	_, errs := kafka.ParseSettings(props)
	for i := range errs {
		errs[i].Key = prefix + errs[i].Key
	}
	return errs
}

// clientSettings returns the client settings with this prefix if they include bootstrap.servers,
// and otherwise those of the worker's own cluster.
func clientSettings(c connect.Config, prefix string, own map[string]string) (s kafka.Settings, foreign bool, err error) {
	props := maps.Clone(own)
	if c.Has(prefix + "bootstrap.servers") {
		props, foreign = c.WithPrefix(prefix), true
		delete(props, "alias")
	}
	s, errs := kafka.ParseSettings(props)
	if len(errs) > 0 {
		return s, foreign, fmt.Errorf("client settings under %s: %w", prefix, errs)
	}
	return s, foreign, nil
}

// open connects to a cluster. A warning is added to w while the cluster is unreachable.
func open(ctx context.Context, pool *kafka.Clusters, s kafka.Settings, w *connect.Warnings) (c *kafka.Cluster, release func(), err error) {
	c, free, err := pool.Get(ctx, s)
	if err != nil {
		return nil, nil, err
	}
	stop := c.Warn(w)
	return c, func() {
		stop()
		free()
	}, nil
}
