// SPDX-License-Identifier: Apache-2.0

package debezium

import (
	"fmt"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/debezium"
	"github.com/connectd/connectd/internal/java/javaregex"
	"github.com/connectd/connectd/transforms/internal/compat"
	"github.com/connectd/connectd/transforms/internal/reshape"
)

// byTablePlugins returns ByLogicalTableRouter and its successor, which differ in the names of two
// options and in one default.
func byTablePlugins() []connect.TransformPlugin {
	one := func(class, cacheKey, keyField string) connect.TransformPlugin {
		return connect.TransformPlugin{
			PluginInfo: connect.PluginInfo{
				Class:    "io.debezium.transforms." + class,
				Doc:      "Routes the events of several tables, such as shards, to one topic, by a regular expression for their topics. Renames the schemas, and can add the name of the table to the key.",
				Config:   connect.Define(byTableKeys(cacheKey, keyField)...),
				Validate: validateByTable,
			},
			Routes: true,
			New:    func(t connect.TransformContext) (connect.Transform, error) { return newByTable(t, keyField) },
		}
	}
	return []connect.TransformPlugin{
		one("ByLogicalTableRouter", "logical.table.cache.size", "__dbz__physicalTableIdentifier"),
		one("ToLogicalTopicRouter", "logical.destination.cache.size", "__dbz__sourceIdentifier"),
	}
}

func byTableKeys(cacheKey, keyField string) []connect.ConfigKey {
	return []connect.ConfigKey{
		connect.StringKey("topic.regex", "", "Regular expression that must match the whole topic. Records with other topics are not changed.").
			Require().Validate(connect.All(connect.NonEmpty, javaregex.Check)).Low(),
		connect.StringKey("topic.replacement", "", "The new topic. $1 or ${name} refers to a group.").
			Require().Validate(connect.NonEmpty).Low(),
		connect.BoolKey("key.enforce.uniqueness", true, "Whether to add a field with the name of the table to the key.").Low(),
		connect.StringKey("key.field.name", keyField, "Name of that field.").Low(),
		connect.StringKey("key.field.regex", "",
			"Regular expression for the old topic, from which key.field.replacement derives the name of the table. If it is not set or does not match, the name is the old topic.").
			Nullable().Validate(javaregex.Check).Low(),
		connect.StringKey("key.field.replacement", "", "The name of the table. $1 or ${name} refers to a group.").Nullable().Low(),
		connect.StringKey("schema.name.adjustment.mode", string(debezium.AdjustNone), "How to make schema names valid for Avro.").
			Validate(connect.OneOf(string(debezium.AdjustNone), string(debezium.AdjustAvro), string(debezium.AdjustUnicode))).Low(),
		connect.IntKey(cacheKey, 16, "Accepted but ignored. The cache grows with the number of tables up to a fixed limit.").
			Validate(connect.AtLeast(1)).Low(),
	}
}

func validateByTable(c connect.Config) connect.ConfigErrors {
	var errs connect.ConfigErrors
	keyed := strings.TrimSpace(c.String("key.field.regex")) != ""
	if keyed && strings.TrimSpace(c.String("key.field.replacement")) == "" {
		errs = append(errs, connect.ConfigError{Key: "key.field.replacement", Text: "key.field.replacement must be non-empty if key.field.regex is set."})
		keyed = false
	}
	check := func(regexKey, replacementKey string) {
		re, err := javaregex.Compile(c.String(regexKey))
		if err != nil {
			return // reported by the Check of the option
		}
		if _, err := javaregex.ParseReplacement(re, c.String(replacementKey)); err != nil {
			errs = append(errs, connect.ConfigError{Key: replacementKey, Value: c.String(replacementKey), Rule: err.Error()})
		}
	}
	check("topic.regex", "topic.replacement")
	if keyed {
		check("key.field.regex", "key.field.replacement")
	}
	return errs
}

// byTable is Debezium 3.7's ByLogicalTableRouter, which was later renamed to ToLogicalTopicRouter.
type byTable struct {
	topics    *compat.Renamer
	unique    bool // add the name of the table to the key
	keyField  string
	keyTopics *compat.Renamer // nil uses the whole topic as the name
	adjust    debezium.Adjustment
	warnings  *connect.Warnings

	keys   reshape.Cache[routedSchema[*connect.Schema]]
	events reshape.Cache[routedSchema[*routedEvent]]
	shared []*connect.Schema
}

// routedSchema is what a schema becomes for one topic.
type routedSchema[T any] struct {
	topic string
	made  T
}

// routedEvent is the new schema of a change event, and that of its rows.
type routedEvent struct {
	schema, row *connect.Schema
}

// Apply renames the topic and the schemas of records whose topic matches. If the new topic is
// empty, the record is not changed.
func (b *byTable) Apply(c *connect.Context, r *connect.Record, emit connect.Emit) error {
	topic, matched, err := b.topics.Match(r.Topic)
	if err != nil {
		return err
	}
	if matched && topic == "" {
		b.warnings.Add("records_not_rerouted", strings.Clone(r.Topic), "Records keep their topic, since topic.replacement gives an empty name for it. Change topic.regex or topic.replacement.", 1)
	}
	if topic == "" {
		emit(r)
		return nil
	}
	if !r.Key.IsNull() {
		key, err := b.key(c.Arena, r, topic)
		if err != nil {
			return err
		}
		r.Key, r.KeySchema = connect.StructValue(key), key.Schema
	} else {
		r.KeySchema = nil
	}
	if !r.Value.IsNull() && debezium.IsEnvelope(r.ValueSchema) {
		event, err := b.event(c.Arena, r, topic)
		if err != nil {
			return err
		}
		r.Value, r.ValueSchema = connect.StructValue(event), event.Schema
	}
	r.Topic = topic
	emit(r)
	return nil
}

