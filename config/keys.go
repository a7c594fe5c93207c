// SPDX-License-Identifier: Apache-2.0

package config

import (
	"math"
	"time"

	"github.com/connectd/connectd/connect"
)

// Settings that Kafka Connect does not have.
const (
	DataDir          = "data.dir"
	BrokerListener   = "embedded.broker.listener"
	BrokerAdvertised = "embedded.broker.advertised.listener"
	// PasswordFile and the settings with the prefix Embedded+"ssl." protect the embedded broker and registry.
	Embedded     = "embedded."
	PasswordFile = "embedded.password.file"
	// RegistryListener and RegistryURL select the schema registry of converters that do not
	// set schema.registry.url themselves.
	RegistryListener = "embedded.registry.listener"
	RegistryTopic    = "embedded.registry.topic"
	RegistryURL      = "schema.registry.url"
	RolesFile        = "rest.roles.file"
	MaskSecrets      = "rest.mask.secrets"
	WorkerLabels     = "worker.labels"
	PreviousTopics   = "group.previous.topics"
	LogFormat        = "log.format"
	LogLevel         = "log.level"
	TransactionBytes = "task.transaction.max.bytes"
	ConnectorMemory  = "connector.memory.max.bytes"
	WorkerMemory     = "worker.memory.max.bytes"
)

const (
	anyNumber = math.MaxInt64
	jsonConv  = "org.apache.kafka.connect.json.JsonConverter"
)

// Keys declares the settings of the worker.
var Keys = connect.Define(append(append(append(ownKeys(), clusterKeys()...), storageKeys()...), restKeys()...)...)

func ownKeys() []connect.ConfigKey {
	return []connect.ConfigKey{
		connect.StringKey(DataDir, "./connectd-data", "Directory of the embedded broker's log and of local state stores. Only one daemon can use it at a time."),
		connect.StringKey(BrokerListener, "127.0.0.1:9092", "Listener of the embedded Kafka broker, which runs if bootstrap.servers is not set: host:port, or PROTOCOL://host:port with the protocol PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL. Port 0 picks a free port."),
		connect.StringKey(BrokerAdvertised, "", "Address that clients use to connect to the embedded broker, as host:port. Not set: the address of their first connection.").Nullable(),
		connect.StringKey(RegistryListener, "127.0.0.1:8081",
			"Listener of the embedded schema registry: host:port, http://host:port or https://host:port. It runs if schema.registry.url is not set; if bootstrap.servers is set, this listener must be set as well. Port 0 picks a free port; an empty value disables the registry."),
		connect.StringKey(PasswordFile, "", "File with the users of the embedded broker (for SASL) and of the embedded schema registry, in lines of the form user=password.").Nullable(),
		connect.StringKey(RegistryTopic, "_schemas", "Topic of the embedded schema registry."),
		connect.ListKey(RegistryURL, "",
			"Schema registry for converters and transforms that do not set one. Not set: the embedded registry, which stores its schemas in embedded.registry.topic.").
			Nullable(),
		connect.StringKey(LogFormat, "auto", "Log format: text, json, or auto (text on a terminal, otherwise json).").
			Validate(connect.OneOf("auto", "text", "json")),
		connect.StringKey(LogLevel, "INFO", "Log level; can be changed at run time with PUT /admin/loggers/root.").
			Validate(connect.OneOf("TRACE", "DEBUG", "INFO", "WARN", "ERROR")),
		connect.IntKey(TransactionBytes, 8388608, "Maximum size of a task's transaction in bytes. A task buffers up to two transactions.").
			Validate(connect.AtLeast(1 << 16)),
		connect.LongKey(ConnectorMemory, 0, "Memory in bytes that the tasks of one connector may use for records that are not committed yet and for state; they wait when it is reached. A connector can override it with memory.max.bytes. Not set: half of the memory that the worker may use, by GOMEMLIMIT, the control group or the machine.").
			Nullable().Validate(connect.AtLeast(1 << 20)),
		connect.LongKey(WorkerMemory, 0, "The same for all connectors of the worker together. When it is reached, those that use more than 1 MiB wait. Not set: 60 % of the memory that the worker may use, or connector.memory.max.bytes if that is more.").
			Nullable().Validate(connect.AtLeast(1 << 20)),
	}
}

