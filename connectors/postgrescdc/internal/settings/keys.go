// SPDX-License-Identifier: Apache-2.0

package settings

import (
	"math"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/postgres"
)

// Groups of keys, with the names and in the order of Debezium.
const (
	groupConnection  = "CONNECTION"
	groupConnAdv     = "CONNECTION_ADVANCED"
	groupConnector   = "CONNECTOR"
	groupAdvanced    = "CONNECTOR_ADVANCED"
	groupSnapshot    = "CONNECTOR_SNAPSHOT"
	groupRuntime     = "ADVANCED"
	groupHeartbeat   = "ADVANCED_HEARTBEAT"
	groupFilters     = "FILTERS"
	groupTLS         = "CONNECTION_ADVANCED_SSL"
	groupReplication = "CONNECTION_ADVANCED_REPLICATION"
)

// Keys of notifications.
const (
	NotificationChannels = "notification.enabled.channels"
	NotificationTopic    = "notification.sink.topic.name"
)

// KeyLifetime is the key that limits how long a replication connection is used.
const KeyLifetime = "slot.connection.lifetime.ms"

// SchemaChangesTopic is the key with the name of the topic for table schemas.
const SchemaChangesTopic = "connectd.schema.changes.topic"

// KeyLostDeletes is the key that enables deletes of missing rows in a new snapshot.
const KeyLostDeletes = "slot.lost.deletes"

// Declaration has every key except for the families whose names contain a number, an algorithm or a
// table.
var Declaration = connect.Define(concat(connectionKeys, replicationKeys, filterKeys, formatKeys, snapshotKeys, runtimeKeys)...)

func concat(groups ...[]connect.ConfigKey) []connect.ConfigKey {
	var out []connect.ConfigKey
	for _, g := range groups {
		out = append(out, g...)
	}
	return out
}

var connectionKeys = []connect.ConfigKey{
	connect.StringKey("database.hostname", "", "Host name or address of the server, or the directory of its Unix-domain socket.").
		Nullable().High().In(groupConnection),
	connect.IntKey("database.port", 5432, "Port of the server.").Validate(connect.Between(1, 65535)).High().In(groupConnection),
	connect.StringKey("database.user", "", "User for the connection. Needs REPLICATION, and SELECT on the captured tables.").
		Nullable().High().In(groupConnection),
	connect.PasswordKey("database.password", "Password of the user. Not needed if the server requires none.").
		High().In(groupConnection),
	connect.StringKey("database.dbname", "", "Database to capture. A replication slot belongs to one database: use one connector per database.").
		Nullable().High().In(groupConnection),
	connect.IntKey("database.query.timeout.ms", 600000,
		"Timeout for catalog queries, heartbeat.action.query and post processors, in milliseconds; 0 for no limit. Does not apply to reading tables and creating the slot.").
		Validate(connect.Between(0, math.MaxInt32)).Low().In(groupConnection),
	connect.BoolKey("skip.messages.without.change", false, "Drop updates that change no included column. Only has an effect on tables with REPLICA IDENTITY FULL.").
		In(groupConnAdv),
	connect.StringKey("database.initial.statements", "",
		"SQL statements, separated by semicolons, that run in each new session except the replication connection. Write two semicolons for one inside a statement.").
		Nullable().Low().In(groupConnAdv),
	connect.BoolKey("database.tcpKeepAlive", true, "Accepted for compatibility: TCP keepalive is always on.").In(groupConnAdv),
	connect.DurationKey("connection.validation.timeout.ms", time.Minute, "Timeout for opening a connection, in milliseconds.").
		Validate(connect.AtLeast(1)).Low().In(groupRuntime),
	connect.IntKey(postgres.KeySilenceTimeout, 60000,
		"How long the server may send nothing before the connection is closed and reopened, in milliseconds. On the replication connection, the connector requests a status after half of that time; other connections rely on TCP keepalive. 0 leaves it to the operating system, which takes minutes to hours. Only in connectd.").
		Validate(connect.Between(0, math.MaxInt32)).Low().In(groupRuntime),
	sslModes.declare("prefer", "Whether the connection is encrypted and how the server certificate is verified, as in libpq.").
		In(groupTLS),
	connect.StringKey("database.sslcert", "", "PEM file with the client certificate.").Nullable().In(groupTLS),
	connect.StringKey("database.sslkey", "", "PEM file with the private key of the client.").Nullable().In(groupTLS),
	connect.PasswordKey("database.sslpassword", "Password of the private key.").In(groupTLS),
	connect.StringKey("database.sslrootcert", "", "PEM file with the certificate authorities that may sign the server certificate.").
		Nullable().In(groupTLS),
}

