// SPDX-License-Identifier: Apache-2.0

package grouped

import (
	"regexp"
	"time"
)

var zeroUnits = regexp.MustCompile(`([hm])0m?0?s?$`)

// Span writes milliseconds as people do: 3s, 5m, 1h30m.
func Span(ms int64) string {
	text := (time.Duration(ms) * time.Millisecond).String()
	for zeroUnits.MatchString(text) {
		text = zeroUnits.ReplaceAllString(text, "$1")
	}
	return text
}

// Each says in a sentence what a group is: "for each key", or "over all records".
func (g *Group) Each() string {
	if g.Single() {
		return "over all records"
	}
	return "for each " + g.source
}
