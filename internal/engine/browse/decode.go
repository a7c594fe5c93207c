// SPDX-License-Identifier: Apache-2.0

package browse

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/budget"
	connectjson "github.com/connectd/connectd/internal/format/json"
)

// maxText limits each key, value and header in an answer.
const maxText = 16 << 10

// Formats of a text.
const (
	formatNull = "null"
	formatJSON = "json"
	formatText = "text"
	formatHex  = "hex"
)

// Text is a key, value or header as text.
type Text struct {
	// Format is null, json, text or hex; or avro, jsonschema or protobuf, whose text is JSON.
	Format string `json:"format"`
	Text   string `json:"text,omitempty"`
	// Size is the length of the bytes in the topic.
	Size int `json:"size"`
	// Truncated says that the text has been shortened.
	Truncated bool `json:"truncated,omitempty"`
	// SchemaID is the id of the schema in the registry; 0 for none.
	SchemaID int `json:"schema_id,omitempty"`
	// Schema is the name of the schema, and SchemaVersion its connect.version, if the converter knows them. That is not
	// the version in the registry: the envelope of a change event has the same one whatever its columns are.
	Schema        string `json:"schema,omitempty"`
	SchemaVersion int32  `json:"schema_version,omitempty"`
	// Error is why data with the id of a schema could not be decoded.
	Error string `json:"error,omitempty"`
}

func (t *Text) shorten() {
	if len(t.Text) > maxText {
		t.Text, t.Truncated = strings.Clone(strings.ToValidUTF8(t.Text[:maxText], "")), true
	}
}

// decoder finds out the format of bytes by looking at them.
type decoder struct {
	keys, values []connect.Converter // by the order of registered
	err          error               // why there are none, or the registry does not answer
	json         connect.Converter   // for JSON with a schema
	arena        connect.Arena
}

// registered are the converters with a schema registry, by their short names. Each rejects ids of
// schemas of other types.
var registered = []string{"avro", "jsonschema", "protobuf"}

const jsonConverter = "org.apache.kafka.connect.json.JsonConverter"

func newDecoder(plugins *connect.Plugins, settings map[string]string) *decoder {
	d := &decoder{}
	d.json, _ = create(plugins, jsonConverter, false, nil) // without it, the envelope is shown
	for _, name := range registered {
		var key, value connect.Converter
		if key, d.err = create(plugins, name, true, settings); d.err == nil {
			value, d.err = create(plugins, name, false, settings)
		}
		if d.err != nil {
			return d
		}
		d.keys, d.values = append(d.keys, key), append(d.values, value)
	}
	return d
}

// create creates a converter with the worker's settings for it, if it is the worker's converter.
func create(plugins *connect.Plugins, class string, isKey bool, settings map[string]string) (connect.Converter, error) {
	plugin := plugins.Converter(class)
	if plugin == nil || plugin.New == nil {
		return nil, fmt.Errorf("this worker has no converter %s", class)
	}
	prefix, props := "value.converter", map[string]string{}
	if isKey {
		prefix = "key.converter"
	}
	if plugin.Matches(connect.KindConverter, settings[prefix]) {
		props = connect.WithPrefix(settings, prefix+".")
	}
	config, errs := plugin.Config.Parse(props)
	if len(errs) > 0 {
		return nil, errs
	}
	return plugin.New(connect.ConverterContext{Key: isKey, Config: config, Log: slog.New(slog.DiscardHandler)})
}

func (d *decoder) close() {
	for _, c := range slices.Concat(d.keys, d.values) {
		if closer, ok := c.(interface{ Close() error }); ok {
			_ = closer.Close() // nothing was written
		}
	}
}

