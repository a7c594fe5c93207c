// SPDX-License-Identifier: Apache-2.0

package smt

import (
	"fmt"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/transforms/internal/compat"
	"github.com/connectd/connectd/transforms/internal/reshape"
)

// extractFieldPlugins returns ExtractField.
func extractFieldPlugins() []connect.TransformPlugin {
	return keyAndValue(connect.PluginInfo{
		Class: smtPackage + "ExtractField",
		Doc:   "Replaces the key or value by one of its fields.",
		Config: connect.Define(
			connect.StringKey("field", "", "Field to extract.").Require(),
			fieldSyntaxKey(), compat.ReplaceNullKey(),
		),
		Validate: func(c connect.Config) connect.ConfigErrors {
			if _, err := parseFieldPath(c.String("field"), c.String("field.syntax.version")); err != nil {
				return connect.ConfigErrors{{Key: "field", Value: c.String("field"), Rule: err.Error()}}
			}
			return nil
		},
	}, newExtractField)
}

// extractField is Kafka Connect 4's ExtractField.
type extractField struct {
	side        side
	path        fieldPath
	replaceNull bool
	known       reshape.Cache[[]*connect.Field]
}

func newExtractField(t connect.TransformContext, p side) (connect.Transform, error) {
	path, err := parseFieldPath(t.Config.String("field"), t.Config.String("field.syntax.version"))
	if err != nil {
		return nil, fmt.Errorf("configure field: %w", err)
	}
	return &extractField{side: p, path: path, replaceNull: t.Config.Bool("replace.null.with.default")}, nil
}

// Apply replaces the key or value by the field. A missing field is null in a schemaless value, and
// an error otherwise.
func (e *extractField) Apply(_ *connect.Context, r *connect.Record, emit connect.Emit) error {
	s, v := e.side.of(r)
	if s == nil {
		out, err := e.schemaless(v)
		if err != nil {
			return err
		}
		e.side.set(r, nil, out)
		emit(r)
		return nil
	}
	fields, err := e.fields(s)
	if err != nil {
		return err
	}
	out, err := e.value(fields, v)
	if err != nil {
		return err
	}
	e.side.set(r, fields[len(fields)-1].Schema, out)
	emit(r)
	return nil
}

const extractPurpose = "field extraction"

func (e *extractField) schemaless(v connect.Value) (connect.Value, error) {
	if v.IsNull() {
		return v, nil
	}
	m, err := reshape.RequireMap(v, extractPurpose)
	if err != nil {
		return v, err
	}
	return e.path.in(m)
}

func (e *extractField) fields(s *connect.Schema) ([]*connect.Field, error) {
	if fields, ok := e.known.Get(s); ok {
		return fields, nil
	}
	fields, err := e.path.fields(s)
	if err != nil {
		return nil, err
	}
	if fields == nil {
		return nil, &connect.DataError{Class: "java.lang.IllegalArgumentException", Field: strings.Join(e.path, "."),
			Err: fmt.Errorf("unknown field: %s", strings.Join(e.path, "."))}
	}
	e.known.Put(s, fields)
	return fields, nil
}

// value follows the path. A null on the way is the result.
func (e *extractField) value(fields []*connect.Field, v connect.Value) (connect.Value, error) {
	for i, f := range fields {
		if v.IsNull() {
			return v, nil
		}
		st, err := reshape.RequireStruct(v, extractPurpose)
		if err != nil {
			return v, err
		}
		v = reshape.OrDefault(f, st.Values[f.Index], e.replaceNull || i < len(fields)-1)
	}
	return v, nil
}
