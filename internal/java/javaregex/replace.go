// SPDX-License-Identifier: Apache-2.0

package javaregex

import (
	"errors"
	"fmt"
	"strings"
)

// Replacement replaces matches of a regular expression.
type Replacement struct {
	re       *Pattern
	segments []segment
}

// segment is literal text followed by a group, or by nothing if group is -1.
type segment struct {
	text  string
	group int
}

// ParseReplacement parses a replacement for matches of re by the rules of Java's
// Matcher.appendReplacement: $12 is group 12 if there are that many groups, otherwise group 1 followed
// by a 2.
func ParseReplacement(re *Pattern, s string) (*Replacement, error) {
	var out []segment
	var text strings.Builder
	for i := 0; i < len(s); i++ {
		switch {
		case s[i] == '\\' && i+1 == len(s):
			return nil, errors.New("backslash at the end")
		case s[i] == '\\':
			i++
			text.WriteByte(s[i])
		case s[i] != '$':
			text.WriteByte(s[i])
		default:
			group, used, err := parseGroup(re, s[i+1:])
			if err != nil {
				return nil, err
			}
			out = append(out, segment{text.String(), group})
			text.Reset()
			i += used
		}
	}
	return &Replacement{re, append(out, segment{text.String(), -1})}, nil
}

// First replaces the first match in text, like Java's String.replaceFirst. The result is a copy.
func (r *Replacement) First(text string) (string, error) {
	m, err := r.re.find(text)
	if m == nil {
		return strings.Clone(text), err
	}
	var b strings.Builder
	b.WriteString(text[:m[0]])
	for _, s := range r.segments {
		b.WriteString(s.text)
		if s.group >= 0 && m[2*s.group] >= 0 {
			b.WriteString(text[m[2*s.group]:m[2*s.group+1]])
		}
	}
	b.WriteString(text[m[1]:])
	return b.String(), nil
}

// parseGroup parses what follows a $ and returns the group and the number of bytes.
func parseGroup(re *Pattern, s string) (group, used int, err error) {
	if strings.HasPrefix(s, "{") {
		name, _, closed := strings.Cut(s[1:], "}")
		if !closed {
			return 0, 0, errors.New("${ is not closed")
		}
		if group = re.group(name); group < 0 {
			return 0, 0, fmt.Errorf("the regex has no group named %q", name)
		}
		return group, len(name) + 2, nil
	}
	if s == "" || s[0] < '0' || s[0] > '9' {
		return 0, 0, errors.New(`$ needs the number or the {name} of a group; write \$ for the character`)
	}
	group = int(s[0] - '0')
	if group > re.groups {
		return 0, 0, fmt.Errorf("the regex has no group %d", group)
	}
	for used = 1; used < len(s) && s[used] >= '0' && s[used] <= '9'; used++ {
		next := group*10 + int(s[used]-'0')
		if next > re.groups {
			break
		}
		group = next
	}
	return group, used, nil
}
