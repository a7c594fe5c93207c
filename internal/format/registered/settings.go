// SPDX-License-Identifier: Apache-2.0

package registered

import (
	"context"
	"fmt"
	"slices"
	"sort"
	"time"

	"github.com/connectd/connectd/connect"
)

// Keys of converters that register schemas, besides those of the registry client.
const (
	keyURL          = "schema.registry.url"
	KeyAutoRegister = "auto.register.schemas"
	KeyLatestStrict = "latest.compatibility.strict"
	KeyIDStrict     = "id.compatibility.strict"

	keyConnectTime   = "http.connect.timeout.ms"
	keyReadTime      = "http.read.timeout.ms"
	keyUseLatest     = "use.latest.version"
	keyNormalize     = "normalize.schemas"
	keyUseID         = "use.schema.id"
	keyMaxSchemas    = "max.schemas.per.subject"
	keyLatestTTL     = "latest.cache.ttl.sec"
	keyLatestSize    = "latest.cache.size"
	keyKeyStrategy   = "key.subject.name.strategy"
	keyValueStrategy = "value.subject.name.strategy"
	keySchemasCache  = "schemas.cache.config"

	groupRegistry = "Schema Registry"
	// GroupData is the group of the keys that control the conversion of data.
	GroupData = "Data"
)

// Settings are the configuration that all converters with a schema registry have in common.
type Settings struct {
	AutoRegister bool
	UseLatest    bool
	LatestStrict bool
	Normalize    bool
	UseID        int
	IDStrict     bool

	key        bool // whether the converter is for keys
	strategy   strategy
	cacheSize  int
	latestSize int
	latestTTL  time.Duration // negative: forever
	// timeout is for an operation of the registry, which may take several requests. The client has
	// shorter timeouts per request.
	timeout time.Duration

	stopping context.Context // can be nil
	warnings *connect.Warnings
}

func newSettings(task connect.ConverterContext) Settings {
	c := task.Config
	s := Settings{
		key: task.Key, stopping: task.Stopping, warnings: task.Warnings,
		AutoRegister: c.Bool(KeyAutoRegister), UseLatest: c.Bool(keyUseLatest), LatestStrict: c.Bool(KeyLatestStrict),
		Normalize: c.Bool(keyNormalize), UseID: c.Int(keyUseID), IDStrict: c.Bool(KeyIDStrict),
		strategy:  strategyOf(c.String(keyValueStrategy)),
		cacheSize: min(c.Int(keySchemasCache), c.Int(keyMaxSchemas)), latestSize: c.Int(keyLatestSize), latestTTL: -1,
		timeout: 2 * (c.Millis(keyConnectTime) + c.Millis(keyReadTime)),
	}
	if s.key {
		s.strategy = strategyOf(c.String(keyKeyStrategy))
	}
	if n := c.Int64(keyLatestTTL); n >= 0 {
		s.latestTTL = time.Duration(n) * time.Second
	}
	return s
}

// keys declares the keys; the registry's URL is required unless the worker has one.
func keys(hasDefaultURL bool) *connect.ConfigDef {
	url := connect.ListKey(keyURL, "", "Comma-separated list of URLs for schema registry instances that can be used to register or look up schemas.").
		Require("or let the worker name one: its schema.registry.url, or its embedded.registry.listener to run one")
	if hasDefaultURL {
		url = url.Nullable()
		url.Doc += " Without it, the registry of the worker."
	}
	return connect.Define(url.High().In(groupRegistry)).And(registryKeys()...).And(schemaKeys()...)
}

