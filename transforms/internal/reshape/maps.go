// SPDX-License-Identifier: Apache-2.0

package reshape

import (
	"github.com/connectd/connectd/connect"
)

// RequireMap returns a map, or Kafka Connect's error if v is something else.
func RequireMap(v connect.Value, purpose string) ([]connect.MapEntry, error) {
	if v.Kind() != connect.KindMap {
		return nil, connect.DataErrorf("only Map objects supported in absence of schema for [%s], found: %s", purpose, v.Kind())
	}
	return v.Map(), nil
}

// Index returns the index of a string key, or -1.
func Index(m []connect.MapEntry, name string) int {
	for i := range m {
		if m[i].Key.Kind() == connect.KindString && m[i].Key.Str() == name {
			return i
		}
	}
	return -1
}

// Member returns the value of a string key, or null.
func Member(m []connect.MapEntry, name string) connect.Value {
	if i := Index(m, name); i >= 0 {
		return m[i].Value
	}
	return connect.Null()
}

// CopyEntries copies a map with capacity for more entries.
func CopyEntries(a *connect.Arena, m []connect.MapEntry, more int) []connect.MapEntry {
	out := a.Entries(len(m) + more)
	return out[:copy(out, m)]
}

// PutMember sets the value of a key in a map from CopyEntries.
func PutMember(m []connect.MapEntry, name string, v connect.Value) []connect.MapEntry {
	if i := Index(m, name); i >= 0 {
		m[i].Value = v
		return m
	}
	return append(m, connect.MapEntry{Key: connect.String(name), Value: v})
}

// CopyHeaders returns a copy of the headers with capacity for more.
func CopyHeaders(a *connect.Arena, old []connect.Header, more int) []connect.Header {
	out := a.Headers(len(old) + more)
	return out[:copy(out, old)]
}
