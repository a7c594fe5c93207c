// SPDX-License-Identifier: Apache-2.0

package settings

import (
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/debezium"
	"github.com/connectd/connectd/internal/java/javaregex"
	"github.com/connectd/connectd/internal/postgres"
)

// Version is the Debezium release whose settings, events and offsets are supported.
const Version = "3.7.0.Final"

// PluginInfo names the connector and declares its configuration.
func PluginInfo() connect.PluginInfo {
	return connect.PluginInfo{
		Class:   "io.debezium.connector.postgresql.PostgresConnector",
		Aliases: []string{"PostgresConnector", "postgrescdc"},
		Version: Version,
		Doc:     "Reads the changes of PostgreSQL tables, and their content at the start, by logical replication.",
		Config:  Declaration,
		Renamed: map[string]string{ // of Debezium 1
			"database.server.name": "topic.prefix", "transaction.topic": "topic.transaction",
			"schema.whitelist": "schema.include.list", "schema.blacklist": "schema.exclude.list",
			"table.whitelist": "table.include.list", "table.blacklist": "table.exclude.list",
			"column.whitelist": "column.include.list", "column.blacklist": "column.exclude.list",
			"sanitize.field.names": "field.name.adjustment.mode", "truncate.handling.mode": "skipped.operations",
			"toasted.value.placeholder": "unavailable.value.placeholder",
		},
		Prefixes: []string{
			"column.mask.with.", "column.mask.hash.", "column.truncate.to.", "snapshot.select.statement.overrides.",
			postProcessors + ".", "reselector.",
			consumerPrefix,
		},
		Validate: func(c connect.Config) connect.ConfigErrors {
			_, errs := Parse(c)
			return errs
		},
	}
}

// Settings is a validated configuration. It is immutable and safe for concurrent use. Keys with
// fixed values hold them in lower case, with aliases resolved.
type Settings struct {
	Server        postgres.Settings
	Slot          SlotSettings
	Publication   PublicationSettings
	Topics        TopicSettings
	Format        FormatSettings
	Snapshot      SnapshotSettings
	Runtime       RuntimeSettings
	Signals       SignalSettings
	Notifications NotificationSettings

	// Filter selects what is captured; Columns masks values.
	Filter  *Filter
	Columns *ColumnRules
	// Reselect is nil if no values are queried again.
	Reselect *ReselectRules
	// Shape is set by the task, which knows the converters of the worker.
	Shape Shape
}

// SlotSettings define the replication slot and the stream.
type SlotSettings struct {
	Name           string
	DropOnStop     bool
	Failover       bool
	Params         []PluginOption
	MaxRetries     int // no effect: the task waits for a slot in use
	RetryDelay     time.Duration
	LostPolicy     string // fail, resnapshot
	LostDeletes    bool
	StatusInterval time.Duration
	Flush          bool          // whether the connector advances the slot: false for lsn.flush.mode=manual
	Mismatch       string        // no_validation, trust_offset, trust_greater_lsn
	Streaming      string        // off, on, parallel
	Lifetime       time.Duration // of a replication connection, 0 for no limit
}

// PluginOption is one option of START_REPLICATION.
type PluginOption struct{ Name, Value string }

// PublicationSettings define the publication and how to create it.
type PublicationSettings struct {
	Name string
	// Inserts is the name of the insert-only publication, for tables without a replica identity.
	Inserts string
	// Interval is the time between two checks of tables and publications.
	Interval   time.Duration
	Autocreate string // all_tables, disabled, filtered, no_tables
	ViaRoot    bool
	Identities []IdentityRule
}

// TopicSettings define topic names and heartbeats.
type TopicSettings struct {
	Prefix, Delimiter string
	Transaction       string // last part only
	SchemaChanges     string // connectd.schema.changes.topic, "" for none
	HeartbeatName     string // full name; "" means HeartbeatPrefix.Prefix
	HeartbeatPrefix   string
	HeartbeatInterval time.Duration
	HeartbeatSQL      string // heartbeat.action.query
	// Routed means that transforms may write records to other topics than these.
	Routed bool
}

