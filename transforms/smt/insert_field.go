// SPDX-License-Identifier: Apache-2.0

package smt

import (
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/transforms/internal/compat"
	"github.com/connectd/connectd/transforms/internal/reshape"
)

// insertFieldPlugins returns InsertField.
func insertFieldPlugins() []connect.TransformPlugin {
	key := func(name, doc string) connect.ConfigKey {
		return connect.StringKey(name, "", doc).Nullable()
	}
	return keyAndValue(connect.PluginInfo{
		Class: smtPackage + "InsertField",
		Doc:   "Adds fields with metadata of the record or a fixed text.",
		Config: connect.Define(
			key("topic.field", "Field for the topic. With the suffix !, the field is required; with ? or without a suffix, it is optional."),
			key("partition.field", "Field for the partition, with the same suffixes as topic.field."),
			key("offset.field", "Field for the offset, with the same suffixes as topic.field. Only for records that were consumed from a topic."),
			key("timestamp.field", "Field for the timestamp, with the same suffixes as topic.field."),
			key("static.field", "Field for a fixed text, with the same suffixes as topic.field."),
			key("static.value", "The fixed text."),
			compat.ReplaceNullKey(),
		),
		Validate: func(c connect.Config) connect.ConfigErrors {
			if len(parseInsertions(c)) == 0 {
				return connect.ConfigErrors{{Key: "topic.field", Text: "No field insertion configured"}}
			}
			if !c.IsNull("static.field") && c.IsNull("static.value") {
				return connect.ConfigErrors{{Key: "static.value", Text: "No value specified for static field: " + c.String("static.field")}}
			}
			return nil
		},
	}, func(t connect.TransformContext, p side) (connect.Transform, error) {
		return &insertField{side: p, fields: parseInsertions(t.Config), static: t.Config.String("static.value"), replaceNull: t.Config.Bool("replace.null.with.default")}, nil
	})
}

// insertion is a field to add.
type insertion struct {
	source insertedSource
	name   string
	schema *connect.Schema
}

// insertedSource is what the value of a field is taken from.
type insertedSource uint8

const (
	insertTopic insertedSource = iota
	insertPartition
	insertOffset
	insertTimestamp
	insertStatic
)

// parseInsertions returns the fields in the order in which Kafka Connect adds them.
func parseInsertions(c connect.Config) []insertion {
	var out []insertion
	for _, one := range []struct {
		key  string
		of   insertedSource
		base *connect.Schema
	}{
		{"topic.field", insertTopic, connect.StringSchema}, {"partition.field", insertPartition, connect.Int32Schema},
		{"offset.field", insertOffset, connect.Int64Schema}, {"timestamp.field", insertTimestamp, connect.TimestampSchema},
		{"static.field", insertStatic, connect.StringSchema},
	} {
		if c.IsNull(one.key) {
			continue
		}
		name, required := strings.CutSuffix(c.String(one.key), "!")
		schema := one.base
		if !required {
			name = strings.TrimSuffix(name, "?")
			schema = connect.Like(one.base, false).Optional().MustBuild()
		}
		out = append(out, insertion{one.of, name, schema})
	}
	return out
}

// insertField is Kafka Connect 4's InsertField.
type insertField struct {
	side        side
	fields      []insertion
	static      string
	replaceNull bool
	known       reshape.Cache[*connect.Schema]
}

const insertPurpose = "field insertion"

// Apply adds the fields, unless the key or value is null. If the record has no partition or
// timestamp, the field is omitted from a schemaless value and null otherwise.
func (f *insertField) Apply(c *connect.Context, r *connect.Record, emit connect.Emit) error {
	s, v := f.side.of(r)
	if v.IsNull() {
		emit(r)
		return nil
	}
	apply := f.schemaless
	if s != nil {
		apply = f.withSchema
	}
	if err := apply(c, r, v); err != nil {
		return err
	}
	emit(r)
	return nil
}

func (f *insertField) schemaless(c *connect.Context, r *connect.Record, v connect.Value) error {
	m, err := reshape.RequireMap(v, insertPurpose)
	if err != nil {
		return err
	}
	out := reshape.CopyEntries(c.Arena, m, len(f.fields))
	for i := range f.fields {
		in, err := f.value(&f.fields[i], r, false)
		if err != nil {
			return err
		}
		if !in.IsNull() {
			out = reshape.PutMember(out, f.fields[i].name, in)
		}
	}
	f.side.set(r, nil, connect.Map(out))
	return nil
}

func (f *insertField) withSchema(c *connect.Context, r *connect.Record, v connect.Value) error {
	st, err := reshape.RequireStruct(v, insertPurpose)
	if err != nil {
		return err
	}
	schema, err := f.known.Of(st.Schema, f.schema)
	if err != nil {
		return err
	}
	out, fields := c.Arena.Struct(schema), st.Schema.Fields()
	for i := range fields {
		out.Values[i] = reshape.OrDefault(&fields[i], st.Values[i], f.replaceNull)
	}
	for i := range f.fields {
		if out.Values[len(fields)+i], err = f.value(&f.fields[i], r, true); err != nil {
			return err
		}
	}
	f.side.set(r, schema, connect.StructValue(out))
	return nil
}

func (f *insertField) schema(s *connect.Schema) (*connect.Schema, error) {
	b := reshape.CopySchemaBasics(s)
	for _, old := range s.Fields() {
		b.Field(old.Name, old.Schema)
	}
	for _, in := range f.fields {
		b.Field(in.name, in.schema)
	}
	return reshape.BuildSchema(b, "insert field")
}

func (f *insertField) value(in *insertion, r *connect.Record, typed bool) (connect.Value, error) {
	switch in.source {
	case insertTopic:
		return connect.String(r.Topic), nil
	case insertPartition:
		if r.Partition != connect.NoPartition {
			return connect.Int32(r.Partition), nil
		}
	case insertOffset:
		if r.Partition == connect.NoPartition {
			return connect.Null(), connect.DataErrorf("insert field: %s requires records that were consumed from a topic", "offset.field")
		}
		return connect.Int64(r.Offset), nil
	case insertTimestamp:
		switch {
		case r.Timestamp == connect.NoTimestamp:
		case typed:
			return connect.Timestamp(r.Timestamp), nil
		default:
			return connect.Int64(r.Timestamp), nil
		}
	case insertStatic:
		return connect.String(f.static), nil
	}
	return connect.Null(), nil
}
