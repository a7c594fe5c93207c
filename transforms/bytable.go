// SPDX-License-Identifier: Apache-2.0

package transforms

import (
	"fmt"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/debezium"
)

// byTable is Debezium 3.7's ByLogicalTableRouter, which was later renamed to ToLogicalTopicRouter.
type byTable struct {
	topics    topicMatcher
	unique    bool // add the name of the table to the key
	keyField  string
	keyTopics *topicMatcher // nil uses the whole topic as the name
	adjust    debezium.Adjustment
	warnings  *connect.Warnings

	keys   schemaCache[routedSchema[*connect.Schema]]
	events schemaCache[routedSchema[*routedEvent]]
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
	topic, matched := b.topics.match(r.Topic)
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
	old, err := requireStruct(r.Key, routePurpose)
	if err != nil {
		return nil, err
	}
	known, ok := b.keys.get(old.Schema)
	if !ok || known.topic != topic {
		known = routedSchema[*connect.Schema]{topic: topic}
		if known.made, err = b.keySchema(old.Schema, topic); err != nil {
			return nil, err
		}
		b.keys.put(old.Schema, known)
	}
	out := a.Struct(known.made)
	n := copy(out.Values, old.Values)
	if !b.unique {
		return out, nil
	}
	table := r.Topic
	if b.keyTopics != nil {
		if named, matched := b.keyTopics.match(r.Topic); matched {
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
	old, err := requireStruct(r.Value, routePurpose)
	if err != nil {
		return nil, err
	}
	known, ok := b.events.get(old.Schema)
	if !ok || known.topic != topic {
		known = routedSchema[*routedEvent]{topic: topic}
		if known.made, err = b.eventSchema(old.Schema, topic); err != nil {
			return nil, err
		}
		b.events.put(old.Schema, known)
	}
	out := a.Struct(known.made.schema)
	fields := old.Schema.Fields()
	for i := range fields {
		v := orDefault(&fields[i], old.Values[i], true)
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
	s, err := buildSchema(builder, routePurpose)
	if err != nil {
		return nil, err
	}
	for _, known := range b.shared {
		if known.Equal(s) {
			return known, nil
		}
	}
	if len(b.shared) >= maxSchemas {
		b.shared = nil
	}
	b.shared = append(b.shared, s)
	return s, nil
}

// topicMatcher renames topics that match a regular expression as a whole. It caches the results,
// since a task has few topics.
type topicMatcher struct {
	router *regexRouter
	last   string
	was    topicMatch
	known  map[string]topicMatch
}

type topicMatch struct {
	old, topic string
	matched    bool
}

func newTopicMatcher(regexKey, regex, replacementKey, replacement string) (topicMatcher, error) {
	router, err := compileRegexRouter(regexKey, regex, replacementKey, replacement)
	return topicMatcher{router: router, known: map[string]topicMatch{}}, err
}

// match returns the new topic, and false if topic does not match.
func (m *topicMatcher) match(topic string) (string, bool) {
	if topic == m.last && topic != "" {
		return m.was.topic, m.was.matched
	}
	found, ok := m.known[topic]
	if !ok {
		found.old = strings.Clone(topic)
		if m.router.regex.MatchString(topic) {
			found.topic, found.matched = m.router.rename(topic), true
		}
		if len(m.known) >= maxKnownTopics {
			clear(m.known)
		}
		m.known[found.old] = found
	}
	m.last, m.was = found.old, found
	return found.topic, found.matched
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
	if b.topics, err = newTopicMatcher("topic.regex", c.String("topic.regex"), "topic.replacement", c.String("topic.replacement")); err != nil {
		return nil, err
	}
	if strings.TrimSpace(c.String("key.field.regex")) == "" {
		return b, nil
	}
	keyTopics, err := newTopicMatcher("key.field.regex", c.String("key.field.regex"), "key.field.replacement", c.String("key.field.replacement"))
	if err != nil {
		return nil, fmt.Errorf("route by table: %w", err)
	}
	b.keyTopics = &keyTopics
	return b, nil
}
