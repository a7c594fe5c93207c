// SPDX-License-Identifier: Apache-2.0

package server

import (
	"github.com/connectd/connectd/internal/budget"
	"github.com/connectd/connectd/internal/format/avro/avroschema"
)

// parsedAvro is an Avro schema.
type parsedAvro struct {
	schema *avroschema.Schema
	refs   []*avroschema.Schema
}

func parseAvro(text string, refs []reference, defaults bool) (parsed, error) {
	var known []*avroschema.Schema
	var shared budget.Budget
	for _, ref := range refs {
		s, err := avroschema.Options{LaxDefaults: true, Budget: &shared}.Parse(ref.text, known...)
		if err != nil {
			return nil, err
		}
		known = append(known, s)
	}
	s, err := avroschema.Options{LaxDefaults: !defaults, Budget: &shared}.Parse(text, known...)
	if err != nil {
		return nil, err
	}
	return parsedAvro{s, known}, nil
}

func (p parsedAvro) kind() string     { return typeAvro }
func (p parsedAvro) text() string     { return p.schema.Text(p.refs...) }
func (p parsedAvro) resolved() string { return p.schema.String() }

func (p parsedAvro) normalized() parsed {
	return parsedAvro{avroschema.Normalize(p.schema), p.refs}
}

func (p parsedAvro) equal(o parsed) bool {
	other, ok := o.(parsedAvro)
	return ok && avroschema.Equal(p.schema, other.schema)
}

func (p parsedAvro) unreadable(writer parsed, readerName, writerName string) []string {
	found, err := avroschema.CanRead(p.schema, writer.(parsedAvro).schema)
	if err != nil {
		return undecided(err)
	}
	var messages []string
	for _, i := range found {
		messages = append(messages, i.Describe(readerName, writerName))
	}
	return messages
}