var replicationKeys = []connect.ConfigKey{
	decodingPlugins.declare("pgoutput", "Output plugin of the replication slot.").In(groupReplication),
	connect.StringKey("slot.name", "debezium",
		"Name of the replication slot: lower-case letters, digits and underscores. The connector creates the slot at its first start if it does not exist.").
		In(groupReplication),
	connect.StringKey("publication.name", "dbz_publication", "Name of the publication that selects the changes to stream.").
		In(groupReplication),
	autocreateModes.declare("filtered", "Whether and how the connector creates the publication. filtered: with the captured tables, which it keeps up to date. all_tables: for all tables; needs a superuser, and makes updates fail on tables without a primary key. no_tables: empty, for logical messages. disabled: the publication must exist.").
		In(groupReplication),
	connect.DurationKey(KeyCheckInterval, 10*time.Second,
		"Time between two checks for new, replaced and unpublished tables, in milliseconds. Updates and deletes of a published table that loses its replica identity fail until the next check.").
		Low().In(groupConnector),
	connect.BoolKey("publish.via.partition.root", false, "Whether a publication that the connector creates sends changes of partitions as changes of the partitioned table.").
		In(groupConnector),
	connect.StringKey("replica.identity.autoset.values", "",
		"Replica identities to set at the start, separated by commas: schema.table:FULL, or DEFAULT, NOTHING or INDEX name. The table is a regular expression. The user must own the tables.").
		Nullable().In(groupReplication),
	connect.BoolKey("slot.drop.on.stop", false, "Drop the replication slot when the connector stops gracefully. For tests only: changes before the next start are lost.").
		In(groupReplication),
	connect.BoolKey("slot.failover", false,
		"Create the replication slot with the failover option, so that it is synchronized to standbys; the option is also set on an existing slot. Only has an effect on a primary of version 17 or later.").
		In(groupReplication),
	connect.StringKey("slot.stream.params", "", "Further options for the output plugin, as name=value separated by semicolons, for example origin=none.").
		Nullable().Low().In(groupReplication),
	slotStreaming.declare("off", "Accepted for compatibility with earlier versions of this connector: a transaction is streamed after it has committed.").
		Low().In(groupReplication),
	connect.BoolKey(KeyLostDeletes, false,
		"Whether a new snapshot, under slot.lost.policy=resnapshot or otherwise, also writes deletes for rows that were deleted while nothing was streamed. The connector reads the topics of the tables to find these rows; nothing else may write to the topics. See below. Only in connectd.").
		Low().In(groupReplication),
	connect.DurationKey(KeyLifetime, 0,
		"Maximum age of a replication connection, in milliseconds; 0 for no limit. The connector then reconnects between two transactions, which frees memory that the walsender has accumulated. Only in connectd.").
		Low().In(groupReplication),
	connect.IntKey("slot.max.retries", 6,
		"Accepted for compatibility: while another connection uses the slot, the task waits for it with increasing pauses and a warning; errors.max.retries limits the attempts.").
		Validate(connect.Between(0, math.MaxInt32)).Low().In(groupReplication),
	connect.DurationKey("slot.retry.delay.ms", 10*time.Second,
		"Longest pause between two connection attempts, in milliseconds. The first pause is 100 ms; each further one is twice as long.").
		Low().In(groupReplication),
	lostPolicies.declare("fail", "What to do when the server no longer has the changes after the stored offset: the slot is missing, invalidated, ahead of the offset, or belongs to another server. fail: stop with an error. resnapshot: create a new slot and take a new snapshot of all tables. Only in connectd.").
		High().In(groupReplication),
	connect.IntKey("status.update.interval.ms", 10000, "How often the connector sends the committed LSN to the server, in milliseconds.").
		Validate(connect.Between(1, math.MaxInt32)).In(groupReplication),
	flushModes.declare("", "Who advances the replication slot. connector, the default: this connector, after the commit in Kafka, even if the captured tables do not change. connector_and_driver: same as connector. manual: not the connector.").
		Low().In(groupConnector),
	connect.BoolKey("flush.lsn.source", true, "Deprecated form of lsn.flush.mode: false is manual.").Low().In(groupConnector),
	connect.DurationKey("lsn.flush.timeout.ms", 30*time.Second, "Accepted for compatibility: if the LSN cannot be sent, the connector reconnects.").
		Validate(connect.AtLeast(1)).In(groupReplication),
	flushActions.declare("fail", "Accepted for compatibility, as lsn.flush.timeout.ms.").In(groupReplication),
	mismatchStrategies.declare("no_validation", "What to do if the stored offset and the slot disagree. An offset before the confirmed LSN of the slot is always a gap, which slot.lost.policy handles; no_validation, trust_offset and trust_greater_lsn therefore do the same. trust_slot is refused.").
		Low().In(groupReplication),
}

