// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"fmt"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/java/javaregex"
)

// Names of framework keys.
const (
	keyName             = "name"
	keyClass            = "connector.class"
	keyTasksMax         = "tasks.max"
	keyConverter        = "key.converter"
	valueConverter      = "value.converter"
	headerConverter     = "header.converter"
	sourceKeyConverter  = "source.key.converter"
	sourceValConverter  = "source.value.converter"
	keyTransforms       = "transforms"
	keyPredicates       = "predicates"
	keyRetryTimeout     = "errors.retry.timeout"
	keyRetryDelayMax    = "errors.retry.delay.max.ms"
	keyTolerance        = "errors.tolerance"
	keyLogEnable        = "errors.log.enable"
	keyLogMessages      = "errors.log.include.messages"
	keyErrorTopic       = "errors.deadletterqueue.topic.name"
	keyErrorReplication = "errors.deadletterqueue.topic.replication.factor"
	keyErrorHeaders     = "errors.deadletterqueue.context.headers.enable"
	keyTopics           = "topics"
	keyTopicsRegex      = "topics.regex"
	keyCreationGroups   = "topic.creation.groups"
	keyBoundary         = "transaction.boundary"
	keyBoundaryInterval = "transaction.boundary.interval.ms"
	keyMaxIdle          = "max.task.idle.ms"
	keyDelivery         = "delivery"
	keyExactlyOnce      = "exactly.once.support"
	keyStateStore       = "state.store"
	keyOffsetsMissing   = "state.offsets.missing"
	keyMemory           = "memory.max.bytes"
)

// MaxTasks is the upper limit of tasks.max.
const MaxTasks = 1000

// StateMissing is a key of stateful transforms, after the prefix transforms.<alias>. It says whether the
// transform may start without state although the connector has offsets.
const StateMissing = "state.missing"

// keepState is the value of state.offsets.missing that accepts state without offsets.
const keepState = "keep"

// StandbyReplicas is on how many other workers of a group copies of a connector's state are kept.
const StandbyReplicas = "state.standby.replicas"

// WorkerAffinity is the label that a worker needs to run the tasks of a connector.
const WorkerAffinity = "worker.affinity"

// The values of transaction.boundary, delivery, state.store and state.missing.
const (
	BoundaryPoll      = "poll"
	BoundaryInterval  = "interval"
	BoundaryConnector = "connector"
	exactlyOnce       = "exactly-once"
	atLeastOnce       = "at-least-once"
	stateMemory       = "memory"
	stateDisk         = "disk"
	stateFail         = "fail"
	stateEmpty        = "empty"
)

const (
	converterDoc = "Converter class used to convert between Kafka Connect format and the serialized form that is written to Kafka. This controls the format of the %s in messages written to or read from Kafka, and since this is independent of connectors it allows any connector to work with any serialization format. Examples of common formats include JSON and Avro."
	groupCommon  = "Common"
	groupErrors  = "Error Handling"
	groupState   = "State"
	groupRestart = "Automatic Restart"
	groupExactly = "Exactly Once Support"
	high         = connect.ImportanceHigh
	medium       = connect.ImportanceMedium
	low          = connect.ImportanceLow
)

// ConnectorKeys declares the framework keys of a connector of this kind, connect.KindSource or
// connect.KindSink: those of Kafka Connect 4.3 in its groups and order, followed by those of connectd. It
// does not have the keys of the connector itself, of transforms, converters, topic creation and client
// overrides.
func ConnectorKeys(kind connect.PluginKind) *connect.ConfigDef {
	if kind == connect.KindSink {
		return keysOfSinks
	}
	return keysOfSources
}

var keysOfSources, keysOfSinks = connectorKeys(connect.KindSource), connectorKeys(connect.KindSink)

func connectorKeys(kind connect.PluginKind) *connect.ConfigDef {
	keys := append(commonKeys(), errorKeys(kind)...)
	if kind == connect.KindSink {
		keys = append(keys, sinkKeys()...)
	} else {
		keys = append(keys, sourceKeys()...)
	}
	return connect.Define(append(keys, ownKeys()...)...)
}

