// SPDX-License-Identifier: Apache-2.0

package cloudevents

import (
	"bufio"
	"bytes"
	"encoding/json"
	"os"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/format"
	connectjson "github.com/connectd/connectd/internal/format/json"
)

// registeredJSON has the role of the Avro converter in the recordings: schema id 7, the topic, and
// JSON with its schema.
type registeredJSON struct{ json connect.Converter }

func (r registeredJSON) FromConnect(dst []byte, topic string, s *connect.Schema, v connect.Value) ([]byte, bool, error) {
	return r.json.FromConnect(append(dst, "\x00\x00\x00\x00\x07"+topic+" "...), topic, s, v)
}

func (r registeredJSON) ToConnect(a *connect.Arena, topic string, data []byte) (*connect.Schema, connect.Value, error) {
	data, ok := bytes.CutPrefix(data, []byte("\x00\x00\x00\x00\x07"+topic+" "))
	if !ok {
		return nil, connect.Null(), connect.DataErrorf("this is not from topic %s: %.40q", topic, data)
	}
	return r.json.ToConnect(a, topic, data)
}

func plugins() (connect.ConverterPlugin, *connect.ConverterPlugin) {
	all := format.Plugins()
	list := connect.Plugins{Converters: all}
	js := list.Converter("json")
	all = append(all, connect.ConverterPlugin{
		PluginInfo: connect.PluginInfo{Class: "avro", Config: connect.Define(connect.ListKey(keyRegistryURL, "", "").Require())},
		New: func(connect.ConverterContext) (connect.Converter, error) {
			c, err := create(js, nil)
			return registeredJSON{c}, err
		},
	})
	return Plugin(all, ""), js
}

func create(p *connect.ConverterPlugin, props map[string]string) (connect.Converter, error) {
	c, errs := p.Config.Parse(props)
	if len(errs) == 0 && p.Validate != nil {
		errs = p.Validate(c)
	}
	if err := errs.OrNil(); err != nil {
		return nil, err
	}
	return p.New(connect.ConverterContext{Config: c})
}

func settings(text string) map[string]string {
	props := map[string]string{}
	for _, s := range strings.Split(text, ";") {
		if key, value, ok := strings.Cut(s, "="); ok {
			props[key] = value
		}
	}
	return props
}

type recording struct {
	Settings, In string
	Out, Back    *string
	Error        string
}

func recordings(t testing.TB) []recording {
	t.Helper()
	f, err := os.Open("testdata/events.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var all []recording
	for lines := bufio.NewReader(f); ; {
		line, err := lines.ReadBytes('\n')
		if err != nil {
			return all
		}
		var r recording
		if err := json.Unmarshal(line, &r); err != nil {
			t.Fatal(err)
		}
		all = append(all, r)
	}
}

// TestWritesWhatDebeziumWrites compares events with recordings of test/peers/debezium/CloudEvents.java,
// and reads them again.
func TestWritesWhatDebeziumWrites(t *testing.T) {
	p, js := plugins()
	all := recordings(t)
	if len(all) < 20 {
		t.Fatalf("%d recordings", len(all))
	}
	for _, r := range all {
		envelope, err := create(js, nil)
		if err != nil {
			t.Fatal(err)
		}
		c, err := create(&p, settings(r.Settings))
		if err != nil {
			t.Fatal(err)
		}
		var a connect.Arena
		s, v, err := envelope.ToConnect(&a, "t", []byte(r.In))
		if err != nil {
			t.Fatal(err)
		}
		out, null, err := c.FromConnect(nil, "t", s, v)
		if err != nil || null != (r.Out == nil) || !null && string(out) != *r.Out {
			t.Fatalf("%s\n%s\n got %s %v %v\nwant %s %s", r.Settings, r.In, out, null, err, text(r.Out), r.Error)
		}
		if null {
			continue
		}
		s, v, err = c.ToConnect(&a, "t", out)
		if err != nil {
			t.Fatalf("%s: read %s: %v", r.Settings, out, err)
		}
		if data, ok := v.Get(dataAttribute); !ok || data.IsNull() {
			t.Fatalf("%s: no data in %s", r.Settings, connectjson.Append(nil, v))
		}
		if s == nil {
			continue
		}
		if back, _, err := envelope.FromConnect(nil, "t", s, v); err != nil || string(back) != text(r.Back) {
			t.Fatalf("%s: %v\n got %s\nwant %s", r.Settings, err, back, text(r.Back))
		}
	}
}

func text(s *string) string {
	if s == nil {
		return "null"
	}
	return *s
}

func TestRefusedSettings(t *testing.T) {
	p, _ := plugins()
	for setting, rule := range map[string]string{
		"serializer.type=avro":                           "data.serializer.type",
		"serializer.type=avro;data.serializer.type=avro": "avro.schema.registry.url",
		"metadata.source=header,id:header,type:header":   "must begin with value,id:generate,type:generate",
		"opentelemetry.tracing.attributes.enable=true":   "must be false",
		"schema.data.name.source.header.enable=true":     "must be false",
		"json.decimal.format=text":                       "json.decimal.format",
		"data.serializer.type=protobuf":                  "data.serializer.type",
	} {
		if _, err := create(&p, settings(setting)); err == nil || !strings.Contains(err.Error(), rule) {
			t.Errorf("%s: error %v, want %s", setting, err, rule)
		}
	}
}

func BenchmarkWrite(b *testing.B) {
	p, js := plugins()
	envelope, _ := create(js, nil)
	c, err := create(&p, settings("json.schemas.enable=false"))
	if err != nil {
		b.Fatal(err)
	}
	var a connect.Arena
	s, v, err := envelope.ToConnect(&a, "t", []byte(recordings(b)[0].In))
	if err != nil {
		b.Fatal(err)
	}
	var out []byte
	b.ReportAllocs()
	for b.Loop() {
		if out, _, err = c.FromConnect(out[:0], "t", s, v); err != nil {
			b.Fatal(err)
		}
	}
}
