// SPDX-License-Identifier: Apache-2.0

// Package steptest helps the tests of the built-in transforms: it creates transforms by name, makes records, formats
// results as text, and replays recordings of Kafka Connect and Debezium.
package steptest

import (
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connect/connecttest"
)

// Plugins are the transforms that a test can create by their names.
type Plugins []connect.TransformPlugin

// Build creates a transform by its name, like the engine does.
func (all Plugins) Build(name string, p map[string]string) (connect.Transform, error) {
	list := connect.Plugins{Transforms: all}
	plugin := list.Transform(name)
	if plugin == nil {
		panic("the test has no plugin " + name) // an error would look like one of the configuration
	}
	c, errs := plugin.Config.Parse(p)
	if plugin.Validate != nil {
		errs = append(errs, plugin.Validate(c)...)
	}
	if err := errs.OrNil(); err != nil {
		return nil, err
	}
	return plugin.New(connect.TransformContext{Alias: "step", Config: c})
}

// MustBuild is Build for a valid configuration.
func (all Plugins) MustBuild(t testing.TB, name string, p map[string]string) connect.Transform {
	t.Helper()
	tr, err := all.Build(name, p)
	if err != nil {
		t.Fatal(err)
	}
	return tr
}

// Record returns a record from the topic in with key and value in JSON.
func Record(t testing.TB, key, value string) connect.Record {
	t.Helper()
	return connect.Record{Topic: "in", Partition: 1, Timestamp: 1000, Key: connecttest.Parse(t, key), Value: connecttest.Parse(t, value)}
}

// Line formats the topic, key and value of a record.
func Line(r *connect.Record) string {
	return r.Topic + " " + connecttest.Text(r.Key) + " " + connecttest.Text(r.Value)
}

// Apply processes one record and formats the output or the error.
func Apply(step *connecttest.Step, r connect.Record) string {
	out, err := step.Apply(r)
	if err != nil {
		return "error: " + err.Error()
	}
	var lines []string
	for i := range out {
		lines = append(lines, Line(&out[i]))
	}
	return strings.Join(lines, "; ")
}

// ConfigErrors returns the errors that Parse and Validate report for a configuration.
func (all Plugins) ConfigErrors(name string, p map[string]string) string {
	_, err := all.Build(name, p)
	if err == nil {
		return ""
	}
	return err.Error()
}

// Struct returns a struct with the values of its fields in order.
func Struct(s *connect.Schema, v ...connect.Value) connect.Value {
	return connect.StructValue(&connect.Struct{Schema: s, Values: v})
}

// Shape formats a schema as a short text.
func Shape(s *connect.Schema) string {
	text := strings.ToLower(s.Type().String())
	if s.Type() == connect.TypeStruct {
		text = s.Name() + "{"
		for i, f := range s.Fields() {
			if i > 0 {
				text += ","
			}
			text += f.Name + ":" + Shape(f.Schema)
		}
		text += "}"
	}
	if s.Type() == connect.TypeArray {
		text = "[" + Shape(s.Elem()) + "]"
	}
	if !s.Optional() {
		text += "!"
	}
	return text
}

// Headers formats the headers of a record with their schemas.
func Headers(r *connect.Record) string {
	text := ""
	for _, h := range r.Headers {
		text += h.Key + "=" + connecttest.Text(h.Value) + ":" + h.Schema.String() + " "
	}
	return text
}

// Benchmark applies a transform without state to the records in turn. Their number is a power of two.
func Benchmark(b *testing.B, tr connect.Transform, in ...connect.Record) {
	var r connect.Record
	c, emit := &connect.Context{Arena: new(connect.Arena)}, func(*connect.Record) {}
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		if i%1000 == 0 {
			c.Arena.Reset()
		}
		r = in[i&(len(in)-1)]
		if err := tr.Apply(c, &r, emit); err != nil {
			b.Fatal(err)
		}
	}
}