func clusterKeys() []connect.ConfigKey {
	return []connect.ConfigKey{
		connect.ListKey("bootstrap.servers", "", "Brokers to bootstrap the connection to the Kafka cluster. Not set: the embedded broker.").
			Nullable(),
		connect.StringKey("group.id", "connectd", "Worker group. It is also the prefix of transactional ids and changelog topics."),
		connect.StringKey("client.id", "", "Prefix of the client ids of Kafka clients."),
		connect.ClassKey("key.converter", jsonConv, "Key converter for connectors that do not set one."),
		connect.ClassKey("value.converter", jsonConv, "Value converter for connectors that do not set one."),
		connect.ClassKey("header.converter", "org.apache.kafka.connect.storage.SimpleHeaderConverter", "Header converter for connectors that do not set one."),
		connect.DurationKey("offset.flush.interval.ms", time.Minute, "Interval at which sink tasks commit offsets, and source tasks commit offsets without records."),
		connect.DurationKey("offset.flush.timeout.ms", 5*time.Second, "Accepted for compatibility with Kafka Connect; has no effect.").
			Validate(connect.AtLeast(1)),
		connect.DurationKey("task.shutdown.graceful.timeout.ms", 5*time.Second, "How long to wait for a task to stop gracefully."),
		connect.StringKey("exactly.once.source.support", "enabled", "enabled requires a Kafka cluster with transactions. Otherwise, a worker also accepts one without: sources are at least once then, and transforms cannot keep state.").
			Validate(connect.OneOf("disabled", "preparing", "enabled")),
		connect.IntKey("session.timeout.ms", 10000, "Time without a heartbeat after which other workers of the group take over the tasks of a worker.").
			Validate(connect.AtLeast(1)),
		connect.IntKey("heartbeat.interval.ms", 500, "Interval between heartbeats to the group coordinator, which is also how long a worker may take to notice that tasks have to move.").
			Validate(connect.AtLeast(1)),
		connect.IntKey("rebalance.timeout.ms", 60000, "How long the group waits for a worker when it reassigns tasks.").
			Validate(connect.AtLeast(1)),
		connect.IntKey("request.timeout.ms", 40000, "How long to wait for a broker's response.").Validate(connect.AtLeast(1)),
		connect.DurationKey("retry.backoff.ms", 100*time.Millisecond, "Accepted for compatibility with Kafka Connect; has no effect."),
		connect.DurationKey("metadata.max.age.ms", 5*time.Minute, "Interval after which topic metadata is refreshed.").
			Validate(connect.AtLeast(1)),
		connect.BoolKey("topic.creation.enable", true, "Whether source connectors can create topics with their topic.creation.* settings."),
		connect.BoolKey("topic.tracking.enable", true, "Whether to track the topics that each connector uses."),
		connect.BoolKey("topic.tracking.allow.reset", true, "Whether the tracked topics can be reset with the REST API."),
		connect.StringKey("connector.client.config.override.policy", "All", "Which client settings connectors may override.").
			Validate(connect.OneOf("All", "None", "Principal", "Allowlist")),
		connect.ListKey("connector.client.config.override.allowlist", "", "Client settings that the Allowlist policy permits."),
		connect.ListKey("config.providers", "env,file,directory",
			"Names of the config providers that resolve ${name:…} in worker settings and connector configurations. env, file and directory need no class."),
		connect.ListKey("plugin.path", "", "Accepted for compatibility with Kafka Connect; plugins are compiled into the binary.").
			Nullable(),
		connect.StringKey("plugin.discovery", "hybrid_warn", "Accepted for compatibility with Kafka Connect; plugins are compiled into the binary.").
			Validate(connect.OneOf("only_scan", "hybrid_warn", "hybrid_fail", "service_load")),
	}
}

