// SPDX-License-Identifier: Apache-2.0

package connectjson

import (
	"bytes"
	"fmt"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/budget"
	"github.com/connectd/connectd/internal/format/payload"
)

// Keys of the JsonConverter.
const (
	schemasEnable   = "schemas.enable"
	schemasCache    = "schemas.cache.size"
	schemaContent   = "schema.content"
	decimalFormat   = "decimal.format"
	replaceNull     = "replace.null.with.default"
	formatBase64    = "BASE64"
	formatNumeric   = "NUMERIC"
	schemasGroup    = "Schemas"
	serializerGroup = "Serialization"
)

// Keys declares the settings of the JsonConverter.
var Keys = connect.Define(
	connect.BoolKey(schemasEnable, true, "Include schemas within each of the serialized values and keys.").
		High().In(schemasGroup).Display(0, "MEDIUM", "Enable Schemas"),
	connect.IntKey(schemasCache, 1000, "The maximum number of schemas that can be cached in this converter instance.").
		High().In(schemasGroup).Display(0, "MEDIUM", "Schema Cache Size"),
	connect.StringKey(schemaContent, "",
		"When set, this is used as the schema for all messages, and the schemas within each of the message will be ignored."+
			"Otherwise, the schema will be included in the content of each message. This configuration applies only 'schemas.enable' is true, "+
			"and it exclusively affects the sink connector.").
		Nullable().High().In(schemasGroup).Display(0, "MEDIUM", "Schema Content"),
	connect.StringKey(decimalFormat, formatBase64,
		"Controls which format this converter will serialize decimals in. "+
			"This value is case insensitive and can be either 'BASE64' (default) or 'NUMERIC'").
		Validate(connect.OneOf(formatNumeric, formatBase64)).Low().In(serializerGroup).Display(0, "MEDIUM", "Decimal Format"),
	connect.BoolKey(replaceNull, true,
		"Whether to replace fields that have a default value and that are null to the default value. "+
			"When set to true, the default value is used, otherwise null is used.").
		Low().In(serializerGroup).Display(0, "MEDIUM", "Replace null with default"),
)

// Converter is the JsonConverter: JSON text, in an envelope with its schema if schemas.enable is true.
// It must not be used concurrently.
type Converter struct {
	envelope bool
	fixed    *connect.Schema // schema.content
	write    payloadWriter
	read     payloadReader
	decoder  Decoder
	texts    *lru[*connect.Schema, []byte]
	schemas  *lru[string, *connect.Schema]

	// The latest schema text and schema, which are checked before the caches.
	lastWritten     *connect.Schema
	lastWrittenText []byte
	lastRead        *connect.Schema
	lastReadText    []byte
}

// NewConverter returns a JsonConverter for a configuration declared by Keys.
func NewConverter(c connect.Config) (*Converter, error) {
	j := &Converter{
		envelope: c.Bool(schemasEnable),
		write: payloadWriter{
			numeric:  strings.EqualFold(c.String(decimalFormat), formatNumeric),
			defaults: c.Bool(replaceNull),
		},
		read:    payloadReader{defaults: c.Bool(replaceNull)},
		texts:   newLRU[*connect.Schema, []byte](c.Int(schemasCache)),
		schemas: newLRU[string, *connect.Schema](c.Int(schemasCache)),
	}
	j.decoder.rawNumbers = j.envelope
	text := c.String(schemaContent)
	if !j.envelope || text == "" {
		return j, nil
	}
	s, err := j.parseSchema([]byte(text))
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", schemaContent, err)
	}
	j.fixed = s
	return j, nil
}

// FromConnect appends v as JSON. A null value has no bytes without a schema; with an optional
// schema it is the text null, in its envelope if there is one.
func (j *Converter) FromConnect(dst []byte, _ string, s *connect.Schema, v connect.Value) ([]byte, bool, error) {
	if s == nil && v.IsNull() {
		return dst, true, nil
	}
	start := len(dst)
	out := dst
	if j.envelope {
		var err error
		if out, err = j.open(dst, s); err != nil {
			return dst, false, err
		}
	}
	out, err := j.write.value(out, s, v)
	if err != nil {
		return out[:start], false, payload.AsDataError(err)
	}
	if j.envelope {
		out = append(out, '}')
	}
	return out, false, nil
}

// open appends the envelope up to the payload. Its text is cached per schema.
func (j *Converter) open(dst []byte, s *connect.Schema) ([]byte, error) {
	if s != nil && s == j.lastWritten {
		return append(dst, j.lastWrittenText...), nil
	}
	if s == nil {
		return append(dst, `{"schema":null,"payload":`...), nil
	}
	text, ok := j.texts.get(s)
	if !ok {
		made, err := j.write.schema([]byte(`{"schema":`), s, nil)
		if err != nil {
			return dst, payload.AsDataError(err)
		}
		text = append(made, `,"payload":`...)
		j.texts.put(s, text, len(text)+s.Size())
	}
	j.lastWritten, j.lastWrittenText = s, text
	return append(dst, text...), nil
}

// ToConnect parses JSON. Nil bytes are null. As in Kafka Connect, text after the first document is
// ignored, and an empty text is null unless a schema is required.
func (j *Converter) ToConnect(a *connect.Arena, _ string, data []byte) (*connect.Schema, connect.Value, error) {
	switch {
	case data == nil:
		return nil, connect.Value{}, nil
	case !j.envelope:
		v, _, err := j.decoder.first(a, data)
		return nil, v, asReadError(err)
	case j.fixed != nil:
		v, _, err := j.decoder.first(a, data)
		if err != nil {
			return nil, connect.Value{}, asReadError(err)
		}
		return j.payload(a, j.fixed, v, len(data))
	default:
		return j.readEnvelope(a, data)
	}
}

