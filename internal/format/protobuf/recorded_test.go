// SPDX-License-Identifier: Apache-2.0

package protobuf

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/format"
	"github.com/connectd/connectd/internal/format/avro/avroschema"
	"github.com/connectd/connectd/internal/format/protobuf/protoschema"
	"github.com/connectd/connectd/internal/format/registered"
	"github.com/connectd/connectd/internal/testkit"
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

func options(t testing.TB, text string) Options {
	t.Helper()
	props := map[string]string{}
	for pair := range strings.SplitSeq(text, ";") {
		if key, value, ok := strings.Cut(pair, "="); ok {
			props[key] = value
		}
	}
	c, errs := connect.Define(configKeys()...).Parse(props)
	if len(errs) > 0 {
		t.Fatal(errs)
	}
	return newOptions(c)
}

// recorded is a line that test/peers/confluent/record.sh has recorded with Confluent's classes.
type recorded struct {
	Settings string `json:"in0"`
	In       string `json:"in1"`
	Name     string `json:"in2"`
	Message  string `json:"in3"`
	Schema   string
	Indexes  *string
	Value    string
	Back     string
	Error    string
}

func lines(t testing.TB, name string) []recorded {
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
		if d := cmp.Diff(r.Schema, text); d != "" && r.Error == "" {
			t.Errorf("%s: schema of %.300s\n%s", r.Settings, r.In, d)
			continue
		}
		encode, err := o.Encoder(s, registered.Schema{Text: text})
		if err != nil {
			t.Errorf("%.300s: %v", r.In, err)
			continue
		}
		out, null, err := encode(nil, v)
		if r.Error != "" {
			if err == nil {
				t.Errorf("%s: no error, Confluent's is %s", r.In, r.Error)
			}
			continue
		}
		if err != nil || null != (r.Indexes == nil) {
			t.Errorf("%s: null %t, error %v", r.In, null, err)
			continue
		}
		if null {
			continue
		}
		if want, got := *r.Indexes+r.Value, hex.EncodeToString(out); got != want {
			t.Errorf("%s: value of %.300s\n%s", r.Settings, r.In, cmp.Diff(want, got))
			continue
		}
		read(t, o, r.Schema, out, r.Back)
	}
}

func TestReadsWhatConfluentReads(t *testing.T) {
	for _, r := range lines(t, "read.jsonl") {
		text := strings.ReplaceAll(r.In, `\n`, "\n")
		f, err := protoschema.Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		indexes := []int{0}
		if r.Name != "" {
			indexes, _ = indexesOf(f.Types, strings.Split(r.Name, "."))
		}
		message, err := hex.DecodeString(r.Message)
		if err != nil {
			t.Fatal(err)
		}
		// The recorder could not write a null for a required field, which reading allows.
		if r.Error == "" {
			read(t, options(t, r.Settings), text, append(appendIndexes(nil, indexes), message...), r.Back)
		}
	}
}

// read compares a message with the envelope that Confluent's classes led to.
func read(t *testing.T, o Options, schema string, message []byte, want string) {
	t.Helper()
	decode, err := o.Decoder(registered.Schema{Text: schema}, 1)
	if err != nil {
		t.Errorf("%s: %v", schema, err)
		return
	}
	var arena connect.Arena
	s, v, err := decode(&arena, message)
	if err != nil {
		t.Errorf("%x under %s: %v", message, schema, err)
		return
	}
	out, _, err := envelope(t).FromConnect(nil, "t", s, v)
	if err != nil {
		t.Errorf("%x under %s: %v", message, schema, err)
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
		t.Errorf("%x under %s\n%s", message, schema, cmp.Diff(want, string(out)))
	}
}

// BenchmarkRecorded writes and reads all recorded values.
func BenchmarkRecorded(b *testing.B) {
	var writes, reads []func() error
	var arena connect.Arena
	var buffer []byte
	for _, r := range lines(b, "write.jsonl") {
		if r.Error != "" || r.Indexes == nil {
			continue
		}
		s, v, err := envelope(b).ToConnect(new(connect.Arena), "t", []byte(r.In))
		testkit.Must(b, err)
		encode, err := options(b, r.Settings).Encoder(s, registered.Schema{Text: r.Schema})
		testkit.Must(b, err)
		decode, err := options(b, r.Settings).Decoder(registered.Schema{Text: r.Schema}, 1)
		testkit.Must(b, err)
		message, err := hex.DecodeString(*r.Indexes + r.Value)
		testkit.Must(b, err)
		writes = append(writes, func() (err error) { buffer, _, err = encode(buffer[:0], v); return err })
		reads = append(reads, func() (err error) { _, _, err = decode(&arena, message); return err })
	}
	for name, all := range map[string][]func() error{"write": writes, "read": reads} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				arena.Reset()
				for _, do := range all {
					if err := do(); err != nil {
						b.Fatal(err)
					}
				}
			}
		})
	}
}