// filterKeys are mostly lists of patterns, in which a comma can be escaped; see listText.
var filterKeys = []connect.ConfigKey{
	connect.ListKey("schema.include.list", "", "Schemas to capture: regular expressions, separated by commas (\\, for a comma), that match the whole name, ignoring case.").
		Nullable().High().In(groupFilters),
	connect.ListKey("schema.exclude.list", "", "Schemas not to capture. Cannot be combined with schema.include.list.").
		Nullable().In(groupFilters),
	connect.ListKey("table.include.list", "", "Tables to capture: regular expressions for schema.table.").
		Nullable().High().In(groupFilters),
	connect.ListKey("table.exclude.list", "", "Tables not to capture. Cannot be combined with table.include.list.").
		Nullable().In(groupFilters),
	connect.BoolKey("table.ignore.builtin", true, "System schemas are never captured: only true is accepted.").
		Low().In(groupFilters),
	connect.ListKey("column.include.list", "", "Columns to include: regular expressions for schema.table.column. The record key always has its key columns.").
		Nullable().In(groupFilters),
	connect.ListKey("column.exclude.list", "", "Columns to exclude. Cannot be combined with column.include.list.").
		Nullable().In(groupFilters),
	connect.ListKey("message.prefix.include.list", "", "Prefixes of logical messages to capture: regular expressions.").
		Nullable().In(groupConnector),
	connect.ListKey("message.prefix.exclude.list", "", "Prefixes of logical messages to exclude. Cannot be combined with message.prefix.include.list.").
		Nullable().In(groupConnector),
	connect.ListKey("skipped.operations", "t", "Operations to skip: c, u, d, t, or none.").Low().In(groupConnector),
	connect.StringKey("message.key.columns", "", "Columns of the record key, instead of the primary key: schema.table:column,column;…  The table is a regular expression.").
		Nullable().In(groupAdvanced),
}

// CompleteArrays is the key that keeps all elements of arrays.
const CompleteArrays = "connectd.complete.arrays"

