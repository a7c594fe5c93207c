// SPDX-License-Identifier: Apache-2.0

package budget_test

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/budget"
	"github.com/connectd/connectd/internal/format"
	"github.com/connectd/connectd/internal/format/avro"
	"github.com/connectd/connectd/internal/format/jsonschema"
	"github.com/connectd/connectd/internal/format/protobuf"
	"github.com/connectd/connectd/internal/format/registered"
	"github.com/connectd/connectd/internal/registry"
	"github.com/connectd/connectd/internal/registry/registrytest"
	"github.com/connectd/connectd/internal/registry/server"
	"github.com/connectd/connectd/internal/testkit"
)

// shape is a schema of records R0, R1 and so on, each with fields of the next one. The last one has a leaf, and with cycle a
// list of the first one.
type shape struct {
	levels, fields int
	cycle          bool
}

// formatCase is a type of schemas.
type formatCase struct {
	kind registry.Type
	// text writes a shape whose leaf is one of two incompatible types.
	text func(s shape, other bool) string
	// empty is the shortest message.
	empty string
}

var (
	avroFormat     = formatCase{registry.Avro, avroText, ""}
	jsonFormat     = formatCase{registry.JSON, jsonText, "{}"}
	protobufFormat = formatCase{registry.Protobuf, protobufText, "\x00"}
	formats        = []formatCase{avroFormat, jsonFormat, protobufFormat}
)

// list joins n texts, in which § is their number from 1 and @ the next one.
func list(n int, text, separator string) string {
	parts := make([]string, n)
	for i := range parts {
		parts[i] = strings.ReplaceAll(strings.ReplaceAll(text, "§", fmt.Sprint(i+1)), "@", fmt.Sprint(i+2))
	}
	return strings.Join(parts, separator)
}

func either(second bool, a, b string) string {
	if second {
		return b
	}
	return a
}

// avroText defines the records from the last to the first, as the branches of a list, so that the text is not nested. The first
// leaf takes no bytes.
func avroText(s shape, other bool) string {
	leaf := `{"name":"leaf","type":` + either(other, `{"type":"record","name":"E","fields":[]}`, `"string"`) + "}"
	records := []string{fmt.Sprintf(`{"type":"record","name":"R%d","fields":[%s]}`, s.levels, leaf)}
	for i := s.levels - 1; i > 0; i-- {
		records = append(records, fmt.Sprintf(`{"type":"record","name":"R%d","fields":[%s]}`, i, list(s.fields, fmt.Sprintf(`{"name":"f§","type":"R%d"}`, i+1), ",")))
	}
	return fmt.Sprintf(`{"type":"record","name":"R0","fields":[{"name":"all","type":{"type":"array","items":[%s]}},%s]}`,
		strings.Join(records, ",")+either(s.cycle, "", `,"R0"`), list(s.fields, `{"name":"f§","type":"R1"}`, ","))
}

func jsonText(s shape, other bool) string {
	var b strings.Builder
	for i := range s.levels {
		fmt.Fprintf(&b, `"R%d":{"type":"object","properties":{%s}},`, i, list(s.fields, fmt.Sprintf(`"f§":{"$ref":"#/definitions/R%d"}`, i+1), ","))
	}
	return fmt.Sprintf(`{"$ref":"#/definitions/R0","definitions":{%s"R%d":{"type":"object","properties":{"leaf":{"type":%q}%s}}}}`,
		&b, s.levels, either(other, "integer", "string"), either(s.cycle, "", `,"all":{"type":"array","items":{"$ref":"#/definitions/R0"}}`))
}

func protobufText(s shape, other bool) string {
	var b strings.Builder
	for i := range s.levels {
		fmt.Fprintf(&b, "message R%d {%s}\n", i, list(s.fields, fmt.Sprintf("R%d f§ = §;", i+1), " "))
	}
	return fmt.Sprintf("syntax = \"proto3\";\n%smessage R%d {%s leaf = 1; %s}", &b, s.levels, either(other, "int32", "string"), either(s.cycle, "", "repeated R0 all = 2;"))
}

// bench is a registry with the converters that use it.
type bench struct {
	t        testing.TB
	registry *server.Server
	url      string
}

func newBench(t testing.TB) *bench {
	registry, err := server.New(testkit.Deadline(t), server.Options{Store: registrytest.NewMemoryStore()})
	testkit.Must(t, err)
	listener := httptest.NewServer(registry)
	t.Cleanup(listener.Close)
	return &bench{t, registry, listener.URL}
}

// register posts a schema on the goroutine of the test. id is 0 if it is refused.
func (b *bench) register(f formatCase, query, text string) (id int, answer string) {
	body, err := json.Marshal(map[string]string{"schemaType": string(f.kind), "schema": text})
	testkit.Must(b.t, err)
	request := httptest.NewRequest(http.MethodPost, "/subjects/in-value/versions"+query, strings.NewReader(string(body)))
	request.Header.Set("Content-Type", "application/json")
	response := httptest.NewRecorder()
	b.registry.ServeHTTP(response, request)
	var registered struct{ ID int }
	testkit.Must(b.t, json.Unmarshal(response.Body.Bytes(), &registered))
	if response.Code >= http.StatusInternalServerError || response.Body.Len() > 4*len(text)+1<<20 {
		b.t.Errorf("the registry answers with %d and %d bytes: %.200s", response.Code, response.Body.Len(), response.Body)
	}
	return registered.ID, response.Body.String()
}

func (b *bench) converter(f formatCase, props map[string]string) connect.Converter {
	open := func(props map[string]string) (registered.Registry, error) { return registry.Open(f.kind, props) }
	return b.create(map[registry.Type]connect.ConverterPlugin{
		registry.Avro:     avro.Plugin(registered.Options{Open: open, DefaultURL: b.url}),
		registry.JSON:     jsonschema.Plugin(registered.Options{Open: open, DefaultURL: b.url}),
		registry.Protobuf: protobuf.Plugin(registered.Options{Open: open, DefaultURL: b.url}),
	}[f.kind], props)
}

func (b *bench) envelope() connect.Converter {
	return b.create(*(&connect.Plugins{Converters: format.Plugins()}).Converter("json"), nil)
}

func (b *bench) create(p connect.ConverterPlugin, props map[string]string) connect.Converter {
	config, errs := p.Config.Parse(props)
	testkit.Must(b.t, errs.OrNil())
	c, err := p.New(connect.ConverterContext{Config: config})
	testkit.Must(b.t, err)
	if closer, ok := c.(connect.Closer); ok {
		b.t.Cleanup(func() { testkit.Must(b.t, closer.Close()) })
	}
	return c
}

func message(id int, body string) []byte {
	return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(id)), body...)
}

// read decodes a message as a task does, but with less memory, and writes the value in all formats. Only running out of that
// memory may panic.
func (b *bench) read(c connect.Converter, data []byte) (err error) {
	defer func() {
		if x := recover(); x != nil {
			var stack []byte
			if stack, err = budget.Recovered(x); stack != nil {
				b.t.Fatalf("%v\n%s", err, stack)
			}
		}
	}()
	var a connect.Arena
	a.Allow(budget.Record / 16)
	s, v, err := c.ToConnect(&a, "in", data)
	if err != nil {
		return err
	}
	for _, f := range formats {
		_, _, _ = b.converter(f, nil).FromConnect(nil, "out-"+string(f.kind), s, v) // not all formats have all values
	}
	_, _, _ = b.envelope().FromConnect(nil, "out", s, v)
	return nil
}
