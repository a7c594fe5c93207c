// SPDX-License-Identifier: Apache-2.0

package protobuf

import (
	"encoding/hex"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/format/registered"
	"github.com/connectd/connectd/internal/registry"
	"github.com/connectd/connectd/internal/registry/registrytest"
	"github.com/connectd/connectd/internal/registry/server"
)

func TestMessagesRoundTripThroughARegistry(t *testing.T) {
	s, err := server.New(t.Context(), server.Options{Store: registrytest.NewMemoryStore()})
	if err != nil {
		t.Fatal(err)
	}
	l := httptest.NewServer(s)
	defer func() {
		l.Close()
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	}()
	p := Plugin(registered.Options{DefaultURL: l.URL, Open: func(props map[string]string) (registered.Registry, error) {
		return registry.Open(registry.Protobuf, props)
	}})
	config, errs := p.Config.Parse(nil)
	if len(errs) > 0 {
		t.Fatal(errs)
	}
	create := func() connect.Converter {
		c, err := p.New(connect.ConverterContext{Config: config})
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	writer, reader := create(), create()
	defer func() { _, _ = writer.(connect.Closer).Close(), reader.(connect.Closer).Close() }()
	order := connect.NewStruct("acme.Order").Field("id", connect.Int64Schema).Field("note", connect.OptionalStringSchema).MustBuild()
	v := connect.StructValue(&connect.Struct{Schema: order, Values: []connect.Value{connect.Int64(7), connect.String("x")}})
	data, null, err := writer.FromConnect(nil, "orders", order, v)
	if want := "0000000001" + "00" + "0807120178"; null || err != nil || hex.EncodeToString(data) != want {
		t.Fatalf("message %x, %t, %v; want %s", data, null, err, want)
	}
	got, back, err := reader.ToConnect(new(connect.Arena), "orders", data)
	if err != nil || got.Name() != "Order" || back.Struct().Values[0].Int() != 7 || back.Struct().Values[1].Str() != "x" {
		t.Errorf("read %s %v, %v", got, back, err)
	}
	if _, null, err := writer.FromConnect(nil, "orders", order, connect.Null()); !null || err != nil {
		t.Errorf("null: %t, %v", null, err)
	}
	list := connect.NewArray(connect.StringSchema).MustBuild()
	if _, _, err := writer.FromConnect(nil, "orders", list, connect.Array(nil)); err == nil || !strings.Contains(err.Error(), "Unsupported root schema of type ARRAY") {
		t.Errorf("an array: %v", err)
	}
}

// TestDamagedMessages reads all recorded messages with one byte changed or missing: whatever that
// leads to, it must not be a panic.
func TestDamagedMessages(t *testing.T) {
	refused := 0
	for _, r := range lines(t, "write.jsonl") {
		if r.Indexes == nil || len(r.Value) > 1000 {
			continue
		}
		decode, err := options(t, r.Settings).Decoder(registered.Schema{Text: r.Schema}, 1)
		if err != nil {
			t.Fatal(err)
		}
		message, _ := hex.DecodeString(*r.Indexes + r.Value)
		for i := range message {
			for _, change := range []byte{0x01, 0x07, 0x80, 0xff} {
				damaged := append([]byte(nil), message...)
				damaged[i] ^= change
				if _, _, err := decode(new(connect.Arena), damaged); err != nil {
					refused++
				}
			}
			if _, _, err := decode(new(connect.Arena), message[:i]); err != nil {
				refused++
			}
		}
	}
	if refused == 0 {
		t.Error("no message was refused")
	}
}

// TestRecursiveMessages reads messages that contain themselves as maps.
func TestRecursiveMessages(t *testing.T) {
	decode, err := Options{}.Decoder(registered.Schema{Text: `syntax = "proto3"; message Node { int32 n = 1; repeated Node inner = 2; map<string, Node> by_name = 3; }`}, 0)
	if err != nil {
		t.Fatal(err)
	}
	message, _ := hex.DecodeString("00" + "0801" + "12020802" + "1a070a016112020803")
	s, v, err := decode(new(connect.Arena), message)
	if s != nil || err != nil {
		t.Fatalf("schema %v, error %v", s, err)
	}
	m := v.Map()
	if len(m) != 3 || m[0].Value.Int() != 1 || m[1].Value.Array()[0].Map()[0].Value.Int() != 2 || m[2].Value.Map()[0].Value.Map()[0].Value.Int() != 3 {
		t.Errorf("read %v", v)
	}
}
