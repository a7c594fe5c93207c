// SPDX-License-Identifier: Apache-2.0

package reshape

import (
	"fmt"

	"github.com/connectd/connectd/connect"
)

// RequireStruct returns a struct, or Kafka Connect's error if v is something else.
func RequireStruct(v connect.Value, purpose string) (*connect.Struct, error) {
	st := v.Struct()
	if st == nil {
		return nil, connect.DataErrorf("only Struct objects supported for [%s], found: %s", purpose, v.Kind())
	}
	return st, nil
}

// OrDefault returns the default of a field for null if replace is true, which is the setting
// replace.null.with.default.
func OrDefault(f *connect.Field, v connect.Value, replace bool) connect.Value {
	if replace && v.IsNull() {
		v, _ = f.Schema.Default()
	}
	return v
}

// CopySchemaBasics returns a builder with the name, version, doc and parameters of s, like Kafka
// Connect's SchemaUtil.copySchemaBasics. It has no fields and no default, and is not optional.
func CopySchemaBasics(s *connect.Schema) *connect.Builder {
	return connect.Like(s, true).Required().Default(connect.Null())
}

// BuildSchema builds a schema. An error, such as a duplicate field, has the class that Kafka
// Connect throws.
func BuildSchema(b *connect.Builder, purpose string) (*connect.Schema, error) {
	s, err := b.Build()
	if err != nil {
		return nil, &connect.DataError{Class: "org.apache.kafka.connect.errors.SchemaBuilderException", Err: fmt.Errorf("%s: %w", purpose, err)}
	}
	return s, nil
}

// KeptFields is a schema with some of the fields of another one.
type KeptFields struct {
	schema *connect.Schema
	from   []connect.Field // the fields of the old schema, in the order of the new one
}

// KeepFields builds a schema with the fields for which choose returns true, under the names that it
// returns. Like Kafka Connect, it keeps the name, version, doc and parameters.
func KeepFields(s *connect.Schema, choose func(name string) (string, bool)) (*KeptFields, error) {
	b, kept := CopySchemaBasics(s), &KeptFields{}
	for _, f := range s.Fields() {
		if name, keep := choose(f.Name); keep {
			b.Field(name, f.Schema)
			kept.from = append(kept.from, f)
		}
	}
	var err error
	if kept.schema, err = BuildSchema(b, "choose fields"); err != nil {
		return nil, err
	}
	return kept, nil
}

// Of copies a struct into the new schema.
func (k *KeptFields) Of(a *connect.Arena, st *connect.Struct, replaceNull bool) *connect.Struct {
	out := a.Struct(k.schema)
	for i := range k.from {
		f := &k.from[i]
		out.Values[i] = OrDefault(f, st.Values[f.Index], replaceNull)
	}
	return out
}

// Len returns the number of fields that are kept.
func (k *KeptFields) Len() int { return len(k.from) }
