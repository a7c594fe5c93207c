// SPDX-License-Identifier: Apache-2.0

package debezium

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connect/connecttest"
	"github.com/connectd/connectd/internal/format"
	connectjson "github.com/connectd/connectd/internal/format/json"
	"github.com/connectd/connectd/transforms/internal/steptest"
	"github.com/connectd/connectd/transforms/smt"
)

// event is a record in the format of the recordings: keys and values are the output of
// JsonConverter, null means no bytes, and headers are strings.
type event struct {
	Topic   string      `json:"topic"`
	Key     *string     `json:"key"`
	Value   *string     `json:"value"`
	Headers [][2]string `json:"headers"`
}

func readEvents(t testing.TB, name string) []event {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata", name))
	if err != nil {
		t.Fatal(err)
	}
	var out []event
	for d := json.NewDecoder(bytes.NewReader(text)); d.More(); {
		var e event
		if err := d.Decode(&e); err != nil {
			t.Fatal(err)
		}
		out = append(out, e)
	}
	if len(out) == 0 {
		t.Fatalf("%s is empty", name)
	}
	return out
}

func jsonConverter(t testing.TB, schemas string) *connectjson.Converter {
	t.Helper()
	list := connect.Plugins{Converters: format.Plugins()}
	c, errs := list.Converter("JsonConverter").Config.Parse(map[string]string{"schemas.enable": schemas})
	if err := errs.OrNil(); err != nil {
		t.Fatal(err)
	}
	j, err := connectjson.NewConverter(c)
	if err != nil {
		t.Fatal(err)
	}
	return j
}

// record parses an event whose key and value contain their schemas.
func (e *event) record(t testing.TB, j *connectjson.Converter, a *connect.Arena) connect.Record {
	t.Helper()
	r := connect.Record{Topic: e.Topic, Partition: connect.NoPartition, Timestamp: 1000}
	read := func(text *string) (*connect.Schema, connect.Value) {
		if text == nil {
			return nil, connect.Null()
		}
		s, v, err := j.ToConnect(a, e.Topic, []byte(*text))
		if err != nil {
			t.Fatal(err)
		}
		return s, v
	}
	r.KeySchema, r.Key = read(e.Key)
	r.ValueSchema, r.Value = read(e.Value)
	for _, h := range e.Headers {
		r.Headers = append(r.Headers, connect.Header{Key: h[0], Schema: connect.StringSchema, Value: connect.String(h[1])})
	}
	return r
}

// eventOf formats a record like the recordings.
func eventOf(t testing.TB, j *connectjson.Converter, r *connect.Record) event {
	t.Helper()
	write := func(s *connect.Schema, v connect.Value) *string {
		if err := connect.Check(s, v); err != nil {
			t.Fatal(err)
		}
		out, null, err := j.FromConnect(nil, r.Topic, s, v)
		if err != nil {
			t.Fatal(err)
		}
		if null {
			return nil
		}
		text := string(out)
		return &text
	}
	e := event{Topic: r.Topic, Key: write(r.KeySchema, r.Key), Value: write(r.ValueSchema, r.Value), Headers: [][2]string{}}
	for _, h := range r.Headers {
		text, _, err := format.SimpleHeader{}.FromConnectHeader(nil, r.Topic, h.Key, h.Schema, h.Value)
		if err != nil {
			t.Fatal(err)
		}
		e.Headers = append(e.Headers, [2]string{h.Key, string(text)})
	}
	return e
}

func (e event) String() string {
	text, _ := json.Marshal(e)
	return string(text)
}

// runEvents applies a transform to events and formats the output.
func runEvents(t *testing.T, tr connect.Transform, in []event, schemas string) []event {
	t.Helper()
	reader, writer, step := jsonConverter(t, "true"), jsonConverter(t, schemas), connecttest.NewStep(tr)
	var out []event
	for i := range in {
		records, err := step.Apply(in[i].record(t, reader, &step.Arena))
		if err != nil {
			t.Fatalf("record %d: %v", i, err)
		}
		for k := range records {
			out = append(out, eventOf(t, writer, &records[k]))
		}
	}
	return out
}

// volatile matches values that differ between recordings of the same statements.
var volatile = regexp.MustCompile(`(\\"__(?:lsn|source_ts_ms)\\":)\d+`)

func sameEvents(t *testing.T, got, want []event) {
	t.Helper()
	for i := range max(len(got), len(want)) {
		g, w := "nothing", "nothing"
		if i < len(got) {
			g = volatile.ReplaceAllString(got[i].String(), "${1}0")
		}
		if i < len(want) {
			w = volatile.ReplaceAllString(want[i].String(), "${1}0")
		}
		if g != w {
			t.Fatalf("output %d is\n%s\nwant\n%s", i, g, w)
		}
	}
}

// TestUnwrapGolden compares the output with what Debezium 3.7.0 has written for the same
// statements.
func TestUnwrapGolden(t *testing.T) {
	cases := []struct {
		file, schemas string
		p             props
	}{
		{"unwrap-default.jsonl", "true", props{}},
		{"unwrap-drop.jsonl", "false", props{"delete.tombstone.handling.mode": "drop"}},
		{"unwrap-rewrite.jsonl", "true", props{
			"delete.tombstone.handling.mode": "rewrite", "add.fields": "op,table,lsn,source.ts_ms", "add.headers": "db,op",
		}},
	}
	in := readEvents(t, "unwrap-events.jsonl")
	for _, c := range cases {
		t.Run(c.file, func(t *testing.T) {
			got := runEvents(t, plugins.MustBuild(t, "ExtractNewRecordState", c.p), in, c.schemas)
			sameEvents(t, got, readEvents(t, c.file))
		})
	}
}

// TestRouteChainGolden compares the output of RegexRouter and InsertHeader with a recording. The
// new header follows those of the connector, and the bytes of keys and values do not change.
func TestRouteChainGolden(t *testing.T) {
	in := readEvents(t, "unwrap-events.jsonl")
	kafka := steptest.Plugins(append(smt.Plugins(), smt.RegexRouter()))
	routed := runEvents(t, kafka.MustBuild(t, "RegexRouter", props{"regex": `([^.]+)\.([^.]+)\.([^.]+)`, "replacement": "$1-$2-$3"}), in, "true")
	got := runEvents(t, kafka.MustBuild(t, "InsertHeader", props{"header": "h", "value.literal": "42"}), routed, "true")
	want := make([]event, len(in))
	for i, e := range in {
		e.Topic = strings.ReplaceAll(e.Topic, ".", "-")
		e.Headers = append(slices.Clone(e.Headers), [2]string{"h", "42"})
		want[i] = e
	}
	sameEvents(t, got, want)
}
