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
