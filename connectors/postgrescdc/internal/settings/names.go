// SPDX-License-Identifier: Apache-2.0

package settings

import (
	"strings"

	"github.com/connectd/connectd/internal/postgres"
)

// TopicOf returns the topic of a table, with invalid characters replaced by _.
func (s *Settings) TopicOf(n postgres.TableName) string {
	d := s.Topics.Delimiter
	return SanitizeTopic(s.Topics.Prefix + d + n.Schema + d + n.Table)
}

// SanitizeTopic replaces characters that are invalid in topic names by _.
func SanitizeTopic(name string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r >= 'a' && r <= 'z', r >= 'A' && r <= 'Z', r >= '0' && r <= '9', r == '.', r == '_', r == '-':
			return r
		}
		return '_'
	}, name)
}