var formatKeys = []connect.ConfigKey{
	connect.StringKey("topic.prefix", "",
		"Name of the source: first part of all topic names and of the stored offsets. A connector with a new prefix starts from the beginning. Letters, digits, hyphens, dots, underscores.").
		Nullable().High().In(groupConnector),
	connect.StringKey("topic.delimiter", ".", "Separator between the parts of a topic name.").In(groupConnector),
	connect.StringKey("topic.transaction", "transaction", "Last part of the name of the transaction topic.").
		Low().In(groupConnector),
	connect.StringKey("topic.heartbeat.name", "", "Name of the heartbeat topic, instead of heartbeat.topics.prefix and topic.prefix.").
		Nullable().Low().In(groupConnector),
	connect.BoolKey("tombstones.on.delete", true,
		"Whether a delete is followed by a tombstone, a record with the same key and a null value, so that log compaction removes the key.").
		In(groupConnector),
	binaryModes.declare("bytes", "How to represent bytea and unknown types.").Low().In(groupConnector),
	schemaAdjustments.declare("none", "What to do with characters in schema names that Avro does not allow. avro: replace each by an underscore. avro_unicode: replace it by _u and its code.").
		Low().In(groupConnector),
	fieldAdjustments.declare("none", "The same for field names.").Low().In(groupConnector),
	convertFailures.declare("warn", "What to do with a column value that cannot be represented. fail: the record fails. warn: write null, or the zero value of the type, and log a warning. skip: the same without a warning.").
		In(groupConnector),
	decimalModes.declare("precise", "How to represent numeric and money.").In(groupConnector),
	timeModes.declare("adaptive", "How to represent date, time and timestamp.").In(groupConnector),
	hstoreModes.declare("json", "How to represent hstore.").Low().In(groupConnector),
	intervalModes.declare("numeric", "How to represent interval. numeric: microseconds, with 30.4375 days per month.").
		Low().In(groupConnector),
	connect.IntKey("money.fraction.digits", 2, "Number of decimal digits of money.").
		Validate(connect.Between(0, math.MaxInt16)).Low().In(groupConnector),
	connect.StringKey("unavailable.value.placeholder", "__debezium_unavailable_value",
		"Placeholder for a TOAST value that the server did not send because it has not changed; after hex: the placeholder is bytes in hexadecimal.").
		In(groupConnector),
	connect.BoolKey("include.unknown.datatypes", false, "Whether columns of types without a mapping are included, as the bytes of their text form.").
		In(groupAdvanced),
	connect.BoolKey(CompleteArrays, false,
		"Whether columns declared with several dimensions become arrays of arrays, and arrays of enums may contain nulls. The schemas of Debezium cannot hold these elements, so they are lost. Only in connectd.").
		Low().In(groupAdvanced),
	connect.BoolKey("include.schema.comments", false, "Accepted for compatibility: Debezium's connector for PostgreSQL does not read comments either.").
		In(groupConnector),
	refreshModes.declare("columns_diff", "Accepted for compatibility: table schemas always follow the stream.").In(groupAdvanced),
	connect.ListKey("column.propagate.source.type", "",
		"Columns, as regular expressions for schema.table.column, whose field schemas get the source type, length, scale and column name as parameters.").
		Nullable().In(groupAdvanced),
	connect.ListKey("datatype.propagate.source.type", "", "The same for all columns of a type, as regular expressions for schema.table.type.").
		Nullable().In(groupAdvanced),
	connect.BoolKey("provide.transaction.metadata", false,
		"Whether BEGIN and END of transactions are written to a topic, and records have their position in the transaction.").
		Low().In(groupAdvanced),
	connect.StringKey(SchemaChangesTopic, "",
		"Topic for table schemas: whenever the schema of a table changes, a record with the new schema is written before the first row that uses it. Not set: no topic. Only in connectd.").
		Nullable().Low().In(groupAdvanced),
	connect.StringKey(postProcessors, "",
		"Names of post processors. io.debezium.processors.reselect.ReselectColumnsPostProcessor is built in, see below. Set the class with post.processors.NAME.type, and options with the prefix post.processors.NAME. or, as in earlier releases of Debezium, NAME.").
		Nullable().Low().In(groupAdvanced),
	connect.BoolKey("extended.headers.enabled", true,
		"Whether records have the headers __debezium.context.*, and __connectd.unavailable.columns, which lists the columns whose values the server did not send.").
		Low().In(groupRuntime),
}

