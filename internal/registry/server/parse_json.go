// SPDX-License-Identifier: Apache-2.0

package server

import (
	"github.com/connectd/connectd/internal/format/avro/avroschema"
	"github.com/connectd/connectd/internal/format/jsonschema/jschema"
)

// parsedJSON is a JSON Schema.
type parsedJSON struct {
	value  *avroschema.JSON
	schema *jschema.Schema
}

func parseJSON(text string, refs []reference) (parsed, error) {
	v, err := avroschema.ParseJSON([]byte(text))
	if err != nil {
		return nil, err
	}
	known := map[string]string{}
	for _, ref := range refs {
		known[ref.name] = ref.text
	}
	s, err := jschema.Parse(v, known)
	if err != nil {
		return nil, err
	}
	return parsedJSON{v, s}, nil
}

func (p parsedJSON) kind() string        { return typeJSON }
func (p parsedJSON) text() string        { return jschema.Canonical(p.value) }
func (p parsedJSON) resolved() string    { return p.text() }
func (p parsedJSON) normalized() parsed  { return parsedJSON{jschema.Normalize(p.value), p.schema} }
func (p parsedJSON) equal(o parsed) bool { return p.text() == o.text() }

func (p parsedJSON) unreadable(writer parsed, readerName, writerName string) []string {
	found, err := jschema.Check(writer.(parsedJSON).schema, p.schema)
	if err != nil {
		return undecided(err)
	}
	var messages []string
	for _, d := range found {
		messages = append(messages, d.Describe(readerName, writerName))
	}
	return messages
}
