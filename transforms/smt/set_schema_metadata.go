// SPDX-License-Identifier: Apache-2.0

package smt

import (
	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/transforms/internal/compat"
	"github.com/connectd/connectd/transforms/internal/reshape"
)

// setSchemaMetadataPlugins returns SetSchemaMetadata.
func setSchemaMetadataPlugins() []connect.TransformPlugin {
	return keyAndValue(connect.PluginInfo{
		Class: smtPackage + "SetSchemaMetadata",
		Doc:   "Sets the name and version of the schema of the key or value.",
		Config: connect.Define(
			connect.StringKey("schema.name", "", "New name.").Nullable().High(),
			connect.IntKey("schema.version", 0, "New version.").Nullable().High(),
			compat.ReplaceNullKey(),
		),
		Validate: func(c connect.Config) connect.ConfigErrors {
			if c.IsNull("schema.name") && c.IsNull("schema.version") {
				return connect.ConfigErrors{{Key: "schema.name", Text: "Neither schema name nor version configured"}}
			}
			return nil
		},
	}, func(t connect.TransformContext, p side) (connect.Transform, error) {
		return &setSchemaMetadata{side: p, config: t.Config, replaceNull: t.Config.Bool("replace.null.with.default")}, nil
	})
}

// setSchemaMetadata is Kafka Connect 4's SetSchemaMetadata.
type setSchemaMetadata struct {
	side        side
	config      connect.Config
	replaceNull bool
	known       reshape.Cache[*connect.Schema]
}

// Apply replaces the schema. A value without a schema is an error unless it is null.
func (m *setSchemaMetadata) Apply(c *connect.Context, r *connect.Record, emit connect.Emit) error {
	s, v := m.side.of(r)
	if s == nil && v.IsNull() {
		emit(r)
		return nil
	}
	if s == nil {
		return connect.DataErrorf("schema required for [updating schema metadata]")
	}
	updated, err := m.known.Of(s, m.schema)
	if err != nil {
		return err
	}
	if st := v.Struct(); st != nil {
		out, fields := c.Arena.Struct(updated), st.Schema.Fields()
		for i := range fields {
			out.Values[i] = reshape.OrDefault(&fields[i], st.Values[i], m.replaceNull)
		}
		v = connect.StructValue(out)
	}
	m.side.set(r, updated, v)
	emit(r)
	return nil
}

func (m *setSchemaMetadata) schema(s *connect.Schema) (*connect.Schema, error) {
	b := connect.Like(s, false)
	if !m.config.IsNull("schema.name") {
		b.Name(m.config.String("schema.name"))
	}
	if !m.config.IsNull("schema.version") {
		b.Version(int32(m.config.Int("schema.version")))
	}
	return reshape.BuildSchema(b, "set schema metadata")
}
