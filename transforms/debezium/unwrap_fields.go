// SPDX-License-Identifier: Apache-2.0

package debezium

import (
	"fmt"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/debezium"
)

// eventField is an element of add.fields or add.headers, such as op, source.ts_ms or table:origin.
type eventField struct {
	in    string // the struct that contains the field; "" for the event itself
	field string
	name  string // name of the new field or header, including the prefix
}

// parseEventFields parses a list of fields. Names without a struct refer to the same fields as in
// Debezium: op and ts_ms to the event, id and the order fields to transaction, and all others to
// source.
func parseEventFields(prefix string, list []string) ([]eventField, error) {
	out := make([]eventField, 0, len(list))
	for _, text := range list {
		path, alias, renamed := strings.Cut(strings.TrimSpace(text), ":")
		if renamed && (alias == "" || strings.Contains(alias, ":")) || path == "" {
			return nil, fmt.Errorf("unexpected field name: %q; want field or field:name", text)
		}
		in, field, nested := strings.Cut(path, ".")
		f := eventField{in: in, field: field, name: prefix + in + "_" + field}
		if !nested {
			f = eventField{in: structOf(in), field: in, name: prefix + in}
		}
		if renamed {
			f.name = prefix + alias
		}
		out = append(out, f)
	}
	return out, nil
}

func structOf(field string) string {
	switch field {
	case "id", "data_collection_order", "total_order":
		return debezium.FieldTransaction
	case debezium.FieldOperation, debezium.FieldTimestamp, "ts_us", "ts_ns":
		return ""
	}
	return debezium.FieldSource
}

func checkEventFields(v any) (rule, hint string) {
	list, _ := v.([]string)
	if _, err := parseEventFields("", list); err != nil {
		return err.Error(), ""
	}
	return "", ""
}

// eventFieldAt is an eventField in the events of one schema.
type eventFieldAt struct {
	name   string
	schema *connect.Schema // always optional
	outer  int             // index of the struct that contains the field; -1 for the event itself
	index  int
}

// fieldsAt looks up fields in a schema and omits those that it does not have.
func fieldsAt(s *connect.Schema, fields []eventField) []eventFieldAt {
	var out []eventFieldAt
	for _, f := range fields {
		outer, found := -1, s.Field(f.field)
		if holder := s.Field(f.in); f.in != "" && holder != nil && holder.Schema.Type() == connect.TypeStruct {
			if inner := holder.Schema.Field(f.field); inner != nil {
				outer, found = holder.Index, inner
			}
		}
		if found == nil {
			continue
		}
		schema := connect.Like(found.Schema, false).Optional().Default(connect.Null()).MustBuild()
		out = append(out, eventFieldAt{name: f.name, schema: schema, outer: outer, index: found.Index})
	}
	return out
}

// of returns the value of the field in an event, or null if the struct that contains it is null.
func (f *eventFieldAt) of(event *connect.Struct) connect.Value {
	if f.outer < 0 {
		return event.Values[f.index]
	}
	holder := event.Values[f.outer].Struct()
	if holder == nil {
		return connect.Null()
	}
	return holder.Values[f.index]
}
