// SPDX-License-Identifier: Apache-2.0

package registered

import (
	"context"
	"time"

	"github.com/connectd/connectd/connect"
)

// Keys of converters that register schemas, besides those of the registry client.
const (
	KeyURL          = "schema.registry.url"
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
	Key          bool // whether the converter is for keys
	AutoRegister bool
	UseLatest    bool
	LatestStrict bool
	Normalize    bool
	UseID        int
	IDStrict     bool
	Strategy     Strategy
	CacheSize    int
	LatestSize   int
	LatestTTL    time.Duration // negative: forever
	// Timeout is for an operation of the registry, which may take several requests. The client has
	// shorter timeouts per request.
	Timeout time.Duration

	stopping context.Context // can be nil
	warnings *connect.Warnings
}

// Attach connects the settings to the task that uses the converter.
func (s *Settings) Attach(c connect.ConverterContext) {
	s.stopping, s.warnings = c.Stopping, c.Warnings
}

// NewSettings reads a configuration with the keys of Keys.
func NewSettings(c connect.Config, key bool) Settings {
	s := Settings{
		Key:          key,
		AutoRegister: c.Bool(KeyAutoRegister), UseLatest: c.Bool(keyUseLatest), LatestStrict: c.Bool(KeyLatestStrict),
		Normalize: c.Bool(keyNormalize), UseID: c.Int(keyUseID), IDStrict: c.Bool(KeyIDStrict),
		Strategy:  strategyOf(c.String(keyValueStrategy)),
		CacheSize: min(c.Int(keySchemasCache), c.Int(keyMaxSchemas)), LatestSize: c.Int(keyLatestSize), LatestTTL: -1,
		Timeout: 2 * (c.Millis(keyConnectTime) + c.Millis(keyReadTime)),
	}
	if key {
		s.Strategy = strategyOf(c.String(keyKeyStrategy))
	}
	if n := c.Int64(keyLatestTTL); n >= 0 {
		s.LatestTTL = time.Duration(n) * time.Second
	}
	return s
}

// Keys declares the keys; the registry's URL is required unless the worker has one.
func Keys(hasDefaultURL bool) *connect.ConfigDef {
	url := connect.ListKey(KeyURL, "", "Comma-separated list of URLs for schema registry instances that can be used to register or look up schemas.").
		Require("or let the worker name one: its schema.registry.url, or its embedded.registry.listener to run one")
	if hasDefaultURL {
		url = url.Nullable()
		url.Doc += " Without it, the registry of the worker."
	}
	return connect.Define(url.High().In(groupRegistry)).And(registryKeys()...).And(schemaKeys()...)
}

func schemaKeys() []connect.ConfigKey {
	strategy := func(name, what string) connect.ConfigKey {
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
		strategy(keyKeyStrategy, "key"),
		strategy(keyValueStrategy, "value"),
		connect.IntKey(keySchemasCache, 1000, "Size of the converted schemas cache").Validate(connect.AtLeast(1)).Low().In(GroupData),
	}
}
