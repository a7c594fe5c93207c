// SPDX-License-Identifier: Apache-2.0

package connect

import (
	"context"
	"io"
	"iter"
	"log/slog"
	"strings"
)

// PluginKind is the kind of a plugin, as GET /connector-plugins returns it.
type PluginKind string

// The kinds of plugins.
const (
	KindSink            PluginKind = "sink"
	KindSource          PluginKind = "source"
	KindTransformation  PluginKind = "transformation"
	KindPredicate       PluginKind = "predicate"
	KindConverter       PluginKind = "converter"
	KindHeaderConverter PluginKind = "header_converter"
)

// PluginInfo describes what all kinds of plugins have in common.
type PluginInfo struct {
	// Class is the name that is displayed: the Java class name if Kafka Connect, Debezium or
	// Confluent have the same plugin, otherwise a short name.
	Class string
	// Aliases are further names. Users may also write the part of any name after its last dot, with
	// or without the suffix of its kind, such as Connector or Converter.
	Aliases []string
	Version string
	// Doc describes the plugin in one sentence.
	Doc string
	// Config declares the plugin's own keys. Keys of the framework and the prefix under which the
	// plugin is configured, such as transforms.NAME., are not part of it.
	Config *ConfigDef
	// Prefixes are the beginnings of keys that the user completes, such as
	// column.mask.with.4.chars.
	Prefixes []string
	// Renamed has the present names of keys by those of earlier versions, which have no effect. It is used for hints.
	Renamed map[string]string
	// Validate checks rules that involve several keys. It must not access other systems. It is
	// optional.
	Validate func(Config) ConfigErrors
}

// SourcePlugin describes a source connector.
type SourcePlugin struct {
	PluginInfo
	// Defaults are values for keys of the framework, such as header.converter, that apply if the
	// user does not set them.
	Defaults map[string]string
	New      func() Connector
	NewTask  func() SourceTask
	// CheckOffset validates a source offset that an operator wants to store with PATCH
	// /connectors/{name}/offsets. If it is nil, every offset is accepted.
	CheckOffset func(p Position) error
	// TranslateOffset returns a stored source offset for a copy of the worker's Kafka cluster, where the same records
	// have other offsets; a null Offset drops it. translate returns the new offset for a consumer offset, and false if
	// the topic does not exist. An error prevents the migration. TranslateOffset is nil for sources whose offsets do
	// not refer to topics of the worker's cluster.
	TranslateOffset func(c Config, p Position, translate OffsetTranslator) (Position, error)
	// Probe checks the configuration against external systems, such as a server or a file. It is optional.
	Probe func(ctx context.Context, c Config) ConfigErrors
	// Resources declares what the connector uses exclusively or leaves in other systems. It is optional.
	Resources *Resources
	// Doctor writes the report of `connectd doctor`, which otherwise shows the errors of Probe:
	// what it found and how to fix it. It must not change anything. The secrets in props are
	// resolved. fatal means that the connector would not start or would lose data. It is optional.
	Doctor func(ctx context.Context, props map[string]string, w io.Writer) (fatal bool, err error)
	// InputTopics returns the topics that the connector reads and their numbers of partitions,
	// without those that do not exist yet. own are the client properties of the worker's Kafka
	// cluster. It is nil for sources that do not read from Kafka.
	InputTopics func(ctx context.Context, c Config, own map[string]string) (map[string]int32, error)
	// OutputTopic returns the topic that records of an input topic go to. Transforms that read
	// further topics send there what no record of the connector led to. It is nil for sources
	// that read something else.
	OutputTopic func(c Config, input string) string
	// UsesConverters means that the task supplies raw bytes in Record.RawKey and RawValue, which
	// the engine deserializes with source.key.converter and source.value.converter.
	UsesConverters bool
	// OriginKey is the setting that names where the records come from, such as topic.prefix; "" for none. The worker then
	// remembers the topics of each origin, also after connectors and offsets are deleted, for SourceTaskContext.EarlierTopics.
	OriginKey string
}

// OffsetTranslator returns the offset that a record has on another cluster, and whether its topic exists there.
type OffsetTranslator func(at TopicOffset) (offset int64, exists bool)

// SinkPlugin describes a sink connector. Its fields have the same meaning as those of
// [SourcePlugin].
type SinkPlugin struct {
	PluginInfo
	Defaults map[string]string
	New      func() Connector
	NewTask  func() SinkTask
	// HoldsOutput means that readers see nothing of a Put before the next Flush, as with a transaction, and that Flush is
	// cheap. The engine then flushes whenever the task has caught up with its topics, and once a second otherwise.
	HoldsOutput bool
	Probe       func(ctx context.Context, c Config) ConfigErrors
	Resources   *Resources
}

// TransformContext is what the engine passes to a new transform or predicate.
type TransformContext struct {
	Connector string
	Task      int
	Alias     string
	Config    Config
	Log       *slog.Logger
	// Warnings receives problems that users must know about although the task keeps running.
	Warnings *Warnings
	// Stopping ends when the task is stopped, and with it the requests to other systems. It can be nil.
	Stopping context.Context
	// Offline means that the instance only serves to validate its configuration. It will not
	// process records and must not access other systems.
	Offline bool
	// Repartitioned means that the records come from a [Repartition] before the transform. Their
	// times may be ahead of State.StreamTime, which is that of the slowest partition.
	Repartitioned bool
}

