// SPDX-License-Identifier: Apache-2.0

package smt

import (
	"fmt"
	"slices"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/transforms/internal/compat"
	"github.com/connectd/connectd/transforms/internal/reshape"
)

// headerFromPlugins returns HeaderFrom.
func headerFromPlugins() []connect.TransformPlugin {
	return keyAndValue(connect.PluginInfo{
		Class: smtPackage + "HeaderFrom",
		Doc:   "Copies or moves fields of the key or value into headers.",
		Config: connect.Define(
			connect.ListKey("fields", "", "Names of the fields.").Require().Validate(connect.NonEmpty).High(),
			connect.ListKey("headers", "", "Names of the headers, in the order of the fields.").
				Require().Validate(connect.NonEmpty).High(),
			connect.StringKey("operation", "", "Whether the fields are removed (move) or kept (copy).").
				Require().Validate(connect.OneOf("move", "copy")).High(),
			compat.ReplaceNullKey(),
		),
		Validate: func(c connect.Config) connect.ConfigErrors {
			if len(c.List("fields")) != len(c.List("headers")) {
				return connect.ConfigErrors{{Key: "headers", Text: "'fields' config must have the same number of elements as 'headers' config."}}
			}
			return nil
		},
	}, func(t connect.TransformContext, p side) (connect.Transform, error) {
		return &headerFrom{
			side: p, fields: t.Config.List("fields"), headers: t.Config.List("headers"),
			move: strings.EqualFold(t.Config.String("operation"), "move"), replaceNull: t.Config.Bool("replace.null.with.default"),
		}, nil
	})
}

// headerFrom is Kafka Connect 4's HeaderFrom.
type headerFrom struct {
	side              side
	fields, headers   []string
	move, replaceNull bool
	known             reshape.Cache[*headerPlan]
}

// headerPlan is, for one schema, the fields to copy and the fields that remain after a move.
type headerPlan struct {
	from []*connect.Field
	rest *reshape.KeptFields
}

const headerPurpose = "header from field"

// Apply appends a header for each field. A missing field becomes a null header if the value is
// schemaless. With a schema, it is an error, and so is a null key or value.
func (h *headerFrom) Apply(c *connect.Context, r *connect.Record, emit connect.Emit) error {
	s, v := h.side.of(r)
	apply := h.schemaless
	if s != nil {
		apply = h.withSchema
	}
	if err := apply(c, r, v); err != nil {
		return err
	}
	emit(r)
	return nil
}

func (h *headerFrom) schemaless(c *connect.Context, r *connect.Record, v connect.Value) error {
	m, err := reshape.RequireMap(v, headerPurpose)
	if err != nil {
		return err
	}
	r.Headers = reshape.CopyHeaders(c.Arena, r.Headers, len(h.fields))
	for i, f := range h.fields {
		r.Headers = append(r.Headers, connect.Header{Key: h.headers[i], Value: reshape.Member(m, f)})
	}
	if !h.move {
		return nil
	}
	rest := c.Arena.Entries(len(m))[:0]
	for _, e := range m {
		if !slices.Contains(h.fields, e.Key.Str()) {
			rest = append(rest, e)
		}
	}
	h.side.set(r, nil, connect.Map(rest))
	return nil
}

func (h *headerFrom) withSchema(c *connect.Context, r *connect.Record, v connect.Value) error {
	st, err := reshape.RequireStruct(v, headerPurpose)
	if err != nil {
		return err
	}
	plan, err := h.known.Of(st.Schema, h.plan)
	if err != nil {
		return err
	}
	r.Headers = reshape.CopyHeaders(c.Arena, r.Headers, len(h.fields))
	for i, f := range plan.from {
		r.Headers = append(r.Headers, connect.Header{Key: h.headers[i], Schema: f.Schema, Value: reshape.OrDefault(f, st.Values[f.Index], h.replaceNull)})
	}
	if h.move {
		out := plan.rest.Of(c.Arena, st, h.replaceNull)
		h.side.set(r, out.Schema, connect.StructValue(out))
	}
	return nil
}

func (h *headerFrom) plan(s *connect.Schema) (*headerPlan, error) {
	plan := &headerPlan{}
	for _, name := range h.fields {
		f := s.Field(name)
		if f == nil {
			return nil, &connect.DataError{Field: name, Err: fmt.Errorf("unknown field: %s", name)}
		}
		plan.from = append(plan.from, f)
	}
	var err error
	plan.rest, err = reshape.KeepFields(s, func(name string) (string, bool) { return name, !slices.Contains(h.fields, name) })
	return plan, err
}
