// SPDX-License-Identifier: Apache-2.0

package topics

import (
	"crypto/sha256"
	"encoding/hex"
	"maps"
	"slices"
	"strings"
)

// Origin takes the place of the connector in a second record of each of its active topics, which stays when the connector
// is deleted or its active topics are reset. It is "origin DIGEST CONNECTOR" after a space, with which no connector's name
// begins. To Kafka Connect these are the topics of a connector that does not exist.
type Origin string

const (
	originPrefix = " origin "
	// originHead is the length of an Origin without the name of its connector.
	originHead = len(originPrefix) + 16 + 1
)

// OriginOf returns the origin of a connector. value is that of its plugin's OriginKey, and is not stored.
func OriginOf(connector, class, value string) Origin {
	sum := sha256.Sum256([]byte(class + "\x00" + strings.TrimSpace(value)))
	return Origin(originPrefix + hex.EncodeToString(sum[:8]) + " " + connector)
}

// TopicsOf returns the sorted topics of all origins that have the digest or the connector of o.
func (s *Status) TopicsOf(o Origin) (out []string) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	for name, used := range s.topics {
		other := Origin(name)
		if len(name) >= originHead && strings.HasPrefix(name, originPrefix) && (other[:originHead] == o[:originHead] || other[originHead:] == o[originHead:]) {
			out = slices.AppendSeq(out, maps.Keys(used))
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}
