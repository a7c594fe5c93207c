// SPDX-License-Identifier: Apache-2.0

package applyschema

import (
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/connectd/connectd/connect"
	connectjson "github.com/connectd/connectd/internal/format/json"
)

// Headers of a record in the dead letter queue that does not match the schema.
const (
	fieldHeader = "__connectd.schema.field"    // field that does not match the schema of ApplySchema; on dead letters
	typeHeader  = "__connectd.schema.expected" // type that the schema asks for; on dead letters
)

const maxQuoted = 200

// where returns the path to the value that is being converted, such as order.lines[2].price.
func (c *converter) where() string {
	var b strings.Builder
	for _, s := range c.path {
		if s.name == "" {
			b.WriteString("[" + strconv.Itoa(s.index) + "]")
			continue
		}
		if b.Len() > 0 {
			b.WriteByte('.')
		}
		b.WriteString(s.name)
	}
	return b.String()
}

// mismatch returns the error for a value that does not have the expected type.
func (c *converter) mismatch(n *node, v connect.Value, rule string) error {
	at := c.where()
	what := "value"
	if at != "" {
		what = "field " + at
	}
	if rule == "" {
		rule = fmt.Sprintf("is %s %s", v.Kind(), shorten(string(connectjson.Append(nil, v))))
		if v.IsNull() {
			rule = "is null"
		}
	} else {
		rule = "is " + rule
	}
	return failure(at, n.expect, fmt.Sprintf("apply schema: %s %s, expected %s", what, rule, n.expect))
}

// unknown returns the error for the first field that the schema does not have.
func (c *converter) unknown(n *node, in *fieldSource) error {
	names := make([]string, len(n.fields))
	for i := range n.fields {
		names[i] = n.fields[i].name
	}
	for i := range in.len() {
		name := in.name(i)
		if n.s.Field(name) != nil {
			continue
		}
		c.path = append(c.path, segment{name: name})
		at := c.where()
		text := fmt.Sprintf("apply schema: schema %[3]s has no field %[1]s (value %[2]s)", at, shorten(string(connectjson.Append(nil, in.value(i)))), n.avro.FullName())
		if near := connect.Nearest(name, names); near != "" {
			text += ": did you mean " + near + "?"
		}
		return failure(at, n.expect, text+" (set unknown.fields=drop to ignore it)")
	}
	return failure(c.where(), n.expect, fmt.Sprintf("apply schema: duplicate field for %s", n.avro.FullName()))
}

func failure(field, expect, text string) error {
	return &connect.DataError{
		Rule: "schema", Field: field, Err: fmt.Errorf("%s", text),
		Headers: []connect.Header{
			{Key: fieldHeader, Schema: connect.StringSchema, Value: connect.String(field)},
			{Key: typeHeader, Schema: connect.StringSchema, Value: connect.String(expect)},
		},
	}
}

func shorten(s string) string {
	if len(s) <= maxQuoted {
		return s
	}
	s = s[:maxQuoted]
	for len(s) > 0 && !utf8.ValidString(s) {
		s = s[:len(s)-1]
	}
	return s + "…"
}
