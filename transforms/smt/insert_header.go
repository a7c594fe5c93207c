// SPDX-License-Identifier: Apache-2.0

package smt

import (
	"fmt"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/format"
	"github.com/connectd/connectd/transforms/internal/reshape"
)

// insertHeaderPlugin returns InsertHeader.
func insertHeaderPlugin() connect.TransformPlugin {
	return connect.TransformPlugin{
		PluginInfo: connect.PluginInfo{
			Class: smtPackage + "InsertHeader",
			Doc:   "Adds a header to each record.",
			Config: connect.Define(
				connect.StringKey("header", "", "Name of the header.").Require().High(),
				connect.StringKey("value.literal", "", "Value of the header. The type is inferred: 1 is an int8, true a boolean, 2024-01-31 a date, [1,2] a list, and anything else a string.").
					Require().High(),
			),
		},
		New: newInsertHeader,
	}
}

// insertHeader is Kafka Connect's InsertHeader. All records share the value of the header.
type insertHeader struct{ header connect.Header }

func newInsertHeader(t connect.TransformContext) (connect.Transform, error) {
	var a connect.Arena
	name := t.Config.String("header")
	s, v, err := format.SimpleHeader{}.ToConnectHeader(&a, "", name, []byte(t.Config.String("value.literal")))
	if err != nil {
		return nil, fmt.Errorf("configure value.literal: %w", err)
	}
	return &insertHeader{connect.Header{Key: name, Schema: s, Value: connect.Clone(v)}}, nil
}

// Apply appends the header. Existing headers with the same name remain.
func (i *insertHeader) Apply(c *connect.Context, r *connect.Record, emit connect.Emit) error {
	r.Headers = append(reshape.CopyHeaders(c.Arena, r.Headers, 1), i.header)
	emit(r)
	return nil
}
