// SPDX-License-Identifier: Apache-2.0

package types

import (
	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/pgvalue"
	"github.com/connectd/connectd/internal/java/javamap"
	"github.com/connectd/connectd/internal/java/javatext"
)

// hstore returns the form of hstore according to hstore.handling.mode.
func (r resolver) hstore() form {
	f := form{begin: func() *connect.Builder { return named(connect.TypeString, "io.debezium.data.Json") }, decoder: hstore{}}
	if r.modes.Hstore == "map" {
		f.begin = func() *connect.Builder { return connect.NewMap(connect.StringSchema, connect.OptionalStringSchema) }
		f.decoder = hstore{asMap: true}
	}
	return f
}

// hstore reads "a"=>"1", "b"=>NULL.
type hstore struct{ asMap bool }

func (d hstore) text(a *connect.Arena, data []byte) (connect.Value, error) {
	entries, err := pgvalue.ParseHstore(a, data)
	if err != nil {
		return connect.Null(), err
	}
	// The same order as in Debezium, so that equal values have equal text.
	javamap.Sort(entries, javamap.DefaultBuckets, func(e connect.MapEntry) string { return e.Key.Str() })
	if d.asMap {
		return connect.Map(entries), nil
	}
	return hstoreJSON(a, entries), nil
}

func (hstore) binary(*connect.Arena, []byte) (connect.Value, error) {
	return connect.Null(), errNoBinary
}

func hstoreJSON(a *connect.Arena, entries []connect.MapEntry) connect.Value {
	size := 2
	for _, e := range entries {
		size += jsonLength(e.Key) + jsonLength(e.Value) + 2
	}
	out := append(a.Bytes(size)[:0], '{')
	for i, e := range entries {
		if i > 0 {
			out = append(out, ',')
		}
		out = append(javatext.AppendJSONString(out, e.Key.Str()), ':')
		if e.Value.IsNull() {
			out = append(out, "null"...)
		} else {
			out = javatext.AppendJSONString(out, e.Value.Str())
		}
	}
	return connect.StringOf(append(out, '}'))
}

// jsonLength is at least the length of a value as JSON.
func jsonLength(v connect.Value) int {
	n := v.Len() + 4
	for _, c := range v.Bytes() {
		switch {
		case c < ' ':
			n += 5
		case c == '"', c == '\\':
			n++
		}
	}
	return n
}
