// SPDX-License-Identifier: Apache-2.0

package jsonschema

import (
	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/budget"
	"github.com/connectd/connectd/internal/format/jsonschema/jschema"
)

// all returns the schema of an allOf: a struct with the properties of all its objects, or the part
// that says most about the type.
func (t *toConnect) all(s *jschema.Schema, at usage) (*connect.Schema, error) {
	c := collected{required: map[string]bool{}, visited: map[*jschema.Schema]bool{}, at: map[string]int{}, budget: &t.budget}
	if c.add(s); t.budget.Err() != nil {
		return nil, connect.DataErrorf("JSON Schema: %w", t.budget.Err())
	}
	if len(c.properties) > 0 {
		b, err := t.structure(c.properties, c.required)
		if err != nil {
			return nil, err
		}
		if at.optional {
			b.Optional()
		}
		return t.budget.Schema(b)
	}
	last := map[jschema.Kind]*jschema.Schema{}
	for _, part := range s.Parts {
		last[part.Kind] = part
	}
	scalar := last[jschema.String]
	if scalar == nil || last[jschema.Const] == nil && last[jschema.Number] != nil {
		scalar = last[jschema.Number]
	}
	switch {
	case last[jschema.Combined] != nil:
		return t.schema(last[jschema.Combined], at)
	case last[jschema.Enum] != nil && last[jschema.Const] == nil && last[jschema.String] != nil:
		return t.schema(last[jschema.Enum], at)
	case scalar != nil:
		return t.schema(scalar, at)
	case last[jschema.Ref] != nil:
		return t.reference(last[jschema.Ref].Target, at)
	}
	return nil, connect.DataErrorf("Unsupported criterion allOf for %s", s)
}

// collected are the properties of an allOf.
type collected struct {
	properties []jschema.Property
	required   map[string]bool
	visited    map[*jschema.Schema]bool
	at         map[string]int // indexes of the properties
	budget     *budget.Budget
}

func (c *collected) add(s *jschema.Schema) {
	if c.visited[s] || !s.Enter(c.budget) {
		return
	}
	defer c.budget.Leave()
	c.visited[s] = true
	switch {
	case s.Kind == jschema.Ref:
		c.add(s.Target)
	case s.Kind == jschema.Combined && s.Criterion == jschema.AllOf:
		for _, part := range s.Parts {
			c.add(part)
		}
	case s.Kind == jschema.Object:
		for _, p := range s.Properties {
			c.required[p.Name] = s.Required[p.Name]
			if at, known := c.at[p.Name]; known {
				c.properties[at] = p
				continue
			}
			c.at[p.Name], c.properties = len(c.properties), append(c.properties, p)
		}
	}
}
