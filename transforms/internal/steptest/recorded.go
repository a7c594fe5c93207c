// SPDX-License-Identifier: Apache-2.0

package steptest

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connect/connecttest"
	"github.com/connectd/connectd/internal/format"
	connectjson "github.com/connectd/connectd/internal/format/json"
)

// RecordedLine is a line of a recording: a named schema, a named record, or the result of a
// transform of Kafka Connect or Debezium for such a record, which is a list of records or the class
// of an error.
type RecordedLine struct {
	Schema, Text string

	Input   string
	Schemas bool
	recordedRecord

	Class  string
	Config map[string]string
	In     string
	Out    []recordedRecord
	Error  string
	// Want is the topic of each record, null if it was dropped, or error.
	Want map[string]*string
}

// recordedRecord has keys, values and headers as serialized by JsonConverter.
type recordedRecord struct {
	Topic     string
	Partition *int32
	Timestamp *int64
	Key       recordedText
	Value     recordedText
	Headers   []recordedHeader
}

// recordedText is null, a text, or the name of a schema with a payload.
type recordedText struct {
	text            *string
	schema, payload string
}

func (r *recordedText) UnmarshalJSON(b []byte) error {
	if b[0] != '[' {
		return json.Unmarshal(b, &r.text)
	}
	var pair [2]string
	err := json.Unmarshal(b, &pair)
	r.schema, r.payload = pair[0], pair[1]
	return err
}

type recordedHeader struct {
	name string
	text recordedText
}

func (h *recordedHeader) UnmarshalJSON(b []byte) error {
	return json.Unmarshal(b, &[2]any{&h.name, &h.text})
}

// Recording is a parsed file of RecordedLines.
type Recording struct {
	schemas map[string]string
	Inputs  map[string]RecordedLine
	Cases   []RecordedLine

	with, without *connectjson.Converter
	differences   *strings.Replacer
}

// ReadRecording reads a file in testdata.
func ReadRecording(t *testing.T, name string) *Recording {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata", name))
	if err != nil {
		t.Fatal(err)
	}
	r := &Recording{schemas: map[string]string{}, Inputs: map[string]RecordedLine{}, with: nullsConverter(t, "true"), without: nullsConverter(t, "false")}
	for d := json.NewDecoder(bytes.NewReader(text)); d.More(); {
		var line RecordedLine
		if err := d.Decode(&line); err != nil {
			t.Fatal(err)
		}
		switch {
		case line.Schema != "":
			r.schemas[line.Schema] = line.Text
		case line.Input != "":
			r.Inputs[line.Input] = line
		default:
			r.Cases = append(r.Cases, line)
		}
	}
	return r
}

// nullsConverter returns a JsonConverter that does not replace nulls by defaults.
func nullsConverter(t *testing.T, schemas string) *connectjson.Converter {
	t.Helper()
	list := connect.Plugins{Converters: format.Plugins()}
	c, errs := list.Converter("JsonConverter").Config.Parse(map[string]string{"schemas.enable": schemas, "replace.null.with.default": "false"})
	if err := errs.OrNil(); err != nil {
		t.Fatal(err)
	}
	j, err := connectjson.NewConverter(c)
	if err != nil {
		t.Fatal(err)
	}
	return j
}

// full returns the text including its schema, or nil for null.
func (r *Recording) full(text recordedText) *string {
	if text.schema == "" {
		return text.text
	}
	s := `{"schema":` + r.schemas[text.schema] + `,"payload":` + text.payload + `}`
	return &s
}

func (r *Recording) read(t *testing.T, a *connect.Arena, text recordedText, schemas bool) (*connect.Schema, connect.Value) {
	t.Helper()
	full := r.full(text)
	if full == nil {
		return nil, connect.Null()
	}
	j := r.without
	if schemas {
		j = r.with
	}
	s, v, err := j.ToConnect(a, "t", []byte(*full))
	if err != nil {
		t.Fatal(err)
	}
	return s, v
}

// Record returns the input of a case. Debezium's transforms were recorded in a source, where
// records have no partition; the others with records from topics.
func (r *Recording) Record(t *testing.T, a *connect.Arena, c *RecordedLine) connect.Record {
	t.Helper()
	in, ok := r.Inputs[c.In]
	if !ok {
		t.Fatalf("no record %s in the recording", c.In)
	}
	out := connect.Record{Topic: in.Topic, Partition: connect.NoPartition, Timestamp: connect.NoTimestamp, Offset: 7}
	if in.Partition != nil && !strings.HasPrefix(c.Class, "io.debezium.") {
		out.Partition = *in.Partition
	}
	if in.Timestamp != nil {
		out.Timestamp = *in.Timestamp
	}
	out.KeySchema, out.Key = r.read(t, a, in.Key, in.Schemas)
	out.ValueSchema, out.Value = r.read(t, a, in.Value, in.Schemas)
	for _, h := range in.Headers {
		s, v := r.read(t, a, h.text, true)
		out.Headers = append(out.Headers, connect.Header{Key: h.name, Schema: s, Value: v})
	}
	return out
}

