// SPDX-License-Identifier: Apache-2.0

package connecttest

import (
	"fmt"
	"slices"
	"strings"

	"github.com/connectd/connectd/connect"
)

// Describe returns the entries of the state as d describes them: JSON in the order of the stored keys. Use another
// instance of the transform than that of the Step.
func (s *State) Describe(d connect.Declaration) ([]string, error) {
	return s.describe(d, []connect.StateKey{{Prefix: true}})
}

// Find is Describe for the entries of one key.
func (s *State) Find(d connect.Declaration, key connect.Value) ([]string, error) {
	return s.describe(d, d.StateKeys(key))
}

func (s *State) describe(d connect.Declaration, keys []connect.StateKey) ([]string, error) {
	var out []string
	for _, key := range s.Keys() {
		if !slices.ContainsFunc(keys, func(k connect.StateKey) bool {
			return key == string(k.Key) || k.Prefix && strings.HasPrefix(key, string(k.Key))
		}) {
			continue
		}
		value, _ := s.Get([]byte(key))
		e, ok, err := d.DescribeState(&connect.Context{Arena: &connect.Arena{}, State: s}, []byte(key), value)
		if err != nil {
			return nil, fmt.Errorf("key %x: %w", key, err)
		}
		if ok {
			out = append(out, Text(connect.Map(append([]connect.MapEntry{connect.Member("key", e.Key)}, e.Members...))))
		}
	}
	return out, nil
}