func storageKeys() []connect.ConfigKey {
	return []connect.ConfigKey{
		connect.StringKey("config.storage.topic", "connect-configs", "Topic for connector and task configurations."),
		connect.ShortKey("config.storage.replication.factor", 3, "Replication factor of that topic; always 1 on the embedded broker.").
			Validate(connect.AtLeast(-1)),
		connect.StringKey("offset.storage.topic", "connect-offsets", "Topic for source offsets."),
		connect.ShortKey("offset.storage.replication.factor", 3, "Replication factor of that topic; always 1 on the embedded broker.").
			Validate(connect.AtLeast(-1)),
		connect.IntKey("offset.storage.partitions", 25, "Number of partitions of that topic.").Validate(connect.AtLeast(-1)),
		connect.StringKey("status.storage.topic", "connect-status", "Topic for the status of connectors and tasks."),
		connect.ShortKey("status.storage.replication.factor", 3, "Replication factor of that topic; always 1 on the embedded broker.").
			Validate(connect.AtLeast(-1)),
		connect.IntKey("status.storage.partitions", 5, "Number of partitions of that topic.").Validate(connect.AtLeast(-1)),
		connect.StringKey("offset.storage.file.filename", "", "File with the offsets of a standalone worker. At the first start they are copied to the offsets topic, which is used from then on.").
			Nullable(),
		connect.ListKey(PreviousTopics, "", "Internal topics that the group has used so far and gives up on purpose. Without it, a worker with other internal topics than its group is refused."),
		connect.ListKey(WorkerLabels, "", "Labels of this worker. A connector with worker.affinity runs only on workers with that label."),
		connect.IntKey("worker.sync.timeout.ms", 3000, "Accepted for compatibility with Kafka Connect; has no effect.").
			Validate(connect.AtLeast(0)),
		connect.IntKey("worker.unsync.backoff.ms", 300000, "Accepted for compatibility with Kafka Connect; has no effect.").
			Validate(connect.AtLeast(0)),
		connect.StringKey("connect.protocol", "sessioned", "Accepted for compatibility with Kafka Connect; tasks are always assigned cooperatively, and requests between workers are always signed.").
			Validate(connect.OneOf("eager", "compatible", "sessioned")),
		connect.IntKey("scheduled.rebalance.max.delay.ms", 0, "How long the tasks of a worker that has left wait for its return before others take them over.").
			Validate(connect.AtLeast(0)),
		connect.DurationKey("inter.worker.key.ttl.ms", time.Hour, "How long the workers of a group use a key to sign their requests to each other; at least a minute.").
			Validate(connect.AtLeast(0)),
		connect.IntKey("inter.worker.key.size", 0, "Size of these keys in bits. Not set: the default of the algorithm.").Nullable().
			Validate(connect.AtLeast(40)),
		connect.StringKey("inter.worker.key.generation.algorithm", "HmacSHA256", "Algorithm that generates these keys.").
			Validate(connect.OneOf(SignatureAlgorithms...)),
		connect.StringKey("inter.worker.signature.algorithm", "HmacSHA256", "Algorithm with which this worker signs its requests to others.").
			Validate(connect.OneOf(SignatureAlgorithms...)),
		connect.ListKey("inter.worker.verification.algorithms", "HmacSHA256", "Algorithms that this worker accepts in the requests of others.").
			Validate(connect.OneOf(SignatureAlgorithms...)),
	}
}

// SignatureAlgorithms are the algorithms that can sign requests between workers.
var SignatureAlgorithms = []string{"HmacSHA256", "HmacSHA384", "HmacSHA512", "HmacSHA224", "HmacSHA1"}