func schemaKeys() []connect.ConfigKey {
	strategyKey := func(name, what string) connect.ConfigKey {
		return connect.ClassKey(name, strategyPackage+string(byTopic),
			"Determines how to construct the subject name under which the "+what+" schema is registered with the schema registry. By default, <topic>-"+what+" is used as subject.").
			Validate(connect.OneOf(strategyNames()...)).Recommend(strategyNames()...).In(groupRegistry)
	}
	return []connect.ConfigKey{
		connect.BoolKey(KeyAutoRegister, true, "Specify if the Serializer should attempt to register the Schema with Schema Registry").
			In(groupRegistry),
		connect.BoolKey(keyUseLatest, false,
			"Specify if the Serializer should use the latest subject version for serialization. Records are then read as the latest version of their subject, too.").
			In(groupRegistry),
		connect.BoolKey(KeyLatestStrict, true, "Whether to check for backward compatibility between the latest subject version and the Schema of the object to be serialized").
			In(groupRegistry),
		connect.BoolKey(keyNormalize, false, "Whether to normalize schemas, which generally ignores ordering when it is not significant").
			In(groupRegistry),
		connect.IntKey(keyUseID, -1, "Schema ID to use for serialization").Validate(connect.AtLeast(-1)).Low().In(groupRegistry),
		connect.BoolKey(KeyIDStrict, true, "Whether to check for backward compatibility between the schema with the given ID and the schema of the object to be serialized").
			In(groupRegistry),
		connect.IntKey(keyMaxSchemas, 1000, "Maximum number of schemas to create or cache locally.").
			Validate(connect.AtLeast(1)).Low().In(groupRegistry),
		connect.IntKey(keyLatestTTL, -1, "The TTL in seconds for caches holding latest schemas, or -1 for no TTL").
			Validate(connect.AtLeast(-1)).Low().In(groupRegistry),
		connect.IntKey(keyLatestSize, 1000, "The maximum size for caches holding latest schemas").
			Validate(connect.AtLeast(0)).Low().In(groupRegistry),
		strategyKey(keyKeyStrategy, "key"),
		strategyKey(keyValueStrategy, "value"),
		connect.IntKey(keySchemasCache, 1000, "Size of the converted schemas cache").Validate(connect.AtLeast(1)).Low().In(GroupData),
	}
}

// registryKeys are the keys that the registry's client reads.
func registryKeys() []connect.ConfigKey {
	keys := []connect.ConfigKey{
		connect.StringKey("basic.auth.credentials.source", "URL", "Specify how to pick the credentials for Basic Auth header. The supported values are URL and USER_INFO").
			In(groupRegistry),
		connect.PasswordKey("basic.auth.user.info", "Specify the user info for Basic Auth in the form of {username}:{password}").
			In(groupRegistry),
		connect.PasswordKey("schema.registry.basic.auth.user.info", "The older name of basic.auth.user.info").In(groupRegistry),
		connect.StringKey("bearer.auth.credentials.source", "STATIC_TOKEN", "Specify how to pick the credentials for Bearer Auth header.").
			In(groupRegistry),
		connect.PasswordKey("bearer.auth.token", "Specify the Bearer token to be used for authentication").In(groupRegistry),
		connect.IntKey(keyConnectTime, 60000, "Specify the http connection timeout in milliseconds for schema registry client").
			Validate(connect.AtLeast(1)).Low().In(groupRegistry),
		connect.IntKey(keyReadTime, 60000, "Specify the http read timeout in milliseconds for schema registry client").
			Validate(connect.AtLeast(1)).Low().In(groupRegistry),
	}
	const ssl = "schema.registry.ssl."
	return append(keys,
		connect.StringKey(ssl+"protocol", "", "The newest TLS version").Nullable().In(groupRegistry),
		connect.StringKey(ssl+"endpoint.identification.algorithm", "https", "Empty to accept a certificate under another host's name").
			In(groupRegistry),
		connect.StringKey(ssl+"truststore.type", "", "The type of the trust store: PEM").Nullable().In(groupRegistry),
		connect.StringKey(ssl+"truststore.location", "", "The file with the certificates that are trusted").
			Nullable().In(groupRegistry),
		connect.PasswordKey(ssl+"truststore.password", "The password of the trust store").In(groupRegistry),
		connect.StringKey(ssl+"truststore.certificates", "", "Trusted certificates in PEM").Nullable().In(groupRegistry),
		connect.StringKey(ssl+"keystore.type", "", "The type of the key store: PEM").Nullable().In(groupRegistry),
		connect.StringKey(ssl+"keystore.location", "", "The file with the client's key and certificate").Nullable().In(groupRegistry),
		connect.PasswordKey(ssl+"keystore.password", "The password of the key store").In(groupRegistry),
		connect.StringKey(ssl+"keystore.certificate.chain", "", "The client's certificate chain in PEM").Nullable().In(groupRegistry),
		connect.PasswordKey(ssl+"keystore.key", "The client's private key in PEM").In(groupRegistry),
		connect.PasswordKey(ssl+"key.password", "The password of the client's private key").In(groupRegistry),
	)
}