var snapshotKeys = []connect.ConfigKey{
	snapshotModes.declare("initial", "When to take a snapshot. initial: if there is no offset. always: at each start. initial_only: as initial, then stop. no_data: never. when_needed: if there is no offset, or the slot no longer has the changes after it. configuration_based: as set by the snapshot.mode.configuration.based keys.").
		In(groupSnapshot),
	connect.BoolKey("snapshot.mode.configuration.based.snapshot.data", false, "configuration_based: take a snapshot if there is no offset.").
		In(groupSnapshot),
	connect.BoolKey("snapshot.mode.configuration.based.snapshot.schema", false, "configuration_based: no effect; table schemas follow the stream.").
		In(groupSnapshot),
	connect.BoolKey("snapshot.mode.configuration.based.start.stream", false, "configuration_based: stream after the snapshot.").
		In(groupSnapshot),
	connect.BoolKey("snapshot.mode.configuration.based.snapshot.on.schema.error", false, "configuration_based: no effect; there is no schema history.").
		In(groupSnapshot),
	connect.BoolKey("snapshot.mode.configuration.based.snapshot.on.data.error", false,
		"configuration_based: take a new snapshot if the slot no longer has the changes after the offset.").
		In(groupSnapshot),
	isolationModes.declare("serializable", "Isolation level of the snapshot. All tables are read with one exported snapshot at repeatable read: serializable and repeatable_read do the same, weaker levels are refused.").
		Low().In(groupSnapshot),
	lockingModes.declare("none", "shared: lock the captured tables in ACCESS SHARE mode when the snapshot starts. none: no locks.").
		Low().In(groupSnapshot),
	connect.DurationKey("snapshot.lock.timeout.ms", 10*time.Second, "How long to wait for the table locks, in milliseconds.").
		In(groupSnapshot),
	queryModes.declare("select_all", "How to query the tables.").Low().In(groupSnapshot),
	connect.ListKey("snapshot.include.collection.list", "", "Tables to include in the snapshot: regular expressions for schema.table. Not set: all captured tables.").
		Nullable().In(groupSnapshot),
	connect.StringKey("snapshot.select.statement.overrides", "",
		"Tables, as schema.table separated by commas, that the snapshot reads with a SELECT statement of your own, set with snapshot.select.statement.overrides.schema.table.").
		Nullable().In(groupSnapshot),
	tableOrders.declare("disabled", "Whether to order the tables of a snapshot by their estimated number of rows.").
		In(groupSnapshot),
	connect.IntKey("snapshot.max.threads", 1, "Number of connections that read the snapshot in parallel. Large tables are split between them.").
		Validate(connect.Between(1, 64)).In(groupSnapshot),
	connect.IntKey("snapshot.max.threads.multiplier", 1, "Number of chunks per thread that a table is split into.").
		Validate(connect.Between(1, math.MaxInt32)).In(groupSnapshot),
	connect.BoolKey("legacy.snapshot.max.threads", false, "true: each table is read by a single thread.").Low().In(groupSnapshot),
	connect.IntKey("snapshot.fetch.size", 0, "Accepted for compatibility: rows are read with COPY, and the queue is limited in bytes.").
		Nullable().Validate(connect.Between(1, math.MaxInt32)).In(groupSnapshot),
	connect.IntKey("query.fetch.size", 0, "Accepted for compatibility, as snapshot.fetch.size.").
		Validate(connect.Between(0, math.MaxInt32)).In(groupSnapshot),
	connect.DurationKey("snapshot.delay.ms", 0, "Pause before the snapshot, in milliseconds.").Low().In(groupSnapshot),
	connect.DurationKey("streaming.delay.ms", 0, "Pause between the snapshot and streaming, in milliseconds.").
		Low().In(groupSnapshot),
	connect.IntKey("incremental.snapshot.chunk.size", 1024, "Number of rows per chunk of an incremental snapshot.").
		Validate(connect.Between(1, math.MaxInt32)).In(groupSnapshot),
	watermarkStrategies.declare("INSERT_INSERT", "Accepted for compatibility: incremental snapshots need no watermarks in the stream and write nothing to the database.").
		Low().In(groupSnapshot),
	connect.BoolKey("incremental.snapshot.allow.schema.changes", false, "Accepted for compatibility: a chunk is read again if the table schema has changed.").
		Low().In(groupAdvanced),
	connect.BoolKey("read.only", false, "Accepted for compatibility: the connector never writes signals to the database.").
		Low().In(groupAdvanced),
}

