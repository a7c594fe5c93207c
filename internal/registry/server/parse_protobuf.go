// SPDX-License-Identifier: Apache-2.0

package server

import "github.com/connectd/connectd/internal/format/protobuf/protoschema"

// parsedProtobuf is a Protobuf schema.
type parsedProtobuf struct{ file *protoschema.Linked }

func parseProtobuf(text string, refs []reference) (parsed, error) {
	f, err := protoschema.Parse(text)
	if err != nil {
		serialized, not := protoschema.Deserialize(text)
		if not != nil {
			return nil, err
		}
		f = serialized
	}
	known := map[string]string{}
	for _, ref := range refs {
		known[ref.name] = ref.text
	}
	linked, err := protoschema.Link(f, known)
	if err != nil {
		return nil, err
	}
	return parsedProtobuf{linked}, nil
}

func (p parsedProtobuf) kind() string        { return typeProtobuf }
func (p parsedProtobuf) text() string        { return p.file.String() }
func (p parsedProtobuf) resolved() string    { return p.text() }
func (p parsedProtobuf) equal(o parsed) bool { return p.text() == o.text() }

func (p parsedProtobuf) normalized() parsed {
	f, err := p.file.Normalize()
	if err != nil {
		return p // Link has normalized the same file without an error
	}
	return parsedProtobuf{p.file.With(f)}
}

func (p parsedProtobuf) unreadable(writer parsed, readerName, writerName string) []string {
	found, err := protoschema.Check(writer.(parsedProtobuf).file, p.file)
	if err != nil {
		return undecided(err)
	}
	var messages []string
	for _, d := range found {
		messages = append(messages, d.Describe(readerName, writerName))
	}
	return messages
}
