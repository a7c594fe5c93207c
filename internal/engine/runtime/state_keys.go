// SPDX-License-Identifier: Apache-2.0

package runtime

import (
	"github.com/connectd/connectd/connect"
	connectjson "github.com/connectd/connectd/internal/format/json"
)

// keysOf returns the keys that a text can stand for, most likely first: JSON, with integers in each width that a
// schema can have, and the text itself.
func keysOf(text string) []connect.Value {
	var keys []connect.Value
	v, err := connectjson.Parse(&connect.Arena{}, []byte(text))
	if err == nil && !v.IsNull() {
		keys = append(keys, v)
		for _, width := range []func(int64) (connect.Value, bool){
			func(n int64) (connect.Value, bool) { return connect.Int32(int32(n)), int64(int32(n)) == n },
			func(n int64) (connect.Value, bool) { return connect.Int16(int16(n)), int64(int16(n)) == n },
			func(n int64) (connect.Value, bool) { return connect.Int8(int8(n)), int64(int8(n)) == n },
		} {
			if narrow, changed := narrowed(v, width); changed {
				keys = append(keys, narrow)
			}
		}
	}
	return append(keys, connect.String(text))
}

// narrowed returns v with all integers in one width, where they fit, and reports whether it has any.
func narrowed(v connect.Value, width func(int64) (connect.Value, bool)) (connect.Value, bool) {
	switch v.Kind() {
	case connect.KindInt64:
		if n, fits := width(v.Int()); fits {
			return n, true
		}
	case connect.KindArray:
		out, changed := make([]connect.Value, v.Len()), false
		for i, e := range v.Array() {
			var some bool
			out[i], some = narrowed(e, width)
			changed = changed || some
		}
		return connect.Array(out), changed
	case connect.KindMap:
		out, changed := make([]connect.MapEntry, v.Len()), false
		for i, e := range v.Map() {
			var some bool
			out[i].Key = e.Key
			out[i].Value, some = narrowed(e.Value, width)
			changed = changed || some
		}
		return connect.Map(out), changed
	}
	return v, false
}
