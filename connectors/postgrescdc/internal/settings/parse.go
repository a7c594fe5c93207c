// SPDX-License-Identifier: Apache-2.0

package settings

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/pattern"
	"github.com/connectd/connectd/internal/debezium"
	"github.com/connectd/connectd/internal/java/javaregex"
	"github.com/connectd/connectd/internal/kafka"
)

// parser builds the settings and collects configuration errors.
type parser struct {
	c       connect.Config
	chosen  map[string]string
	errs    connect.ConfigErrors
	matcher *javaregex.Matcher // of all expressions
}

func (p *parser) fail(key, rule, hint string) {
	value := ""
	if k := Declaration.Key(key); k == nil || k.Type != connect.TypeConfigPassword {
		value = p.c.Raw()[key]
	}
	p.errs = append(p.errs, *Invalid(key, value, rule, hint))
}

// sorted returns the errors in the order of the declaration, then those of undeclared keys.
func (p *parser) sorted() connect.ConfigErrors {
	names := Declaration.Names()
	index := func(key string) int {
		if i := slices.Index(names, key); i >= 0 {
			return i
		}
		return len(names)
	}
	slices.SortStableFunc(p.errs, func(a, b connect.ConfigError) int {
		return cmp.Or(cmp.Compare(index(a.Key), index(b.Key)), strings.Compare(a.Key, b.Key))
	})
	return p.errs
}

func (p *parser) choices() {
	for _, ch := range choices {
		v, err := ch.of(p.c)
		if err != nil {
			p.errs = append(p.errs, *err)
		}
		p.chosen[ch.key] = v
	}
}

func (p *parser) choice(ch choice) string { return p.chosen[ch.key] }

const tooShort = "Must be larger than the maximum batch size"

// crossKey checks constraints between keys.
func (p *parser) crossKey() {
	c := p.c
	for _, name := range []string{"database.hostname", "database.user", "database.dbname", "topic.prefix"} {
		if c.String(name) == "" {
			p.fail(name, "A value is required", "")
		}
	}
	if c.Int("max.queue.size") <= c.Int("max.batch.size") {
		p.fail("max.queue.size", tooShort, "")
	}
	for _, what := range []string{"schema", "table", "column", "message.prefix"} {
		if listText(c, what+".include.list") != "" && listText(c, what+".exclude.list") != "" {
			p.fail(what+".exclude.list", `"`+what+`.include.list" is already specified`, "")
		}
	}
	if !c.Bool("table.ignore.builtin") {
		p.fail("table.ignore.builtin", "system schemas cannot be captured: the server does not replicate them", "remove the key")
	}
	if c.Has("lsn.flush.mode") && c.Has("flush.lsn.source") && c.Bool("flush.lsn.source") == (p.choice(flushModes) == "manual") {
		p.fail("flush.lsn.source", "contradicts lsn.flush.mode", "remove this deprecated key")
	}
	if c.String("topic.heartbeat.name") != "" && c.String("topic.heartbeat.name") == c.String("topic.prefix") {
		p.fail("topic.heartbeat.name", "must not be the topic prefix", "")
	}
}

var slotName = regexp.MustCompile(`^[a-z0-9_]{1,63}$`)

func (p *parser) slot() SlotSettings {
	c := p.c
	if !slotName.MatchString(c.String("slot.name")) {
		p.fail("slot.name", "Valid replication slot name must contain only digits, lowercase characters and underscores with length <= 63", slotHint(c.String("slot.name")))
	}
	params, err := parsePluginOptions(c.String("slot.stream.params"))
	if err != nil {
		p.fail("slot.stream.params", err.Error(), "write name=value;name=value")
	}
	flush := p.choice(flushModes) != "manual"
	if c.Has("flush.lsn.source") && !c.Bool("flush.lsn.source") {
		flush = false
	}
	return SlotSettings{
		Name: c.String("slot.name"), DropOnStop: c.Bool("slot.drop.on.stop"), Failover: c.Bool("slot.failover"), Params: params,
		MaxRetries: c.Int("slot.max.retries"), RetryDelay: c.Millis("slot.retry.delay.ms"), LostPolicy: p.choice(lostPolicies),
		StatusInterval: c.Millis("status.update.interval.ms"), Flush: flush, Mismatch: p.choice(mismatchStrategies),
		Streaming: p.choice(slotStreaming), Lifetime: c.Millis(KeyLifetime), LostDeletes: p.lostDeletes(),
	}
}

