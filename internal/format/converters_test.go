// SPDX-License-Identifier: Apache-2.0

package format

import (
	"encoding/hex"
	"math"
	"testing"

	"github.com/connectd/connectd/connect"
)

func TestPluginsAreFoundByEveryName(t *testing.T) {
	plugins := connect.Plugins{Converters: Plugins()}
	names := []string{
		"org.apache.kafka.connect.json.JsonConverter", "JsonConverter", "Json", "json",
		"org.apache.kafka.connect.storage.StringConverter", "StringConverter", "String", "string",
		"org.apache.kafka.connect.converters.ByteArrayConverter", "ByteArray", "bytes",
		"org.apache.kafka.connect.converters.ShortConverter", "Integer", "LongConverter", "Float", "Double", "Boolean",
		"org.apache.kafka.connect.storage.SimpleHeaderConverter", "SimpleHeaderConverter", "simple",
	}
	for _, name := range names {
		t.Run(name, func(t *testing.T) {
			p := plugins.Converter(name)
			if p == nil {
				t.Fatal("not found")
			}
			if p.Version == "" || p.Doc == "" {
				t.Errorf("version %q, doc %q", p.Version, p.Doc)
			}
			c, errs := p.Config.Parse(nil)
			if errs != nil {
				t.Fatal(errs)
			}
			if h, err := p.NewHeader(connect.ConverterContext{Config: c}); err != nil || h == nil {
				t.Errorf("header converter: %v", err)
			}
			if p.New == nil {
				return
			}
			converter, err := p.New(connect.ConverterContext{Config: c})
			if err != nil {
				t.Fatal(err)
			}
			_, v, err := converter.ToConnect(new(connect.Arena), "t", nil)
			if err != nil || !v.IsNull() {
				t.Errorf("nil bytes: %s, %v", v.Kind(), err)
			}
			if _, null, err := converter.FromConnect(nil, "t", nil, v); err != nil || !null {
				t.Errorf("null: %t, %v", null, err)
			}
		})
	}
}

func TestHeaderConverterOfAPlainConverter(t *testing.T) {
	h := asHeader{&integerNumber}
	out, null, err := h.FromConnectHeader(nil, "t", "h", nil, connect.Int32(258))
	if err != nil || null || hex.EncodeToString(out) != "00000102" {
		t.Fatalf("got %x, %v", out, err)
	}
	if _, v, err := h.ToConnectHeader(nil, "t", "h", out); err != nil || v.Int() != 258 {
		t.Errorf("got %d, %v", v.Int(), err)
	}
}

func TestNumbers(t *testing.T) {
	cases := []struct {
		n     *Number
		value connect.Value
		want  string
	}{
		{&shortNumber, connect.Int16(-2), "fffe"},
		{&integerNumber, connect.Int32(math.MinInt32), "80000000"},
		{&longNumber, connect.Int64(1), "0000000000000001"},
		{&floatNumber, connect.Float32(1.5), "3fc00000"},
		{&doubleNumber, connect.Float64(-1.5), "bff8000000000000"},
		{&booleanNumber, connect.Bool(true), "01"},
		{&booleanNumber, connect.Bool(false), "00"},
	}
	for _, c := range cases {
		t.Run(c.n.name+" "+c.want, func(t *testing.T) {
			out, null, err := c.n.FromConnect([]byte{9}, "t", nil, c.value)
			if err != nil || null || hex.EncodeToString(out) != "09"+c.want {
				t.Fatalf("got %x, %v", out, err)
			}
			_, v, err := c.n.ToConnect(nil, "t", out[1:])
			if err != nil || !connect.Equal(v, c.value) {
				t.Errorf("read again: %v", err)
			}
			if _, _, err := c.n.ToConnect(nil, "t", out); err == nil {
				t.Error("bytes of another size are accepted")
			}
			if _, _, err := c.n.FromConnect(nil, "t", nil, connect.String("x")); err == nil {
				t.Error("a string is accepted")
			}
		})
	}
	if _, _, err := booleanNumber.ToConnect(nil, "t", []byte{2}); err == nil {
		t.Error("a boolean of 2 is accepted")
	}
	if _, _, err := booleanNumber.FromConnect(nil, "t", connect.Int8Schema, connect.Bool(true)); err == nil {
		t.Error("a boolean under another schema is accepted")
	}
}