func commonKeys() []connect.ConfigKey {
	version := func(name, of string, order int, imp connect.Importance, width, display string) connect.ConfigKey {
		k := connect.StringKey(name, "", "Version of the "+of+".").Nullable().In(groupCommon).Display(order, width, display)
		k.Importance = imp
		return k
	}
	converter := func(name, what string, order int, display, doc string) connect.ConfigKey {
		return connect.ClassKey(name, "", fmt.Sprintf(converterDoc, what)+doc).
			Nullable().Low().In(groupCommon).Display(order, "SHORT", display)
	}
	return []connect.ConfigKey{
		connect.StringKey(keyName, "", "Globally unique name to use for this connector.").
			Require().Validate(connect.All(connect.NoControlChars, addressable)).High().In(groupCommon).Display(1, "MEDIUM", "Connector name"),
		connect.StringKey(keyClass, "",
			"Name or alias of the class for this connector. Must be a subclass of org.apache.kafka.connect.connector.Connector. If the connector is org.apache.kafka.connect.file.FileStreamSinkConnector, you can either specify this full name,  or use \"FileStreamSink\" or \"FileStreamSinkConnector\" to make the configuration a bit shorter").
			Require().High().In(groupCommon).Display(2, "LONG", "Connector class"),
		version("connector.plugin.version", "connector", 3, medium, "MEDIUM", "Connector version"),
		connect.IntKey(keyTasksMax, 1, "Maximum number of tasks to use for this connector.").
			Validate(connect.Between(1, MaxTasks)).High().In(groupCommon).Display(4, "SHORT", "Tasks max"),
		connect.BoolKey("tasks.max.enforce", true,
			"(Deprecated) Whether to enforce that the tasks.max property is respected by the connector. By default, connectors that generate too many tasks will fail, and existing sets of tasks that exceed the tasks.max property will also be failed. If this property is set to false, then connectors will be allowed to generate more than the maximum number of tasks, and existing sets of tasks that exceed the tasks.max property will be allowed to run. This property is deprecated and will be removed in an upcoming major release.").
			Low().In(groupCommon).Display(5, "SHORT", "Enforce tasks max"),
		converter(keyConverter, "keys", 6, "Key converter class", ""),
		version("key.converter.plugin.version", "key converter", 7, low, "SHORT", "Key converter version"),
		converter(valueConverter, "values", 8, "Value converter class", ""),
		version("value.converter.plugin.version", "value converter", 9, low, "SHORT", "Value converter version"),
		connect.ClassKey(headerConverter, "",
			"HeaderConverter class used to convert between Kafka Connect format and the serialized form that is written to Kafka. This controls the format of the header values in messages written to or read from Kafka, and since this is independent of connectors it allows any connector to work with any serialization format. Examples of common formats include JSON and Avro. By default, the SimpleHeaderConverter is used to serialize header values to strings and deserialize them by inferring the schemas.").
			Nullable().Low().In(groupCommon).Display(10, "SHORT", "Header converter class"),
		version("header.converter.plugin.version", "header converter", 11, low, "SHORT", "Header converter version"),
		connect.ListKey(keyTransforms, "", "Aliases for the transformations to be applied to records.").
			Validate(aliases).Low().In("Transforms").Display(12, "LONG", "Transforms"),
		connect.ListKey(keyPredicates, "", "Aliases for the predicates used by transformations.").
			Validate(aliases).Low().In("Predicates").Display(13, "LONG", "Predicates"),
		connect.StringKey("config.action.reload", "restart",
			"The action that Connect should take on the connector when changes in external configuration providers result in a change in the connector's configuration properties. A value of 'none' indicates that Connect will do nothing. A value of 'restart' indicates that Connect should restart/reload the connector with the updated configuration properties.The restart may actually be scheduled in the future if the external configuration provider indicates that a configuration value will expire in the future.").
			Validate(connect.OneOf("none", "restart")).Low().In(groupCommon).Display(14, "MEDIUM", "Reload Action"),
	}
}

