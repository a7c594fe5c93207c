// SPDX-License-Identifier: Apache-2.0

package smt

import (
	"fmt"
	"slices"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/transforms/internal/compat"
	"github.com/connectd/connectd/transforms/internal/reshape"
)

// valueToKeyPlugin returns ValueToKey.
func valueToKeyPlugin() connect.TransformPlugin {
	return connect.TransformPlugin{
		PluginInfo: connect.PluginInfo{
			Class: smtPackage + "ValueToKey",
			Doc:   "Replaces the key by fields of the value.",
			Config: connect.Define(
				connect.ListKey("fields", "", "The fields that the key is made of, in this order.").
					Require().Validate(connect.NonEmpty).High(),
				compat.ReplaceNullKey(),
			),
		},
		New: func(t connect.TransformContext) (connect.Transform, error) {
			return &valueToKey{fields: withoutRepeats(t.Config.List("fields")), replaceNull: t.Config.Bool("replace.null.with.default")}, nil
		},
	}
}

// withoutRepeats removes repeated elements, as Kafka Connect does.
func withoutRepeats(list []string) []string {
	var out []string
	for _, e := range list {
		if !slices.Contains(out, e) {
			out = append(out, e)
		}
	}
	return out
}

// valueToKey is Kafka Connect 4's ValueToKey.
type valueToKey struct {
	fields      []string
	replaceNull bool
	known       reshape.Cache[*keyOfValue]
}

// keyOfValue is the schema of the key and the fields of the value that it consists of.
type keyOfValue struct {
	schema *connect.Schema
	from   []*connect.Field
}

const keyPurpose = "copying fields from value to key"

// Apply sets the key. A missing field is null if the value is schemaless, and otherwise an error. A
// null value is an error.
func (k *valueToKey) Apply(c *connect.Context, r *connect.Record, emit connect.Emit) error {
	if r.ValueSchema == nil {
		m, err := reshape.RequireMap(r.Value, keyPurpose)
		if err != nil {
			return err
		}
		key := c.Arena.Entries(len(k.fields))[:0]
		for _, f := range k.fields {
			key = reshape.PutMember(key, f, reshape.Member(m, f))
		}
		r.KeySchema, r.Key = nil, connect.Map(key)
		emit(r)
		return nil
	}
	st, err := reshape.RequireStruct(r.Value, keyPurpose)
	if err != nil {
		return err
	}
	plan, err := k.known.Of(st.Schema, k.plan)
	if err != nil {
		return err
	}
	key := c.Arena.Struct(plan.schema)
	for i, f := range plan.from {
		key.Values[i] = reshape.OrDefault(f, st.Values[f.Index], k.replaceNull)
	}
	r.KeySchema, r.Key = plan.schema, connect.StructValue(key)
	emit(r)
	return nil
}

func (k *valueToKey) plan(s *connect.Schema) (*keyOfValue, error) {
	b, plan := connect.NewStruct(""), &keyOfValue{}
	for _, name := range k.fields {
		f := s.Field(name)
		if f == nil {
			return nil, &connect.DataError{Field: name, Err: fmt.Errorf("field does not exist: %s", name)}
		}
		b.Field(name, f.Schema)
		plan.from = append(plan.from, f)
	}
	var err error
	plan.schema, err = reshape.BuildSchema(b, "make key of value")
	return plan, err
}