// TransformPlugin describes a transform. Java classes with the variants $Key and $Value are two
// plugins.
type TransformPlugin struct {
	PluginInfo
	// NeedsFields means that records without fields are of no use to the transform. A source that
	// copies bytes unless converters are set then reads and writes JSON without schemas instead, and
	// reads keys as strings.
	NeedsFields bool
	// Routes means that the transform may change the topic of a record. The copies of a [TopicCopier] are then created
	// with their first records, not in advance.
	Routes bool
	New    func(t TransformContext) (Transform, error)
}

// PredicatePlugin describes a predicate.
type PredicatePlugin struct {
	PluginInfo
	New func(t TransformContext) (Predicate, error)
}

// ConverterContext is what the engine passes to a new converter.
type ConverterContext struct {
	// Key is true for a converter of keys and false for one of values.
	Key    bool
	Config Config
	Log    *slog.Logger
	// Warnings receives problems that users must know about although the task keeps running.
	Warnings *Warnings
	// Stopping ends when the task is stopped, and with it the requests to other systems. It can be nil.
	Stopping context.Context
}

// ConverterPlugin describes a converter for keys and values (New), for headers (NewHeader), or for
// both. One of the two may be nil.
type ConverterPlugin struct {
	PluginInfo
	New       func(c ConverterContext) (Converter, error)
	NewHeader func(c ConverterContext) (HeaderConverter, error)
}

// Plugins lists everything that a binary can run. There is no registration: main creates the list,
// and nothing changes it afterwards.
type Plugins struct {
	Sources    []SourcePlugin
	Sinks      []SinkPlugin
	Transforms []TransformPlugin
	Predicates []PredicatePlugin
	Converters []ConverterPlugin
}

// All iterates over the plugins of all kinds. A converter that also converts headers is returned
// once, with KindConverter.
func (p *Plugins) All() iter.Seq2[PluginKind, *PluginInfo] {
	return func(yield func(PluginKind, *PluginInfo) bool) {
		more := true
		for i := 0; more && i < len(p.Sources); i++ {
			more = yield(KindSource, &p.Sources[i].PluginInfo)
		}
		for i := 0; more && i < len(p.Sinks); i++ {
			more = yield(KindSink, &p.Sinks[i].PluginInfo)
		}
		for i := 0; more && i < len(p.Transforms); i++ {
			more = yield(KindTransformation, &p.Transforms[i].PluginInfo)
		}
		for i := 0; more && i < len(p.Predicates); i++ {
			more = yield(KindPredicate, &p.Predicates[i].PluginInfo)
		}
		for i := 0; more && i < len(p.Converters); i++ {
			more = yield(KindConverter, &p.Converters[i].PluginInfo)
		}
	}
}

// nameSuffixes are the suffixes of class names that Kafka Connect lets users omit.
var nameSuffixes = map[PluginKind]string{
	KindSink: "Connector", KindSource: "Connector", KindConverter: "Converter", KindHeaderConverter: "Converter",
	KindTransformation: "Transformation", KindPredicate: "Predicate",
}

// Matches reports whether users may call the plugin name: one of its names in full, without the
// package, or without the package and the suffix of its kind. The comparison is case-sensitive.
func (p *PluginInfo) Matches(kind PluginKind, name string) bool {
	if matchesName(p.Class, kind, name) {
		return true
	}
	for _, a := range p.Aliases {
		if matchesName(a, kind, name) {
			return true
		}
	}
	return false
}

func matchesName(full string, kind PluginKind, name string) bool {
	simple := SimpleName(full)
	return name == full || name == simple || name == strings.TrimSuffix(simple, nameSuffixes[kind])
}

// SimpleName returns the part of a class name after the last dot.
func SimpleName(class string) string { return class[strings.LastIndexByte(class, '.')+1:] }

// Source returns the source connector with this name (see [PluginInfo.Matches]), or nil.
func (p *Plugins) Source(name string) *SourcePlugin {
	for i := range p.Sources {
		if p.Sources[i].Matches(KindSource, name) {
			return &p.Sources[i]
		}
	}
	return nil
}

// Sink returns the sink connector with this name, or nil.
func (p *Plugins) Sink(name string) *SinkPlugin {
	for i := range p.Sinks {
		if p.Sinks[i].Matches(KindSink, name) {
			return &p.Sinks[i]
		}
	}
	return nil
}

// Transform returns the transform with this name, or nil.
func (p *Plugins) Transform(name string) *TransformPlugin {
	for i := range p.Transforms {
		if p.Transforms[i].Matches(KindTransformation, name) {
			return &p.Transforms[i]
		}
	}
	return nil
}

// Predicate returns the predicate with this name, or nil.
func (p *Plugins) Predicate(name string) *PredicatePlugin {
	for i := range p.Predicates {
		if p.Predicates[i].Matches(KindPredicate, name) {
			return &p.Predicates[i]
		}
	}
	return nil
}

// Converter returns the converter with this name, or nil.
func (p *Plugins) Converter(name string) *ConverterPlugin {
	for i := range p.Converters {
		if p.Converters[i].Matches(KindConverter, name) {
			return &p.Converters[i]
		}
	}
	return nil
}

// alternatives are hints for classes of Debezium 3.7, Kafka Connect 4.3 and Confluent that connectd
// does not have.
var alternatives = map[string]string{
	"io.debezium.transforms.partitions.PartitionRouting": "set message.key.columns of the connector to the columns that determine the partition; tables where they are not part of the primary key need REPLICA IDENTITY FULL, so that deletes go to the same partition as their rows",
}

// AlternativeTo returns a hint what to use instead of a Java class that connectd does not have, or
// "" if there is none.
func AlternativeTo(class string) string { return alternatives[class] }

// Closer is implemented by transforms, predicates and converters that hold resources. Close is
// called once, when the task stops.
type Closer interface{ Close() error }