func errorKeys(kind connect.PluginKind) []connect.ConfigKey {
	headers, origin := true, "this source connector"
	if kind == connect.KindSink {
		headers, origin = false, "this sink connector"
	}
	tolerance := connect.StringKey(keyTolerance, "none",
		"Behavior for tolerating errors during connector operation. 'none' is the default value and signals that any error will result in an immediate connector task failure; 'all' changes the behavior to skip over problematic records.").
		Validate(connect.OneOf("none", "all")).In(groupErrors).Display(3, "SHORT", "Error Tolerance")
	errorTopic := connect.StringKey(keyErrorTopic, "",
		"The name of the topic to be used as the dead letter queue (DLQ) for messages that result in an error when processed by "+origin+", or its transformations or converters. The topic name is blank by default, which means that no messages are to be recorded in the DLQ.").
		Validate(connect.TopicNames).In(groupErrors).Display(6, "MEDIUM", "Dead Letter Queue Topic Name")
	return []connect.ConfigKey{
		connect.LongKey(keyRetryTimeout, 0,
			"The maximum duration in milliseconds that a failed operation will be reattempted. The default is 0, which means no retries will be attempted. Use -1 for infinite retries.").
			In(groupErrors).Display(1, "MEDIUM", "Retry Timeout for Errors"),
		connect.LongKey(keyRetryDelayMax, 60000,
			"The maximum duration in milliseconds between consecutive retry attempts. Jitter will be added to the delay once this limit is reached to prevent thundering herd issues.").
			In(groupErrors).Display(2, "MEDIUM", "Maximum Delay Between Retries for Errors"),
		tolerance,
		connect.BoolKey(keyLogEnable, false,
			"If true, write each error and the details of the failed operation and problematic record to the Connect application log. This is 'false' by default, so that only errors that are not tolerated are reported.").
			In(groupErrors).Display(4, "SHORT", "Log Errors"),
		connect.BoolKey(keyLogMessages, false,
			"Whether to include in the log the Connect record that resulted in a failure. For sink records, the topic, partition, offset, and timestamp will be logged. For source records, the key and value (and their schemas), all headers, and the timestamp, Kafka topic, Kafka partition, source partition, and source offset will be logged. This is 'false' by default, which will prevent record keys, values, and headers from being written to log files.").
			In(groupErrors).Display(5, "SHORT", "Log Error Details"),
		errorTopic,
		connect.ShortKey(keyErrorReplication, 3, "Replication factor used to create the dead letter queue topic when it doesn't already exist.").
			In(groupErrors).Display(7, "MEDIUM", "Dead Letter Queue Topic Replication Factor"),
		connect.BoolKey(keyErrorHeaders, headers,
			"If true, add headers containing error context to the messages written to the dead letter queue. To avoid clashing with headers from the original record, all error context header keys, all error context header keys will start with <code>__connect.errors.</code>").
			In(groupErrors).Display(8, "MEDIUM", "Enable Error Context Headers"),
	}
}

func sinkKeys() []connect.ConfigKey {
	return []connect.ConfigKey{
		connect.ListKey(keyTopics, "", "List of topics to consume, separated by commas").
			Validate(connect.All(noEmptyElement, connect.TopicNames)).High().In(groupCommon).Display(4, "LONG", "Topics"),
		connect.StringKey(keyTopicsRegex, "",
			"Regular expression giving topics to consume. Under the hood, the regex is compiled to a <code>java.util.regex.Pattern</code>. Only one of topics or topics.regex should be specified.").
			Validate(javaregex.Check).High().In(groupCommon).Display(4, "LONG", "Topics regex"),
	}
}

