// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/connectd/connectd/connect"
)

// Converters are those for the parts of a record.
type Converters struct {
	Key, Value Converter
	Header     HeaderConverter
}

// Converter is a converter with its class.
type Converter struct {
	connect.Converter
	Class string
	// fingerprint is equal for converters with the same class and configuration: one of them encodes
	// what another has decoded to the same bytes.
	fingerprint string
	// withHeaders is the converter if it needs headers too; nil otherwise.
	withHeaders connect.HeaderAwareConverter
}

// Decode converts the bytes of a key or value. header returns a header of the record.
func (c *Converter) Decode(a *connect.Arena, topic string, header func(string) []byte, data []byte) (*connect.Schema, connect.Value, error) {
	if c.withHeaders != nil {
		return c.withHeaders.ToConnectWithHeaders(a, topic, header, data)
	}
	return c.ToConnect(a, topic, data)
}

// Same reports whether c encodes what another converter has decoded to the same bytes.
func (c *Converter) Same(other *Converter) bool { return c.fingerprint == other.fingerprint }

// Explain adds advice to an error of encoding with the converter of a key, such as value.converter.
func (c *Converter) Explain(key string, err error) error {
	if c.Class != classByteArray {
		return err
	}
	return fmt.Errorf("%w; set %s, such as %s; if only some topics hold bytes and others, such as heartbeats, do not, use io.debezium.converters.BinaryDataConverter, which leaves the others to its delegate.converter.type", err, key, jsonClass)
}

// HeaderConverter is a header converter with its class.
type HeaderConverter struct {
	connect.HeaderConverter
	Class string
}

// converters creates the converters of the connector and of side inputs.
func (b *builder) converters(keysAsText bool) {
	p := b.p
	p.Write = Converters{b.converter(keyConverter, true), b.converter(valueConverter, false), b.headers()}
	p.Read = p.Write
	if p.Source == nil {
		for i := range p.Steps {
			if !b.checkSinkStep(&p.Steps[i]) {
				break
			}
		}
		return
	}
	if p.props[sourceKeyConverter] != "" {
		p.Read.Key = b.converter(sourceKeyConverter, true)
	}
	if p.props[sourceValConverter] != "" {
		p.Read.Value = b.converter(sourceValConverter, false)
	}
	if keysAsText {
		p.Write.Key.Converter = textKeys{p.Write.Key.Converter}
		p.Write.Key.fingerprint += "\x00text"
	}
	ofSides := p.Read
	if !p.Source.UsesConverters {
		p.Read, ofSides = Converters{Header: p.Write.Header}, p.Write
	}
	for i := range p.Steps {
		b.sides(&p.Steps[i], ofSides)
	}
}

// sides says how the side inputs of a step are read: with their own converters, or else with these.
func (b *builder) sides(s *Step, otherwise Converters) {
	prefix := "transforms." + s.Alias + "."
	for _, side := range s.SideInputs {
		if side.IdleAfter > 0 && s.Stage > 0 {
			b.fail(connect.ConfigError{Key: prefix + "idle.ms", Value: strconv.FormatInt(side.IdleAfter, 10), Rule: "means nothing after a Repartition step, which reports the time of its input", Hint: "set idle.ms of the Repartition step"})
		}
		read := otherwise
		if class := side.Converters[keyConverter]; class != "" {
			read.Key = b.newConverter(prefix+"with."+keyConverter, class, connect.WithPrefix(side.Converters, keyConverter+"."), true)
		}
		if class := side.Converters[valueConverter]; class != "" {
			read.Value = b.newConverter(prefix+"with."+valueConverter, class, connect.WithPrefix(side.Converters, valueConverter+"."), false)
		}
		s.Sides = append(s.Sides, read)
	}
}

// converterConfig returns class and properties of a converter. They are those of the connector or, if it
// has no class, those of the worker; the two are never mixed, as in Kafka Connect.
func (b *builder) converterConfig(key string) (class string, props map[string]string) {
	from := b.p.props
	if from[key] == "" {
		from = b.o.Worker.Converters
	}
	return from[key], connect.WithPrefix(from, key+".")
}

func (b *builder) converter(key string, isKey bool) Converter {
	class, props := b.converterConfig(key)
	return b.newConverter(key, class, props, isKey)
}