// FormatSettings define the format of records.
type FormatSettings struct {
	Tombstones          bool
	Binary              string // bytes, base64, base64-url-safe, hex
	Decimal             string // string, double, precise
	Time                string // see timeModes
	Hstore              string // json, map
	Interval            string // numeric, string
	MoneyDigits         int
	Unavailable         string // as configured, including a hex: prefix
	UnknownTypes        bool
	SchemaNames         debezium.Adjustment
	FieldNames          debezium.Adjustment
	ConvertFailure      string // fail, warn, skip
	Transactions        bool
	ContextHeaders      bool
	SkipUnchangedUpdate bool
	CompleteArrays      bool
	// NullSettings are the missing settings that would preserve null in columns with a default.
	NullSettings []string
}

// SnapshotSettings define when and how to take snapshots.
type SnapshotSettings struct {
	Mode                     string        // always, initial_only, configuration_based, when_needed, initial, no_data
	Data, Stream, DataOnLost bool          // of configuration_based
	Lock                     bool          // lock tables in ACCESS SHARE mode at the start
	LockTimeout              time.Duration // for these locks
	Statements               map[string]string
	Order                    string // disabled, ascending, descending
	Threads, ThreadParts     int
	WholeTables              bool // one thread per table
	Delay, StreamDelay       time.Duration
	ChunkSize                int
	ChunkSizeSet             bool // configured explicitly
}

// RuntimeSettings limit memory, retries and the number of tables.
type RuntimeSettings struct {
	QueueBytes    int64
	EventFailure  string // fail, warn, skip
	MaxRetries    int    // -1 for no limit
	MaxTables     int    // 0 for no limit
	TooManyTables string // warn, fail
}

// SignalSettings define the channels for signals.
type SignalSettings struct {
	Table  string // as schema.table, "" for none
	Source bool   // whether signals are read from Table
	// Topic is the signal topic, read with the client properties Consumer; "" for none.
	Topic    string
	Brokers  string // "" for those of the worker
	Group    string
	Consumer map[string]string
	// File is checked for signals every PollInterval; "" for none.
	File         string
	PollInterval time.Duration
}

// NotificationSettings define the channels for notifications.
type NotificationSettings struct {
	Topic string // "" for none
	Log   bool
}

// On reports whether notifications are enabled.
func (s *NotificationSettings) On() bool { return s.Topic != "" || s.Log }

const defaultQueueBytes = 4 << 20

// Parse validates a decoded configuration. It returns all errors, in the order of the keys and with
// the wording of Debezium 3.7 where that reports the same error. The settings are only usable if
// there are none.
func Parse(c connect.Config) (*Settings, connect.ConfigErrors) {
	p := &parser{c: c, matcher: new(javaregex.Matcher), chosen: map[string]string{}}
	p.choices()
	p.crossKey()
	s := &Settings{
		Server: postgres.ReadSettings(c, p.choice(sslModes), p.fail), Slot: p.slot(), Publication: p.publication(), Topics: p.topics(),
		Format: p.format(), Snapshot: p.snapshot(), Runtime: p.runtime(), Signals: p.signals(), Notifications: p.notices(), Reselect: p.reselect(),
	}
	var errs connect.ConfigErrors
	s.Filter, errs = newFilter(p.matcher, c)
	p.errs = append(p.errs, errs...)
	s.Columns, errs = newColumnRules(p.matcher, c.Raw())
	p.errs = append(p.errs, errs...)
	p.errs = append(p.errs, checkUnsupported(c.Raw())...)
	return s, p.sorted()
}

// ForDryRun limits the connector to a snapshot, which needs neither a publication nor a permanent slot.
func (s *Settings) ForDryRun() {
	s.Snapshot.Mode, s.Slot.DropOnStop, s.Slot.LostDeletes = snapshotInitialOnly, false, false
}

// Streams reports whether the connector streams changes.
func (s *Settings) Streams() bool {
	sn := &s.Snapshot
	return sn.Mode != snapshotInitialOnly && (sn.Mode != SnapshotConfigured || sn.Stream)
}
