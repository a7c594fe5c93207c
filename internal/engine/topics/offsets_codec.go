// SPDX-License-Identifier: Apache-2.0

package topics

import (
	"fmt"
	"slices"
	"strings"

	"github.com/connectd/connectd/connect"
	connectjson "github.com/connectd/connectd/internal/format/json"
	"github.com/connectd/connectd/internal/java/javamap"
)

// offsetKey is a parsed key of the offsets topic: ["connector",{partition}].
type offsetKey struct {
	connector string
	partition connect.Value
}

// parseOffsetKey parses the key of a record.
func parseOffsetKey(key []byte) (offsetKey, error) {
	v, err := parseOwn(key)
	if err != nil {
		return offsetKey{}, err
	}
	parts := v.Array()
	if len(parts) != 2 || parts[0].Kind() != connect.KindString {
		return offsetKey{}, fmt.Errorf("key is not an array of connector name and partition")
	}
	if k := parts[1].Kind(); k != connect.KindMap && k != connect.KindNull {
		return offsetKey{}, fmt.Errorf("partition must be an object, got %s", k)
	}
	return offsetKey{parts[0].Str(), parts[1]}, nil
}

// parseOwn parses JSON into a value that owns its memory.
func parseOwn(data []byte) (connect.Value, error) {
	var a connect.Arena
	v, err := connectjson.Parse(&a, data)
	if err != nil {
		return connect.Value{}, err
	}
	return connect.Clone(v), nil
}

// canonical returns a text that is equal for equal source partitions: members are sorted, and integers have the
// same type.
func canonical(partition connect.Value) string {
	entries := slices.Clone(partition.Map())
	slices.SortFunc(entries, func(a, b connect.MapEntry) int { return strings.Compare(a.Key.Str(), b.Key.Str()) })
	for i := range entries {
		if entries[i].Value.IsInt() {
			entries[i].Value = connect.Int64(entries[i].Value.Int())
		}
	}
	return string(connectjson.Append(nil, connect.Map(entries)))
}

// newOffsetKey returns the key for a source partition that has not been stored yet.
func newOffsetKey(connector string, partition connect.Value) []byte {
	// Kafka Connect writes the members in the order of a java.util.HashMap, and compares keys by their bytes.
	members := slices.Clone(partition.Map())
	javamap.Sort(members, javamap.DefaultBuckets, func(e connect.MapEntry) string { return e.Key.Str() })
	ordered := connect.Map(members)
	return connectjson.Append(nil, connect.Array([]connect.Value{connect.String(connector), ordered}))
}

// checkPlain returns an error unless all members are strings, numbers, booleans or null, as Kafka Connect
// requires.
func checkPlain(what string, m connect.Value) error {
	if m.Kind() != connect.KindMap {
		return fmt.Errorf("%s must be an object, got %s", what, m.Kind())
	}
	for _, e := range m.Map() {
		if e.Key.Kind() != connect.KindString {
			return fmt.Errorf("keys of %s must be strings, got %s", what, e.Key.Kind())
		}
		switch e.Value.Kind() {
		case connect.KindArray, connect.KindMap, connect.KindStruct, connect.KindBytes:
			return fmt.Errorf("member %q of %s must be a string, number, boolean or null, got %s", e.Key.Str(), what, e.Value.Kind())
		}
	}
	return nil
}
