// SPDX-License-Identifier: Apache-2.0

package jsonschema

import (
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/format/avro/avroschema"
	"github.com/connectd/connectd/internal/format/jsonschema/jschema"
	"github.com/connectd/connectd/internal/format/registered"
)

const (
	keyAdditional     = "object.additional.properties"
	keyNonRequired    = "use.optional.for.nonrequired"
	keyDecimalFormat  = "decimal.format"
	keyFlatten        = "flatten.singleton.unions"
	keyGeneralized    = "generalized.sum.type.support"
	keyIgnoreDefaults = "ignore.default.for.nullables"
)

// Options control the mapping of schemas and values. Their names are those of the configuration.
type Options struct {
	AdditionalProperties      bool // object.additional.properties
	OptionalForNonRequired    bool // use.optional.for.nonrequired
	NumericDecimals           bool // decimal.format=NUMERIC
	FlattenSingletonUnions    bool // flatten.singleton.unions
	GeneralizedSumType        bool // generalized.sum.type.support
	IgnoreDefaultForNullables bool // ignore.default.for.nullables
}

var keys = []connect.ConfigKey{
	connect.BoolKey(keyAdditional, true, "Whether to allow additional properties for object schemas.").In(registered.GroupData),
	connect.BoolKey(keyNonRequired, false, "Whether to set non-required properties to be optional.").In(registered.GroupData),
	connect.StringKey(keyDecimalFormat, "BASE64", "Controls which format this converter will serialize decimals in: BASE64 or NUMERIC, in any case.").
		Validate(connect.OneOf("BASE64", "NUMERIC", "base64", "numeric")).Recommend("BASE64", "NUMERIC").Low().In(registered.GroupData),
	connect.BoolKey(keyFlatten, true, "Whether to flatten singleton unions").Low().In(registered.GroupData),
	connect.BoolKey(keyGeneralized, false, "Toggle for enabling/disabling generalized sum type support: interoperability of enum/union with other schema formats").
		In(registered.GroupData),
	connect.BoolKey(keyIgnoreDefaults, false, "Whether to ignore the default for nullable fields when the value is null").In(registered.GroupData),
}

func newOptions(c connect.Config) Options {
	return Options{
		AdditionalProperties: c.Bool(keyAdditional), OptionalForNonRequired: c.Bool(keyNonRequired),
		NumericDecimals:        strings.EqualFold(c.String(keyDecimalFormat), "NUMERIC"),
		FlattenSingletonUnions: c.Bool(keyFlatten), GeneralizedSumType: c.Bool(keyGeneralized),
		IgnoreDefaultForNullables: c.Bool(keyIgnoreDefaults),
	}
}

// Plugin declares the JsonSchemaConverter.
func Plugin(o registered.Options) connect.ConverterPlugin {
	o.Keys = keys
	o.Format = func(c connect.Config) (registered.Format, error) { return newOptions(c), nil }
	return registered.Plugin("io.confluent.connect.json.JsonSchemaConverter", "jsonschema", "JSON, under JSON Schemas of a schema registry.", o)
}

// Name returns the name of the format in messages.
func (Options) Name() string { return "JSON" }

// Describe returns the JSON Schema of a Connect schema, and its title.
func (o Options) Describe(s *connect.Schema) (text, name string, err error) {
	v, err := o.FromConnect(s)
	if err != nil {
		return "", "", err
	}
	return jschema.Canonical(v), s.Name(), nil
}

// RecordName returns the title of a schema.
func (Options) RecordName(s registered.Schema) (string, error) {
	v, err := avroschema.ParseJSON([]byte(s.Text))
	if title := v.Get("title"); err == nil && title != nil {
		return title.Text, nil
	}
	return "", err
}

func parse(s registered.Schema) (*jschema.Schema, error) {
	v, err := avroschema.ParseJSON([]byte(s.Text))
	if err != nil {
		return nil, err
	}
	return jschema.Parse(v, s.Resolved)
}

// CanRead returns why a schema does not accept all values of another one.
func (Options) CanRead(reader, writer registered.Schema) ([]string, error) {
	r, err := parse(reader)
	if err != nil {
		return nil, err
	}
	w, err := parse(writer)
	if err != nil {
		return nil, err
	}
	differences, err := jschema.Check(w, r)
	var found []string
	for _, d := range differences {
		found = append(found, d.Describe("registered", "value's"))
	}
	return found, err
}

// Encoder writes values as their own schema says. JSON has no other form for another schema.
func (o Options) Encoder(from *connect.Schema, _ registered.Schema) (registered.Encoder, error) {
	return o.encoder(from), nil
}

// Decoder reads messages as the registered schema says. A schema that contains itself has no
// Connect form: its values are schemaless.
func (o Options) Decoder(from registered.Schema, version int) (registered.Decoder, error) {
	s, err := parse(from)
	if err != nil {
		return nil, err
	}
	to, err := o.ToConnect(s, version)
	if err != nil {
		return nil, err
	}
	return o.decoder(to), nil
}
