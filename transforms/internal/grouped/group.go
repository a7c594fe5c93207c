// SPDX-License-Identifier: Apache-2.0

package grouped

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/expr"
	"github.com/connectd/connectd/internal/statecodec"
	"github.com/connectd/connectd/transforms/internal/rulesplit"
)

// None is the value of group.by that puts all records in one group.
const None = "none"

// Group works out which group a record belongs to. It is for one goroutine.
type Group struct {
	source string
	by     []*expr.Program // none for a single group
	names  []connect.Value // of the fields of the group, if it has several

	// AnyInteger makes equal integers of different sizes one group, for steps that compare keys of
	// several topics.
	AnyInteger bool
}

var namedExpression = regexp.MustCompile(`^([A-Za-z_]\w*)\s*=([^=](?s:.*))$`)

// ParseGroup reads the value of group.by: one expression, or several separated by commas. Each of
// several is a field or has a name before it (country=value.address.country). An expression alone
// can have a name too, which makes the key of the group a map with this one field.
func ParseGroup(text string) (*Group, error) {
	g := &Group{source: strings.TrimSpace(text)}
	if strings.EqualFold(g.source, None) {
		return g, nil
	}
	parts := rulesplit.Split(text, ",")
	if len(parts) == 0 {
		return nil, errors.New("an expression is needed, or none for a single group of all records")
	}
	for _, part := range parts {
		name := ""
		if m := namedExpression.FindStringSubmatch(part); m != nil {
			name, part = m[1], m[2]
		}
		p, err := expr.Compile(part)
		if err != nil {
			return nil, err
		}
		if len(parts) > 1 || name != "" {
			if name == "" {
				if name = fieldName(p); name == "" {
					return nil, fmt.Errorf("the expression %s needs a name in the key: name=%s", part, part)
				}
			}
			for _, n := range g.names {
				if n.Str() == name {
					return nil, fmt.Errorf("%s is used twice", name)
				}
			}
			g.names = append(g.names, connect.String(name))
		}
		g.by = append(g.by, p)
	}
	return g, nil
}

// ProgramGroup makes the group of a single compiled expression.
func ProgramGroup(p *expr.Program) *Group { return &Group{source: p.Source(), by: []*expr.Program{p}} }

// ExpressionGroup makes the group of an older setting that takes a single expression.
func ExpressionGroup(text string) (*Group, error) {
	p, err := expr.Compile(text)
	if err != nil {
		return nil, err
	}
	return ProgramGroup(p), nil
}

// fieldName is the last part of the path of an expression that only reads a field.
func fieldName(p *expr.Program) string {
	if p.Name() != "" {
		return p.Name()
	}
	fields := p.Fields()
	source := strings.TrimPrefix(strings.TrimSpace(p.Source()), "value.")
	if len(fields) != 1 || fields[0] != source {
		return ""
	}
	return source[strings.LastIndexByte(source, '.')+1:]
}

// Single reports whether all records are in one group.
func (g *Group) Single() bool { return len(g.by) == 0 }

// Has reports whether the key of the group is made of several fields, and name is one of them.
func (g *Group) Has(name string) bool {
	return slices.ContainsFunc(g.names, func(n connect.Value) bool { return n.Str() == name })
}

// Names returns the names of the fields that the key of the group has; none if it is not made of fields.
func (g *Group) Names() []connect.Value { return g.names }

// Name returns the name for the key of the group where it needs one: the last part of the path of a
// field, and key for anything else.
func (g *Group) Name() string {
	if len(g.by) == 1 {
		if name := fieldName(g.by[0]); name != "" {
			return name
		}
	}
	return "key"
}

// Field returns the field of the record's value that the group consists of; "" if it is anything else.
func (g *Group) Field() string {
	if len(g.by) != 1 || len(g.names) > 0 || g.by[0].Name() != "" {
		return ""
	}
	name := fieldName(g.by[0])
	if fields := g.by[0].Fields(); len(fields) != 1 || fields[0] != name {
		return "" // a field of a field, or of something else than the value
	}
	return name
}

// ByRecordKey reports whether the group is the key of the record: only then do all records of
// a group come from one partition. See connect.StateSpec.
func (g *Group) ByRecordKey() bool {
	return len(g.by) == 1 && len(g.names) == 0 && g.by[0].Name() == "key"
}

// String returns the expressions as they were configured.
func (g *Group) String() string { return g.source }

// Of returns the key of the group that the record of e belongs to; null for the single group,
// and for a record without a key.
func (g *Group) Of(e *expr.Env) (connect.Value, error) {
	switch {
	case len(g.by) == 0:
		return connect.Null(), nil
	case len(g.names) == 0:
		return g.by[0].Eval(e)
	}
	fields := e.Arena.Entries(len(g.by))
	for i, p := range g.by {
		v, err := p.Eval(e)
		if err != nil {
			return v, err
		}
		fields[i] = connect.MapEntry{Key: g.names[i], Value: v}
	}
	return connect.Map(fields), nil
}

// AppendID appends the bytes that stand for the group in state. Nothing stands for the single
// group.
func (g *Group) AppendID(dst []byte, key connect.Value) []byte {
	if g.Single() {
		return dst
	}
	if g.AnyInteger {
		return statecodec.AppendKey(dst, key)
	}
	return statecodec.Append(dst, key)
}

// KeyOf reads the key of a group from its bytes in state. Structs come back as maps, so that
// all rows of a group have equal keys, whichever record led to them.
func (g *Group) KeyOf(a *connect.Arena, id []byte) (connect.Value, error) {
	if g.Single() {
		return connect.Null(), nil
	}
	k, rest, err := statecodec.Read(a, id)
	if err == nil && len(rest) != 0 {
		err = errors.New("the stored key of the group is corrupt")
	}
	return k, err
}
