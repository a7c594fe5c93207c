// SPDX-License-Identifier: Apache-2.0

// Package mapper is the transform Map, which replaces parts of a record by the results of expressions.
package mapper

import (
	"fmt"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/expr"
	"github.com/connectd/connectd/transforms/internal/exprstep"
	"github.com/connectd/connectd/transforms/internal/reshape"
)

// Plugin returns Map.
func Plugin() connect.TransformPlugin {
	return connect.TransformPlugin{
		PluginInfo: connect.PluginInfo{
			Class: "Map",
			Doc:   "Replaces value, key, timestamp and headers by the results of expressions.",
			Config: connect.Define(
				connect.StringKey("value", "", "Expression for the new value, such as {\"id\": id, \"total\": quantity * price}. If it is not set, the value is not changed.").
					Nullable().Validate(expr.Check()).High(),
				connect.StringKey("key", "", "Expression for the new key. It is evaluated with the old value. If it is not set, the key is not changed.").
					Nullable().Validate(expr.Check()).High(),
				connect.StringKey("timestamp", "", "Expression for the new timestamp, in milliseconds since 1970.").
					Nullable().Validate(expr.Check()),
				connect.StringKey("headers", "", "Expression for a map of headers to set. A null removes the header.").
					Nullable().Validate(expr.Check()),
				connect.BoolKey("each", false, "Whether value results in a list, of which each element becomes a record."),
			),
			Validate: func(c connect.Config) connect.ConfigErrors {
				if c.Bool("each") && c.IsNull("value") {
					return connect.ConfigErrors{{Key: "each", Value: "true", Rule: "requires value"}}
				}
				for _, key := range mapKeys {
					if c.Has(key) {
						return nil
					}
				}
				return connect.ConfigErrors{{Key: "value", Text: `At least one of "value", "key", "timestamp" and "headers" must be set`}}
			},
		},
		New: newMap,
	}
}

// mapKeys are the settings that are expressions.
var mapKeys = []string{"value", "key", "timestamp", "headers"}

// mapper is Map.
type mapper struct {
	value, key, timestamp, headers *expr.Program // nil to keep it
	each                           bool
	env                            expr.Env
}

func newMap(t connect.TransformContext) (connect.Transform, error) {
	m := &mapper{each: t.Config.Bool("each")}
	for i, p := range []**expr.Program{&m.value, &m.key, &m.timestamp, &m.headers} {
		if err := exprstep.Compile(p, t.Config, mapKeys[i]); err != nil {
			return nil, err
		}
	}
	return m, nil
}

// Declare implements connect.Declarer.
func (m *mapper) Declare() connect.Declaration {
	return connect.Declaration{Explanation: m.explain()}
}

func (m *mapper) explain() string {
	var parts []string
	for i, p := range []*expr.Program{m.value, m.key, m.timestamp, m.headers} {
		if p != nil {
			parts = append(parts, mapKeys[i]+" to "+p.Source())
		}
	}
	text := "set " + strings.Join(parts, ", ")
	if m.each {
		text += ", one record for each element"
	}
	return text
}

// Apply evaluates all expressions with the original record before it sets any of them.
func (m *mapper) Apply(c *connect.Context, r *connect.Record, emit connect.Emit) error {
	m.env.Record, m.env.Arena = r, c.Arena
	var results [4]connect.Value
	for i, p := range []*expr.Program{m.value, m.key, m.timestamp, m.headers} {
		if p == nil {
			continue
		}
		var err error
		if results[i], err = p.Eval(&m.env); err != nil {
			return fmt.Errorf("map %s: %w", mapKeys[i], err)
		}
	}
	value, key, timestamp, headers := results[0], results[1], results[2], results[3]
	if m.timestamp != nil {
		ts, err := exprstep.Millis(timestamp)
		if err != nil {
			return fmt.Errorf("map timestamp: %w", err)
		}
		r.Timestamp = ts
	}
	if m.headers != nil {
		if headers.Kind() != connect.KindMap && headers.Struct() == nil {
			return connect.DataErrorf("map headers: want a map, got %s", headers.Kind())
		}
		r.Headers = setHeaders(c.Arena, r.Headers, expr.Schemaless(c.Arena, headers))
	}
	if m.key != nil && m.key.Name() != "key" {
		r.Key, r.KeySchema = expr.Schemaless(c.Arena, key), expr.SchemaOf(key)
		r.Partition = connect.NoPartition
	}
	if m.each {
		return exprstep.EmitEach(c.Arena, r, value, emit)
	}
	if m.value != nil && m.value.Name() != "value" {
		r.Value, r.ValueSchema = expr.Schemaless(c.Arena, value), expr.SchemaOf(value)
	}
	emit(r)
	return nil
}

// setHeaders returns the headers without those that the map names, followed by its members that
// are not null.
func setHeaders(a *connect.Arena, old []connect.Header, set connect.Value) []connect.Header {
	members := set.Map()
	out := a.Headers(len(old) + len(members))[:0]
	for _, h := range old {
		if reshape.Index(members, h.Key) < 0 {
			out = append(out, h)
		}
	}
	for _, m := range members {
		if !m.Value.IsNull() {
			out = append(out, connect.Header{Key: m.Key.Str(), Value: m.Value})
		}
	}
	return out
}
