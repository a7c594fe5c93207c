// SPDX-License-Identifier: Apache-2.0

package runtime

import (
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"

	"github.com/connectd/connectd/connect"
)

// codec is a converter with its class.
type codec struct {
	connect.Converter
	class string
	// fingerprint is equal for converters with the same class and configuration: one of them encodes
	// what another has decoded to the same bytes.
	fingerprint string
	// withHeaders is the converter if it needs headers too; nil otherwise.
	withHeaders connect.HeaderAwareConverter
}

// decode converts the bytes of a key or value. header returns a header of the record.
func (c *codec) decode(a *connect.Arena, topic string, header func(string) []byte, data []byte) (*connect.Schema, connect.Value, error) {
	if c.withHeaders != nil {
		return c.withHeaders.ToConnectWithHeaders(a, topic, header, data)
	}
	return c.ToConnect(a, topic, data)
}

// headerCodec is a header converter with its class.
type headerCodec struct {
	connect.HeaderConverter
	class string
}

// parts are the plugins of a task and their configuration.
type parts struct {
	class  string // of the connector
	source *connect.SourcePlugin
	sink   *connect.SinkPlugin
	// props are the connector's properties over the plugin's defaults.
	props map[string]string
	// framework has the keys of ConnectorKeys, plugin those of the connector itself.
	framework, plugin connect.Config

	key, value codec // for the records that are written, or that a sink reads
	// textKeys says that the converters for keys are those of fieldConverters.
	textKeys bool
	header   headerCodec
	// inKey and inValue decode the records of a source that reads bytes; empty for other sources.
	inKey, inValue codec
	chain          *chain
	// sideKeys and sideValues read the topics of side inputs.
	sideKeys, sideValues map[entry]codec
}

// build creates connector, converters and transforms. It returns all mistakes in the configuration at once.
func build(o *TaskOptions) (*parts, error) {
	p := &parts{class: o.Config[keyClass]}
	kind, info, defaults, err := p.find(o.Plugins)
	if err != nil {
		return nil, err
	}
	fields := p.source != nil && needsFields(o.Plugins, o.Config)
	if p.props = o.Config; len(defaults) > 0 || fields { // otherwise all tasks share them
		p.props = maps.Clone(defaults)
		if p.props == nil {
			p.props = make(map[string]string, len(o.Config))
		}
		maps.Copy(p.props, o.Config)
	}
	if fields {
		p.fieldConverters(o.Config)
	}
	var errs, more connect.ConfigErrors
	p.framework, errs = ConnectorKeys(kind).Parse(p.props)
	own := maps.Clone(p.props)
	maps.Copy(own, o.TaskConfig)
	p.plugin, more = info.Config.Parse(own)
	b := builder{o: o, p: p, errs: append(errs, more...)}
	if len(more) == 0 && info.Validate != nil {
		b.errs = append(b.errs, info.Validate(p.plugin)...)
	}
	b.rules(kind)
	b.converters()
	b.chain()
	b.sideConverters()
	b.delivery()
	if len(b.errs) > 0 {
		p.chain.close(o.Log)
		return nil, b.errs
	}
	return p, nil
}

// find finds the plugin of the connector's class.
func (p *parts) find(plugins *connect.Plugins) (connect.PluginKind, *connect.PluginInfo, map[string]string, error) {
	if p.source = plugins.Source(p.class); p.source != nil {
		return connect.KindSource, &p.source.PluginInfo, p.source.Defaults, nil
	}
	if p.sink = plugins.Sink(p.class); p.sink != nil {
		return connect.KindSink, &p.sink.PluginInfo, p.sink.Defaults, nil
	}
	var names []string
	for i := range plugins.Sources {
		names = append(names, connect.SimpleName(plugins.Sources[i].Class))
	}
	for i := range plugins.Sinks {
		names = append(names, connect.SimpleName(plugins.Sinks[i].Class))
	}
	return "", nil, nil, connect.ConfigErrors{unknownPlugin(keyClass, p.class, "connector", names)}
}

func unknownPlugin(key, name, what string, known []string) connect.ConfigError {
	e := connect.ConfigError{Key: key, Value: name, Rule: "there is no " + what + " of this name"}
	if e.Hint = connect.AlternativeTo(name); e.Hint != "" {
		return e
	}
	if near := connect.Nearest(connect.SimpleName(name), known); near != "" {
		e.Hint = "did you mean " + near + "?"
	} else {
		slices.Sort(known)
		e.Hint = "available: " + strings.Join(known, ", ")
	}
	return e
}

// builder creates the parts and collects the mistakes in their configuration.
type builder struct {
	o    *TaskOptions
	p    *parts
	errs connect.ConfigErrors
}

func (b *builder) fail(e connect.ConfigError) { b.errs = append(b.errs, e) }

func (b *builder) log() *slog.Logger { return b.o.Log }