// same compares a text with a value. Schemaless values are compared as parsed JSON, since Java's
// maps are not ordered.
func (r *Recording) same(t *testing.T, what string, want recordedText, s *connect.Schema, v connect.Value) {
	t.Helper()
	j := r.without
	if s != nil {
		j = r.with
	}
	got, null, err := j.FromConnect(nil, "t", s, v)
	if err != nil {
		t.Errorf("%s: %v", what, err)
		return
	}
	text := r.full(want)
	if text != nil {
		*text = r.differences.Replace(*text)
	}
	switch {
	case null && text == nil:
		return
	case null || text == nil:
	case string(got) == *text:
		return
	case s == nil && want.schema == "":
		var x, y any
		if json.Unmarshal(got, &x) == nil && json.Unmarshal([]byte(*text), &y) == nil && reflect.DeepEqual(x, y) {
			return
		}
	}
	if text == nil {
		text = new(string)
	}
	t.Errorf("%s is\n%s\nwant\n%s", what, got, *text)
}

func (r *Recording) compare(t *testing.T, want *recordedRecord, got *connect.Record) {
	t.Helper()
	partition, timestamp := connect.NoPartition, connect.NoTimestamp
	if want.Partition != nil {
		partition = *want.Partition
	}
	if want.Timestamp != nil {
		timestamp = *want.Timestamp
	}
	if got.Topic != want.Topic || got.Partition != partition || got.Timestamp != timestamp {
		t.Errorf("%s-%d at %d, want %s-%d at %d", got.Topic, got.Partition, got.Timestamp, want.Topic, partition, timestamp)
	}
	r.same(t, "key", want.Key, got.KeySchema, got.Key)
	r.same(t, "value", want.Value, got.ValueSchema, got.Value)
	if len(got.Headers) != len(want.Headers) {
		t.Fatalf("%d headers, want %d", len(got.Headers), len(want.Headers))
	}
	for i, h := range want.Headers {
		if got.Headers[i].Key != h.name {
			t.Errorf("header %s, want %s", got.Headers[i].Key, h.name)
		}
		r.same(t, "header "+h.name, h.text, got.Headers[i].Schema, got.Headers[i].Value)
	}
}

// classOf returns the Java class of an error.
func classOf(err error) string {
	if data := (*connect.DataError)(nil); errors.As(err, &data) && data.Class != "" {
		return data.Class
	}
	return "org.apache.kafka.connect.errors.DataException"
}

func (r *Recording) run(t *testing.T, plugins Plugins, c *RecordedLine) {
	t.Helper()
	tr, err := plugins.Build(c.Class, c.Config)
	if c.Error != "" && err != nil {
		return
	}
	if err != nil {
		t.Fatal(err)
	}
	step := connecttest.NewStep(tr)
	for range 2 { // the second run uses the schema cache
		in := r.Record(t, &step.Arena, c)
		// A tombstone that comes alone is one of a topic; one of a source shares the
		// headers of its delete.
		alone := c.Class == "io.debezium.transforms.ExtractChangedRecordState" && in.Value.IsNull()
		if alone {
			in.Partition = 0
		}
		out, err := step.Apply(in)
		switch {
		case c.Error != "" && err == nil:
			t.Fatalf("got %d records, want error %s", len(out), c.Error)
		case c.Error != "":
			if class := classOf(err); class != c.Error && c.Error != "java.lang.NullPointerException" {
				t.Fatalf("got error %s, want %s: %v", class, c.Error, err)
			}
			continue
		case err != nil:
			t.Fatal(err)
		case len(out) != len(c.Out):
			t.Fatalf("%d records, want %d", len(out), len(c.Out))
		}
		for i := range out {
			if alone {
				out[i].Partition = connect.NoPartition
			}
			r.compare(t, &c.Out[i], &out[i])
		}
	}
}

// Run compares the results of plugins with the recorded ones. With schemas, they must be identical to the byte.
// differences are pairs of a recorded text and the one that connectd writes instead.
func (r *Recording) Run(t *testing.T, plugins Plugins, differences ...string) {
	t.Helper()
	if len(r.Cases) < 50 {
		t.Fatalf("recording has %d cases", len(r.Cases))
	}
	r.differences = strings.NewReplacer(differences...)
	for i := range r.Cases {
		c := &r.Cases[i]
		t.Run(connect.SimpleName(c.Class), func(t *testing.T) {
			r.run(t, plugins, c)
			if t.Failed() {
				t.Logf("%s with %v on %s", c.Class, c.Config, c.In)
			}
		})
	}
}