var runtimeKeys = []connect.ConfigKey{
	connect.IntKey("max.batch.size", 2048, "Accepted for compatibility, must be smaller than max.queue.size: the worker determines the size of batches.").
		Validate(connect.Between(1, math.MaxInt32)).In(groupRuntime),
	connect.IntKey("max.queue.size", 8192, "Accepted for compatibility, must be larger than max.batch.size: the queue is limited in bytes.").
		Validate(connect.Between(1, math.MaxInt32)).In(groupRuntime),
	connect.LongKey("max.queue.size.in.bytes", 0, "Maximum size of the queue between the replication connection and the task, in bytes; 0 for 4 MiB.").
		Validate(connect.AtLeast(0)).In(groupRuntime),
	connect.DurationKey("poll.interval.ms", 500*time.Millisecond, "Accepted for compatibility: changes are processed immediately.").
		Validate(connect.AtLeast(1)).In(groupRuntime),
	eventFailures.declare("fail", "What to do with an event that cannot be decoded. fail: the record fails, and errors.tolerance applies. warn: skip the event and log a warning. skip, ignore: skip it without a warning.").
		In(groupRuntime),
	connect.IntKey("errors.max.retries", -1, "How many times in a row reconnecting may fail before the task fails; -1 for no limit.").
		Validate(connect.Between(-1, math.MaxInt32)).Low().In(groupRuntime),
	connect.DurationKey("retriable.restart.connector.wait.ms", 10*time.Second, "Accepted for compatibility; see slot.retry.delay.ms.").
		Low().In(groupRuntime),
	connect.DurationKey("executor.shutdown.timeout.ms", 4*time.Second, "Accepted for compatibility: the worker limits how long a task may take to stop.").
		In(groupRuntime),
	connect.IntKey("guardrail.collections.max", 0,
		"Maximum number of captured tables; 0 for no limit. Checked when the configuration is validated against the server, and by connectd doctor.").
		Validate(connect.Between(0, math.MaxInt32)).In(groupRuntime),
	guardrailActions.declare("warn", "What to do if more tables than guardrail.collections.max are captured.").In(groupRuntime),
	connect.BoolKey("statistics.metrics.enabled", true, "Accepted for compatibility: metrics are always available from the worker.").
		In(groupRuntime),
	connect.IntKey("heartbeat.interval.ms", 0, "Interval between heartbeat records, in milliseconds; 0 for none. Not needed to advance the replication slot.").
		Validate(connect.Between(0, math.MaxInt32)).In(groupHeartbeat),
	connect.StringKey("heartbeat.topics.prefix", "__debezium-heartbeat", "First part of the name of the heartbeat topic.").
		Low().In(groupHeartbeat),
	connect.StringKey("heartbeat.action.query", "",
		"SQL to run with each heartbeat, in a separate session. A failure is a warning without values and does not stop streaming. Not needed to advance the replication slot.").
		Nullable().Low().In(groupHeartbeat),
	connect.ListKey("signal.data.collection", "", "Signaling table, as schema.table.").Nullable().In(groupAdvanced),
	connect.ListKey("signal.enabled.channels", "source",
		"Channels to read signals from. source: the table signal.data.collection. kafka: the topic signal.kafka.topic. file: the file signal.file. Signals sent by REST are always accepted.").
		In(groupAdvanced),
	connect.DurationKey("signal.poll.interval.ms", 5*time.Second,
		"How often to check signal.file, in milliseconds. Signals from the table and from the topic are processed immediately.").
		Validate(connect.AtLeast(1)).In(groupHeartbeat),
	connect.StringKey("signal.kafka.topic", "", "Topic with signals. Not set: topic.prefix followed by -signal. Only partition 0 is read.").
		Nullable().High().In(groupAdvanced),
	connect.ListKey("signal.kafka.bootstrap.servers", "",
		"Brokers of the signal topic. Not set: the cluster of the worker, with the client properties of the worker. Set further client properties with the prefix signal.consumer.").
		Nullable().High().In(groupAdvanced),
	connect.StringKey("signal.kafka.groupId", "kafka-signal",
		"Consumer group with which Debezium reads the signal topic. A connector without a stored position in the topic starts at the offset of this group; after that, its own source offset counts, and the group offset is only kept up to date.").
		Low().In(groupAdvanced),
	connect.IntKey("signal.kafka.poll.timeout.ms", 100, "Accepted for compatibility: signals from the topic are processed immediately.").
		Validate(connect.Between(0, math.MaxInt32)).Low().In(groupAdvanced),
	connect.StringKey("signal.file", "file-signals.txt", "File with signals: one JSON object with id, type and data per line. The connector does not modify it.").
		High().In(groupAdvanced),
	connect.IntKey("signal.emit.failure.max.retries", 0, "Accepted for compatibility: the connector writes no signals to the database.").
		Validate(connect.Between(-1, math.MaxInt32)).In(groupRuntime),
	connect.DurationKey("signal.emit.failure.backoff.ms", 10*time.Second, "Accepted for compatibility, as signal.emit.failure.max.retries.").
		In(groupRuntime),
	connect.ListKey(NotificationChannels, "",
		"Where to send notifications about the progress of snapshots. sink: the topic notification.sink.topic.name. log: the log of the worker. Not set: nowhere.").
		Nullable().In(groupAdvanced),
	connect.StringKey(NotificationTopic, "", "Topic for notifications. Required if notification.enabled.channels contains sink.").
		Nullable().High().In(groupAdvanced),
}
