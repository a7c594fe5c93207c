// SPDX-License-Identifier: Apache-2.0

package format

import (
	"fmt"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/budget"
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

var jsonKeys = connect.Define(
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

// JSON is the JsonConverter: JSON text, in an envelope with its schema if schemas.enable is true.
// It must not be used concurrently.
type JSON struct {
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

// NewJSON returns a JsonConverter for a configuration declared by jsonKeys.
func NewJSON(c connect.Config) (*JSON, error) {
	j := &JSON{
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
func (j *JSON) FromConnect(dst []byte, _ string, s *connect.Schema, v connect.Value) ([]byte, bool, error) {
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
		return out[:start], false, asDataError(err)
	}
	if j.envelope {
		out = append(out, '}')
	}
	return out, false, nil
}

// open appends the envelope up to the payload. Its text is cached per schema.
func (j *JSON) open(dst []byte, s *connect.Schema) ([]byte, error) {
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
			return dst, asDataError(err)
		}
		text = append(made, `,"payload":`...)
		j.texts.put(s, text)
	}
	j.lastWritten, j.lastWrittenText = s, text
	return append(dst, text...), nil
}

// ToConnect parses JSON. Nil bytes are null. As in Kafka Connect, text after the first document is
// ignored, and an empty text is null unless a schema is required.
func (j *JSON) ToConnect(a *connect.Arena, _ string, data []byte) (*connect.Schema, connect.Value, error) {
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

func (j *JSON) readEnvelope(a *connect.Arena, data []byte) (*connect.Schema, connect.Value, error) {
	e, err := j.parseEnvelope(a, data)
	if err != nil {
		return nil, connect.Value{}, asReadError(err)
	}
	if !e.complete {
		return nil, connect.Value{}, connect.DataErrorf(notEnvelope)
	}
	s, err := j.schemaOf(e)
	if err != nil {
		return nil, connect.Value{}, asDataError(err)
	}
	if s == nil {
		v, err := ParseJSON(a, e.payloadText) // schemaless numbers
		return nil, v, asReadError(err)
	}
	return j.payload(a, s, e.payload, len(data))
}

// payload reads a payload as a value of s. size is that of the message.
func (j *JSON) payload(a *connect.Arena, s *connect.Schema, v connect.Value, size int) (*connect.Schema, connect.Value, error) {
	v, err := j.read.value(a, s, v)
	if err != nil {
		return s, v, asDataError(err)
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