// text returns a key or value as text. Bytes that seem to have the id of a schema and cannot be
// decoded keep the reason.
func (d *decoder) text(topic string, isKey bool, header func(string) []byte, data []byte) Text {
	if len(data) < 5 || data[0] != 0 {
		return d.envelope(topic, data)
	}
	converters := d.values
	if isKey {
		converters = d.keys
	}
	out := plain(data)
	for i, c := range converters {
		if d.err != nil {
			break
		}
		d.arena.Reset()
		schema, v, err := decode(c, &d.arena, topic, header, data)
		if err == nil {
			out = Text{Format: registered[i], Text: string(connectjson.Append(nil, v)), Size: len(data), SchemaID: int(binary.BigEndian.Uint32(data[1:]))}
			if schema != nil {
				out.Schema = schema.Name()
				out.SchemaVersion, _ = schema.Version()
			}
			return out
		}
		if connect.IsRetriable(err) {
			d.err = err // the registry does not answer: do not wait for it again
		}
		if out.Error == "" || !strings.Contains(err.Error(), "schema type is") {
			out.Error = err.Error()
		}
	}
	if d.err != nil {
		out.Error = d.err.Error()
	}
	return out
}

// decode decodes a key or value within the limits of a request. A panic of the converter is an error.
func decode(c connect.Converter, a *connect.Arena, topic string, header func(string) []byte, data []byte) (s *connect.Schema, v connect.Value, err error) {
	a.Allow(maxBytes)
	defer func() {
		if x := recover(); x != nil {
			_, err = budget.Recovered(x)
		}
		if err == nil && connect.SizeOf(v, maxBytes) > maxBytes {
			err = fmt.Errorf("the value is not shown: it takes more than %d MiB", maxBytes>>20)
		}
	}()
	if aware, ok := c.(connect.HeaderAwareConverter); ok {
		return aware.ToConnectWithHeaders(a, topic, header, data)
	}
	return c.ToConnect(a, topic, data)
}

// envelope returns the payload of JSON with a schema, and anything else as it is.
func (d *decoder) envelope(topic string, data []byte) Text {
	out := plain(data)
	if d.json == nil || out.Format != formatJSON || !bytes.HasPrefix(bytes.TrimLeft(data, " \t\r\n"), []byte(`{"schema"`)) {
		return out
	}
	d.arena.Reset()
	if _, v, err := decode(d.json, &d.arena, topic, func(string) []byte { return nil }, data); err == nil {
		out.Text = string(connectjson.Append(nil, v))
	}
	return out
}

// plain returns bytes as JSON or text, or else in hexadecimal digits.
func plain(data []byte) Text {
	out := Text{Size: len(data)}
	switch {
	case data == nil:
		out.Format = formatNull
	case json.Valid(data):
		out.Format, out.Text = formatJSON, string(bytes.TrimSpace(data))
	case utf8.Valid(data) && !bytes.ContainsFunc(data, func(r rune) bool { return r < ' ' && r != '\n' && r != '\t' && r != '\r' }):
		out.Format, out.Text = formatText, string(data)
	default:
		out.Format, out.Text = formatHex, hex.EncodeToString(data[:min(len(data), maxText/2)])
		out.Truncated = len(data) > maxText/2
	}
	return out
}

// positions writes offsets as ParsePositions reads them.
func positions(at map[int32]int64) string {
	var out []string
	for _, p := range slices.Sorted(maps.Keys(at)) {
		out = append(out, fmt.Sprintf("%d:%d", p, at[p]))
	}
	return strings.Join(out, ",")
}

// ParsePositions reads offsets of partitions: 0:120,1:98.
func ParsePositions(text string) (map[int32]int64, error) {
	out := map[int32]int64{}
	for _, part := range strings.Split(text, ",") {
		p, o, _ := strings.Cut(part, ":")
		partition, err := strconv.ParseInt(strings.TrimSpace(p), 10, 32)
		if err != nil {
			return nil, fmt.Errorf("%w: from=%s is not of the form partition:offset", ErrQuery, part)
		}
		offset, err := strconv.ParseInt(strings.TrimSpace(o), 10, 64)
		if err != nil || offset < 0 || partition < 0 {
			return nil, fmt.Errorf("%w: from=%s is not of the form partition:offset", ErrQuery, part)
		}
		out[int32(partition)] = offset
	}
	return out, nil
}
