// SPDX-License-Identifier: Apache-2.0

package jsonschema

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/format"
	"github.com/connectd/connectd/internal/format/avro/avroschema"
	"github.com/connectd/connectd/internal/format/registered"
)

// envelope is JsonConverter, whose messages hold the schema and value of a test.
func envelope(t testing.TB) connect.Converter {
	t.Helper()
	plugins := format.Plugins()
	c, errs := plugins[0].Config.Parse(map[string]string{"schemas.enable": "true"})
	if len(errs) > 0 {
		t.Fatal(errs)
	}
	converter, err := plugins[0].New(connect.ConverterContext{Config: c})
	if err != nil {
		t.Fatal(err)
	}
	return converter
}

func options(t testing.TB, settings string) Options {
	t.Helper()
	props := map[string]string{}
	for pair := range strings.SplitSeq(settings, ";") {
		if key, value, ok := strings.Cut(pair, "="); ok {
			props[key] = value
		}
	}
	c, errs := connect.Define(keys...).Parse(props)
	if len(errs) > 0 {
		t.Fatal(errs)
	}
	return newOptions(c)
}

// recorded is a line that test/peers/confluent/record.sh has recorded with Confluent's classes.
type recorded struct {
	Settings string `json:"in0"`
	In       string `json:"in1"`
	Text     string `json:"in2"`
	Schema   string
	Value    *string
	Back     string
	Error    string
}

func lines(t *testing.T, name string) []recorded {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata", name))
	if err != nil {
		t.Fatal(err)
	}
	var all []recorded
	d := json.NewDecoder(bytes.NewReader(text))
	for d.More() {
		var r recorded
		if err := d.Decode(&r); err != nil {
			t.Fatal(err)
		}
		all = append(all, r)
	}
	return all
}

func TestWritesWhatConfluentWrites(t *testing.T) {
	e := envelope(t)
	for _, r := range lines(t, "write.jsonl") {
		var arena connect.Arena
		s, v, err := e.ToConnect(&arena, "t", []byte(r.In))
		if err != nil {
			t.Fatal(err)
		}
		o := options(t, r.Settings)
		text, _, err := o.Describe(s)
		if err != nil {
			t.Errorf("%s: %v", r.In, err)
			continue
		}
		if d := cmp.Diff(r.Schema, text); d != "" {
			t.Errorf("schema of %.200s\n%s", r.In, d)
		}
		encode, err := o.Encoder(s, registered.Schema{Text: text})
		if err != nil {
			t.Fatal(err)
		}
		out, null, err := encode(nil, v)
		if err != nil || null != (r.Value == nil) {
			t.Errorf("%s: null %t, error %v", r.In, null, err)
			continue
		}
		if r.Value == nil {
			continue
		}
		if d := cmp.Diff(*r.Value, string(out)); d != "" {
			t.Errorf("value of %.200s\n%s", r.In, d)
		}
		read(t, o, r.Schema, *r.Value, r.Back)
	}
}

func TestReadsWhatConfluentReads(t *testing.T) {
	for _, r := range lines(t, "read.jsonl") {
		if r.Value != nil {
			read(t, options(t, r.Settings), r.In, r.Text, *r.Value)
			continue
		}
		// The recorder could not write a null for a required field, which reading allows.
		if strings.Contains(r.Error, "null value for field that is required") {
			continue
		}
		decode, err := options(t, r.Settings).Decoder(registered.Schema{Text: r.In}, 1)
		if err == nil {
			_, _, err = decode(new(connect.Arena), []byte(r.Text))
		}
		if err == nil || !strings.Contains(err.Error(), r.Error[strings.Index(r.Error, ": ")+2:]) {
			t.Errorf("%s: error is %v, Confluent's is %s", r.In, err, r.Error)
		}
	}
}

// read compares a value with the envelope that Confluent's classes led to.
func read(t *testing.T, o Options, schema, value, want string) {
	t.Helper()
	decode, err := o.Decoder(registered.Schema{Text: schema}, 1)
	if err != nil {
		t.Errorf("%s: %v", schema, err)
		return
	}
	var arena connect.Arena
	s, v, err := decode(&arena, []byte(value))
	if err != nil {
		t.Errorf("%s under %s: %v", value, schema, err)
		return
	}
	out, _, err := envelope(t).FromConnect(nil, "t", s, v)
	if err != nil {
		t.Errorf("%s under %s: %v", value, schema, err)
		return
	}
	got, err := avroschema.ParseJSON(out)
	if err != nil {
		t.Fatal(err)
	}
	expected, err := avroschema.ParseJSON([]byte(want))
	if err != nil {
		t.Fatal(err)
	}
	if !got.Equal(expected) {
		t.Errorf("%s under %s\n%s", value, schema, cmp.Diff(want, string(out)))
	}
}
