// SPDX-License-Identifier: Apache-2.0

package smt

import (
	"slices"

	"github.com/connectd/connectd/connect"
)

// Plugins returns the transforms of Kafka Connect, except Filter and RegexRouter.
func Plugins() []connect.TransformPlugin {
	return slices.Concat(
		castPlugins(), extractFieldPlugins(), flattenPlugins(), headerFromPlugins(), hoistFieldPlugins(), insertFieldPlugins(), maskFieldPlugins(),
		replaceFieldPlugins(), setSchemaMetadataPlugins(), timestampConverterPlugins(),
		[]connect.TransformPlugin{dropHeadersPlugin(), insertHeaderPlugin(), timestampRouterPlugin(), valueToKeyPlugin()},
	)
}

// smtPackage is the Java package of Kafka Connect's transforms.
const smtPackage = "org.apache.kafka.connect.transforms."

// side is the key or the value of a record, for transforms with the variants $Key and $Value.
type side uint8

const (
	keySide side = iota
	valueSide
)

func (s side) of(r *connect.Record) (*connect.Schema, connect.Value) {
	if s == keySide {
		return r.KeySchema, r.Key
	}
	return r.ValueSchema, r.Value
}

// set replaces the key or value. As in Kafka Connect, the record keeps its partition.
func (s side) set(r *connect.Record, schema *connect.Schema, v connect.Value) {
	if s == keySide {
		r.KeySchema, r.Key = schema, v
		return
	}
	r.ValueSchema, r.Value = schema, v
}

// keyAndValue returns the plugins with the suffixes $Key and $Value.
func keyAndValue(info connect.PluginInfo, newSide func(t connect.TransformContext, s side) (connect.Transform, error)) []connect.TransformPlugin {
	one := func(suffix string, s side) connect.TransformPlugin {
		named := info
		named.Class += suffix
		return connect.TransformPlugin{PluginInfo: named, New: func(t connect.TransformContext) (connect.Transform, error) {
			return newSide(t, s)
		}}
	}
	return []connect.TransformPlugin{one("$Key", keySide), one("$Value", valueSide)}
}
