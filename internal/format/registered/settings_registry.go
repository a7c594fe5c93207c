// SPDX-License-Identifier: Apache-2.0

package registered

import (
	"slices"
	"sort"

	"github.com/connectd/connectd/connect"
)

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

// Validate rejects keys that would silently have no effect.
func Validate(c connect.Config) connect.ConfigErrors {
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