func (b *builder) converters() {
	b.p.key = b.converter(keyConverter, true)
	b.p.value = b.converter(valueConverter, false)
	b.p.header = b.headers()
	if b.p.source == nil {
		return
	}
	inKey, inValue := b.p.key, b.p.value
	if b.p.props[sourceKeyConverter] != "" {
		inKey = b.converter(sourceKeyConverter, true)
	}
	if b.p.props[sourceValConverter] != "" {
		inValue = b.converter(sourceValConverter, false)
	}
	if b.p.source.UsesConverters {
		b.p.inKey, b.p.inValue = inKey, inValue
	}
	if b.p.textKeys {
		b.p.key.Converter = textKeys{b.p.key.Converter}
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

func (b *builder) converter(key string, isKey bool) codec {
	class, props := b.converterConfig(key)
	return b.newCodec(key, class, props, isKey)
}

// newCodec makes a converter, which key names in errors.
func (b *builder) newCodec(key, class string, props map[string]string, isKey bool) codec {
	plugin := b.findConverter(key, class, func(p *connect.ConverterPlugin) bool { return p.New != nil })
	if plugin == nil {
		return codec{}
	}
	config, ok := b.parse(&plugin.PluginInfo, props, key+".")
	if !ok {
		return codec{}
	}
	c, err := plugin.New(connect.ConverterContext{Key: isKey, Config: config, Log: b.log(), Warnings: b.o.warnings, Stopping: b.o.stopping})
	if err != nil {
		b.fail(connect.ConfigError{Key: key, Value: class, Rule: err.Error()})
		return codec{}
	}
	withHeaders, _ := c.(connect.HeaderAwareConverter)
	return codec{c, plugin.Class, fingerprint(plugin.Class, props), withHeaders}
}

func (b *builder) headers() headerCodec {
	class, props := b.converterConfig(headerConverter)
	if class == "" {
		class = "org.apache.kafka.connect.storage.SimpleHeaderConverter"
	}
	plugin := b.findConverter(headerConverter, class, func(p *connect.ConverterPlugin) bool { return p.NewHeader != nil })
	if plugin == nil {
		return headerCodec{}
	}
	config, ok := b.parse(&plugin.PluginInfo, props, headerConverter+".")
	if !ok {
		return headerCodec{}
	}
	c, err := plugin.NewHeader(connect.ConverterContext{Config: config, Log: b.log(), Warnings: b.o.warnings, Stopping: b.o.stopping})
	if err != nil {
		b.fail(connect.ConfigError{Key: headerConverter, Value: class, Rule: err.Error()})
		return headerCodec{}
	}
	return headerCodec{c, plugin.Class}
}

func (b *builder) findConverter(key, class string, able func(*connect.ConverterPlugin) bool) *connect.ConverterPlugin {
	all := b.o.Plugins.Converters
	var names []string
	for i := range all {
		if !able(&all[i]) {
			continue
		}
		if all[i].Matches(connect.KindConverter, class) || all[i].Matches(connect.KindHeaderConverter, class) {
			return &all[i]
		}
		names = append(names, connect.SimpleName(all[i].Class))
	}
	b.fail(unknownPlugin(key, class, "converter", names))
	return nil
}

// parse parses and validates the properties of a plugin. It reports mistakes with the full names of the
// keys, which begin with prefix.
func (b *builder) parse(part *connect.PluginInfo, props map[string]string, prefix string) (connect.Config, bool) {
	config, errs := part.Config.Parse(props)
	if len(errs) == 0 && part.Validate != nil {
		errs = part.Validate(config)
	}
	b.errs = append(b.errs, errs.WithKeyPrefix(prefix)...)
	return config, len(errs) == 0
}

func fingerprint(class string, props map[string]string) string {
	var s strings.Builder
	s.WriteString(class)
	for _, k := range slices.Sorted(maps.Keys(props)) {
		fmt.Fprintf(&s, "\x00%s=%s", k, props[k])
	}
	return s.String()
}

// chain creates transforms and predicates.
func (b *builder) chain() {
	b.p.chain = &chain{taps: b.o.Taps, task: b.o.Task}
	used := map[string]bool{}
	for _, alias := range b.p.framework.List(keyTransforms) {
		if s, ok := b.step(alias); ok {
			b.p.chain.add(s)
		}
		used[b.p.props["transforms."+alias+".predicate"]] = true
	}
	for _, alias := range b.p.framework.List(keyPredicates) {
		if !used[alias] {
			unused, _ := b.predicate(keyPredicates, alias) // its configuration is validated as well
			closePart(unused, alias, b.o.Log)
		}
	}
}

// delivery refuses stateful transforms without transactions, since state and offsets could then differ.
func (b *builder) delivery() {
	if b.o.Worker.NoTransactions {
		b.withoutTransactions()
		return
	}
	if b.p.source == nil || b.p.framework.String(keyDelivery) != atLeastOnce || !b.p.chain.stateful() {
		return
	}
	b.fail(connect.ConfigError{Key: keyDelivery, Value: atLeastOnce, Rule: "a transform keeps state, which needs transactions",
		Hint: "use " + exactlyOnce + ", or remove the transform " + b.p.chain.stateSteps()[0].Alias})
}

// withoutTransactions refuses what the connector can only do with transactions, if the cluster has none.
func (b *builder) withoutTransactions() {
	const rule = "this needs transactions, which the Kafka cluster of the worker does not support"
	for key, value := range map[string]string{keyDelivery: exactlyOnce, keyExactlyOnce: "required"} {
		if b.p.source != nil && strings.EqualFold(b.p.props[key], value) {
			b.fail(connect.ConfigError{Key: key, Value: value, Rule: rule, Hint: "remove the setting for delivery at least once"})
		}
	}
	if b.p.chain.stateful() {
		s := b.p.chain.stateSteps()[0]
		b.fail(connect.ConfigError{Key: "transforms." + s.Alias + ".type", Value: b.p.props["transforms."+s.Alias+".type"], Rule: "the transform keeps state; " + rule,
			Hint: "run the connector on a worker with another cluster, which reads this one with source.cluster.bootstrap.servers"})
	}
}

func (b *builder) step(alias string) (step, bool) {
	prefix := "transforms." + alias + "."
	frame, errs := connect.Define(TransformKeys(alias)...).Parse(b.p.props)
	if len(errs) > 0 {
		b.errs = append(b.errs, errs...)
		return step{}, false
	}
	class := frame.String(prefix + "type")
	plugin := b.o.Plugins.Transform(class)
	if plugin == nil {
		var names []string
		for i := range b.o.Plugins.Transforms {
			names = append(names, connect.SimpleName(b.o.Plugins.Transforms[i].Class))
		}
		b.fail(unknownPlugin(prefix+"type", class, "transform", names))
		return step{}, false
	}
	config, ok := b.parse(&plugin.PluginInfo, connect.WithPrefix(b.p.props, prefix), prefix)
	if !ok {
		return step{}, false
	}
	t, err := plugin.New(connect.TransformContext{
		Connector: b.o.Connector, Task: b.o.Task, Alias: alias, Config: config, Log: b.log(), Warnings: b.o.warnings, Stopping: b.o.stopping, Offline: b.o.Offline,
		Repartitioned: b.p.chain.repartitions(),
	})
	if err != nil {
		b.fail(connect.ConfigError{Key: prefix + "type", Value: class, Rule: err.Error()})
		return step{}, false
	}
	declared := connect.DeclarationOf(t)
	if err := declared.Check(t); err != nil {
		b.fail(connect.ConfigError{Key: prefix + "type", Value: class, Rule: err.Error(), Hint: "report this to the author of the plugin"})
		closePart(t, alias, b.o.Log)
		return step{}, false
	}
	s := step{alias: alias, class: plugin.Class, transform: t, declared: declared, routes: plugin.Routes, stateName: frame.String(prefix + "state.name"), allowEmpty: frame.String(prefix+StateMissing) == stateEmpty}
	s.negate = frame.Bool(prefix + "negate")
	if name := frame.String(prefix + "predicate"); name != "" {
		s.predicate, s.predicateClass = b.predicate(prefix+"predicate", name)
	} else if s.negate {
		b.fail(connect.ConfigError{Key: prefix + "type", Value: class, Rule: "negate is set without a predicate", Hint: "set " + prefix + "predicate, or remove " + prefix + "negate"})
	}
	return s, true
}

func (b *builder) predicate(key, alias string) (connect.Predicate, string) {
	declared := b.p.framework.List(keyPredicates)
	if !slices.Contains(declared, alias) {
		e := connect.ConfigError{Key: key, Value: alias, Rule: "it is not listed in predicates"}
		if near := connect.Nearest(alias, declared); near != "" {
			e.Hint = "did you mean " + near + "?"
		}
		b.fail(e)
		return nil, ""
	}
	prefix := "predicates." + alias + "."
	class := b.p.props[prefix+"type"]
	plugin := b.o.Plugins.Predicate(class)
	if plugin == nil {
		var names []string
		for i := range b.o.Plugins.Predicates {
			names = append(names, connect.SimpleName(b.o.Plugins.Predicates[i].Class))
		}
		b.fail(unknownPlugin(prefix+"type", class, "predicate", names))
		return nil, ""
	}
	config, ok := b.parse(&plugin.PluginInfo, connect.WithPrefix(b.p.props, prefix), prefix)
	if !ok {
		return nil, ""
	}
	p, err := plugin.New(connect.TransformContext{Connector: b.o.Connector, Task: b.o.Task, Alias: alias, Config: config, Log: b.log(), Warnings: b.o.warnings, Stopping: b.o.stopping, Offline: b.o.Offline})
	if err != nil {
		b.fail(connect.ConfigError{Key: prefix + "type", Value: class, Rule: err.Error()})
		return nil, ""
	}
	return p, plugin.Class
}

// connectorClass returns the class of the connector.
func (p *parts) connectorClass() string {
	if p.source != nil {
		return p.source.Class
	}
	return p.sink.Class
}
