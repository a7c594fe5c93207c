// SPDX-License-Identifier: Apache-2.0

package cloudevents

import (
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/debezium"
	"github.com/connectd/connectd/internal/format/registered"
)

const (
	class   = "io.debezium.converters.CloudEventsConverter"
	version = "3.7.0.Final"

	keyEvent      = "serializer.type"
	keyData       = "data.serializer.type"
	keyExtensions = "extension.attributes.enable"
	keyTracing    = "opentelemetry.tracing.attributes.enable"
	keyAdjustment = "schema.name.adjustment.mode"
	keyName       = "schema.cloudevents.name"
	keyNameHeader = "schema.data.name.source.header.enable"
	keyMetadata   = "metadata.source"

	formatJSON = "json"
	formatAvro = "avro"
	jsonPrefix = "json."
	avroPrefix = "avro."

	keySchemas     = "schemas.enable"
	keyRegistryURL = "schema.registry.url"
)

// ownKeys are those that no other converter gets.
func ownKeys() []connect.ConfigKey {
	return []connect.ConfigKey{
		connect.StringKey(keyEvent, formatJSON, "Format of the events: json, or avro, where the data must be avro too.").
			Validate(connect.OneOf(formatJSON, formatAvro)).High(),
		connect.StringKey(keyData, formatJSON, "Format of the data in the events: json or avro.").
			Validate(connect.OneOf(formatJSON, formatAvro)).High(),
		connect.BoolKey(keyExtensions, true, "Adds the operation, the source and the transaction as attributes that begin with iodebezium.").High(),
		connect.BoolKey(keyTracing, false, "Must be false: converters do not see the headers of the records they write.").
			Validate(without).Low(),
		connect.StringKey(keyAdjustment, string(debezium.AdjustAvro), "How characters that Avro does not allow in the name of the events' schema are replaced.").
			Validate(connect.OneOf(string(debezium.AdjustNone), string(debezium.AdjustAvro), string(debezium.AdjustUnicode))).Low(),
		connect.StringKey(keyName, "", "Name of the events' schema. By default it consists of the topic prefix, the database and CloudEvents.Envelope.").
			Nullable().Low(),
		connect.BoolKey(keyNameHeader, false, "Must be false: converters do not see the headers of the records they write.").
			Validate(without).Low(),
		connect.ListKey(keyMetadata, "value,id:generate,type:generate,traceparent:header,dataSchemaName:generate",
			"Where the attributes come from. Only the default has an effect: from the change event.").
			Validate(fromValue).Low(),
	}
}

func without(v any) (rule, hint string) {
	if on, _ := v.(bool); on {
		return "must be false", "converters do not see the headers of the records they write"
	}
	return "", ""
}

// fromValue rejects sources of attributes other than the change event.
func fromValue(v any) (rule, hint string) {
	list, _ := v.([]string)
	given := map[string]string{}
	for i, s := range list {
		field, from, _ := strings.Cut(s, ":")
		if i == 0 {
			field, from = "", field
		}
		given[field] = strings.TrimSpace(from)
	}
	if given[""] != "value" || given["id"] != "generate" || given["type"] != "generate" {
		return "must begin with value,id:generate,type:generate", "converters do not see the headers of the records they write"
	}
	return "", ""
}

// below returns the keys of another converter with a prefix. None is required, since the converter
// may not be used.
func below(prefix string, d *connect.ConfigDef) []connect.ConfigKey {
	var keys []connect.ConfigKey
	for _, k := range d.Keys() {
		if k.DisplayName == k.Name {
			k.DisplayName = ""
		}
		k.Name = prefix + k.Name
		k.Dependents = nil
		if k.Required {
			k.Required, k.Null = false, true
		}
		keys = append(keys, k)
	}
	return keys
}