const notEnvelope = `JsonConverter with schemas.enable requires "schema" and "payload" fields and may not contain additional fields. ` +
	`If you are trying to deserialize plain JSON data, set schemas.enable=false in your converter configuration.`

func (j *Converter) readEnvelope(a *connect.Arena, data []byte) (*connect.Schema, connect.Value, error) {
	e, err := j.parseEnvelope(a, data)
	if err != nil {
		return nil, connect.Value{}, asReadError(err)
	}
	if !e.complete {
		return nil, connect.Value{}, connect.DataErrorf(notEnvelope)
	}
	s, err := j.schemaOf(e)
	if err != nil {
		return nil, connect.Value{}, payload.AsDataError(err)
	}
	if s == nil {
		v, err := Parse(a, e.payloadText) // schemaless numbers
		return nil, v, asReadError(err)
	}
	return j.payload(a, s, e.payload, len(data))
}

// payload reads a payload as a value of s. size is that of the message.
func (j *Converter) payload(a *connect.Arena, s *connect.Schema, v connect.Value, size int) (*connect.Schema, connect.Value, error) {
	j.read.keys = 0
	v, err := j.read.value(a, s, v)
	if err != nil {
		return s, v, payload.AsDataError(err)
	}
	return s, v, budget.Value(s, v, size)
}

// asReadError words a syntax error as Kafka Connect does, since users search for that text.
func asReadError(err error) error {
	if err == nil {
		return nil
	}
	return connect.DataErrorf("Converting byte[] to Kafka Connect data failed due to serialization error: %w", err)
}

// envelope has the two members of {"schema":…,"payload":…}.
type envelope struct {
	// known is the schema if its text equals that of the previous message; otherwise schema is the
	// parsed description and schemaText its text.
	known       *connect.Schema
	schema      connect.Value
	schemaText  []byte
	payload     connect.Value
	payloadText []byte
	// complete is set if both members are present, and no others.
	complete bool
}

// parseEnvelope parses a message. If the schema text is the same as in the previous message it is
// skipped, since it is the larger part of most messages.
func (j *Converter) parseEnvelope(a *connect.Arena, data []byte) (envelope, error) {
	d := &j.decoder
	d.data, d.arena, d.pos, d.depth = data, a, 0, 0
	defer d.release()
	d.space()
	if d.pos >= len(data) {
		return envelope{}, nil
	}
	if data[d.pos] != '{' {
		_, err := d.value()
		return envelope{}, err
	}
	if err := d.enter(); err != nil {
		return envelope{}, err
	}
	if d.pos < len(data) && data[d.pos] == '}' {
		return envelope{}, nil
	}
	var e envelope
	var seen, extra int
	for {
		bit, err := j.envelopeMember(&e)
		if err != nil {
			return e, err
		}
		if seen |= bit; bit == 0 {
			extra++
		}
		d.space()
		if d.pos < len(data) && data[d.pos] == ',' {
			d.pos++
			d.space()
			continue
		}
		if d.pos < len(data) && data[d.pos] == '}' {
			e.complete = seen == 3 && extra == 0
			return e, nil
		}
		return e, d.unexpected("',' or '}' after an object's member")
	}
}

// envelopeMember parses one member: 1 for the schema, 2 for the payload, 0 for any other.
func (j *Converter) envelopeMember(e *envelope) (int, error) {
	d := &j.decoder
	if d.pos >= len(d.data) || d.data[d.pos] != '"' {
		return 0, d.unexpected("a key in double quotes")
	}
	d.pos++
	key, err := d.str()
	if err != nil {
		return 0, err
	}
	if d.space(); d.pos >= len(d.data) || d.data[d.pos] != ':' {
		return 0, d.unexpected("':' after a key")
	}
	d.pos++
	d.space()
	start := d.pos
	isSchema := string(key) == "schema"
	if isSchema && j.lastRead != nil && bytes.HasPrefix(d.data[start:], j.lastReadText) {
		d.pos += len(j.lastReadText)
		e.known = j.lastRead
		return 1, nil
	}
	v, err := d.value()
	if err != nil {
		return 0, err
	}
	switch {
	case isSchema:
		e.known, e.schema, e.schemaText = nil, v, d.data[start:d.pos]
		return 1, nil
	case string(key) == "payload":
		e.payload, e.payloadText = v, d.data[start:d.pos]
		return 2, nil
	}
	return 0, nil
}

// schemaOf returns the schema of an envelope, from a cache if possible.
func (j *Converter) schemaOf(e envelope) (*connect.Schema, error) {
	if e.known != nil {
		return e.known, nil
	}
	if e.schema.IsNull() {
		return nil, nil
	}
	s, ok := j.schemas.get(alias(e.schemaText))
	if !ok {
		var err error
		if s, err = readSchema(e.schema, j.read.defaults); err != nil {
			return nil, err
		}
		j.schemas.put(string(e.schemaText), s, len(e.schemaText)+budget.SchemaSize(s))
	}
	j.lastRead, j.lastReadText = s, bytes.Clone(e.schemaText)
	return s, nil
}

// parseSchema parses the text of a schema.
func (j *Converter) parseSchema(text []byte) (*connect.Schema, error) {
	var a connect.Arena
	v, err := j.decoder.Decode(&a, text)
	if err != nil {
		return nil, asReadError(err)
	}
	s, err := readSchema(v, j.read.defaults)
	return s, payload.AsDataError(err)
}
