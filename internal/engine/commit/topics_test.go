// SPDX-License-Identifier: Apache-2.0

package commit

import (
	"testing"
	"time"
)

const week = "604800000"

func TestAgeThatATopicRetains(t *testing.T) {
	for _, c := range []struct {
		name  string
		topic map[string]string
		age   time.Duration
	}{
		{"a topic of Kafka", map[string]string{"retention.ms": week, "cleanup.policy": "delete", "message.timestamp.type": "CreateTime"}, 7 * 24 * time.Hour},
		{"compaction and retention", map[string]string{"retention.ms": week, "cleanup.policy": "compact,delete"}, 7 * 24 * time.Hour},
		{"compaction", map[string]string{"retention.ms": week, "cleanup.policy": "compact"}, 0},
		{"no retention", map[string]string{"retention.ms": "-1", "cleanup.policy": "delete"}, 0},
		{"timestamps of the broker", map[string]string{"retention.ms": week, "cleanup.policy": "delete", "message.timestamp.type": "LogAppendTime"}, 0},
		{"more than any time", map[string]string{"retention.ms": "9223372036854775807", "cleanup.policy": "delete"}, 0},
		{"a configuration that may not be read", nil, 0},
	} {
		if age := maxAge(c.topic); age != c.age {
			t.Errorf("%s: %v, want %v", c.name, age, c.age)
		}
	}
}