// Plugin declares the converter, which writes with the converters for JSON and Avro among others.
// registry is the address that events with Avro data name if avro.schema.registry.url is not set.
func Plugin(others []connect.ConverterPlugin, registry string) connect.ConverterPlugin {
	list := connect.Plugins{Converters: others}
	b := &builder{json: list.Converter(formatJSON), avro: list.Converter(formatAvro), registry: registry}
	keys := append(ownKeys(), below(jsonPrefix, b.json.Config)...)
	return connect.ConverterPlugin{
		PluginInfo: connect.PluginInfo{
			Class: class, Aliases: []string{"cloudevents"}, Version: version,
			Doc:      "Change events in the envelope of the CloudEvents specification, as JSON or Avro.",
			Config:   connect.Define(append(keys, below(avroPrefix, b.avro.Config)...)...),
			Prefixes: []string{avroPrefix + "schema.registry."},
			Validate: b.validate,
		},
		New: func(c connect.ConverterContext) (connect.Converter, error) { return b.create(c) },
	}
}

// mostPlans is how many tables are remembered.
const mostPlans = 1000

type builder struct {
	json, avro *connect.ConverterPlugin
	registry   string
}

func isAvro(c connect.Config, key string) bool { return strings.EqualFold(c.String(key), formatAvro) }

func usesAvro(c connect.Config) bool {
	return isAvro(c, keyEvent) || isAvro(c, keyData)
}

func (b *builder) validate(c connect.Config) connect.ConfigErrors {
	if isAvro(c, keyEvent) && !isAvro(c, keyData) {
		return connect.ConfigErrors{{
			Key: keyData, Value: formatJSON, Rule: "must be avro, since " + keyEvent + " is avro",
		}}
	}
	if !usesAvro(c) {
		return nil
	}
	_, errs := parse(b.avro, c, avroPrefix, nil)
	return errs
}

// parse reads the configuration of another converter from the keys with a prefix.
func parse(p *connect.ConverterPlugin, c connect.Config, prefix string, fixed map[string]string) (connect.Config, connect.ConfigErrors) {
	props := c.WithPrefix(prefix)
	for key, value := range fixed {
		props[key] = value
	}
	inner, errs := p.Config.Parse(props)
	if len(errs) == 0 && p.Validate != nil {
		errs = p.Validate(inner)
	}
	for i := range errs {
		e := &errs[i]
		e.Text = strings.Replace(e.Text, `"`+e.Key+`"`, `"`+prefix+e.Key+`"`, 1)
		e.Key = prefix + e.Key
	}
	return inner, errs
}

// open creates another converter for the values.
func open(p *connect.ConverterPlugin, c connect.ConverterContext, prefix string, fixed map[string]string) (connect.Converter, error) {
	inner, errs := parse(p, c.Config, prefix, fixed)
	if err := errs.OrNil(); err != nil {
		return nil, err
	}
	c.Key, c.Config = false, inner
	return p.New(c)
}

func (b *builder) create(c connect.ConverterContext) (_ connect.Converter, err error) {
	to := &Converter{
		avroEvent: isAvro(c.Config, keyEvent), avroData: isAvro(c.Config, keyData),
		extensions: c.Config.Bool(keyExtensions), embed: c.Config.Bool(jsonPrefix + keySchemas),
		name: c.Config.String(keyName), adjust: debezium.Adjustment(strings.ToLower(c.Config.String(keyAdjustment))),
		registry: strings.Join(c.Config.List(avroPrefix+keyRegistryURL), ","),
		plans:    registered.NewCache[*connect.Schema, *plan](mostPlans),
	}
	to.embed = to.embed && !to.avroData
	if to.registry == "" {
		to.registry = b.registry
	}
	if usesAvro(c.Config) {
		if to.avro, err = open(b.avro, c, avroPrefix, nil); err != nil {
			return nil, err
		}
	}
	if to.event, err = open(b.json, c, jsonPrefix, map[string]string{keySchemas: "false"}); err != nil {
		return nil, err
	}
	to.data, err = open(b.json, c, jsonPrefix, nil)
	return to, err
}
