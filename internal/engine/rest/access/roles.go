// SPDX-License-Identifier: Apache-2.0

package access

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/connectd/connectd/connect"
)

// Right is what a user may do with a connector. Rights include others: the bits of change contain those of operate.
type Right uint

// The rights.
const (
	Anyone  Right = 0 // needs no right, only a valid user
	Read    Right = 1 << 0
	Records       = Read | 1<<1
	Operate       = Read | 1<<2
	Change        = Records | Operate | 1<<3
)

var rights = map[string]Right{"read": Read, "records": Records, "operate": Operate, "change": Change}

func (r Right) String() string {
	for name, value := range rights {
		if value == r {
			return name
		}
	}
	return ""
}

// AllConnectors is the pattern that matches every name.
const AllConnectors = "*"

// Roles are the rights of users. Nil permits everything.
type Roles struct{ grants []grant }

// grant is one line of a file of roles.
type grant struct {
	user, connector string // patterns
	right           Right
}

// ParseRoles parses a file of roles. Each line has a user, a right and a connector; see docs/reference/security.md.
func ParseRoles(text string) (*Roles, error) {
	out := &Roles{}
	for i, line := range strings.Split(text, "\n") {
		fields, err := roleFields(line)
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", i+1, err)
		}
		if len(fields) == 0 {
			continue
		}
		if len(fields) != 3 {
			return nil, fmt.Errorf("line %d has %d fields, not a user, a right and a connector; names with spaces need double quotes", i+1, len(fields))
		}
		granted, known := rights[fields[1]]
		if !known {
			valid := slices.Sorted(maps.Keys(rights))
			hint := "must be one of " + strings.Join(valid, ", ")
			if near := connect.Nearest(fields[1], valid); near != "" {
				hint = "did you mean " + near + "?"
			}
			return nil, fmt.Errorf("line %d: unknown right %q: %s", i+1, fields[1], hint)
		}
		out.grants = append(out.grants, grant{user: fields[0], right: granted, connector: fields[2]})
	}
	if len(out.grants) == 0 {
		return nil, fmt.Errorf("it has no lines of the form: user right connector")
	}
	return out, nil
}

// roleFields splits a line at white space outside of double quotes, and removes the quotes. A # starts a comment.
func roleFields(line string) ([]string, error) {
	var fields []string
	for {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			return fields, nil
		}
		if line[0] != '"' {
			end := strings.IndexAny(line+" ", " \t")
			fields, line = append(fields, line[:end]), line[end:]
			continue
		}
		field, rest, closed := strings.Cut(line[1:], `"`)
		if !closed {
			return nil, fmt.Errorf("a double quote is not closed")
		}
		fields, line = append(fields, field), rest
	}
}

// allow reports whether a user has a right for a connector; allConnectors stands for the worker as a whole.
func (r *Roles) allow(user string, need Right, connector string) bool {
	return r.some(user, need, func(pattern string) bool {
		return pattern == AllConnectors || connector != AllConnectors && matches(pattern, connector)
	})
}

// allowSome reports whether a user has a right for any connectors.
func (r *Roles) allowSome(user string, need Right) bool {
	return r.some(user, need, func(string) bool { return true })
}

func (r *Roles) some(user string, need Right, covers func(pattern string) bool) bool {
	return r == nil || need == Anyone || slices.ContainsFunc(r.grants, func(g grant) bool {
		return g.right&need == need && matches(g.user, user) && covers(g.connector)
	})
}

// matches compares a name with a pattern, in which * stands for any text.
func matches(pattern, name string) bool {
	first, rest, wild := strings.Cut(pattern, "*")
	if !wild {
		return pattern == name
	}
	name, found := strings.CutPrefix(name, first)
	parts := strings.Split(rest, "*")
	for _, part := range parts[:len(parts)-1] {
		if found {
			_, name, found = strings.Cut(name, part)
		}
	}
	return found && strings.HasSuffix(name, parts[len(parts)-1])
}
