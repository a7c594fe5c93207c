// SPDX-License-Identifier: Apache-2.0

package config

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"

	"github.com/connectd/connectd/internal/textfile"
)

// ParseProperties parses Java's properties format: "key=value", "key: value" or "key value",
// comments that begin with # or !, lines continued with a trailing backslash, and the escapes
// \t \n \r \f \uXXXX. If a key occurs more than once, the last value wins. Errors include
// the line number.
func ParseProperties(text string) (map[string]string, error) {
	props := make(map[string]string)
	text = string(textfile.Decode([]byte(text)))
	lines := strings.Split(strings.ReplaceAll(strings.ReplaceAll(text, "\r\n", "\n"), "\r", "\n"), "\n")
	for i := 0; i < len(lines); i++ {
		first := i
		line := strings.TrimLeft(lines[i], " \t\f")
		if line == "" || line[0] == '#' || line[0] == '!' {
			continue
		}
		var before strings.Builder
		for continues(line) && i+1 < len(lines) {
			i++
			before.WriteString(line[:len(line)-1])
			line = strings.TrimLeft(lines[i], " \t\f")
		}
		key, value := splitProperty(before.String() + line)
		k, err := unescape(key)
		if err != nil {
			return nil, fmt.Errorf("read properties: line %d: %w", first+1, err)
		}
		v, err := unescape(value)
		if err != nil {
			return nil, fmt.Errorf("read properties: line %d: %w", first+1, err)
		}
		props[k] = v
	}
	return props, nil
}

// continues reports whether the line ends in an odd number of backslashes.
func continues(line string) bool {
	n := len(line) - len(strings.TrimRight(line, `\`))
	return n%2 == 1
}

// splitProperty cuts at the first separator that is not escaped.
func splitProperty(line string) (key, value string) {
	end := len(line)
	for i := 0; i < len(line); i++ {
		if line[i] == '\\' {
			i++
			continue
		}
		if strings.IndexByte("=: \t\f", line[i]) >= 0 {
			end = i
			break
		}
	}
	rest := strings.TrimLeft(line[end:], " \t\f")
	if rest != "" && (rest[0] == '=' || rest[0] == ':') {
		rest = strings.TrimLeft(rest[1:], " \t\f")
	}
	return line[:end], rest
}

func unescape(s string) (string, error) {
	if strings.IndexByte(s, '\\') < 0 {
		return s, nil
	}
	var b strings.Builder
	for i := 0; i < len(s); i++ {
		if s[i] != '\\' || i+1 == len(s) {
			if s[i] != '\\' {
				b.WriteByte(s[i])
			}
			continue
		}
		i++
		switch s[i] {
		case 't':
			b.WriteByte('\t')
		case 'n':
			b.WriteByte('\n')
		case 'r':
			b.WriteByte('\r')
		case 'f':
			b.WriteByte('\f')
		case 'u':
			n, err := strconv.ParseUint(s[i+1:min(i+5, len(s))], 16, 16)
			if err != nil || i+5 > len(s) { // the value may be a password
				return "", errors.New(`malformed \u escape: it needs four hexadecimal digits; write \\ for a backslash`)
			}
			r := rune(n)
			i += 4
			if next := s[i+1:]; len(next) >= 6 && next[:2] == `\u` { // two escapes may be a surrogate pair
				low, err := strconv.ParseUint(next[2:6], 16, 16)
				if both := utf16.DecodeRune(r, rune(low)); err == nil && both != unicode.ReplacementChar {
					r, i = both, i+6
				}
			}
			b.WriteRune(r)
		default:
			b.WriteByte(s[i])
		}
	}
	return b.String(), nil
}