// newConverter makes a converter, which key names in errors.
func (b *builder) newConverter(key, class string, props map[string]string, isKey bool) Converter {
	plugin := b.findConverter(key, class, connect.KindConverter)
	if plugin == nil {
		return Converter{}
	}
	config, ok := b.parse(&plugin.PluginInfo, props, key+".")
	if !ok {
		return Converter{}
	}
	c, err := plugin.New(connect.ConverterContext{Key: isKey, Config: config, Log: b.o.Log, Warnings: b.o.Warnings, Stopping: b.o.Stopping})
	if err != nil {
		b.fail(connect.ConfigError{Key: key, Value: class, Rule: err.Error()})
		return Converter{}
	}
	b.made(key, c)
	withHeaders, _ := c.(connect.HeaderAwareConverter)
	return Converter{c, plugin.Class, fingerprint(plugin.Class, props), withHeaders}
}

func (b *builder) headers() HeaderConverter {
	class, props := b.converterConfig(headerConverter)
	if class == "" {
		class = "org.apache.kafka.connect.storage.SimpleHeaderConverter"
	}
	plugin := b.findConverter(headerConverter, class, connect.KindHeaderConverter)
	if plugin == nil {
		return HeaderConverter{}
	}
	config, ok := b.parse(&plugin.PluginInfo, props, headerConverter+".")
	if !ok {
		return HeaderConverter{}
	}
	c, err := plugin.NewHeader(connect.ConverterContext{Config: config, Log: b.o.Log, Warnings: b.o.Warnings, Stopping: b.o.Stopping})
	if err != nil {
		b.fail(connect.ConfigError{Key: headerConverter, Value: class, Rule: err.Error()})
		return HeaderConverter{}
	}
	b.made(headerConverter, c)
	return HeaderConverter{c, plugin.Class}
}

// findConverter finds the plugin of a converter of a kind: connect.KindConverter or connect.KindHeaderConverter.
func (b *builder) findConverter(key, class string, kind connect.PluginKind) *connect.ConverterPlugin {
	p := b.o.Plugins.Converter(class)
	switch {
	case class == "":
		b.fail(connect.ConfigError{Key: key, Rule: "neither the connector nor the worker sets it"})
	case p == nil:
		b.missingClass(key, class, Classes(b.o.Plugins, kind))
	case kind == connect.KindConverter && p.New == nil || kind == connect.KindHeaderConverter && p.NewHeader == nil:
		b.fail(connect.ConfigError{Key: key, Value: class, Rule: "Class " + class + " does not implement this type of converter"})
	default:
		return p
	}
	return nil
}

func fingerprint(class string, props map[string]string) string {
	var s strings.Builder
	s.WriteString(class)
	for _, k := range slices.Sorted(maps.Keys(props)) {
		fmt.Fprintf(&s, "\x00%s=%s", k, props[k])
	}
	return s.String()
}

// ByteArrayConverter, and the converters that replace it where a transform needs fields.
const (
	classByteArray = "org.apache.kafka.connect.converters.ByteArrayConverter"
	jsonClass      = "org.apache.kafka.connect.json.JsonConverter"
	stringClass    = "org.apache.kafka.connect.storage.StringConverter"
)

// needsFields reports whether one of the transforms is of no use for records without fields.
func needsFields(plugins *connect.Plugins, config map[string]string) bool {
	for _, alias := range strings.Split(config[keyTransforms], ",") {
		if t := plugins.Transform(config["transforms."+strings.TrimSpace(alias)+".type"]); t != nil && t.NeedsFields {
			return true
		}
	}
	return false
}

// fieldConverters replaces the converters that copy bytes by default. Those that the user has set stay.
// Keys are read as strings, since most are no JSON, but a transform may write keys with fields: the result
// says that keys are to be written by textKeys.
func fieldConverters(props, config map[string]string) (textKeys bool) {
	for _, key := range []string{keyConverter, valueConverter} {
		if config[key] != "" || props[key] != classByteArray {
			continue
		}
		props[key] = jsonClass
		if config[key+".schemas.enable"] == "" {
			props[key+".schemas.enable"] = "false"
		}
		if key == keyConverter && config[sourceKeyConverter] == "" {
			props[sourceKeyConverter] = stringClass
			textKeys = true
		}
	}
	return textKeys
}

// textKeys writes strings as they are, and everything else as JSON. Keys are read as strings by default, so a
// key that no transform changes keeps its bytes, and with them its partition.
type textKeys struct{ connect.Converter }

func (k textKeys) FromConnect(dst []byte, topic string, s *connect.Schema, v connect.Value) (out []byte, null bool, err error) {
	if v.Kind() == connect.KindString {
		return append(dst, v.Bytes()...), false, nil
	}
	return k.Converter.FromConnect(dst, topic, s, v)
}