// slotHint suggests a valid slot name.
func slotHint(name string) string {
	b := []byte(strings.ToLower(name))
	for i, ch := range b {
		if !(ch >= 'a' && ch <= 'z' || ch >= '0' && ch <= '9') {
			b[i] = '_'
		}
	}
	if len(b) == 0 || len(b) > 63 {
		return ""
	}
	return "for example " + string(b)
}

// reservedOptions are set by the connector; the server rejects duplicates.
var reservedOptions = []string{"proto_version", "publication_names", "messages", "binary", "streaming", "two_phase"}

func parsePluginOptions(list string) ([]PluginOption, error) {
	var out []PluginOption
	for _, part := range strings.Split(list, ";") {
		if part = strings.TrimSpace(part); part == "" {
			continue
		}
		name, value, ok := strings.Cut(part, "=")
		name = strings.TrimSpace(name)
		if !ok || name == "" {
			return nil, fmt.Errorf("'%s' is not of the form name=value", part)
		}
		if slices.Contains(reservedOptions, name) {
			return nil, fmt.Errorf("the option %s is set by the connector", name)
		}
		if slices.ContainsFunc(out, func(o PluginOption) bool { return o.Name == name }) {
			return nil, fmt.Errorf("the option %s is given twice", name)
		}
		out = append(out, PluginOption{name, strings.TrimSpace(value)})
	}
	return out, nil
}

func (p *parser) publication() PublicationSettings {
	c := p.c
	if name := c.String("publication.name"); name == "" || len(name) > 63 {
		p.fail("publication.name", "must be 1 to 63 bytes long", "")
	}
	if strings.HasSuffix(c.String("publication.name"), InsertsName("")) && p.choice(autocreateModes) != "disabled" {
		p.fail("publication.name", "names that end with _inserts are those of the insert-only publications of connectors, which must not publish updates",
			"choose another name, or set publication.autocreate.mode=disabled for a publication of your own")
	}
	if c.Millis(KeyCheckInterval) < 10*time.Millisecond {
		p.fail(KeyCheckInterval, "must be at least 10", "")
	}
	identities, err := parseIdentities(p.matcher, c.String("replica.identity.autoset.values"))
	if err != nil {
		p.fail("replica.identity.autoset.values", err.Error(), "write schema.table:FULL,schema.other:INDEX name")
	}
	return PublicationSettings{
		Name: c.String("publication.name"), Autocreate: p.choice(autocreateModes),
		ViaRoot: c.Bool("publish.via.partition.root"), Identities: identities,
		Inserts: InsertsName(c.String("publication.name")), Interval: c.Millis(KeyCheckInterval),
	}
}

// KeyCheckInterval is the setting for the time between two checks of tables and publications.
const KeyCheckInterval = "publication.check.interval.ms"

// InsertsName returns the name of the insert-only publication. Names have at most 63 bytes.
func InsertsName(main string) string {
	const suffix = "_inserts"
	name := strings.ToValidUTF8(main[:min(len(main), 63-len(suffix))], "") + suffix
	if name == main {
		return name[1:]
	}
	return name
}

var topicName = regexp.MustCompile(`^[a-zA-Z0-9._-]+$`)

const topicRule = " has invalid format (only the underscore, hyphen, dot and alphanumeric characters are allowed)"

func (p *parser) topics() TopicSettings {
	c := p.c
	for _, name := range []string{"topic.prefix", "topic.delimiter", "topic.transaction", "topic.heartbeat.name", "heartbeat.topics.prefix", SchemaChangesTopic} {
		if v := c.String(name); v != "" && !topicName.MatchString(v) {
			p.fail(name, v+topicRule, "")
		}
	}
	return TopicSettings{
		Prefix: c.String("topic.prefix"), Delimiter: c.String("topic.delimiter"), Transaction: c.String("topic.transaction"),
		SchemaChanges: c.String(SchemaChangesTopic),
		HeartbeatName: c.String("topic.heartbeat.name"), HeartbeatPrefix: c.String("heartbeat.topics.prefix"),
		HeartbeatInterval: c.Millis("heartbeat.interval.ms"), HeartbeatSQL: c.String("heartbeat.action.query"), Routed: routes(c.Raw()),
	}
}

