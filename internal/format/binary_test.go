// SPDX-License-Identifier: Apache-2.0

package format

import (
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
)

func TestBinaryDataPassesBytesAndDelegatesTheRest(t *testing.T) {
	list := connect.Plugins{Converters: Plugins()}
	p := list.Converter("io.debezium.converters.BinaryDataConverter")
	make := func(props map[string]string) connect.Converter {
		t.Helper()
		config, errs := p.Config.Parse(props)
		if len(errs) > 0 {
			t.Fatal(errs)
		}
		c, err := p.New(connect.ConverterContext{Config: config})
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	schema := connect.NewStruct("").Field("ts_ms", connect.Int64Schema).MustBuild()
	heartbeat := connect.StructValue(&connect.Struct{Schema: schema, Values: []connect.Value{connect.Int64(7)}})
	c := make(map[string]string{"delegate.converter.type": "org.apache.kafka.connect.json.JsonConverter", "delegate.converter.type.schemas.enable": "false"})
	for _, tc := range []struct {
		schema *connect.Schema
		value  connect.Value
		want   string
		null   bool
	}{
		{connect.BytesSchema, connect.Bytes([]byte{0, 0xff}), "\x00\xff", false},
		{nil, connect.Bytes([]byte("raw")), "raw", false},
		{schema, heartbeat, `{"ts_ms":7}`, false},
		{nil, connect.String("x"), `"x"`, false},
		{nil, connect.Null(), "", true},
		{connect.OptionalBytesSchema, connect.Null(), "", true},
	} {
		if out, null, err := c.FromConnect(nil, "t", tc.schema, tc.value); err != nil || null != tc.null || string(out) != tc.want {
			t.Errorf("%s gives %q, null %v, %v; want %q", tc.value.Kind(), out, null, err, tc.want)
		}
	}
	if s, v, err := c.ToConnect(nil, "t", []byte(`{}`)); err != nil || s.Type() != connect.TypeBytes || string(v.Bytes()) != "{}" {
		t.Errorf("read as %s %v, %v", s, v, err)
	}
	if _, _, err := make(nil).FromConnect(nil, "t", schema, heartbeat); err == nil || !strings.Contains(err.Error(), "delegate.converter.type") {
		t.Errorf("without a delegate: %v", err)
	}
	config, _ := p.Config.Parse(map[string]string{"delegate.converter.type": "JsonConvertor"})
	if _, err := p.New(connect.ConverterContext{Config: config}); err == nil || !strings.Contains(err.Error(), "JsonConvertor") {
		t.Errorf("an unknown delegate: %v", err)
	}
}
