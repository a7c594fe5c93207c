// SPDX-License-Identifier: Apache-2.0

package smt

import (
	"fmt"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/transforms/internal/reshape"
)

// fieldPath identifies a field: by one name with syntax V1, by the names of all levels with V2.
type fieldPath []string

// fieldSyntaxKey declares field.syntax.version.
func fieldSyntaxKey() connect.ConfigKey {
	return connect.StringKey("field.syntax.version", "V1", "V1: the whole text is the name of the field. V2: dots separate the names of nested fields; a name that contains dots must be enclosed in backticks.").
		Validate(connect.OneOf("V1", "V2"))
}

func parseFieldPath(text, version string) (fieldPath, error) {
	if !strings.EqualFold(version, "V2") {
		return fieldPath{text}, nil
	}
	var path fieldPath
	for rest := text; ; {
		var step string
		if strings.HasPrefix(rest, "`") {
			name, n := backticked(rest)
			if n < 0 {
				return nil, fmt.Errorf("incomplete backtick pair in path: [%s], consider adding a backslash before backtick at position %d to escape it", text, len(text)-len(rest))
			}
			path, rest = append(path, name), rest[n:]
			if rest == "" {
				return path, nil
			}
			rest = rest[1:] // the dot
			continue
		}
		step, after, more := strings.Cut(rest, ".")
		path = append(path, step)
		if !more {
			return path, nil
		}
		rest = after
	}
}

// backticked parses a name in backticks. It ends at a backtick before a dot or the end of s, unless
// a backslash precedes the backtick. n is the number of bytes, or -1 if the closing backtick is
// missing.
func backticked(s string) (name string, n int) {
	var b strings.Builder
	for i := 1; i < len(s); i++ {
		last := i == len(s)-1
		switch {
		case s[i] != '`' || !last && s[i+1] != '.':
			b.WriteByte(s[i])
		case s[i-1] != '\\':
			return b.String(), i + 1
		case last:
			return "", -1
		default:
			escaped := b.String()
			b.Reset()
			b.WriteString(escaped[:len(escaped)-1])
			b.WriteByte('`')
		}
	}
	return "", -1
}

// fields returns the field at each level of the path, or nil if one does not exist.
func (p fieldPath) fields(s *connect.Schema) ([]*connect.Field, error) {
	out := make([]*connect.Field, 0, len(p))
	for _, step := range p {
		if s.Type() != connect.TypeStruct {
			return nil, connect.DataErrorf("cannot look up fields on non-struct type: %s of %s", step, s)
		}
		f := s.Field(step)
		if f == nil {
			return nil, nil
		}
		out, s = append(out, f), f.Schema
	}
	return out, nil
}

// in returns the field in a schemaless value, or null if it does not exist.
func (p fieldPath) in(m []connect.MapEntry) (connect.Value, error) {
	for _, step := range p[:len(p)-1] {
		v := reshape.Member(m, step)
		if v.IsNull() {
			return v, nil
		}
		var err error
		if m, err = reshape.RequireMap(v, "nested field access"); err != nil {
			return v, err
		}
	}
	return reshape.Member(m, p[len(p)-1]), nil
}