const idPackage = "io.confluent.kafka.serializers.schema.id."

// unsupported are keys of Confluent's converter that change the data and are not supported, each
// with the values that have no effect.
var unsupported = map[string][]string{
	"use.latest.with.metadata":       nil,
	"use.schema.guid":                nil,
	"propagate.schema.tags":          {"false"},
	"schema.format":                  nil,
	"rule.executors":                 nil,
	"rule.actions":                   nil,
	"schema.backup.enabled":          {"false"},
	"json.fail.invalid.schema":       {"false"},
	"preserve.additional.properties": {"false"},
	"ignore.modern.dialects":         {"false"},
	"generate.struct.for.nulls":      {"false"},
	"skip.known.types":               {"true"},
	"context.name.strategy":          {"io.confluent.kafka.serializers.context.NullContextNameStrategy"},
	"key.schema.id.serializer":       {idPackage + "PrefixSchemaIdSerializer"},
	"value.schema.id.serializer":     {idPackage + "PrefixSchemaIdSerializer"},
	"key.schema.id.deserializer":     {idPackage + "DualSchemaIdDeserializer", idPackage + "PrefixSchemaIdDeserializer"},
	"value.schema.id.deserializer":   {idPackage + "DualSchemaIdDeserializer", idPackage + "PrefixSchemaIdDeserializer"},
}

// validate rejects keys that would silently have no effect.
func validate(c connect.Config) connect.ConfigErrors {
	var errs connect.ConfigErrors
	for key, value := range c.Raw() {
		harmless, listed := unsupported[key]
		if !listed || value == "" || slices.Contains(harmless, value) {
			continue
		}
		errs = append(errs, connect.ConfigError{Key: key, Value: value, Rule: "this key is not supported", Hint: "leave it away"})
	}
	sort.Slice(errs, func(i, j int) bool { return errs[i].Key < errs[j].Key })
	return errs
}

// strategy determines the subject under which a schema is registered.
type strategy string

// The strategies by their simple names.
const (
	byTopic       strategy = "TopicNameStrategy"
	byRecord      strategy = "RecordNameStrategy"
	byTopicRecord strategy = "TopicRecordNameStrategy"

	strategyPackage = "io.confluent.kafka.serializers.subject."
)

// strategyNames returns the accepted values, full and simple.
func strategyNames() []string {
	var names []string
	for _, s := range []strategy{byTopic, byRecord, byTopicRecord} {
		names = append(names, strategyPackage+string(s), string(s))
	}
	return names
}

func strategyOf(value string) strategy { return strategy(connect.SimpleName(value)) }

// Part returns "key" or "value".
func (s *Settings) Part() string {
	if s.key {
		return "key"
	}
	return "value"
}

// Subject returns the subject of a schema for a topic. record is the name of the schema, or "" if
// it has none.
func (s *Settings) Subject(topic, record string) (string, error) {
	what := s.Part()
	switch {
	case s.strategy == byTopic:
		return topic + "-" + what, nil
	case record == "":
		//lint:ignore ST1005 the text is Confluent's, which users search for
		return "", fmt.Errorf("In configuration %s.subject.name.strategy = %s%s, the message %s must only be a record schema", what, strategyPackage, s.strategy, what)
	case s.strategy == byRecord:
		return record, nil
	}
	return topic + "-" + record, nil
}