func (p *parser) format() FormatSettings {
	c := p.c
	placeholder := c.String("unavailable.value.placeholder")
	if digits, ok := strings.CutPrefix(placeholder, "hex:"); ok {
		if _, err := hex.DecodeString(digits); err != nil {
			p.fail("unavailable.value.placeholder", "hex: must be followed by pairs of hexadecimal digits", "")
		}
	}
	return FormatSettings{
		Tombstones: c.Bool("tombstones.on.delete"), Binary: p.choice(binaryModes), Decimal: p.choice(decimalModes),
		Time: p.choice(timeModes), Hstore: p.choice(hstoreModes), Interval: p.choice(intervalModes),
		MoneyDigits: c.Int("money.fraction.digits"), Unavailable: placeholder, UnknownTypes: c.Bool("include.unknown.datatypes"),
		SchemaNames: debezium.Adjustment(p.choice(schemaAdjustments)),
		FieldNames:  debezium.Adjustment(p.choice(fieldAdjustments)), ConvertFailure: p.choice(convertFailures),
		Transactions: c.Bool("provide.transaction.metadata"), ContextHeaders: c.Bool("extended.headers.enabled"),
		SkipUnchangedUpdate: c.Bool("skip.messages.without.change"),
		CompleteArrays:      c.Bool(CompleteArrays), NullSettings: NullSettings(c.Raw(), nil),
	}
}

const statementPrefix = "snapshot.select.statement.overrides"

func (p *parser) snapshot() SnapshotSettings {
	c := p.c
	return SnapshotSettings{
		Mode: p.choice(snapshotModes), Data: c.Bool("snapshot.mode.configuration.based.snapshot.data"),
		Stream: c.Bool("snapshot.mode.configuration.based.start.stream"), DataOnLost: c.Bool("snapshot.mode.configuration.based.snapshot.on.data.error"),
		Lock: p.choice(lockingModes) == "shared", LockTimeout: c.Millis("snapshot.lock.timeout.ms"), Statements: p.statements(),
		Order: p.choice(tableOrders), Threads: c.Int("snapshot.max.threads"), ThreadParts: c.Int("snapshot.max.threads.multiplier"),
		WholeTables: c.Bool("legacy.snapshot.max.threads"), Delay: c.Millis("snapshot.delay.ms"), StreamDelay: c.Millis("streaming.delay.ms"),
		ChunkSize: c.Int("incremental.snapshot.chunk.size"), ChunkSizeSet: c.Has("incremental.snapshot.chunk.size"),
	}
}

// statements returns the configured SELECT statements by lower-case schema.table. The list and the
// statements must name the same tables.
func (p *parser) statements() map[string]string {
	given := map[string]string{}
	for name, statement := range p.c.WithPrefix(statementPrefix + ".") {
		given[strings.ToLower(name)] = statement
	}
	out := map[string]string{}
	for _, table := range pattern.Split(p.c.String(statementPrefix)) {
		statement, ok := given[strings.ToLower(table)]
		if !ok || strings.TrimSpace(statement) == "" {
			p.fail(statementPrefix, "the table "+table+" has no SELECT statement", "set "+statementPrefix+"."+table)
			continue
		}
		out[strings.ToLower(table)] = statement
	}
	for table := range given {
		if _, ok := out[table]; !ok {
			p.fail(statementPrefix+"."+table, "the table is not in the list "+statementPrefix, "add it there")
		}
	}
	return out
}

func (p *parser) runtime() RuntimeSettings {
	c := p.c
	queue := c.Int64("max.queue.size.in.bytes")
	if queue == 0 {
		queue = defaultQueueBytes
	}
	return RuntimeSettings{
		QueueBytes: queue, EventFailure: p.choice(eventFailures), MaxRetries: c.Int("errors.max.retries"),
		MaxTables: c.Int("guardrail.collections.max"), TooManyTables: p.choice(guardrailActions),
	}
}