func TestByteArray(t *testing.T) {
	var c ByteArray
	out, null, err := c.FromConnect([]byte("a"), "t", connect.BytesSchema, connect.Bytes([]byte("b")))
	if string(out) != "ab" || null || err != nil {
		t.Errorf("got %s, %v", out, err)
	}
	if _, _, err := c.FromConnect(nil, "t", connect.StringSchema, connect.String("x")); err == nil || err.Error() != "Invalid schema type for ByteArrayConverter: STRING" {
		t.Errorf("got %v", err)
	}
	if _, _, err := c.FromConnect(nil, "t", nil, connect.String("x")); err == nil || err.Error() != "ByteArrayConverter is not compatible with objects of type class java.lang.String" {
		t.Errorf("got %v", err)
	}
	if _, v, _ := c.ToConnect(nil, "t", []byte{}); v.IsNull() || v.Len() != 0 {
		t.Error("empty bytes became null")
	}
}

func TestStringCharsets(t *testing.T) {
	cases := []struct {
		encoding, text, hex, again string
	}{
		{"UTF-8", "é€😀", "c3a9e282acf09f9880", "é€😀"},
		{"utf8", "a", "61", "a"},
		{"ISO-8859-1", "é€", "e93f", "é?"},
		{"latin1", "ÿ", "ff", "ÿ"},
		{"US-ASCII", "aé", "613f", "a?"},
		{"UTF-16", "a😀", "feff0061d83dde00", "a😀"},
		{"UTF-16BE", "é", "00e9", "é"},
		{"UTF-16LE", "é😀", "e9003dd800de", "é😀"},
	}
	for _, c := range cases {
		t.Run(c.encoding, func(t *testing.T) {
			config, errs := textKeys.Parse(map[string]string{encodingKey: c.encoding})
			if errs != nil {
				t.Fatal(errs)
			}
			s := NewString(config)
			out, _, err := s.FromConnect(nil, "t", nil, connect.String(c.text))
			if err != nil || hex.EncodeToString(out) != c.hex {
				t.Fatalf("got %x, %v", out, err)
			}
			schema, v, err := s.ToConnect(new(connect.Arena), "t", out)
			if err != nil || v.Str() != c.again || schema != connect.OptionalStringSchema {
				t.Errorf("read again %q, %v", v.Str(), err)
			}
		})
	}
	if _, errs := textKeys.Parse(map[string]string{encodingKey: "UTF-9"}); len(errs) != 1 || errs[0].Hint != "did you mean UTF-8?" {
		t.Errorf("got %v", errs)
	}
}

func TestStringReplacesWhatIsNotText(t *testing.T) {
	cases := []struct {
		name    string
		charset *charset
		in      []byte
		want    string
	}{
		{"UTF-8", nil, []byte("a\xffb"), "a\ufffdb"},
		{"ASCII", charsetOf("ASCII"), []byte("a\x80"), "a\ufffd"},
		{"half a pair", charsetOf("UTF-16BE"), []byte{0xd8, 0x3d, 0, 'x'}, "\ufffdx"},
		{"pair cut off", charsetOf("UTF-16BE"), []byte{0xd8, 0x3d}, "\ufffd"},
		{"odd bytes", charsetOf("UTF-16LE"), []byte{'a', 0, 'b'}, "a\ufffd"},
		{"little endian by its mark", charsetOf("UTF-16"), []byte{0xff, 0xfe, 'a', 0}, "a"},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			_, v, err := (&String{c.charset}).ToConnect(new(connect.Arena), "t", c.in)
			if err != nil || v.Str() != c.want {
				t.Errorf("got %q, %v", v.Str(), err)
			}
		})
	}
	data := []byte("plain")
	if _, v, _ := (&String{}).ToConnect(nil, "t", data); &v.Bytes()[0] != &data[0] {
		t.Error("plain text was copied")
	}
}
