// SPDX-License-Identifier: Apache-2.0

package javaregex

import (
	"strings"
	"testing"
)

// BenchmarkLookaround matches the longest topic with patterns that leave topics out.
func BenchmarkLookaround(b *testing.B) {
	topic := strings.Repeat("abcdefgh.", 27) + "orders"
	for name, expr := range map[string]string{
		"usual":  `(?!internal\.|_).*`,
		"list":   `(?!` + strings.Repeat("internal[.]some_topic|", 500) + `x$).*`,
		"suffix": `.*(?<!-dlq)`,
		"each":   `(?:(?!tmp_).)*`,
		"nested": `(?:(?=.*(?=.*(?=.*s))).)*`,
	} {
		b.Run(name, func(b *testing.B) {
			p, err := Compile(expr)
			if err != nil {
				b.Fatal(err)
			}
			for b.Loop() {
				if matches, err := p.Match(topic); !matches {
					b.Fatal("no match", err)
				}
			}
		})
	}
}
