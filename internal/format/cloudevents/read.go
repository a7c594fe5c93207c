// SPDX-License-Identifier: Apache-2.0

package cloudevents

import (
	"encoding/base64"
	"encoding/json"
	"slices"
	"strings"

	"github.com/connectd/connectd/connect"
)

// envelopeName ends the names of event schemas.
const envelopeName = "CloudEvents.Envelope"

// required are the attributes that every event has.
var required = []string{"id", "source", "specversion", "type"}

// ToConnect reads an event: from JSON as a map without a schema, from Avro as a struct. Its data is
// read by the converter that has written it.
func (c *Converter) ToConnect(a *connect.Arena, topic string, data []byte) (*connect.Schema, connect.Value, error) {
	switch {
	case data == nil:
		return nil, connect.Null(), nil
	case c.avroEvent:
		return c.readAvro(a, topic, data)
	}
	_, v, err := c.event.ToConnect(a, topic, data)
	if err != nil {
		return nil, v, err
	}
	for _, name := range required {
		if _, ok := v.Get(name); !ok {
			return nil, v, noEvent(name)
		}
	}
	members := v.Map()
	at := slices.IndexFunc(members, func(m connect.MapEntry) bool { return string(m.Key.Bytes()) == dataAttribute })
	if at < 0 || members[at].Value.IsNull() {
		return nil, v, nil
	}
	content := &members[at].Value
	switch {
	case c.avroData:
		encoded := content.Bytes()
		message := a.Bytes(base64.StdEncoding.DecodedLen(len(encoded)))
		n, err := base64.StdEncoding.Decode(message, encoded)
		if err != nil {
			return nil, v, connect.DataErrorf("read the data of a CloudEvent: %w", err)
		}
		_, *content, err = c.avro.ToConnect(a, topic, message[:n])
		return nil, v, err
	case c.embed:
		var texts map[string]json.RawMessage
		if err := json.Unmarshal(data, &texts); err != nil {
			return nil, v, connect.DataErrorf("read the data of a CloudEvent: %w", err)
		}
		_, *content, err = c.data.ToConnect(a, topic, texts[dataAttribute])
	}
	return nil, v, err
}

func noEvent(missing string) error {
	return connect.DataErrorf("A deserialized record's value is not a CloudEvent: it has no %s", missing)
}

func (c *Converter) readAvro(a *connect.Arena, topic string, data []byte) (*connect.Schema, connect.Value, error) {
	s, v, err := c.avro.ToConnect(a, topic, data)
	if err != nil {
		return nil, v, err
	}
	if s.Type() != connect.TypeStruct || c.name != "" && s.Name() != c.name || c.name == "" && !strings.HasSuffix(s.Name(), envelopeName) {
		return nil, v, connect.DataErrorf("A deserialized record's value is not a CloudEvent: its schema is %s", s.Name())
	}
	for _, name := range required {
		if s.Field(name) == nil {
			return nil, v, noEvent(name)
		}
	}
	at := position(s, dataAttribute)
	if at < 0 {
		return s, v, nil
	}
	event := v.Struct()
	inner, content, err := c.avro.ToConnect(a, topic+dataTopic, event.Values[at].Bytes())
	if err != nil {
		return nil, v, err
	}
	if c.joining != [2]*connect.Schema{s, inner} {
		b := connect.Like(s, true)
		for i, f := range s.Fields() {
			if i == at {
				f.Schema = inner
			}
			b.Field(f.Name, f.Schema)
		}
		if c.joined, err = b.Build(); err != nil {
			return nil, v, err
		}
		c.joining = [2]*connect.Schema{s, inner}
	}
	whole := a.Struct(c.joined)
	copy(whole.Values, event.Values)
	whole.Values[at] = content
	return c.joined, connect.StructValue(whole), nil
}
