// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/state"
	"github.com/connectd/connectd/internal/java/javaregex"
)

// Options are the input of Build. Config and Plugins are required.
type Options struct {
	Connector string
	// Task is the number of the task, and Tasks how many the connector has; 0 counts as 1.
	Task, Tasks int
	// Group is group.id of the worker, the prefix of transactional ids and changelogs.
	Group string
	// Config is the connector's configuration with resolved placeholders. TaskConfig is what
	// Connector.Tasks returned for this task; for the keys of the plugin it has precedence.
	Config, TaskConfig map[string]string
	Plugins            *connect.Plugins
	Worker             Worker
	Purpose            Purpose
	// Log and Warnings are those of the plugins; nil for none.
	Log      *slog.Logger
	Warnings *connect.Warnings
	// Stopping ends the requests of converters and transforms; nil if they never run.
	Stopping context.Context
}

// Purpose says what a plan is built for.
type Purpose uint8

// Only ToRun lets plugins connect to other systems when they are created.
const (
	ToRun Purpose = iota
	ToValidate
	// ToDescribe is for questions about the steps of a connector, such as which state they have. It ignores mistakes in the
	// settings of the connector's plugin, converters and clients, so the plan cannot be run.
	ToDescribe
)

// Build reads a configuration and creates its converters and transforms. It returns all mistakes at once, as
// connect.ConfigErrors; any other error is a panic of a plugin. The caller closes the plan.
func Build(o Options) (*Plan, error) {
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	o.Worker.setDefaults()
	p := &Plan{Connector: o.Connector, Task: o.Task, Tasks: max(o.Tasks, 1), Group: o.Group, Worker: o.Worker, options: o}
	b := builder{o: &p.options, p: p}
	if err := connect.Guard(b.build); err != nil {
		p.Close()
		return nil, err
	}
	return p, nil
}

// builder fills a plan and collects the mistakes in its configuration.
type builder struct {
	o         *Options
	p         *Plan
	framework connect.Config // the keys of ConnectorKeys
	errs      connect.ConfigErrors
}

func (b *builder) build() error {
	kind, info, defaults := b.connector()
	if info == nil {
		return b.errs
	}
	textKeys := b.properties(defaults)
	b.framework, b.errs = ConnectorKeys(kind).Parse(b.p.props)
	b.steps()
	ofSteps := len(b.errs)
	own := maps.Clone(b.p.props)
	maps.Copy(own, b.o.TaskConfig)
	b.p.Config, _ = b.parse(info, own, "")
	b.rules(kind)
	b.converters(textKeys)
	b.delivery()
	if b.o.Purpose == ToDescribe {
		b.errs = b.errs[:ofSteps]
	}
	if len(b.errs) > 0 {
		seen := map[connect.ConfigError]bool{} // a predicate is created for each step that uses it
		return connect.ConfigErrors(slices.DeleteFunc(b.errs, func(e connect.ConfigError) bool {
			twice := seen[e]
			seen[e] = true
			return twice
		}))
	}
	b.settings()
	return nil
}

// connector finds the plugin of the connector's class.
func (b *builder) connector() (connect.PluginKind, *connect.PluginInfo, map[string]string) {
	p, plugins, class := b.p, b.o.Plugins, b.o.Config[keyClass]
	if p.Source = plugins.Source(class); p.Source != nil {
		return connect.KindSource, &p.Source.PluginInfo, p.Source.Defaults
	}
	if p.Sink = plugins.Sink(class); p.Sink != nil {
		return connect.KindSink, &p.Sink.PluginInfo, p.Sink.Defaults
	}
	b.fail(classError(keyClass, class, "there is no connector of this name", append(Classes(plugins, connect.KindSource), Classes(plugins, connect.KindSink)...)))
	return "", nil, nil
}

// properties lays the configuration over the defaults of the plugin. The result is that of fieldConverters.
func (b *builder) properties(defaults map[string]string) (textKeys bool) {
	config := b.o.Config
	fields := b.p.Source != nil && needsFields(b.o.Plugins, config)
	if b.p.props = config; len(defaults) > 0 || fields { // otherwise all tasks share them
		b.p.props = make(map[string]string, len(config))
		maps.Copy(b.p.props, defaults)
		maps.Copy(b.p.props, config)
	}
	return fields && fieldConverters(b.p.props, config)
}

// settings copies the settings of the framework, once they are known to be valid.
func (b *builder) settings() {
	p, c := b.p, b.framework
	p.Errors = Errors{
		Tolerant: c.String(keyTolerance) == "all", Log: c.Bool(keyLogEnable), LogMessages: c.Bool(keyLogMessages),
		RetryTimeout: c.Millis(keyRetryTimeout), RetryMaxDelay: c.Millis(keyRetryDelayMax),
		Topic: c.String(keyErrorTopic), Headers: c.Bool(keyErrorHeaders),
		Replication: int16(c.Int(keyErrorReplication)), ReplicationSet: c.Has(keyErrorReplication),
	}
	p.StateStore, p.KeepState = state.Kind(c.String(keyStateStore)), c.String(keyOffsetsMissing) == keepState
	if p.MemoryLimit = p.Worker.ConnectorMemory; !c.IsNull(keyMemory) {
		p.MemoryLimit = c.Int64(keyMemory)
	}
	if p.Sink != nil {
		p.Transactional = p.Stateful()
		if p.Topics = c.List(keyTopics); len(p.Topics) == 0 {
			p.TopicsPattern, _ = javaregex.Compile(c.String(keyTopicsRegex)) // the key has checked it
		}
		return
	}
	p.Transactional = !p.Worker.NoTransactions && c.String(keyDelivery) != atLeastOnce
	p.MaxIdle, p.Boundary = c.Millis(keyMaxIdle), c.String(keyBoundary)
	if p.BoundaryInterval = p.Worker.FlushInterval; !c.IsNull(keyBoundaryInterval) {
		p.BoundaryInterval = c.Millis(keyBoundaryInterval)
	}
}