const routePurpose = "route by table"

// key copies the key into its new schema and appends the name of the table.
func (b *byTable) key(a *connect.Arena, r *connect.Record, topic string) (*connect.Struct, error) {
	old, err := reshape.RequireStruct(r.Key, routePurpose)
	if err != nil {
		return nil, err
	}
	known, ok := b.keys.Get(old.Schema)
	if !ok || known.topic != topic {
		known = routedSchema[*connect.Schema]{topic: topic}
		if known.made, err = b.keySchema(old.Schema, topic); err != nil {
			return nil, err
		}
		b.keys.Put(old.Schema, known)
	}
	out := a.Struct(known.made)
	n := copy(out.Values, old.Values)
	if !b.unique {
		return out, nil
	}
	table := r.Topic
	if b.keyTopics != nil {
		if named, matched, err := b.keyTopics.Match(r.Topic); err != nil {
			return nil, err
		} else if matched {
			table = named
		}
	}
	out.Values[n] = connect.String(table)
	return out, nil
}

func (b *byTable) keySchema(s *connect.Schema, topic string) (*connect.Schema, error) {
	builder := connect.Like(s, false).Default(connect.Null()).Name(b.adjust.SchemaName(topic + ".Key"))
	if b.unique {
		builder.Field(b.keyField, connect.StringSchema)
	}
	return b.build(builder)
}

// event copies a change event and its rows into their new schemas.
func (b *byTable) event(a *connect.Arena, r *connect.Record, topic string) (*connect.Struct, error) {
	old, err := reshape.RequireStruct(r.Value, routePurpose)
	if err != nil {
		return nil, err
	}
	known, ok := b.events.Get(old.Schema)
	if !ok || known.topic != topic {
		known = routedSchema[*routedEvent]{topic: topic}
		if known.made, err = b.eventSchema(old.Schema, topic); err != nil {
			return nil, err
		}
		b.events.Put(old.Schema, known)
	}
	out := a.Struct(known.made.schema)
	fields := old.Schema.Fields()
	for i := range fields {
		v := reshape.OrDefault(&fields[i], old.Values[i], true)
		if isRow(fields[i].Name) && v.Struct() != nil && known.made.row != nil {
			v = connect.StructValue(moved(a, known.made.row, v.Struct()))
		}
		out.Values[i] = v
	}
	return out, nil
}

func isRow(field string) bool { return field == debezium.FieldBefore || field == debezium.FieldAfter }

// moved copies a struct into another schema: by index where the fields have the same names, which
// is the usual case, otherwise by name.
func moved(a *connect.Arena, to *connect.Schema, st *connect.Struct) *connect.Struct {
	out := a.Struct(to)
	fields := st.Schema.Fields()
	for i, f := range to.Fields() {
		if i < len(fields) && fields[i].Name == f.Name {
			out.Values[i] = st.Values[i]
			continue
		}
		out.Values[i], _ = st.Get(f.Name)
	}
	return out
}

func (b *byTable) eventSchema(s *connect.Schema, topic string) (*routedEvent, error) {
	made := &routedEvent{}
	row := s.Field(debezium.FieldBefore)
	if row == nil {
		row = s.Field(debezium.FieldAfter)
	}
	var err error
	if row != nil && row.Schema.Type() == connect.TypeStruct {
		named := connect.Like(row.Schema, false).Default(connect.Null()).Name(b.adjust.SchemaName(topic + ".Value"))
		if made.row, err = b.build(named); err != nil {
			return nil, err
		}
	}
	builder := connect.Like(s, true).Default(connect.Null()).Name(b.adjust.SchemaName(topic + debezium.EnvelopeSuffix))
	for _, f := range s.Fields() {
		if isRow(f.Name) && made.row != nil {
			builder.Field(f.Name, made.row)
			continue
		}
		builder.Field(f.Name, f.Schema)
	}
	made.schema, err = b.build(builder)
	return made, err
}

// build returns an equal schema that was built before, if there is one: tables with the same
// columns share one schema, so that later transforms and converters see only one.
func (b *byTable) build(builder *connect.Builder) (*connect.Schema, error) {
	s, err := reshape.BuildSchema(builder, routePurpose)
	if err != nil {
		return nil, err
	}
	for _, known := range b.shared {
		if known.Equal(s) {
			return known, nil
		}
	}
	if len(b.shared) >= reshape.MaxSchemas {
		b.shared = nil
	}
	b.shared = append(b.shared, s)
	return s, nil
}

func newByTable(t connect.TransformContext, defaultKeyField string) (connect.Transform, error) {
	c := t.Config
	b := &byTable{
		unique: c.Bool("key.enforce.uniqueness"), keyField: c.String("key.field.name"),
		adjust: debezium.Adjustment(strings.ToLower(c.String("schema.name.adjustment.mode"))), warnings: t.Warnings,
	}
	if b.keyField == "" {
		b.keyField = defaultKeyField
	}
	var err error
	if b.topics, err = compat.NewRenamer("topic.regex", c.String("topic.regex"), "topic.replacement", c.String("topic.replacement")); err != nil {
		return nil, err
	}
	if strings.TrimSpace(c.String("key.field.regex")) == "" {
		return b, nil
	}
	keyTopics, err := compat.NewRenamer("key.field.regex", c.String("key.field.regex"), "key.field.replacement", c.String("key.field.replacement"))
	if err != nil {
		return nil, fmt.Errorf("route by table: %w", err)
	}
	b.keyTopics = keyTopics
	return b, nil
}