func sourceKeys() []connect.ConfigKey {
	return []connect.ConfigKey{
		connect.ListKey(keyCreationGroups, "", "Groups of configurations for topics created by source connectors").
			Validate(connect.All(connect.Unique, aliases)).Low().In("Topic Creation").Display(1, "LONG", "Topic Creation Groups"),
		connect.StringKey(keyExactlyOnce, "requested",
			"Permitted values are requested, required. If set to \"required\", forces a preflight check for the connector to ensure that it can provide exactly-once semantics with the given configuration. Some connectors may be capable of providing exactly-once semantics but not signal to Connect that they support this; in that case, documentation for the connector should be consulted carefully before creating it, and the value for this property should be set to \"requested\". Additionally, if the value is set to \"required\" but the worker that performs preflight validation does not have exactly-once support enabled for source connectors, requests to create or validate the connector will fail.").
			Validate(connect.OneOf("requested", "required")).In(groupExactly).Display(2, "SHORT", "Exactly once support"),
		connect.StringKey(keyBoundary, BoundaryPoll,
			"Permitted values are: poll, interval, connector. If set to 'poll', a new producer transaction will be started and committed for every batch of records that each task from this connector provides to Connect. If set to 'connector', relies on connector-defined transaction boundaries; note that not all connectors are capable of defining their own transaction boundaries, and in that case, attempts to instantiate a connector with this value will fail. Finally, if set to 'interval', commits transactions only after a user-defined time interval has passed.").
			Validate(connect.OneOf(BoundaryPoll, BoundaryInterval, BoundaryConnector)).In(groupExactly).Display(3, "SHORT", "Transaction Boundary"),
		connect.DurationKey(keyBoundaryInterval, 0,
			"If 'transaction.boundary' is set to 'interval', determines the interval for producer transaction commits by connector tasks. If unset, defaults to the value of the worker-level 'offset.flush.interval.ms' property. It has no effect if a different transaction.boundary is specified.").
			Nullable().Low().In(groupExactly).Display(4, "SHORT", "Transaction boundary interval"),
		connect.StringKey("offsets.storage.topic", "",
			"The name of a separate offsets topic to use for this connector. If empty or not specified, the worker’s global offsets topic name will be used. If specified, the offsets topic will be created if it does not already exist on the Kafka cluster targeted by this connector (which may be different from the one used for the worker's global offsets topic if the bootstrap.servers property of the connector's producer has been overridden from the worker's). Only applicable in distributed mode; in standalone mode, setting this property will have no effect.").
			Nullable().Validate(connect.NonEmpty).Low().In("offsets.topic").Display(1, "LONG", "Offsets topic"),
		connect.StringKey(keyDelivery, exactlyOnce,
			"exactly-once commits records, offsets, state and error records in one transaction. at-least-once flushes records, then offsets; stateful transforms are not allowed. It is the default on a cluster without transactions.").
			Validate(connect.OneOf(exactlyOnce, atLeastOnce)).Low().In(groupExactly).Display(5, "SHORT", "Delivery"),
		connect.ClassKey(sourceKeyConverter, "",
			"Converter for the serialized keys that the connector reads, if it leaves decoding to converters. Default: the connector's key.converter.").
			Nullable().Low().In(groupCommon).Display(15, "SHORT", "Source key converter class"),
		connect.ClassKey(sourceValConverter, "",
			"Converter for the serialized values that the connector reads, if it leaves decoding to converters. Default: the connector's value.converter.").
			Nullable().Low().In(groupCommon).Display(16, "SHORT", "Source value converter class"),
		connect.DurationKey(keyMaxIdle, 0,
			"If transforms keep state: how long in milliseconds the task waits for records of one topic while another has later ones. Records that the broker already has are always waited for.").
			Validate(connect.Between(0, 3600_000)).Low().In(groupCommon).Display(17, "SHORT", "Max task idle"),
	}
}

// The keys of automatic restart, which the worker reads.
const (
	RestartBackoff           = "restart.backoff.ms"
	RestartBackoffMax        = "restart.backoff.max.ms"
	RestartMaxAttempts       = "restart.max.attempts"
	RestartRecordMaxAttempts = "restart.record.errors.max.attempts"
)