// made notes a plugin that was created for a key, so that it is closed with the plan.
func (b *builder) made(key string, plugin any) {
	if c, ok := plugin.(connect.Closer); ok {
		b.p.closers = append(b.p.closers, named{c, key})
	}
}

func (b *builder) fail(e connect.ConfigError) { b.errs = append(b.errs, e) }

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

// missingClass refuses a class as Kafka Connect 4.3 does. An empty one is refused by its key.
func (b *builder) missingClass(key, class string, known []string) {
	if class != "" {
		b.fail(classError(key, class, "Class "+class+" could not be found.", known))
	}
}

// classError returns the error for an unknown class, with the nearest of the known ones.
func classError(key, class, rule string, known []string) connect.ConfigError {
	e := connect.ConfigError{Key: key, Value: class, Rule: rule, Hint: connect.AlternativeTo(class)}
	for i := range known {
		known[i] = connect.SimpleName(known[i])
	}
	if near := connect.Nearest(connect.SimpleName(class), known); near != "" && e.Hint == "" {
		e.Hint = "did you mean " + near + "?"
	}
	return e
}

// Classes returns the classes of the plugins of a kind, in their order.
func Classes(p *connect.Plugins, kind connect.PluginKind) (out []string) {
	add := func(is bool, info *connect.PluginInfo) {
		if is {
			out = append(out, info.Class)
		}
	}
	for i := range p.Sources {
		add(kind == connect.KindSource, &p.Sources[i].PluginInfo)
	}
	for i := range p.Sinks {
		add(kind == connect.KindSink, &p.Sinks[i].PluginInfo)
	}
	for i := range p.Transforms {
		add(kind == connect.KindTransformation, &p.Transforms[i].PluginInfo)
	}
	for i := range p.Predicates {
		add(kind == connect.KindPredicate, &p.Predicates[i].PluginInfo)
	}
	for i := range p.Converters {
		c := &p.Converters[i]
		add(kind == connect.KindConverter && c.New != nil || kind == connect.KindHeaderConverter && c.NewHeader != nil, &c.PluginInfo)
	}
	return out
}

// rules checks what does not belong to a single plugin: rules that involve several keys, topic creation,
// client settings, and unresolved placeholders.
func (b *builder) rules(kind connect.PluginKind) {
	b.errs = append(b.errs, checkRules(kind, b.p.props)...)
	if kind == connect.KindSource {
		var errs connect.ConfigErrors
		b.p.Creation, errs = parseTopicCreation(b.p.props, !b.o.Worker.NoTopicCreation)
		b.errs = append(b.errs, errs...)
	} else {
		b.client(b.o.Worker.Consumer, consumerOverride)
	}
	b.client(b.o.Worker.Producer, producerOverride)
	for _, key := range []string{keyErrorTopic, "topic"} { // the tasks of sources check all others when they write
		if key == "topic" && b.p.props["target.cluster.bootstrap.servers"] != "" {
			continue
		}
		topic := strings.TrimSpace(b.p.props[key])
		if why := b.o.Worker.Reserved(topic); why != "" && topic != "" {
			b.fail(connect.ConfigError{Key: key, Value: topic, Rule: "this topic " + why, Hint: "write to another one"})
		}
	}
	for _, key := range connect.Unresolved(b.o.Config) {
		b.o.Warnings.Set(PlaceholderUnresolved, key, "The value of "+key+" contains a placeholder ${provider:key} that no config provider resolved. "+
			"It is used literally. Set the value, or add the provider to config.providers of the worker.")
	}
}

// delivery refuses stateful transforms without transactions, since state and offsets could then differ.
func (b *builder) delivery() {
	if b.o.Worker.NoTransactions {
		b.withoutTransactions()
		return
	}
	if b.p.Source == nil || b.framework.String(keyDelivery) != atLeastOnce || !b.p.Stateful() {
		return
	}
	b.fail(connect.ConfigError{Key: keyDelivery, Value: atLeastOnce, Rule: "a transform keeps state, which needs transactions",
		Hint: "use " + exactlyOnce + ", or remove the transform " + b.p.StateSteps()[0].Alias})
}

// withoutTransactions refuses what the connector can only do with transactions, if the cluster has none.
func (b *builder) withoutTransactions() {
	const rule = "this needs transactions, which the Kafka cluster of the worker does not support"
	for key, value := range map[string]string{keyDelivery: exactlyOnce, keyExactlyOnce: "required"} {
		if b.p.Source != nil && strings.EqualFold(b.p.props[key], value) {
			b.fail(connect.ConfigError{Key: key, Value: value, Rule: rule, Hint: "remove the setting for delivery at least once"})
		}
	}
	if b.p.Stateful() {
		s := b.p.StateSteps()[0]
		b.fail(connect.ConfigError{Key: "transforms." + s.Alias + ".type", Value: b.p.props["transforms."+s.Alias+".type"], Rule: "the transform keeps state; " + rule,
			Hint: "run the connector on a worker with another cluster, which reads this one with source.cluster.bootstrap.servers"})
	}
}
