// SPDX-License-Identifier: Apache-2.0

package smt

import (
	"slices"

	"github.com/connectd/connectd/connect"
)

// dropHeadersPlugin returns DropHeaders.
func dropHeadersPlugin() connect.TransformPlugin {
	return connect.TransformPlugin{
		PluginInfo: connect.PluginInfo{
			Class:  smtPackage + "DropHeaders",
			Doc:    "Removes headers by name.",
			Config: connect.Define(connect.ListKey("headers", "", "Names of the headers to remove.").Require().Validate(connect.NonEmpty).High()),
		},
		New: func(t connect.TransformContext) (connect.Transform, error) {
			return &dropHeaders{names: t.Config.List("headers")}, nil
		},
	}
}

// dropHeaders is Kafka Connect's DropHeaders.
type dropHeaders struct{ names []string }

// Apply removes all headers with one of the names.
func (d *dropHeaders) Apply(c *connect.Context, r *connect.Record, emit connect.Emit) error {
	named := func(h connect.Header) bool { return slices.Contains(d.names, h.Key) }
	if slices.ContainsFunc(r.Headers, named) {
		kept := c.Arena.Headers(len(r.Headers))[:0]
		for _, h := range r.Headers {
			if !named(h) {
				kept = append(kept, h)
			}
		}
		r.Headers = kept
	}
	emit(r)
	return nil
}