func ownKeys() []connect.ConfigKey {
	return []connect.ConfigKey{
		connect.StringKey(keyStateStore, stateMemory,
			"Where stateful transforms keep the local copy of their state: memory, with a snapshot file, or disk. Both are restored from the changelog topic.").
			Validate(connect.OneOf(stateMemory, stateDisk)).Low().In(groupState).Display(1, "SHORT", "State store"),
		connect.IntKey(StandbyReplicas, 0,
			"On how many other workers of the group a copy of the state is kept up to date, so that its tasks start there without replaying the changelog.").
			Validate(connect.Between(0, 100)).Low().In(groupState).Display(2, "SHORT", "Standby replicas"),
		connect.LongKey(keyMemory, 0,
			"Memory in bytes that the connector's tasks on one worker may use for records that are not committed yet and for state. When it is reached, the tasks wait instead of reading more. Not set: connector.memory.max.bytes of the worker.").
			Nullable().Validate(connect.AtLeast(1<<20)).Low().In(groupState).Display(3, "SHORT", "Memory limit"),
		connect.StringKey(keyOffsetsMissing, "fail",
			"What a task does if it has state but no offsets: fail, since records that are read again would count twice, or keep the state.").
			Validate(connect.OneOf("fail", keepState)).Low().In(groupState).Display(4, "SHORT", "Missing offsets"),
		connect.DurationKey(RestartBackoff, time.Second,
			"Pause in milliseconds before a failed connector or task is restarted for the first time; it doubles with each further restart.").
			Low().In(groupRestart).Display(1, "SHORT", "Restart pause"),
		connect.DurationKey(RestartBackoffMax, 5*time.Minute, "Longest pause in milliseconds between automatic restarts.").
			Low().In(groupRestart).Display(2, "SHORT", "Longest restart pause"),
		connect.IntKey(RestartMaxAttempts, -1,
			"How many times in a row a failed connector or task is restarted automatically; -1 for no limit, 0 for never. Running for longer than the pause resets the count.").
			Validate(connect.AtLeast(-1)).Low().In(groupRestart).Display(3, "SHORT", "Restarts"),
		connect.IntKey(RestartRecordMaxAttempts, 0, "The same for a task that failed because of a record, with errors.tolerance=none: such a record usually fails again.").
			Validate(connect.AtLeast(-1)).Low().In(groupRestart).Display(4, "SHORT", "Restarts after record errors"),
		connect.StringKey(WorkerAffinity, "", "Label of the workers that can run the tasks (worker.labels), for example of the one with the files that they read. Not set: all can.").
			Low().In(groupRestart).Display(5, "SHORT", "Worker label"),
	}
}

// TransformKeys declares the framework keys of one transform with their full names:
// transforms.<alias>.type, .predicate, .negate, .state.name and .state.missing.
func TransformKeys(alias string) []connect.ConfigKey {
	p, group := "transforms."+alias+".", "Transforms: "+alias
	return []connect.ConfigKey{
		connect.ClassKey(p+"type", "", "Class for the '"+alias+"' transformation.").
			Require().High().In(group).Display(0, "LONG", "Transformation type for "+alias),
		connect.BoolKey(p+"negate", false, "Whether the configured predicate should be negated.").
			In(group).Display(0, "", "negate"),
		connect.StringKey(p+"predicate", "", "The alias of a predicate used to determine whether to apply this transformation.").
			Nullable().In(group).Display(0, "", "predicate"),
		connect.StringKey(p+"state.name", "",
			"Name of the transform's state, part of the name of its changelog topic. Default: the alias. Set it to the old alias when you rename a stateful transform.").
			Nullable().Validate(connect.NonEmpty).Low().In(group).Display(0, "", "state.name"),
		connect.StringKey(p+StateMissing, stateFail,
			"What to do when the connector has offsets but the transform has no state, because it is new or its changelog was deleted: fail, or start with empty state from the committed offsets. Remove the setting once the transform has started, so that lost state does not go unnoticed.").
			Validate(connect.OneOf(stateFail, stateEmpty)).Low().In(group).Display(0, "", StateMissing),
	}
}

// PredicateKeys declares the framework key of one predicate with its full name.
func PredicateKeys(alias string) []connect.ConfigKey {
	return []connect.ConfigKey{connect.ClassKey("predicates."+alias+".type", "", "Class for the '"+alias+"' predicate.").
		Require().High().In("Predicates: "+alias).Display(0, "LONG", "Predicate type for "+alias)}
}
