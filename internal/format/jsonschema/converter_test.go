// SPDX-License-Identifier: Apache-2.0

package jsonschema

import (
	"encoding/hex"
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/format/registered"
	"github.com/connectd/connectd/internal/registry"
	"github.com/connectd/connectd/internal/registry/registrytest"
	"github.com/connectd/connectd/internal/registry/server"
)

// converter returns a converter with a registry of its own, unless url is that of another one.
func converter(t *testing.T, url string, props ...string) (c connect.Converter, registryURL string) {
	t.Helper()
	if url == "" {
		s, err := server.New(t.Context(), server.Options{Store: registrytest.NewMemoryStore()})
		if err != nil {
			t.Fatal(err)
		}
		l := httptest.NewServer(s)
		t.Cleanup(func() {
			l.Close()
			if err := s.Close(); err != nil {
				t.Error(err)
			}
		})
		url = l.URL
	}
	p := Plugin(registered.Options{DefaultURL: url, Open: func(props map[string]string) (registered.Registry, error) {
		return registry.Open(registry.JSON, props)
	}})
	settings := map[string]string{}
	for i := 0; i < len(props); i += 2 {
		settings[props[i]] = props[i+1]
	}
	config, errs := p.Config.Parse(settings)
	if len(errs) > 0 {
		t.Fatal(errs)
	}
	c, err := p.New(connect.ConverterContext{Config: config})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.(connect.Closer).Close() })
	return c, url
}

var order = connect.NewStruct("Order").Field("id", connect.Int64Schema).Field("note", connect.OptionalStringSchema).MustBuild()

func orderValue(id int64) connect.Value {
	return connect.StructValue(&connect.Struct{Schema: order, Values: []connect.Value{connect.Int64(id), connect.Null()}})
}

func TestMessagesRoundTripThroughARegistry(t *testing.T) {
	c, url := converter(t, "")
	data, null, err := c.FromConnect([]byte("x"), "orders", order, orderValue(7))
	if want := "7800000000017b226964223a372c226e6f7465223a6e756c6c7d"; null || err != nil || hex.EncodeToString(data) != want {
		t.Fatalf("message %x, %t, %v; want %s", data, null, err, want)
	}
	reader, _ := converter(t, url)
	s, v, err := reader.ToConnect(new(connect.Arena), "orders", data[1:])
	if err != nil || s.Name() != "Order" || !connect.Equal(v, connect.StructValue(&connect.Struct{Schema: s, Values: orderValue(7).Struct().Values})) {
		t.Errorf("read %s %v, %v", s, v, err)
	}
	if version, _ := s.Version(); version != 1 {
		t.Errorf("version %d, want that of the subject", version)
	}
}

func TestNullsAreTombstonesUnlessTheSchemaAllowsThem(t *testing.T) {
	c, _ := converter(t, "")
	for i, tc := range []struct {
		schema *connect.Schema
		null   bool
		want   string
	}{
		{nil, true, ""}, {order, true, ""}, {connect.OptionalStringSchema, false, "\x00\x00\x00\x00\x02null"},
	} {
		out, null, err := c.FromConnect(nil, fmt.Sprint("t", i), tc.schema, connect.Null())
		if null != tc.null || string(out) != tc.want || err != nil {
			t.Errorf("%s: %q, %t, %v", tc.schema, out, null, err)
		}
	}
}

func TestErrorsSayWhatToDo(t *testing.T) {
	c, url := converter(t, "")
	if _, _, err := c.FromConnect(nil, "orders", order, orderValue(1)); err != nil {
		t.Fatal(err)
	}
	changed := connect.NewStruct("Order").Field("id", connect.StringSchema).MustBuild()
	value := connect.StructValue(&connect.Struct{Schema: changed, Values: []connect.Value{connect.String("x")}})
	strict, _ := converter(t, url, "auto.register.schemas", "false", "use.latest.version", "true")
	unknown, _ := converter(t, url, "auto.register.schemas", "false")
	for _, tc := range []struct {
		name string
		c    connect.Converter
		s    *connect.Schema
		v    connect.Value
		want []string
	}{
		{"incompatible", c, changed, value, []string{"subject orders-value", "TYPE_CHANGED", "#/properties/id", `PUT /config/orders-value {"compatibility": "NONE"}`}},
		{"latest", strict, changed, value, []string{"the latest version of subject orders-value cannot read", "latest.compatibility.strict=false"}},
		{"not registered", unknown, changed, value, []string{"auto.register.schemas=false", "Schema not found"}},
		{"schemaless", c, nil, connect.Int64(1), []string{"the value has no schema", "use.latest.version=true"}},
	} {
		_, _, err := tc.c.FromConnect(nil, "orders", tc.s, tc.v)
		if err == nil {
			t.Errorf("%s: no error", tc.name)
			continue
		}
		for _, want := range tc.want {
			if !strings.Contains(err.Error(), want) {
				t.Errorf("%s: error %v, want %s", tc.name, err, want)
			}
		}
	}
}

// TestDeliberateDifferences shows where Confluent's converter loses data or fails.
func TestDeliberateDifferences(t *testing.T) {
	decode := func(schema, value string) (*connect.Schema, connect.Value, error) {
		d, err := Options{FlattenSingletonUnions: true}.Decoder(registered.Schema{Text: schema}, 0)
		if err != nil {
			t.Fatal(err)
		}
		return d(new(connect.Arena), []byte(value))
	}
	if _, _, err := decode(`{"type":"object","properties":{"n":{"type":"integer"}}}`, `{"n":2.5}`); err == nil || !strings.Contains(err.Error(), `"2.5" is not an integer of its range (field n)`) {
		t.Errorf("a fraction in place of an integer: %v", err)
	}
	if s, v, err := decode(`{"type":"object","properties":{"next":{"$ref":"#"},"v":{"type":"integer"}}}`, `{"v":1,"next":{"v":2}}`); s != nil || v.Kind() != connect.KindMap || err != nil {
		t.Errorf("a schema that contains itself: %v, %v, %v", s, v, err)
	}
	if _, v, err := decode(`{"oneOf":[{"type":"integer"},{"type":"string","connect.type":"bytes"}]}`, `"AAEC"`); err != nil || string(v.Struct().Values[1].Bytes()) != "\x00\x01\x02" {
		t.Errorf("bytes in a union: %v, %v", v, err)
	}
}