func (p *parser) signals() SignalSettings {
	c := p.c
	channels := p.channels("signal.enabled.channels", "source", "kafka", "file")
	s := SignalSettings{Table: listText(c, "signal.data.collection"), Source: slices.Contains(channels, "source"), PollInterval: c.Millis("signal.poll.interval.ms")}
	if slices.Contains(channels, "kafka") {
		p.signalTopic(&s)
	}
	if slices.Contains(channels, "file") {
		if s.File = c.String("signal.file"); s.File == "" {
			p.fail("signal.file", "must name a file because signal.enabled.channels contains file", "")
		}
	}
	if s.Table != "" && (strings.Count(s.Table, ".") != 1 || strings.Contains(s.Table, ",")) {
		p.fail("signal.data.collection", "must be one table as schema.table", "")
	}
	return s
}

// unsupportedChannels are channels of Debezium that are not supported.
var unsupportedChannels = map[string]string{
	"jmx":        "connectd has no MBeans; metrics are at /metrics and in the connector status",
	"in-process": "connectd is not embedded in an application",
	"http":       "the connector sends no HTTP requests; write notifications to a topic",
}

// consumerPrefix is the prefix of client properties for the signal topic.
const consumerPrefix = "signal.consumer."

// signalTopic reads the settings of the signal topic and checks its client properties.
func (p *parser) signalTopic(s *SignalSettings) {
	c := p.c
	if s.Topic = c.String("signal.kafka.topic"); s.Topic == "" {
		s.Topic = SanitizeTopic(c.String("topic.prefix") + "-signal")
	}
	s.Brokers, s.Group, s.Consumer = strings.Join(c.List("signal.kafka.bootstrap.servers"), ","), c.String("signal.kafka.groupId"), c.WithPrefix(consumerPrefix)
	_, errs := s.Client(map[string]string{"bootstrap.servers": "localhost:9092"}, "")
	for _, e := range errs {
		if e.Key == "bootstrap.servers" && s.Consumer[e.Key] == "" {
			e.Key = "signal.kafka." + e.Key
		} else {
			e.Key = consumerPrefix + e.Key
		}
		p.errs = append(p.errs, e)
	}
}

// channels checks a list of channel names and returns them in lower case.
func (p *parser) channels(key string, valid ...string) []string {
	var out []string
	for _, name := range p.c.List(key) {
		name = strings.ToLower(name)
		out = append(out, name)
		if slices.Contains(valid, name) {
			continue
		}
		reason, absent := unsupportedChannels[name]
		hint := "remove it"
		if near := connect.Nearest(name, valid); near != "" {
			hint = "did you mean " + near + "?"
		}
		if absent {
			p.fail(key, "the channel "+name+" is not supported: "+reason, hint)
			continue
		}
		p.fail(key, "there is no channel "+name, hint)
	}
	return out
}

func (p *parser) notices() NotificationSettings {
	channels := p.channels(NotificationChannels, "sink", "log")
	s := NotificationSettings{Log: slices.Contains(channels, "log")}
	if !slices.Contains(channels, "sink") {
		return s
	}
	s.Topic = strings.TrimSpace(p.c.String(NotificationTopic))
	switch legal := SanitizeTopic(s.Topic); {
	case s.Topic == "":
		p.fail(NotificationTopic, "Notification topic name must be provided when kafka notification channel is enabled", "name a topic")
	case legal != s.Topic:
		p.fail(NotificationTopic, "is not a valid topic name", "did you mean "+legal+"?")
	}
	return s
}

// Client returns the client settings for the signal topic: those of the worker, unless other
// brokers are configured, overridden by signal.consumer.*.
func (s *SignalSettings) Client(worker map[string]string, prefix string) (kafka.Settings, connect.ConfigErrors) {
	props := map[string]string{"client.id": prefix + "-signal"}
	own := worker
	if s.Brokers != "" {
		own = map[string]string{"bootstrap.servers": s.Brokers}
	}
	for _, from := range []map[string]string{own, s.Consumer} {
		for k, v := range from {
			props[k] = v
		}
	}
	return kafka.ParseSettings(props)
}