func restKeys() []connect.ConfigKey {
	return []connect.ConfigKey{
		connect.ListKey("listeners", "http://127.0.0.1:8083", "Listeners of the REST API, as http://host:port or https://host:port. Port 0 picks a free port. The keystore for https is listeners.https.ssl.keystore.location, or ssl.keystore.location."),
		connect.ListKey("admin.listeners", "", "Listeners of the /admin endpoints. Not set: they are available on listeners; empty: they are disabled.").
			Nullable(),
		connect.StringKey("rest.advertised.host.name", "", "Host name at which the other workers of the group reach this one. Status responses report it as well.").Nullable(),
		connect.IntKey("rest.advertised.port", 0, "Port at which the other workers of the group reach this one.").Nullable(),
		connect.StringKey("rest.advertised.listener", "", "Which listener the other workers of the group use: http or https. Not set: the first one.").Nullable().
			Validate(connect.OneOf("", "http", "https")),
		connect.ListKey("rest.extension.classes", "", "Only BasicAuthSecurityRestExtension is supported, which asks for user and password. KAFKA_OPTS names its JAAS file, as for Kafka Connect.").
			Validate(checkExtensions),
		connect.StringKey(RolesFile, "", "File with the rights of each user of the REST API, in lines of the form: user right connector. Not set: every user can do everything.").Nullable(),
		connect.BoolKey(MaskSecrets, true, "Whether responses show [hidden] instead of secrets in configurations. false shows them, as Kafka Connect does: tools that compare configurations, such as Terraform's provider, need it unless all secrets are in config providers."),
		connect.StringKey("access.control.allow.origin", "", "Origins whose web pages can use the REST API in a browser: regular expressions, separated by commas, or * for all. Not set: none."),
		connect.StringKey("access.control.allow.methods", "", "HTTP methods that these pages can use, separated by commas. Not set: GET,POST,HEAD."),
		connect.StringKey("response.http.headers.config", "", "Headers to add to REST responses: [add|set|addDate|setDate] name: value, separated by commas."),
		connect.IntKey("metrics.num.samples", 2, "Accepted for compatibility with Kafka Connect; metrics are counters and are not sampled.").
			Validate(connect.AtLeast(1)),
		connect.DurationKey("metrics.sample.window.ms", 30*time.Second, "Accepted for compatibility with Kafka Connect; metrics are counters and are not sampled."),
		connect.StringKey("metrics.recording.level", "INFO", "Accepted for compatibility with Kafka Connect; has no effect."),
		connect.ListKey("metric.reporters", "", "Accepted for compatibility with Kafka Connect; metrics are available at /metrics."),
	}
}

// BasicAuthExtension is the REST extension of Kafka Connect that authenticates clients.
const BasicAuthExtension = "org.apache.kafka.connect.rest.basic.auth.extension.BasicAuthSecurityRestExtension"

// checkExtensions rejects all REST extensions but one. Others may restrict access: a worker that ignored them would
// expose an API that its operator believes to be protected.
func checkExtensions(v any) (string, string) {
	list, _ := v.([]string)
	for _, class := range list {
		if class != BasicAuthExtension {
			return "REST extension " + class + " is not supported", "remove it, and use " + connect.SimpleName(BasicAuthExtension) + " or a proxy that authenticates clients"
		}
	}
	return "", ""
}

// Prefixes of settings for Kafka clients, internal topics and config providers. They are
// validated where they are used.
var Prefixes = []string{
	"producer.", "consumer.", "admin.", "ssl.", "sasl.", "security.", "config.storage.", "offset.storage.", "status.storage.",
	"embedded.ssl.", "schema.registry.", "basic.auth.", "bearer.auth.",
	"config.providers.", "key.converter.", "value.converter.", "header.converter.", "listeners.https.", "metrics.context.",
	"topic.creation.", "reconnect.backoff", "connections.max.idle.ms", "send.buffer.bytes", "receive.buffer.bytes",
	"socket.connection.setup.timeout", "client.dns.lookup",
}
